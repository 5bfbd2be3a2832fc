// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/klog/v2"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/manifests"
)

const (
	manifestSyncInterval = 5 * time.Second
	userManifestsFile    = "manifests.yaml"
)

// ManifestSync copies spec.manifests into a k0s stack. k0s does not notice updates of a mounted volume.
type ManifestSync struct {
	// From is the directory that package manifests describes, and To is the manifest directory of k0s.
	From, To string
	// copied identifies the versions of the files that were last copied.
	copied string
}

// run logs failures instead of returning them, because the API server does not depend on the manifests.
func (m *ManifestSync) run(ctx context.Context) error {
	for {
		if err := m.Sync(); err != nil {
			klog.FromContext(ctx).Error(err, "Failed to update spec.manifests")
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(manifestSyncInterval):
		}
	}
}

// Sync replaces the stack's content atomically if a source has changed. k0s deletes the objects that the stack lacks,
// so Sync changes nothing if the Secret is absent or if it returns an error.
func (m *ManifestSync) Sync() error {
	// Resolve the kubelet's link once, to read all keys from the same version of the Secret.
	index, err := filepath.EvalSymlinks(filepath.Join(m.From, manifests.SecretDir, manifests.IndexKey))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	files, err := m.sources(index)
	if err != nil {
		return err
	}
	version := []byte(index)
	for _, file := range files {
		info, err := os.Stat(file)
		if err != nil {
			return err
		}
		version = fmt.Appendln(version, file, info.Size(), info.ModTime())
	}
	if string(version) == m.copied {
		return nil
	}
	if err := m.publish(files); err != nil {
		return err
	}
	m.copied = string(version)
	return nil
}

// sources returns the paths of all files that an index refers to.
func (m *ManifestSync) sources(index string) ([]string, error) {
	keys, err := os.ReadFile(filepath.Clean(index))
	if err != nil {
		return nil, err
	}
	var files []string
	for key := range strings.FieldsSeq(string(keys)) {
		found := []string{filepath.Join(filepath.Dir(index), key)}
		if strings.HasSuffix(key, manifests.ClaimSuffix) {
			if found, err = m.claimFiles(found[0]); err != nil {
				return nil, err
			}
		}
		files = append(files, found...)
	}
	return files, nil
}

// claimFiles fails in a pod of a revision that does not mount the claim.
func (m *ManifestSync) claimFiles(keyFile string) ([]string, error) {
	claim, err := os.ReadFile(filepath.Clean(keyFile))
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(m.From, manifests.ClaimsDir, string(claim))
	entries, err := os.ReadDir(dir)
	var files []string
	for _, entry := range entries {
		if !entry.IsDir() && manifests.IsManifest(entry.Name()) {
			files = append(files, filepath.Join(dir, entry.Name()))
		}
	}
	return files, err
}

// publish never lets k0s see the stack's directory without its content.
func (m *ManifestSync) publish(files []string) error {
	// To k0s, the parent of the staging directory is an empty stack that owns no objects.
	staging, stack := filepath.Join(m.To, "k0smotron_staging", manifests.Stack), filepath.Join(m.To, manifests.Stack)
	if err := ensureDir(staging, modeTop); err != nil {
		return err
	}
	staged := filepath.Join(staging, userManifestsFile)
	out, err := os.OpenFile(filepath.Clean(staged), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, modeYAML)
	if err != nil {
		return err
	}
	for _, file := range files {
		err = errors.Join(err, appendManifests(out, file))
	}
	// After a power failure, a truncated file would make k0s delete objects.
	if err = errors.Join(err, out.Sync(), out.Close()); err != nil {
		return err
	}
	if err = os.Rename(staged, filepath.Join(stack, userManifestsFile)); errors.Is(err, fs.ErrNotExist) {
		return os.Rename(staging, stack)
	}
	return err
}

func appendManifests(out io.Writer, path string) error {
	file, err := os.Open(filepath.Clean(path))
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	content := io.MultiReader(strings.NewReader(manifests.Separator), file)
	if strings.HasSuffix(path, manifests.ContentSuffix) {
		if content, err = gzip.NewReader(file); err != nil {
			return fmt.Errorf("decompressing %s: %w", path, err)
		}
	}
	_, err = io.Copy(out, content) //nolint:gosec // The manager compressed the content from Secrets and ConfigMaps.
	return err
}
