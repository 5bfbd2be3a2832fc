// SPDX-License-Identifier: Apache-2.0

package githubtest

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/google/go-github/v82/github"
)

// releaseStore implements the release endpoints that clusterctl and package release use.
type releaseStore struct {
	mux *http.ServeMux

	mutex    sync.Mutex
	lastID   int64
	releases map[string][]*github.RepositoryRelease // By owner/repository.
	contents map[int64][]byte                       // By asset ID.
}

func newReleaseStore() *releaseStore {
	s := &releaseStore{
		mux: http.NewServeMux(), releases: map[string][]*github.RepositoryRelease{}, contents: map[int64][]byte{},
	}
	const api = "api.github.com/repos/{owner}/{repo}/releases"
	s.mux.HandleFunc("GET "+api, s.list)
	s.mux.HandleFunc("POST "+api, s.create)
	s.mux.HandleFunc("GET "+api+"/assets/{id}", s.download)
	s.mux.HandleFunc("GET github.com/{owner}/{repo}/releases/download/{tag}/{name}", s.download)
	s.mux.HandleFunc("GET "+AssetHost+"/github-production-release-asset/{id}", s.serveAsset)
	s.mux.HandleFunc("GET proxy.golang.org/github.com/{owner}/{repo}/@v/list", s.listTags)
	s.handleRelease("GET "+api+"/tags/{tag}", get)
	s.handleRelease("PATCH "+api+"/{id}", update)
	s.handleRelease("DELETE "+api+"/{id}", s.remove)
	s.handleRelease("POST uploads.github.com/repos/{owner}/{repo}/releases/{id}/assets", s.upload)
	return s
}

// ServeHTTP handles one request at a time and requires the token for writes.
func (s *releaseStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && !authorized(r) {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.mux.ServeHTTP(w, r)
}

type releaseHandler func(w http.ResponseWriter, r *http.Request, release *github.RepositoryRelease)

// handleRelease registers a handler for the release with the ID or tag in the request path.
func (s *releaseStore) handleRelease(pattern string, handler releaseHandler) {
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		for _, release := range s.visible(r) {
			if hasID(r, release.GetID()) || hasTag(r, release) {
				handler(w, r, release)
				return
			}
		}
		http.NotFound(w, r)
	})
}

func (s *releaseStore) visible(r *http.Request) []*github.RepositoryRelease {
	return slices.DeleteFunc(slices.Clone(s.releases[repository(r)]), func(release *github.RepositoryRelease) bool {
		return release.GetDraft() && !authorized(r)
	})
}

func (s *releaseStore) list(w http.ResponseWriter, r *http.Request) { respond(w, s.visible(r)) }

func (s *releaseStore) listTags(w http.ResponseWriter, r *http.Request) {
	for _, release := range s.visible(r) {
		fmt.Fprintln(w, release.GetTagName())
	}
}

func (s *releaseStore) create(w http.ResponseWriter, r *http.Request) {
	s.lastID++
	release := &github.RepositoryRelease{ID: new(s.lastID)}
	s.releases[repository(r)] = append(s.releases[repository(r)], release)
	update(w, r, release)
}

func get(w http.ResponseWriter, _ *http.Request, release *github.RepositoryRelease) {
	respond(w, release)
}

func update(w http.ResponseWriter, r *http.Request, release *github.RepositoryRelease) {
	if err := json.NewDecoder(r.Body).Decode(release); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	respond(w, release)
}

func (s *releaseStore) remove(w http.ResponseWriter, r *http.Request, release *github.RepositoryRelease) {
	s.releases[repository(r)] = slices.DeleteFunc(s.releases[repository(r)],
		func(other *github.RepositoryRelease) bool { return other == release })
	w.WriteHeader(http.StatusNoContent)
}

// upload rejects duplicate names and, like a repository with immutable releases, uploads to a published release.
func (s *releaseStore) upload(w http.ResponseWriter, r *http.Request, release *github.RepositoryRelease) {
	name := r.URL.Query().Get("name")
	duplicate := slices.ContainsFunc(release.Assets, func(a *github.ReleaseAsset) bool { return a.GetName() == name })
	content, err := io.ReadAll(r.Body)
	if err != nil || duplicate || !release.GetDraft() {
		w.WriteHeader(http.StatusUnprocessableEntity)
		return
	}
	respond(w, s.addAsset(release, name, content))
}

func (s *releaseStore) addAsset(release *github.RepositoryRelease, name string, content []byte) *github.ReleaseAsset {
	s.lastID++
	s.contents[s.lastID] = content
	digest := fmt.Sprintf("sha256:%x", sha256.Sum256(content))
	asset := &github.ReleaseAsset{ID: new(s.lastID), Name: &name, Digest: &digest}
	release.Assets = append(release.Assets, asset)
	return asset
}

// AddRelease publishes a release in a repository (owner/name). assets maps file names to their contents.
func (s Server) AddRelease(repo, tag string, assets map[string][]byte) {
	s.store.mutex.Lock()
	defer s.store.mutex.Unlock()
	s.store.lastID++
	release := &github.RepositoryRelease{ID: new(s.store.lastID), TagName: &tag}
	for name, content := range assets {
		s.store.addAsset(release, name, content)
	}
	s.store.releases[repo] = append(s.store.releases[repo], release)
}

// AddK0sRelease publishes a k0s binary for the host's architecture, with the asset names of an official release.
func (s Server) AddK0sRelease(version string, binary []byte) {
	name := "k0s-" + version + "-" + runtime.GOARCH
	sums := fmt.Appendf(nil, "%x *%s.exe\n%x *%[2]s\n", sha256.Sum256(nil), name, sha256.Sum256(binary))
	s.AddRelease("k0sproject/k0s", version, map[string][]byte{name: binary, "sha256sums.txt": sums})
}

// serveAsset serves the target of a download redirect. As on GitHub, only a header contains the file name.
func (s *releaseStore) serveAsset(w http.ResponseWriter, r *http.Request) {
	id, _ := strconv.ParseInt(r.PathValue("id"), 10, 64)
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", r.URL.Query().Get("response-content-disposition"))
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(s.contents[id]))
}

func (s *releaseStore) download(w http.ResponseWriter, r *http.Request) {
	for _, release := range s.visible(r) {
		for _, asset := range release.Assets {
			if hasID(r, asset.GetID()) || hasTag(r, release) && asset.GetName() == r.PathValue("name") {
				target := fmt.Sprintf("https://%s/github-production-release-asset/%d?response-content-disposition=%s",
					AssetHost, asset.GetID(), url.QueryEscape("attachment; filename="+asset.GetName()))
				http.Redirect(w, r, target, http.StatusFound)
				return
			}
		}
	}
	http.NotFound(w, r)
}

func authorized(r *http.Request) bool { return r.Header.Get("Authorization") == "Bearer "+Token }

func repository(r *http.Request) string { return r.PathValue("owner") + "/" + r.PathValue("repo") }

func hasID(r *http.Request, id int64) bool { return r.PathValue("id") == strconv.FormatInt(id, 10) }

func hasTag(r *http.Request, release *github.RepositoryRelease) bool {
	return !release.GetDraft() && r.PathValue("tag") == release.GetTagName()
}

func respond(w http.ResponseWriter, value any) {
	if err := json.NewEncoder(w).Encode(value); err != nil {
		w.WriteHeader(http.StatusInternalServerError)
	}
}
