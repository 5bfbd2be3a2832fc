// SPDX-License-Identifier: Apache-2.0

package components

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Unpack extracts the components from a k0s executable of any architecture into the image file system at root, and lists
// them on out. It returns an error if a component other than kine is missing.
func Unpack(k0s, root string, out io.Writer) error {
	info, err := os.Stat(k0s)
	if err != nil {
		return fmt.Errorf("reading the k0s executable: %w", err)
	}
	embedded, err := readPayload(k0s)
	if err != nil {
		return fmt.Errorf("reading the components in %s: %w", k0s, err)
	}
	dir := filepath.Join(root, imageDir)
	if err := os.MkdirAll(dir, executable); err != nil {
		return fmt.Errorf("creating the component directory: %w", err)
	}
	for _, name := range names() {
		content, found := embedded[name]
		if !found && name == kine {
			continue
		}
		if !found {
			return fmt.Errorf("%s does not embed %s in a known format; use an official k0s image and the latest provider image",
				k0s, name)
		}
		file := filepath.Join(dir, name)
		err := errors.Join(os.WriteFile(file, content, executable), os.Chtimes(file, info.ModTime(), info.ModTime()))
		if err != nil {
			return fmt.Errorf("writing %s: %w", name, err)
		}
		_, _ = fmt.Fprintf(out, "Unpacked %s (%d MiB)\n", name, len(content)>>20)
	}
	return nil
}

// readPayload returns the components by name. Since v1.36, the payload is a zip archive at the end of the executable.
func readPayload(k0s string) (map[string][]byte, error) {
	binary, err := os.ReadFile(k0s) //nolint:gosec // The path comes from the Dockerfile.
	if err != nil {
		return nil, err
	}
	archive, err := zip.NewReader(bytes.NewReader(binary), int64(len(binary)))
	if errors.Is(err, zip.ErrFormat) {
		return readGzipPayload(binary), nil
	}
	if err != nil {
		return nil, err
	}
	embedded := map[string][]byte{}
	for _, name := range names() {
		content, err := fs.ReadFile(archive, name)
		if err == nil {
			embedded[name] = content
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("extracting %s: %w", name, err)
		}
	}
	return embedded, nil
}

// readGzipPayload reads the payload of v1.35, which is a sequence of gzip streams. Their names and offsets exist only in
// the compiled code of k0s, so streams are found by their header and checksum, and named by their Go build information.
func readGzipPayload(binary []byte) map[string][]byte {
	const header = "\x1f\x8b\x08"
	embedded := map[string][]byte{}
	for {
		start := bytes.Index(binary, []byte(header))
		if start < 0 {
			return embedded
		}
		rest := bytes.NewBuffer(binary[start:])
		content, err := readGzipStream(rest)
		if err != nil { // The header bytes also occur in code and data.
			binary = binary[start+len(header):]
			continue
		}
		if name := identify(content); slices.Contains(names(), name) {
			embedded[name] = content
		}
		binary = rest.Bytes()
	}
}

// readGzipStream consumes exactly one stream.
func readGzipStream(from *bytes.Buffer) ([]byte, error) {
	stream, err := gzip.NewReader(from)
	if err != nil {
		return nil, err
	}
	stream.Multistream(false)
	return io.ReadAll(stream)
}

// identify returns the name that k0s uses for an executable, or "" if it is unknown.
func identify(content []byte) string {
	info, err := buildinfo.Read(bytes.NewReader(content))
	if err != nil {
		return ""
	}
	if name, found := strings.CutPrefix(info.Path, "k8s.io/kubernetes/cmd/"); found {
		return name
	}
	if info.Path == "go.etcd.io/etcd/server/v3" {
		return etcd
	}
	// k0s builds konnectivity from a file name, in which case Go records the main module as a dependency.
	for _, module := range append(info.Deps, &info.Main) {
		switch module.Path {
		case "sigs.k8s.io/apiserver-network-proxy":
			return konnectivity
		case "github.com/k3s-io/kine":
			return kine
		}
	}
	return ""
}
