// SPDX-License-Identifier: Apache-2.0

package image

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// Compression specifies how the layer of an image is stored.
type Compression string

const (
	// Uncompressed is fastest to write and import. Use it for local images.
	Uncompressed Compression = ""
	// Gzip compresses the layer. Use it for published images.
	Gzip Compression = "gzip"
)

// Image describes a single-layer image with no base image.
type Image struct {
	// Name is the full reference, including registry and tag, such as ghcr.io/k0smotron/k0smotron-bootstrap:v0.1.0.
	Name string
	// Files are the contents of the image. Missing parent directories are created with mode 0755 and owner root.
	Files []File
	// Dirs lists directories that are empty or need a non-default mode or owner.
	Dirs []Dir
	// Entrypoint and Cmd are the program and its default arguments.
	Entrypoint, Cmd []string
	// Env lists environment variables as KEY=VALUE.
	Env []string
	// User is the name, uid or uid:gid that the program runs as. Defaults to root.
	User string
	// WorkingDir is the initial working directory. Defaults to /.
	WorkingDir string
	// Labels are the image labels.
	Labels map[string]string
	// Architecture is the GOARCH of the binaries. Defaults to the host's architecture.
	Architecture string
	// Compression is the layer compression. Defaults to Uncompressed.
	Compression Compression
}

// File is a file in an image. At most one of Source, Content and Link may be set. If none is set, the file is empty.
type File struct {
	// Path is the absolute path in the image.
	Path string
	// Source is a file or directory on the host. A directory is copied recursively, preserving symbolic links.
	Source string
	// Content is the literal content of the file.
	Content []byte
	// Link makes the file a symbolic link to this target.
	Link string
	// Mode is the file mode. Defaults to the mode of Source, or to 0644 for Content.
	Mode fs.FileMode
	// UID and GID own the file.
	UID, GID int
}

// Dir is a directory in an image.
type Dir struct {
	// Path is the absolute path in the image.
	Path string
	// Mode is the directory mode. Defaults to 0755.
	Mode fs.FileMode
	// UID and GID own the directory.
	UID, GID int
}

// epoch is the fixed timestamp of all files and images, which makes archives reproducible.
var epoch = time.Unix(0, 0).UTC()

// Write builds the images and atomically writes them to a single archive at path. It returns an error and keeps any
// existing archive if a name is not a full reference, a path is duplicated, or a source cannot be read.
func Write(path string, images ...Image) error {
	if len(images) == 0 {
		return errors.New("writing image archive: no images given")
	}
	built := make(map[name.Tag]v1.Image, len(images))
	for _, img := range images {
		tag, err := name.NewTag(img.Name, name.StrictValidation)
		if err != nil {
			return fmt.Errorf("parsing image name %q: %w", img.Name, err)
		}
		if built[tag], err = build(img); err != nil {
			return fmt.Errorf("building image %q: %w", img.Name, err)
		}
	}
	archive, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return fmt.Errorf("creating image archive: %w", err)
	}
	defer os.Remove(archive.Name())
	if err := errors.Join(tarball.MultiWrite(built, archive), archive.Chmod(0o644), archive.Close()); err != nil {
		return fmt.Errorf("writing image archive %s: %w", path, err)
	}
	return os.Rename(archive.Name(), path)
}

func build(img Image) (v1.Image, error) {
	entries, err := collect(img)
	if err != nil {
		return nil, err
	}
	layer, err := newLayer(entries, img.Compression)
	if err != nil {
		return nil, err
	}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	withLayer, err := mutate.AppendLayers(base, layer)
	if err != nil {
		return nil, fmt.Errorf("adding the layer: %w", err)
	}
	config, err := withLayer.ConfigFile()
	if err != nil {
		return nil, fmt.Errorf("reading the image configuration: %w", err)
	}
	return mutate.ConfigFile(withLayer, configure(config.DeepCopy(), img))
}

func configure(config *v1.ConfigFile, img Image) *v1.ConfigFile {
	config.OS = "linux"
	config.Architecture = runtime.GOARCH
	if img.Architecture != "" {
		config.Architecture = img.Architecture
	}
	config.Created = v1.Time{Time: epoch}
	config.History = nil
	config.Config = v1.Config{
		Entrypoint: slices.Clone(img.Entrypoint),
		Cmd:        slices.Clone(img.Cmd),
		Env:        slices.Clone(img.Env),
		User:       img.User,
		WorkingDir: img.WorkingDir,
		Labels:     img.Labels,
	}
	return config
}
