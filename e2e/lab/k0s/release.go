// SPDX-License-Identifier: Apache-2.0

package k0s

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// errUnreachable means that the release checksums cannot be fetched, usually because the host is offline.
var errUnreachable = errors.New("official release cannot be reached")

// checksumTimeout limits the checksum download, which also serves as the connectivity check.
const checksumTimeout = 5 * time.Second

// artifact is one published binary.
type artifact struct{ base, name string }

func release(arch string) artifact {
	return artifact{
		base: downloadURL("github.com/k0sproject/k0s/releases/download/" + url.QueryEscape(Version)),
		name: "k0s-" + Version + "-" + arch,
	}
}

// downloadURL returns the URL for a host and path. Like .github/tools/build, it uses DOWNLOAD_MIRROR if set.
func downloadURL(location string) string {
	if mirror := os.Getenv("DOWNLOAD_MIRROR"); mirror != "" {
		return strings.TrimSuffix(mirror, "/") + "/" + location
	}
	return "https://" + location
}

// downloadRelease downloads an official binary into dir and verifies its checksum, unless it is already cached.
func downloadRelease(ctx context.Context, a artifact, dir string) (Binary, error) {
	binary := Binary{Path: filepath.Join(dir, a.name), Version: Version, Origin: "the official release " + Version}
	if _, err := os.Stat(binary.Path); err == nil {
		return binary, nil
	}
	want, err := publishedSum(ctx, a)
	if err != nil {
		return Binary{}, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return Binary{}, fmt.Errorf("creating the k0s download directory: %w", err)
	}
	return binary, fetch(ctx, a.base+"/"+url.PathEscape(a.name), binary.Path, want)
}

func publishedSum(ctx context.Context, a artifact) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, checksumTimeout)
	defer cancel()
	body, err := get(ctx, a.base+"/sha256sums.txt")
	if err != nil {
		return "", fmt.Errorf("%w: %w", errUnreachable, err)
	}
	defer body.Close()
	return sumOf(body, a.name)
}

// sumOf returns the checksum for name from a list of `<sha256> *<file>` lines.
func sumOf(list io.Reader, name string) (string, error) {
	lines := bufio.NewScanner(list)
	for lines.Scan() {
		sum, file, ok := strings.Cut(lines.Text(), " ")
		if ok && strings.TrimLeft(file, " *") == name {
			return sum, nil
		}
	}
	if err := lines.Err(); err != nil {
		return "", fmt.Errorf("reading published checksums: %w", err)
	}
	return "", fmt.Errorf("reading published checksums: no entry for %s", name)
}

// fetch downloads to a temporary file and renames it only if the checksum matches.
func fetch(ctx context.Context, from, to, want string) error {
	body, err := get(ctx, from)
	if err != nil {
		return fmt.Errorf("downloading k0s: %w", err)
	}
	defer body.Close()
	part, err := os.CreateTemp(filepath.Dir(to), filepath.Base(to)+".part-*")
	if err != nil {
		return fmt.Errorf("downloading k0s: %w", err)
	}
	defer os.Remove(part.Name())
	hash := sha256.New()
	_, err = io.Copy(io.MultiWriter(part, hash), body)
	if err := errors.Join(err, part.Chmod(0o755), part.Close()); err != nil {
		return fmt.Errorf("downloading k0s: %w", err)
	}
	if got := hex.EncodeToString(hash.Sum(nil)); got != want {
		return fmt.Errorf("downloading k0s: %s has SHA-256 %s, expected %s", from, got, want)
	}
	return os.Rename(part.Name(), to)
}

func get(ctx context.Context, from string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, from, nil)
	if err != nil {
		return nil, err
	}
	response, err := (&http.Client{}).Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		_ = response.Body.Close()
		return nil, fmt.Errorf("getting %s: %s", from, response.Status)
	}
	return response.Body, nil
}
