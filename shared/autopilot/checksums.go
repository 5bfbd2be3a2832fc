// SPDX-License-Identifier: Apache-2.0

package autopilot

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"time"

	"k8s.io/utils/clock"
	"k8s.io/utils/lru"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/limits"
)

const (
	lookupTimeout  = 15 * time.Second
	retryInterval  = 2 * time.Minute
	maxListBytes   = 64 << 10
	maxDownloads   = 8
	cachedReleases = 1024
)

// ErrLookupPending means that the caller should repeat [Checksums.Lookup] in a few seconds.
var ErrLookupPending = errors.New("downloading the checksums of the k0s release")

// ChecksumsURL returns the URL of the SHA-256 checksums of an official release.
func ChecksumsURL(version k0sversion.Version) string {
	return "https://github.com/k0sproject/k0s/releases/download/" + url.QueryEscape(version.Release()) + "/sha256sums.txt"
}

// Checksums looks up the published checksums of official k0s releases. It never requests a URL from a spec. It is safe
// for concurrent use.
type Checksums struct {
	client *http.Client
	clock  clock.PassiveClock

	mutex    sync.Mutex
	releases *lru.Cache
	running  map[string]bool
}

// release is the result of a download. sums is empty after a failure.
type release struct {
	sums map[string]string
	// problem explains why a checksum is missing from sums.
	problem string
	retryAt time.Time
}

// NewChecksums returns an empty cache. A nil transport uses the proxy settings of the environment.
func NewChecksums(transport http.RoundTripper, c clock.PassiveClock) *Checksums {
	return &Checksums{
		client: &http.Client{Transport: transport, Timeout: lookupTimeout}, clock: c,
		releases: lru.New(cachedReleases), running: map[string]bool{},
	}
}

// Lookup returns the SHA-256 checksum of an official binary. It never blocks: it downloads in the background and
// returns [ErrLookupPending] meanwhile. Other errors name the cause and the fix, and are cached for two minutes.
func (c *Checksums) Lookup(ctx context.Context, version k0sversion.Version, arch string) (string, error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	cached, _ := c.releases.Get(version.Release())
	entry, found := cached.(release)
	due := len(entry.sums) == 0 && !c.clock.Now().Before(entry.retryAt)
	if due && !c.running[version.Release()] && len(c.running) < maxDownloads {
		c.running[version.Release()] = true
		go c.refresh(context.WithoutCancel(ctx), version)
	}
	switch {
	case !found:
		return "", ErrLookupPending
	case entry.sums[arch] == "":
		return "", fmt.Errorf("cannot read the checksum for %s from %s: %s, or set downloadOptions.checksums",
			arch, ChecksumsURL(version), entry.problem)
	}
	return entry.sums[arch], nil
}

func (c *Checksums) refresh(ctx context.Context, version k0sversion.Version) {
	list, err := c.download(ctx, ChecksumsURL(version))
	if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Cannot download k0s checksums", "url", ChecksumsURL(version))
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	delete(c.running, version.Release())
	c.releases.Add(version.Release(), release{
		sums: parseChecksums(list, version), problem: explain(err), retryAt: c.clock.Now().Add(retryInterval),
	})
}

// errNotFound means that GitHub has no such release.
var errNotFound = errors.New("404 Not Found")

// sourceAddress matches the local address in a network error. Its port changes with every attempt.
var sourceAddress = regexp.MustCompile(`\S+:\d+->`)

// explain returns the cause and the fix for a download that did not provide a checksum. The text is stable across
// attempts, because it becomes part of a condition.
func explain(err error) string {
	if err == nil {
		return "the file does not list this binary; check the version"
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err // After a redirect, the URL contains a signature.
	}
	cause := limits.Line(sourceAddress.ReplaceAllString(err.Error(), ""))
	switch {
	case errors.Is(err, errNotFound):
		return cause + "; check the version"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return cause + "; if a proxy intercepts TLS, add its CA to the manager's ConfigMap k0smotron-ca-bundle"
	}
	return cause + "; check the manager's internet access and proxy settings"
}

func (c *Checksums) download(ctx context.Context, source string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, source, nil)
	if err != nil {
		return "", fmt.Errorf("building the request: %w", err)
	}
	response, err := c.client.Do(request)
	if err != nil {
		return "", fmt.Errorf("sending the request: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotFound {
		return "", errNotFound
	}
	if response.StatusCode != http.StatusOK {
		return "", errors.New(response.Status)
	}
	list, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, maxListBytes))
	if err != nil {
		return "", fmt.Errorf("reading the response: %w", err)
	}
	return string(list), nil
}

// parseChecksums returns the checksums of the k0s binaries in the output of sha256sum, by architecture.
func parseChecksums(list string, version k0sversion.Version) map[string]string {
	sums := map[string]string{}
	for line := range strings.Lines(list) {
		sum, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		arch, found := strings.CutPrefix(strings.TrimLeft(name, " *"), "k0s-"+version.Release()+"-")
		if found && isArch(arch) && isSHA256(sum) {
			sums[strings.Clone(arch)] = strings.Clone(sum)
		}
	}
	return sums
}
