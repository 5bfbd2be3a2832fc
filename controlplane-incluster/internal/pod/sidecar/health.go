// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"bytes"
	"context"
	"crypto/x509/pkix"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
)

const (
	// maxResponseSize exceeds the size of the largest object that an API server accepts.
	maxResponseSize = 4 << 20
	// requestTimeout limits one request to the API server or etcd. It is shorter than the probe timeout.
	requestTimeout = 4 * time.Second
	// A startup probe is held open for startupWait, just under the probe period. During that time, the API server is
	// checked every startupPollInterval.
	startupWait, startupPollInterval = 900 * time.Millisecond, 50 * time.Millisecond
)

// ErrStorageMismatch means that the API server is not serving this cluster's data. Retrying does not help.
var ErrStorageMismatch = errors.New("the datastore does not belong to this cluster")

var errNotFound = errors.New("404 Not Found")

func healthCommand(flags *pflag.FlagSet) func(context.Context) error {
	listen := flags.String("listen", "", "Listen address for the kubelet's probes.")
	port := flags.Int("api-port", 0, "Port of the API server in this pod.")
	pkiDir := flags.String("pki", "", "Directory with the cluster CA.")
	storage := flags.String("storage", "", "File with the storage ID; absent before initialization.")
	socket := flags.String("egress", "", "Socket for the API server's egress connections.")
	allowed := flags.String(
		"allowed-egress",
		"",
		"Allow list in JSON, served on <egress>.filter; empty disables the filter.",
	)
	peers := flags.String("peers", "", "DNS name of all pods of the control plane.")
	location := flags.String("database", "", "Hash of the location of the kine database; empty without kine.")
	owner := flags.String("database-owner", "", "Name under which this cluster claims the kine database.")
	members := flags.String("etcd", "", "DNS name of the etcd Service; empty disables the relay.")
	manifests := flags.String("manifests", "", "Manifest directory of k0s.")
	sources := flags.String("manifest-sources", "", "Directory with the volumes for spec.manifests.")
	return func(ctx context.Context) error {
		health, err := NewHealth(*pkiDir, *port, *storage)
		if err != nil {
			return err
		}
		ctx, stop := untilPortCloses(ctx, fmt.Sprintf("127.0.0.1:%d", *port))
		defer stop()
		// k0s stops the konnectivity server last. Its agents stay connected until then, so peers still need this proxy.
		ctx, stopEgress := untilPortCloses(ctx, konnectivityHealth)
		defer stopEgress()
		egress := Egress{Socket: konnectivitySocket, AgentsURL: agentsURL, Peers: *peers, Port: EgressPort, PKI: *pkiDir}
		claim := DatabaseClaim{Location: *location, Owner: *owner, Storage: *storage}
		return runAll(health.fatal,
			func() error { return releaseManifests(ctx, *manifests) },
			func() error { return (&ManifestSync{From: *sources, To: *manifests}).run(ctx) },
			func() error { return filterEgress(ctx, *socket+".filter", *allowed) },
			func() error { return egress.Serve(ctx, *socket) },
			func() error { return claim.Expose(ctx, instance.UnverifiedKineSocket, instance.KineSocket) },
			func() error { return relayTo(ctx, *members) },
			func() error { return listenAndServe(ctx, *listen, health) },
		)
	}
}

// runAll runs parts concurrently until all have returned. On the first error, it returns without waiting for the rest.
func runAll(fatal <-chan error, parts ...func() error) (err error) {
	done := make(chan error, len(parts))
	for _, part := range parts {
		go func() { done <- part() }()
	}
	for left := len(parts); left > 0 && err == nil; left-- {
		select {
		case err = <-done:
		case err = <-fatal:
		}
	}
	return err
}

// untilPortCloses returns a context that is canceled once parent is done and address no longer accepts connections. It
// keeps the sidecar running while the process that depends on it shuts down.
func untilPortCloses(parent context.Context, address string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	context.AfterFunc(parent, func() {
		defer cancel()
		for {
			conn, err := (&net.Dialer{Timeout: requestTimeout}).DialContext(ctx, "tcp", address)
			if err != nil {
				return
			}
			_ = conn.Close()
			<-time.After(pollInterval)
		}
	})
	return ctx, cancel
}

// Health serves the liveness and readiness probes for the API server in this pod.
type Health struct {
	client *http.Client
	server string
	// storageFile contains the storage ID. It is missing or empty until the cluster is initialized.
	storageFile string
	started     atomic.Bool
	// fatal makes the process exit, so that the error appears as the container's termination message.
	fatal chan error

	liveness, readiness coalescer[struct{}]
}

// NewHealth returns a Health for the API server on a local port. It returns an error if it cannot issue a client
// certificate from the CA in pkiDir.
func NewHealth(pkiDir string, port int, storageFile string) (*Health, error) {
	config, err := newTLSConfig(
		pkiDir,
		pkix.Name{CommonName: "k0smotron-health", Organization: []string{"system:masters"}},
	)
	if err != nil {
		return nil, err
	}
	return &Health{
		client: &http.Client{Timeout: requestTimeout, Transport: &http.Transport{TLSClientConfig: config}},
		server: fmt.Sprintf("https://127.0.0.1:%d", port), storageFile: storageFile, fatal: make(chan error, 1),
	}, nil
}

// ServeHTTP serves /livez and /readyz.
func (h *Health) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var err error
	switch r.URL.Path {
	case "/livez":
		_, err = h.liveness.do(r.Context(), func(ctx context.Context) (struct{}, error) { return struct{}{}, h.alive(ctx) })
	case "/readyz":
		_, err = h.readiness.do(r.Context(), func(ctx context.Context) (struct{}, error) { return struct{}{}, h.Ready(ctx) })
	default:
		http.NotFound(w, r)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
	if errors.Is(err, ErrStorageMismatch) {
		select {
		case h.fatal <- err:
		default:
		}
	}
}

// alive checks liveness without etcd, because restarting k0s cannot fix etcd. During startup it waits briefly for
// readiness: the kubelet probes readiness right after the first success, and then not again for seconds.
func (h *Health) alive(ctx context.Context) error {
	waitCtx, cancel := context.WithTimeout(ctx, startupWait)
	defer cancel()
	for !h.started.Load() && waitCtx.Err() == nil && h.Ready(waitCtx) != nil {
		<-time.After(startupPollInterval)
	}
	_, err := h.get(ctx, "/livez?exclude=etcd")
	if err == nil {
		h.started.Store(true)
	}
	return err
}

// Ready returns nil if the API server is ready and serves this cluster's data. It returns ErrStorageMismatch if the storage
// ID differs.
func (h *Health) Ready(ctx context.Context) error {
	if _, err := h.get(ctx, "/readyz"); err != nil {
		return err
	}
	expectedID, err := StorageID(h.storageFile)
	if err != nil {
		return err
	}
	var namespace struct {
		Metadata struct {
			UID string `json:"uid"`
		} `json:"metadata"`
	}
	body, err := h.get(ctx, "/api/v1/namespaces/kube-system")
	if err == nil {
		err = json.Unmarshal(body, &namespace)
	}
	responded := err == nil || errors.Is(err, errNotFound)
	if expectedID == "" || namespace.Metadata.UID == expectedID || !responded {
		return err
	}
	return fmt.Errorf("%w: namespace kube-system has UID %q instead of %q; "+
		"revert the storage settings, or restore a backup into the datastore", ErrStorageMismatch, namespace.Metadata.UID, expectedID)
}

func (h *Health) get(ctx context.Context, path string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, h.server+path, http.NoBody)
	if err != nil {
		return nil, err
	}
	response, err := h.client.Do(request)
	if err != nil {
		return nil, fmt.Errorf("the API server cannot be reached: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseSize))
	switch response.StatusCode {
	case http.StatusOK:
		return body, err
	case http.StatusNotFound:
		return nil, fmt.Errorf("%s returned %w", path, errNotFound)
	default:
		return nil, fmt.Errorf("%s returned %s", path, response.Status)
	}
}

// StorageID reads the expected UID of the kube-system namespace from file. It returns "" if the file does not exist.
func StorageID(file string) (string, error) {
	content, err := os.ReadFile(file) //nolint:gosec // The path comes from the pod template.
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("reading the identity of the cluster: %w", err)
	}
	return string(bytes.TrimSpace(content)), nil
}
