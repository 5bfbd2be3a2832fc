// SPDX-License-Identifier: Apache-2.0

package k0s

import (
	"context"
	"net/url"
	"os"
	"path/filepath"

	"github.com/k0smotron/k0smotron/e2e/fetch"
	"github.com/k0smotron/k0smotron/e2e/lab/download"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// downloadRelease downloads the official binary into dir and verifies its checksum, unless it is already cached.
func downloadRelease(ctx context.Context, dir string) (Binary, error) {
	name := download.FileName(Version, layout.Arch())
	binary := Binary{Path: filepath.Join(dir, name), Version: Version, Origin: "the official release " + Version}
	if _, err := os.Stat(binary.Path); err == nil {
		return binary, nil
	}
	release := "https://github.com/k0sproject/k0s/releases/download/" + url.QueryEscape(Version) + "/"
	content, err := fetch.Verified(ctx, release+url.QueryEscape(name), release+download.Checksums)
	if err != nil {
		return Binary{}, err
	}
	return binary, fetch.WriteExecutable(binary.Path, content)
}
