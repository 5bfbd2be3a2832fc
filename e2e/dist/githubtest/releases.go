// SPDX-License-Identifier: Apache-2.0

package githubtest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"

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
	s.lastID++
	s.contents[s.lastID] = content
	asset := &github.ReleaseAsset{ID: new(s.lastID), Name: &name}
	release.Assets = append(release.Assets, asset)
	respond(w, asset)
}

func (s *releaseStore) download(w http.ResponseWriter, r *http.Request) {
	for _, release := range s.visible(r) {
		for _, asset := range release.Assets {
			if hasID(r, asset.GetID()) || hasTag(r, release) && asset.GetName() == r.PathValue("name") {
				_, _ = w.Write(s.contents[asset.GetID()])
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
