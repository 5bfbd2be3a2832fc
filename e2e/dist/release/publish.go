// SPDX-License-Identifier: Apache-2.0

package release

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/google/go-github/v82/github"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// Publisher publishes a release. It runs helm and cosign from PATH and uses the credentials of `docker login`.
type Publisher struct {
	Release

	// Layout locates the output of `make dist`.
	Layout dist.Layout
	// GitHub is a client with write access to the provider's release repository.
	GitHub *github.Client
	// CosignFlags are added to every cosign command. Without flags, cosign signs with the ambient OIDC identity.
	CosignFlags []string
	// Progress receives one line per published artifact.
	Progress io.Writer
}

// Publish pushes and signs the image and the chart, and publishes the GitHub release last, so that clusterctl never
// finds an incomplete release. A failed run can be repeated. A published release is never modified.
func (p Publisher) Publish(ctx context.Context) error {
	if err := dist.VerifyChecksums(p.Layout, p.Provider, p.Version); err != nil {
		return err
	}
	draft, err := p.CreateDraft(ctx, p.GitHub)
	if err != nil {
		return err
	}
	if err := p.pushImage(ctx); err != nil {
		return fmt.Errorf("publishing image %s: %w", p.Provider.ImageRepository(), err)
	}
	if err := p.pushChart(ctx); err != nil {
		return fmt.Errorf("publishing chart %s: %w", p.Provider.Product, err)
	}
	return p.publishAssets(ctx, draft)
}

func (p Publisher) pushImage(ctx context.Context) error {
	tag, err := name.NewTag(p.Provider.ImageRepository() + ":" + p.Version)
	if err != nil {
		return err
	}
	// The archives have Docker media types, so the index must be a Docker manifest list.
	index := mutate.IndexMediaType(empty.Index, types.DockerManifestList)
	for _, arch := range dist.Architectures() {
		img, err := tarball.ImageFromPath(p.Layout.Image(p.Provider, p.Version, arch), &tag)
		if err != nil {
			return err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add: img, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: arch}},
		})
	}
	if err := remote.WriteIndex(tag, index, registryOptions(ctx)...); err != nil {
		return err
	}
	digest, err := index.Digest()
	if err != nil {
		return err
	}
	return p.sign(ctx, tag.Digest(digest.String()))
}

func (p Publisher) pushChart(ctx context.Context) error {
	tag, err := name.NewTag(dist.ChartRegistry + "/" + p.Provider.Product + ":" + dist.ChartVersion(p.Version))
	if err != nil {
		return err
	}
	archive := p.Layout.Chart(p.Provider, p.Version)
	if err := command.Run(ctx, "helm", "push", archive, "oci://"+dist.ChartRegistry); err != nil {
		return err
	}
	pushed, err := remote.Head(tag, registryOptions(ctx)...)
	if err != nil {
		return err
	}
	return p.sign(ctx, tag.Digest(pushed.Digest.String()))
}

func (p Publisher) publishAssets(ctx context.Context, draft Draft) error {
	assets, err := p.Layout.Assets(p.Provider, p.Version)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "signature")
	if err != nil {
		return fmt.Errorf("creating a directory for the signature: %w", err)
	}
	defer os.RemoveAll(dir)
	checksums, signature := p.Layout.Checksums(p.Provider, p.Version), filepath.Join(dir, "checksums.txt.sigstore.json")
	if err := p.cosign(ctx, "sign-blob", "--bundle="+signature, checksums); err != nil {
		return err
	}
	if err := draft.Publish(ctx, append(assets, checksums, signature)); err != nil {
		return err
	}
	fmt.Fprintf(p.Progress, "    published https://github.com/%s/%s/releases/tag/%s\n",
		dist.Organization, p.Provider.Product, p.Version)
	return nil
}

func (p Publisher) sign(ctx context.Context, artifact name.Digest) error {
	if err := p.cosign(ctx, "sign", "--recursive", artifact.Name()); err != nil {
		return err
	}
	fmt.Fprintf(p.Progress, "    pushed and signed %s\n", artifact.Name())
	return nil
}

func (p Publisher) cosign(ctx context.Context, arguments ...string) error {
	return command.Run(ctx, "cosign", slices.Concat(arguments, []string{"--yes"}, p.CosignFlags)...)
}

func registryOptions(ctx context.Context) []remote.Option {
	return []remote.Option{remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain)}
}
