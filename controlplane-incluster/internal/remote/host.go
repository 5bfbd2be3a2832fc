// SPDX-License-Identifier: Apache-2.0

// Package remote connects to the clusters that host control planes with spec.remoteHostCluster. A namespace user
// supplies the kubeconfig, so the kubeconfig and all responses are untrusted input.
package remote

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// maxStreamSize limits the bytes that are read from one log or forwarded connection.
const maxStreamSize = 1 << 20

// Host is a connection to a host cluster.
type Host struct {
	// Live reads and writes without a cache.
	Live client.Client
	// Cached reads the watched kinds from informers. It is the same as Live unless the Host is from a [Pool].
	Cached client.Client

	direct *workload.Direct
	server *url.URL
	tls    *tls.Config
	header http.Header
}

// Connect returns a connection without a cache. It sends no request. The caller must close it.
func Connect(content []byte, options workload.DirectOptions) (*Host, error) {
	config, err := kubeconfig.RESTConfig(content)
	if err != nil {
		return nil, err
	}
	h := &Host{header: http.Header{"User-Agent": {options.UserAgent}}}
	if config.BearerToken != "" {
		h.header.Set("Authorization", "Bearer "+config.BearerToken)
	}
	options.Proxy = http.ProxyFromEnvironment
	if h.direct, err = workload.NewDirect(content, options); err != nil {
		return nil, err
	}
	if h.server, _, err = rest.DefaultServerUrlFor(config); err != nil {
		return nil, fmt.Errorf("reading server of kubeconfig: %w", err)
	}
	if h.tls, err = rest.TLSConfigFor(config); err != nil {
		return nil, fmt.Errorf("reading certificates of kubeconfig: %w", err)
	}
	h.Live, err = h.direct.Client()
	h.Cached = h.Live
	return h, err
}

// Close closes idle connections.
func (h *Host) Close() { h.direct.Close() }

func (h *Host) podURL(pod client.ObjectKey, subresource string, query url.Values) *url.URL {
	target := h.server.JoinPath("api/v1/namespaces", pod.Namespace, "pods", pod.Name, subresource)
	target.RawQuery = query.Encode()
	return target
}

// Log returns the last lines of a container's log, up to 1 MiB.
func (h *Host) Log(ctx context.Context, pod client.ObjectKey, container string, lines int) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, workload.DefaultTimeout)
	defer cancel()
	target := h.podURL(pod, "log", url.Values{"container": {container}, "tailLines": {fmt.Sprint(lines)}})
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), http.NoBody)
	if err != nil {
		return "", fmt.Errorf("reading the log of pod %s: %w", pod.Name, err)
	}
	request.Header = h.header.Clone()
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, TLSClientConfig: h.tls, DisableKeepAlives: true,
		MaxResponseHeaderBytes: maxStreamSize,
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return "", fmt.Errorf("reading the log of pod %s: %w", pod.Name, err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("reading the log of pod %s: status %d", pod.Name, response.StatusCode)
	}
	log, err := io.ReadAll(io.LimitReader(response.Body, maxStreamSize))
	return string(log), err
}
