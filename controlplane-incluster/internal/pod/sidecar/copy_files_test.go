// SPDX-License-Identifier: Apache-2.0

package sidecar_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
)

// files maps the files of a k0s pod to their expected modes.
var files = map[string]fs.FileMode{
	"k0s.yaml":                      0o600,
	"pki/ca.crt":                    0o644,
	"pki/ca.key":                    0o640,
	"pki/sa.pub":                    0o644,
	"pki/sa.key":                    0o640,
	"pki/front-proxy-ca.crt":        0o644,
	"pki/front-proxy-ca.key":        0o640,
	"pki/etcd-ca.crt":               0o644,
	"pki/apiserver-etcd-client.crt": 0o644,
	"pki/apiserver-etcd-client.key": 0o640,
}

// volume creates the kubelet's Secret volume layout: a timestamped directory, a ..data link, and top-level links.
func volume(t *testing.T, suffix string) string {
	t.Helper()
	dir := t.TempDir()
	fill(t, dir, "..2030_01_01", suffix)
	require.NoError(t, os.Symlink("..2030_01_01", filepath.Join(dir, "..data")))
	for _, name := range []string{"k0s.yaml", "pki"} {
		require.NoError(t, os.Symlink(filepath.Join("..data", name), filepath.Join(dir, name)))
	}
	return dir
}

func fill(t *testing.T, dir, version, suffix string) {
	t.Helper()
	for name := range files {
		path := filepath.Join(dir, version, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(name+suffix), 0o400))
	}
}

// assertCopied checks that a directory contains exactly the expected files, contents and modes.
func assertCopied(t *testing.T, to, suffix string) {
	t.Helper()
	seen := 0
	require.NoError(t, filepath.WalkDir(to, func(path string, entry fs.DirEntry, err error) error {
		require.NoError(t, err)
		if entry.IsDir() {
			return nil
		}
		name, err := filepath.Rel(to, path)
		require.NoError(t, err)
		require.Contains(t, files, name)
		info, err := os.Lstat(path)
		require.NoError(t, err)
		assert.Equal(t, files[name], info.Mode(), name)
		content, err := os.ReadFile(path)
		require.NoError(t, err)
		assert.Equal(t, name+suffix, string(content))
		seen++
		return nil
	}))
	assert.Len(t, files, seen)
}

func TestCopyFiles_SetsModes(t *testing.T) {
	t.Parallel()
	to := filepath.Join(t.TempDir(), "data")
	require.NoError(t, sidecar.CopyFiles(volume(t, ""), to))
	assertCopied(t, to, "")
	for path, mode := range map[string]fs.FileMode{"": 0o755, "pki": 0o751} {
		info, err := os.Stat(filepath.Join(to, path))
		require.NoError(t, err)
		assert.Equal(t, mode, info.Mode().Perm(), path)
	}
}

// This test cannot run in parallel, because the umask is process-wide.
func TestCopyFiles_IgnoresUmask(t *testing.T) {
	before := syscall.Umask(0o077)
	t.Cleanup(func() { syscall.Umask(before) })
	to := filepath.Join(t.TempDir(), "data")
	require.NoError(t, sidecar.CopyFiles(volume(t, ""), to))
	assertCopied(t, to, "")
	info, err := os.Stat(filepath.Join(to, "pki"))
	require.NoError(t, err)
	assert.Equal(t, fs.FileMode(0o751), info.Mode().Perm())
}

// After k0s has changed owners and modes and added files, a second run must update the copies and keep the additions.
func TestCopyFiles_ReplacesFilesOnRestart(t *testing.T) {
	t.Parallel()
	to := filepath.Join(t.TempDir(), "data")
	require.NoError(t, sidecar.CopyFiles(volume(t, ""), to))
	for _, name := range []string{"pki/ca.key", "pki/sa.key", "pki/apiserver-etcd-client.key", "k0s.yaml"} {
		path := filepath.Join(to, name)
		require.NoError(t, os.Chmod(path, 0o400))
		if os.Geteuid() == 0 {
			require.NoError(t, os.Chown(path, 101, 0))
		}
	}
	added := filepath.Join(to, "pki", "server.key")
	require.NoError(t, os.WriteFile(added, []byte("written by k0s"), 0o600))

	require.NoError(t, sidecar.CopyFiles(volume(t, " renewed"), to))
	content, err := os.ReadFile(added)
	require.NoError(t, err)
	assert.Equal(t, "written by k0s", string(content))
	require.NoError(t, os.Remove(added))
	assertCopied(t, to, " renewed")
	if os.Geteuid() == 0 {
		info, err := os.Stat(filepath.Join(to, "pki/ca.key"))
		require.NoError(t, err)
		assert.Zero(t, info.Sys().(*syscall.Stat_t).Uid, "the new copy must be owned by root")
	}
}

func TestCopyFiles_RemovesPartialFiles(t *testing.T) {
	t.Parallel()
	to := filepath.Join(t.TempDir(), "data")
	require.NoError(t, os.MkdirAll(filepath.Join(to, "pki"), 0o751))
	require.NoError(t, os.WriteFile(filepath.Join(to, "pki/ca.key.part"), []byte("half"), 0o600))
	require.NoError(t, sidecar.CopyFiles(volume(t, ""), to))
	assertCopied(t, to, "")
}

func TestCopyFiles_KeepsModeOfExistingDirectory(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	require.NoError(t, os.Chmod(to, 0o700))
	require.NoError(t, sidecar.CopyFiles(volume(t, ""), to))
	info, err := os.Stat(to)
	require.NoError(t, err)
	assert.Equal(t, fs.FileMode(0o700), info.Mode().Perm())
}

func TestCopyFiles_Errors(t *testing.T) {
	t.Parallel()
	outside := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(outside, []byte("not ours"), 0o600))
	cases := map[string]struct {
		from func(t *testing.T) string
		to   func(t *testing.T) string
		want string
	}{
		"EmptySource": {from: emptyDir, to: emptyDir, want: "no files to copy"},
		"NoSource": {
			from: func(*testing.T) string { return "/does/not/exist" }, to: emptyDir, want: "/does/not/exist",
		},
		"TargetIsAFile": {
			from: func(t *testing.T) string { t.Helper(); return volume(t, "") },
			to: func(t *testing.T) string {
				t.Helper()
				file := filepath.Join(t.TempDir(), "file")
				require.NoError(t, os.WriteFile(file, nil, 0o600))
				return file
			},
			want: "copying",
		},
		"LinkOutOfTheVolume": {
			from: func(t *testing.T) string {
				t.Helper()
				dir := t.TempDir()
				require.NoError(t, os.Symlink(outside, filepath.Join(dir, "k0s.yaml")))
				return dir
			},
			to: emptyDir, want: "k0s.yaml",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			require.ErrorContains(t, sidecar.CopyFiles(tc.from(t), tc.to(t)), tc.want)
		})
	}
}

func emptyDir(t *testing.T) string {
	t.Helper()
	return t.TempDir()
}
