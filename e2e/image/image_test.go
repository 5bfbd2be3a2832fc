// SPDX-License-Identifier: Apache-2.0

package image_test

import (
	"archive/tar"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/validate"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/image"
)

const tag = "example.org/lab/manager:v0.1.0"

// layerEntry contains the attributes of a tar entry that the tests compare.
type layerEntry struct {
	Type          byte
	Mode          int64
	UID, GID      int
	Link, Content string
}

func TestWrite_RoundTrip(t *testing.T) {
	t.Parallel()
	for kind, compression := range map[string]image.Compression{"Uncompressed": image.Uncompressed, "Gzip": image.Gzip} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			input := sample(t)
			input.Compression = compression
			archive := filepath.Join(t.TempDir(), "image.tar")
			require.NoError(t, image.Write(archive, input))

			img := read(t, archive, tag)
			require.NoError(t, validate.Image(img, validate.Fast))
			assertConfig(t, img)
			assert.Empty(t, cmp.Diff(sampleEntries(), layerEntries(t, img)))
		})
	}
}

func TestWrite_IsDeterministic(t *testing.T) {
	t.Parallel()
	input := sample(t)
	first, second := filepath.Join(t.TempDir(), "a.tar"), filepath.Join(t.TempDir(), "b.tar")
	require.NoError(t, image.Write(first, input))

	later := time.Now().Add(time.Hour)
	require.NoError(t, os.Chtimes(input.Files[0].Source, later, later))
	input.Files[0], input.Files[1] = input.Files[1], input.Files[0]
	require.NoError(t, image.Write(second, input))

	a, err := os.ReadFile(first)
	require.NoError(t, err)
	b, err := os.ReadFile(second)
	require.NoError(t, err)
	assert.Equal(t, a, b)
}

func TestWrite_SharesLayers(t *testing.T) {
	t.Parallel()
	one, two := sample(t), sample(t)
	one.Name, two.Name = "example.org/one:v1", "example.org/two:v1"
	archive := filepath.Join(t.TempDir(), "images.tar")
	require.NoError(t, image.Write(archive, one, two))

	require.NoError(t, validate.Image(read(t, archive, one.Name)))
	require.NoError(t, validate.Image(read(t, archive, two.Name)))
	info, err := os.Stat(archive)
	require.NoError(t, err)
	require.NoError(t, image.Write(archive, one))
	single, err := os.Stat(archive)
	require.NoError(t, err)
	assert.Less(t, info.Size(), 2*single.Size())
}

func TestWrite_RejectsInvalidImage(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		change func(*image.Image)
		want   string
	}{
		"NameWithoutTag":      {func(i *image.Image) { i.Name = "example.org/manager" }, "parsing image name"},
		"NameWithoutRegistry": {func(i *image.Image) { i.Name = "manager:v1" }, "parsing image name"},
		"UnknownCompression":  {func(i *image.Image) { i.Compression = "lz4" }, `unknown compression "lz4"`},
		"DuplicatePath":       {func(i *image.Image) { i.Files = append(i.Files, i.Files[0]) }, "duplicate path"},
		"DuplicateUncleanPath": {
			func(i *image.Image) { i.Files = append(i.Files, image.File{Path: "manager/../manager"}) },
			"duplicate path",
		},
		"EmptyPath": {
			func(i *image.Image) { i.Files = append(i.Files, image.File{Path: "/"}) },
			"the path is empty",
		},
		"SourceAndLink": {
			func(i *image.Image) { i.Files[0].Link = "/x" },
			"only one of Source, Content and Link",
		},
		"MissingSource": {func(i *image.Image) { i.Files[0].Source = "/no/such/file" }, "no such file"},
		"SourceIsDevice": {
			func(i *image.Image) { i.Files[0].Source = "/dev/null" },
			"is not a regular file, directory or symbolic link",
		},
	}
	for caseName, test := range tests {
		t.Run(caseName, func(t *testing.T) {
			t.Parallel()
			input := sample(t)
			test.change(&input)
			archive := filepath.Join(t.TempDir(), "image.tar")

			assert.ErrorContains(t, image.Write(archive, input), test.want)
			remaining, err := os.ReadDir(filepath.Dir(archive))
			require.NoError(t, err)
			assert.Empty(t, remaining, "a failed write must not leave a file behind")
		})
	}
	assert.ErrorContains(t, image.Write(filepath.Join(t.TempDir(), "image.tar")), "no images given")
}

func TestWrite_KeepsExistingArchiveOnFailure(t *testing.T) {
	t.Parallel()
	archive := filepath.Join(t.TempDir(), "image.tar")
	require.NoError(t, os.WriteFile(archive, []byte("old"), 0o600))
	broken := sample(t)
	broken.Files[0].Source = "/no/such/file"

	require.Error(t, image.Write(archive, broken))
	content, err := os.ReadFile(archive)
	require.NoError(t, err)
	assert.Equal(t, "old", string(content))
}

func sample(t *testing.T) image.Image {
	t.Helper()
	dir := t.TempDir()
	binary := filepath.Join(dir, "manager")
	require.NoError(t, os.WriteFile(binary, []byte("binary"), 0o755))
	tree := filepath.Join(dir, "tree")
	require.NoError(t, os.MkdirAll(filepath.Join(tree, "inner"), 0o750))
	require.NoError(t, os.WriteFile(filepath.Join(tree, "inner", "leaf"), []byte("leaf"), 0o600))
	require.NoError(t, os.Symlink("inner/leaf", filepath.Join(tree, "link")))
	return image.Image{
		Name: tag,
		Files: []image.File{
			{Path: "/manager", Source: binary},
			{Path: "/etc/passwd", Content: []byte("users")},
			{Path: "/bin/sh", Link: "busybox"},
			{Path: "/opt/tree", Source: tree},
			{Path: "/secret", Content: []byte("s"), Mode: 0o400, UID: 65532, GID: 65533},
		},
		Dirs:       []image.Dir{{Path: "/tmp", Mode: os.ModeSticky | 0o777}},
		Entrypoint: []string{"/manager"}, Cmd: []string{"--help"}, Env: []string{"A=b"},
		User: "65532:65532", WorkingDir: "/tmp", Labels: map[string]string{"k": "v"},
	}
}

func sampleEntries() map[string]layerEntry {
	dir := layerEntry{Type: tar.TypeDir, Mode: 0o755}
	return map[string]layerEntry{
		"manager":             {Type: tar.TypeReg, Mode: 0o755, Content: "binary"},
		"etc/":                dir,
		"etc/passwd":          {Type: tar.TypeReg, Mode: 0o644, Content: "users"},
		"bin/":                dir,
		"bin/sh":              {Type: tar.TypeSymlink, Mode: 0o777, Link: "busybox"},
		"opt/":                dir,
		"opt/tree/":           {Type: tar.TypeDir, Mode: 0o750},
		"opt/tree/inner/":     {Type: tar.TypeDir, Mode: 0o750},
		"opt/tree/inner/leaf": {Type: tar.TypeReg, Mode: 0o600, Content: "leaf"},
		"opt/tree/link":       {Type: tar.TypeSymlink, Mode: 0o777, Link: "inner/leaf"},
		"secret":              {Type: tar.TypeReg, Mode: 0o400, UID: 65532, GID: 65533, Content: "s"},
		"tmp/":                {Type: tar.TypeDir, Mode: 0o1777},
	}
}

func assertConfig(t *testing.T, img v1.Image) {
	t.Helper()
	config, err := img.ConfigFile()
	require.NoError(t, err)
	assert.Empty(t, cmp.Diff(v1.Config{
		Entrypoint: []string{"/manager"}, Cmd: []string{"--help"}, Env: []string{"A=b"},
		User: "65532:65532", WorkingDir: "/tmp", Labels: map[string]string{"k": "v"},
	}, config.Config))
	assert.Equal(t, "linux/"+runtime.GOARCH, config.Platform().String())
}

func layerEntries(t *testing.T, img v1.Image) map[string]layerEntry {
	t.Helper()
	layers, err := img.Layers()
	require.NoError(t, err)
	require.Len(t, layers, 1)
	content, err := layers[0].Uncompressed()
	require.NoError(t, err)
	defer content.Close()

	got := map[string]layerEntry{}
	seen := map[string]bool{"./": true}
	for reader := tar.NewReader(content); ; {
		header, err := reader.Next()
		if errors.Is(err, io.EOF) {
			return got
		}
		require.NoError(t, err)
		data, err := io.ReadAll(reader)
		require.NoError(t, err)
		assert.True(t, header.ModTime.Equal(time.Unix(0, 0)), header.Name)
		parent := filepath.Dir(strings.TrimSuffix(header.Name, "/")) + "/"
		assert.Truef(t, seen[parent], "%s comes before its parent", header.Name)
		seen[header.Name] = true
		got[header.Name] = layerEntry{header.Typeflag, header.Mode, header.Uid, header.Gid, header.Linkname, string(data)}
	}
}

func read(t *testing.T, archive, reference string) v1.Image {
	t.Helper()
	parsed, err := name.NewTag(reference)
	require.NoError(t, err)
	img, err := tarball.ImageFromPath(archive, &parsed)
	require.NoError(t, err)
	return img
}
