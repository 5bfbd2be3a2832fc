// SPDX-License-Identifier: Apache-2.0

package image

import (
	"archive/tar"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// entry is a tar entry of a layer. open is nil for directories and symbolic links.
type entry struct {
	header tar.Header
	open   func() (io.ReadCloser, error)
}

// collect returns the entries of an image, including implicit parent directories. They are sorted by path so that a
// directory precedes its contents.
func collect(img Image) ([]entry, error) {
	byPath := map[string]entry{}
	for _, dir := range img.Dirs {
		if err := add(byPath, dirEntry(dir)); err != nil {
			return nil, err
		}
	}
	for _, file := range img.Files {
		entries, err := fileEntries(file)
		if err != nil {
			return nil, fmt.Errorf("adding %s: %w", file.Path, err)
		}
		for _, e := range entries {
			if err := add(byPath, e); err != nil {
				return nil, err
			}
		}
	}
	addParents(byPath)
	entries := make([]entry, 0, len(byPath))
	for _, e := range byPath {
		entries = append(entries, e)
	}
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Compare(a.header.Name, b.header.Name) })
	return entries, nil
}

func add(byPath map[string]entry, e entry) error {
	key := strings.TrimSuffix(e.header.Name, "/")
	if key == "" {
		return errors.New("adding an entry: the path is empty")
	}
	if _, exists := byPath[key]; exists {
		return fmt.Errorf("adding /%s: duplicate path", key)
	}
	byPath[key] = e
	return nil
}

func addParents(byPath map[string]entry) {
	missing := map[string]entry{}
	for child := range byPath {
		for dir := path.Dir(child); dir != "."; dir = path.Dir(dir) {
			if _, exists := byPath[dir]; !exists {
				missing[dir] = dirEntry(Dir{Path: dir})
			}
		}
	}
	maps.Copy(byPath, missing)
}

func dirEntry(dir Dir) entry {
	mode := dir.Mode
	if mode == 0 {
		mode = 0o755
	}
	return entry{header: tar.Header{
		Typeflag: tar.TypeDir, Name: layerPath(dir.Path) + "/", Mode: tarMode(mode), Uid: dir.UID, Gid: dir.GID,
	}}
}

func fileEntries(file File) ([]entry, error) {
	if err := checkKind(file); err != nil {
		return nil, err
	}
	switch {
	case file.Source != "":
		return sourceEntries(file)
	case file.Link != "":
		return []entry{linkEntry(file)}, nil
	default:
		return []entry{contentEntry(file)}, nil
	}
}

func checkKind(file File) error {
	set := 0
	for _, isSet := range []bool{file.Source != "", file.Content != nil, file.Link != ""} {
		if isSet {
			set++
		}
	}
	if set > 1 {
		return errors.New("only one of Source, Content and Link can be set")
	}
	return nil
}

func linkEntry(file File) entry {
	return entry{header: tar.Header{
		Typeflag: tar.TypeSymlink,
		Name:     layerPath(file.Path),
		Linkname: file.Link,
		Mode:     0o777,
		Uid:      file.UID,
		Gid:      file.GID,
	}}
}

func contentEntry(file File) entry {
	mode := file.Mode
	if mode == 0 {
		mode = 0o644
	}
	return entry{
		header: tar.Header{
			Typeflag: tar.TypeReg, Name: layerPath(file.Path), Size: int64(len(file.Content)),
			Mode: tarMode(mode), Uid: file.UID, Gid: file.GID,
		},
		open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(file.Content)), nil },
	}
}

// sourceEntries returns the entries under file.Source. It follows Source if that is a symbolic link, and preserves
// nested links.
func sourceEntries(file File) ([]entry, error) {
	root, err := filepath.EvalSymlinks(file.Source)
	if err != nil {
		return nil, fmt.Errorf("resolving the source: %w", err)
	}
	var entries []entry
	err = filepath.WalkDir(root, func(source string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		relative, err := filepath.Rel(root, source)
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		dest := file
		dest.Path = path.Join(file.Path, filepath.ToSlash(relative))
		e, err := sourceEntry(dest, source, info)
		entries = append(entries, e)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the source: %w", err)
	}
	return entries, nil
}

func sourceEntry(dest File, source string, info fs.FileInfo) (entry, error) {
	switch {
	case info.IsDir():
		return dirEntry(Dir{Path: dest.Path, Mode: info.Mode(), UID: dest.UID, GID: dest.GID}), nil
	case info.Mode()&fs.ModeSymlink != 0:
		target, err := os.Readlink(source)
		dest.Link = target
		return linkEntry(dest), err
	case !info.Mode().IsRegular():
		return entry{}, fmt.Errorf("%s is not a regular file, directory or symbolic link", source)
	}
	mode := dest.Mode
	if mode == 0 {
		mode = info.Mode()
	}
	return entry{
		header: tar.Header{
			Typeflag: tar.TypeReg,
			Name:     layerPath(dest.Path),
			Size:     info.Size(),
			Mode:     tarMode(mode),
			Uid:      dest.UID,
			Gid:      dest.GID,
		},
		open: func() (io.ReadCloser, error) { return os.Open(source) },
	}, nil
}

// layerPath returns p as a clean path relative to the root of the layer.
func layerPath(p string) string {
	return strings.TrimPrefix(path.Clean("/"+p), "/")
}

func tarMode(mode fs.FileMode) int64 {
	bits := int64(mode.Perm())
	if mode&fs.ModeSetuid != 0 {
		bits |= 0o4000
	}
	if mode&fs.ModeSetgid != 0 {
		bits |= 0o2000
	}
	if mode&fs.ModeSticky != 0 {
		bits |= 0o1000
	}
	return bits
}
