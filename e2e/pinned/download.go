// SPDX-License-Identifier: Apache-2.0

package pinned

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/fetch"
)

// download reports whether it has added the official binary to the cache. If the binary is unavailable, it prints the
// cause. A checksum mismatch is an error.
func (b Builder) download(ctx context.Context, m *module, name string) (bool, error) {
	if only := m.release["only"]; b.FromSource || len(m.release) == 0 || len(only) > 0 && !slices.Contains(only, name) {
		return false, nil
	}
	expand := strings.NewReplacer(
		"{version}", m.version, "{program}", name, "{os}", runtime.GOOS, "{arch}", runtime.GOARCH,
	).Replace
	source := expand(m.release.get("file"))
	content, err := fetch.Verified(ctx, source, expand(m.release.get("checksums")))
	if errors.Is(err, fetch.ErrChecksum) {
		return false, err
	}
	if err != nil {
		fmt.Fprintf(b.Progress, "    building from source because the download failed: %v\n", err)
		if errors.As(err, new(net.Error)) || errors.Is(err, fetch.ErrStalled) {
			m.release = nil // Do not wait for the same server again.
		}
		return false, nil
	}
	if dir, isArchive := strings.CutSuffix(path.Base(source), ".tar.gz"); isArchive {
		if content, err = extract(content, path.Join(dir, name)); err != nil {
			return false, fmt.Errorf("extracting %s from %s: %w", name, source, err)
		}
	}
	fmt.Fprintln(b.Progress, "    downloaded", source)
	return true, fetch.WriteExecutable(filepath.Join(m.out, name), content)
}

func extract(archive []byte, name string) ([]byte, error) {
	stream, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		return nil, err
	}
	for files := tar.NewReader(stream); ; {
		header, err := files.Next()
		if err != nil {
			return nil, err
		}
		if path.Clean(header.Name) == name {
			return io.ReadAll(files)
		}
	}
}
