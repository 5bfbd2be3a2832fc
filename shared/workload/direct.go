// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// DefaultTimeout bounds every request of a direct connection, including the dial.
const DefaultTimeout = 10 * time.Second

// DirectOptions are the options of a direct connection.
type DirectOptions struct {
	// Scheme contains the kinds that Client reads and writes.
	Scheme *runtime.Scheme
	// Mapper maps those kinds to resources. If it is nil, each Client uses discovery and caches the result.
	Mapper meta.RESTMapper
	// Timeout bounds every request; 0 means DefaultTimeout.
	Timeout time.Duration
	// UserAgent identifies the manager to the API server.
	UserAgent string
	// Proxy, if set, selects the HTTP proxy for a request.
	Proxy func(*http.Request) (*url.URL, error)
	// Server, if set, replaces the server URL of the kubeconfig.
	Server string
	// AcceptServer, if set, is called with the verified serving certificate of every connection. If it returns false, no
	// request is sent, and the result has the message [OtherControlPlane].
	AcceptServer func(*x509.Certificate) bool
}

// OtherControlPlane is the message of a [ProbeResult] for a server that DirectOptions.AcceptServer has rejected.
const OtherControlPlane = "another control plane with the same CA responded"

var errOtherControlPlane = errors.New(OtherControlPlane)

func (o DirectOptions) verifyConnection(session tls.ConnectionState) error {
	if !o.AcceptServer(session.PeerCertificates[0]) {
		return errOtherControlPlane
	}
	return nil
}

// Direct is an uncached connection to one workload API server. It has its own transport, so closing it does not affect
// other clusters.
type Direct struct {
	config    *rest.Config
	base      *url.URL
	scheme    *runtime.Scheme
	mapper    meta.RESTMapper
	transport *http.Transport
	http      *http.Client
}

// NewDirect returns a connection for an untrusted kubeconfig. It does not send any request.
func NewDirect(content []byte, options DirectOptions) (*Direct, error) {
	config, err := kubeconfig.RESTConfig(content)
	if err != nil {
		return nil, err
	}
	config.Host = cmp.Or(options.Server, config.Host)
	config.ContentType = runtime.ContentTypeJSON
	if options.Timeout == 0 {
		options.Timeout = DefaultTimeout
	}
	config.Timeout = options.Timeout
	config.UserAgent = options.UserAgent
	config.QPS, config.Burst = -1, 0 // A reconcile sends only a few requests, so no rate limit is needed.
	base, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, fmt.Errorf("reading server of kubeconfig: %w", err)
	}
	tlsConfig, err := rest.TLSConfigFor(config)
	if err != nil {
		return nil, fmt.Errorf("reading certificates of kubeconfig: %w", err)
	}
	if options.AcceptServer != nil {
		tlsConfig = cmp.Or(tlsConfig, &tls.Config{MinVersion: tls.VersionTLS12})
		tlsConfig.VerifyConnection = options.verifyConnection
	}
	transport := &http.Transport{
		Proxy:                  options.Proxy,
		TLSClientConfig:        tlsConfig,
		DialContext:            (&net.Dialer{Timeout: options.Timeout, KeepAlive: 30 * time.Second}).DialContext,
		TLSHandshakeTimeout:    options.Timeout,
		ForceAttemptHTTP2:      true,
		MaxIdleConns:           2,
		IdleConnTimeout:        90 * time.Second,
		MaxResponseHeaderBytes: maxHeaderSize,
		// Pings detect a dead connection on which only watches are open.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 30 * time.Second},
	}
	authenticated, err := rest.HTTPWrappersForConfig(config, limitedTransport{next: transport})
	if err != nil {
		return nil, fmt.Errorf("reading credentials of kubeconfig: %w", err)
	}
	return &Direct{
		config: config, base: base, scheme: options.Scheme, mapper: options.Mapper, transport: transport,
		http: &http.Client{Transport: authenticated, Timeout: options.Timeout, CheckRedirect: rejectRedirect},
	}, nil
}

// Client returns a client without a cache.
func (d *Direct) Client() (client.Client, error) {
	c, err := client.New(d.config, client.Options{Scheme: d.scheme, Mapper: d.mapper, HTTPClient: d.http})
	if err != nil {
		return nil, fmt.Errorf("creating client: %w", err)
	}
	return c, nil
}

// Transport returns the arguments for a typed client whose responses are limited.
func (d *Direct) Transport() (*rest.Config, *http.Client) { return d.config, d.http }

// Close closes idle connections. It does not interrupt active requests.
func (d *Direct) Close() { d.transport.CloseIdleConnections() }

// ProbeResult is the result of a request to the API server.
type ProbeResult struct {
	// StatusCode is the HTTP status, or 0 if there was no response.
	StatusCode int
	// Message describes the result. It omits addresses, ports and times, so it changes only when the cause changes.
	Message string
}

// OK reports whether the response had status 200.
func (r ProbeResult) OK() bool { return r.StatusCode == http.StatusOK }

// Reached reports whether there was a response. Without one, the health of the API server is unknown.
func (r ProbeResult) Reached() bool { return r.StatusCode != 0 }

// Probe sends one GET for a path such as /readyz, authenticated as the kubeconfig's user.
func (d *Direct) Probe(ctx context.Context, path string) ProbeResult {
	_, result := d.get(ctx, path)
	return result
}

// StorageID returns the UID of the kube-system namespace. The namespace is created only once, so its UID identifies the
// datastore. If the request fails, the UID is empty and the result describes the failure.
func (d *Direct) StorageID(ctx context.Context) (string, ProbeResult) {
	system, result := d.SystemNamespace(ctx)
	return string(system.UID), result
}

// SystemNamespace is like [Direct.StorageID], but returns all metadata of the namespace.
func (d *Direct) SystemNamespace(ctx context.Context) (metav1.ObjectMeta, ProbeResult) {
	body, result := d.get(ctx, "/api/v1/namespaces/"+metav1.NamespaceSystem)
	if !result.OK() {
		return metav1.ObjectMeta{}, result
	}
	namespace := &metav1.PartialObjectMetadata{}
	if err := json.Unmarshal(body, namespace); err != nil {
		return metav1.ObjectMeta{}, ProbeResult{Message: "the API server's response is not a Namespace"}
	}
	namespace.UID = types.UID(limits.Line(string(namespace.UID)))
	return namespace.ObjectMeta, result
}

// get sends a GET request for a path, which may include a query string.
func (d *Direct) get(ctx context.Context, path string) ([]byte, ProbeResult) {
	plain, query, _ := strings.Cut(path, "?")
	target := d.base.JoinPath(plain)
	target.RawQuery = query
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), http.NoBody)
	if err != nil {
		return nil, ProbeResult{Message: "the server URL of the kubeconfig is not valid"}
	}
	request.Header.Set("Accept", "application/json")
	response, err := d.http.Do(request)
	if err != nil {
		return nil, ProbeResult{Message: cause(err)}
	}
	defer func() { _ = response.Body.Close() }()
	// Read the whole body so that the connection can be reused.
	body, err := io.ReadAll(io.LimitReader(response.Body, 1<<20))
	if err != nil {
		return nil, ProbeResult{Message: cause(err)}
	}
	status := limits.Line(response.Status)
	return body, ProbeResult{StatusCode: response.StatusCode, Message: fmt.Sprintf("%s returned %s", path, status)}
}

// cause returns a stable description of a failed request.
func cause(err error) string {
	var (
		dns     *net.DNSError
		timeout net.Error
		op      *net.OpError
	)
	switch {
	case errors.Is(err, limits.ErrTooLarge):
		return "the response of the API server exceeds the size limit"
	case errors.Is(err, errOtherControlPlane):
		return OtherControlPlane
	case errors.Is(err, errRedirect):
		return errRedirect.Error()
	case errors.As(err, &dns):
		return "the host name of the API server cannot be resolved"
	case errors.As(err, &timeout) && timeout.Timeout():
		return "the request to the API server timed out"
	case isCertificateError(err):
		return "the certificate of the API server is not accepted: " + certificateCause(err)
	case errors.As(err, &op) && op.Op == "dial":
		return "the API server cannot be reached: " + sysCause(op)
	}
	return "the API server closed the connection"
}
