// SPDX-License-Identifier: Apache-2.0

// Package fetch downloads released files and verifies their published checksums. It honors HTTPS_PROXY. With
// DOWNLOAD_MIRROR=http://mirror, it requests https://<host>/<path> from http://mirror/<host>/<path>.
package fetch

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const (
	mirrorEnvVar = "DOWNLOAD_MIRROR"
	// stallTimeout limits the time without any data. A slow download has no time limit.
	stallTimeout = 30 * time.Second
)

var (
	// ErrChecksum means that a download differs from the published file.
	ErrChecksum = errors.New("checksum mismatch")
	// ErrStalled means that the server sent no data for 30 seconds.
	ErrStalled = errors.New("no data received for " + stallTimeout.String())
)

// Verified returns the content of source if it matches the SHA-256 checksum that is published at checksums. That URL
// must return a single checksum, the output of sha256sum, or a release of the GitHub API.
func Verified(ctx context.Context, source, checksums string) ([]byte, error) {
	name, err := url.PathUnescape(path.Base(source))
	if err != nil {
		return nil, fmt.Errorf("parsing %s: %w", source, err)
	}
	list, err := get(ctx, nil, checksums)
	if err != nil {
		return nil, err
	}
	want, err := hex.DecodeString(findChecksum(list, name))
	if err != nil || len(want) != sha256.Size {
		return nil, fmt.Errorf("%s contains no SHA-256 checksum for %s", checksums, name)
	}
	content, err := get(ctx, nil, source)
	if err != nil {
		return nil, err
	}
	if got := sha256.Sum256(content); !bytes.Equal(got[:], want) {
		return nil, fmt.Errorf("%w: %s has SHA-256 %x, expected %x; retry, or check the proxy and %s",
			ErrChecksum, source, got, want, mirrorEnvVar)
	}
	return content, nil
}

// IsOffline reports whether an error shows that the host has no internet access: the name does not resolve, or there is
// no route. It returns false for timeouts, HTTP and TLS errors, and failures of a proxy or a mirror.
func IsOffline(err error) bool {
	dial, ok := errors.AsType[*net.OpError](err)
	if !ok || dial.Op != "dial" || dial.Timeout() || os.Getenv(mirrorEnvVar) != "" {
		return false
	}
	return errors.As(err, new(*net.DNSError)) || errors.Is(err, syscall.ENETUNREACH)
}

// WriteExecutable atomically creates or replaces an executable file.
func WriteExecutable(name string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	part, err := os.CreateTemp(filepath.Dir(name), ".partial-")
	if err != nil {
		return err
	}
	defer os.Remove(part.Name())
	_, err = part.Write(content)
	if err := errors.Join(err, part.Chmod(0o755), part.Close()); err != nil {
		return err
	}
	return os.Rename(part.Name(), name)
}

func findChecksum(list []byte, name string) string {
	var release struct {
		Assets []struct{ Name, Digest string }
	}
	if json.Unmarshal(list, &release) == nil {
		for _, asset := range release.Assets {
			if asset.Name == name {
				return strings.TrimPrefix(asset.Digest, "sha256:")
			}
		}
	}
	for line := range strings.Lines(string(list)) {
		sum, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		if file == "" || path.Base(strings.TrimLeft(file, " *")) == name {
			return sum
		}
	}
	return ""
}

// get returns the body of a response. A nil transport selects the default.
func get(ctx context.Context, transport http.RoundTripper, source string) ([]byte, error) {
	if mirror := os.Getenv(mirrorEnvVar); mirror != "" {
		source = strings.TrimSuffix(mirror, "/") + "/" + strings.TrimPrefix(source, "https://")
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(stallTimeout, func() { cancel(ErrStalled) })
	defer timer.Stop()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, source, nil)
	if err != nil {
		return nil, err
	}
	if token := os.Getenv("GITHUB_TOKEN"); token != "" && strings.HasPrefix(source, "https://api.github.com/") {
		request.Header.Set("Authorization", "Bearer "+token) // Raises the rate limit.
	}
	response, err := (&http.Client{Transport: transport}).Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s returned %s", request.URL.Redacted(), response.Status)
	}
	content, err := io.ReadAll(io.TeeReader(response.Body, watchdog{timer}))
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", request.URL.Redacted(), cmp.Or(context.Cause(ctx), err))
	}
	return content, nil
}

type watchdog struct{ timer *time.Timer }

// Write restarts the timer.
func (w watchdog) Write(data []byte) (int, error) {
	w.timer.Reset(stallTimeout)
	return len(data), nil
}
