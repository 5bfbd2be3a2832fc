// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/go-github/v82/github"
	"golang.org/x/mod/semver"

	"github.com/k0smotron/k0smotron/e2e/dist"
)

// Draft is an unpublished GitHub release. It has no Git tag yet and is invisible to users.
type Draft struct {
	api        *github.RepositoriesService
	repository string
	tag        string
	id         int64
}

// CreateDraft creates an empty draft in the provider's release repository, replacing the draft of a failed run.
// It returns an error if the version is already published.
func (r Release) CreateDraft(ctx context.Context, client *github.Client) (Draft, error) {
	if err := r.deleteDraft(ctx, client.Repositories); err != nil {
		return Draft{}, err
	}
	notes := fmt.Sprintf("%s.\n\n* [Installation](https://%[2]sblob/%[3]s/docs/install.md)\n"+
		"* [Changes](https://%[2]scommits/%[3]s/%[4]s)\n", r.Provider.Summary, ModulePrefix, r.Tag(), r.Provider.Directory)
	created, _, err := client.Repositories.CreateRelease(ctx, dist.Organization, r.Provider.Product,
		&github.RepositoryRelease{
			TagName: &r.Version, Name: &r.Version, Body: &notes,
			Draft: new(true), Prerelease: new(semver.Prerelease(r.Version) != ""),
		})
	if err != nil {
		return Draft{}, fmt.Errorf("creating a draft release (see One-time setup in docs/release.md): %w", err)
	}
	return Draft{api: client.Repositories, repository: r.Provider.Product, tag: r.Version, id: created.GetID()}, nil
}

// deleteDraft searches the list of releases, because GitHub does not find a draft by its tag.
func (r Release) deleteDraft(ctx context.Context, api *github.RepositoriesService) error {
	for page := 1; page != 0; {
		releases, response, err := api.ListReleases(ctx, dist.Organization, r.Provider.Product,
			&github.ListOptions{Page: page})
		if err != nil {
			return fmt.Errorf("listing releases (see One-time setup in docs/release.md): %w", err)
		}
		for _, existing := range releases {
			if existing.GetTagName() != r.Version {
				continue
			}
			if !existing.GetDraft() {
				return fmt.Errorf("%s is already published; release a new version instead", r.Tag())
			}
			if _, err := api.DeleteRelease(ctx, dist.Organization, r.Provider.Product, existing.GetID()); err != nil {
				return fmt.Errorf("deleting the previous draft: %w", err)
			}
		}
		page = response.NextPage
	}
	return nil
}

// Publish uploads the files and then publishes the draft, which creates its Git tag.
func (d Draft) Publish(ctx context.Context, files []string) error {
	for _, path := range files {
		if err := d.upload(ctx, path); err != nil {
			return fmt.Errorf("uploading %s: %w", path, err)
		}
	}
	// With "legacy", GitHub also considers the version, so a patch of an older series does not become the latest.
	update := &github.RepositoryRelease{TagName: &d.tag, Draft: new(false), MakeLatest: new("legacy")}
	if _, _, err := d.api.EditRelease(ctx, dist.Organization, d.repository, d.id, update); err != nil {
		return fmt.Errorf("publishing the draft release: %w", err)
	}
	return nil
}

func (d Draft) upload(ctx context.Context, path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	options := &github.UploadOptions{Name: filepath.Base(path), MediaType: "application/octet-stream"}
	_, _, err = d.api.UploadReleaseAsset(ctx, dist.Organization, d.repository, d.id, options, file)
	return err
}
