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
)

const (
	// maxResponseSize exceeds the size of the largest object that an API server accepts.
	maxResponseSize = 4 << 20
	// questionTime bounds one question to the API server. The kubelet waits longer.
	questionTime = 4 * time.Second
	// startHold is how long the kubelet is kept waiting for an API server that starts: nearly until it asks again. The API server is
	// asked every startPause meanwhile.
	startHold, startPause = 900 * time.Millisecond, 50 * time.Millisecond
)

// ErrOtherStorage is that an API server serves other data than those of this cluster. That is no matter of time.
var ErrStorageMismatch = errors.New("the storage is not that of this cluster")

var errNotFound = errors.New("404 Not Found")

func healthCommand(flags *pflag.FlagSet) func(context.Context) error {
	listen := flags.String("listen", "", "Address on which the kubelet asks.")
	port := flags.Int("api-port", 0, "Port of the API server in this pod.")
	pkiDir := flags.String("pki", "", "Folder with the CA of the cluster.")
	storage := flags.String("storage", "", "File that names the storage of the cluster, once there is one.")
	socket := flags.String("egress", "", "Socket at which the API server asks for connections into the cluster.")
	peers := flags.String("peers", "", "DNS name of all pods of the control plane.")
	members := flags.String("etcd", "", "DNS name of the members of etcd to relay to; empty for no relay.")
	manifests := flags.String("manifests", "", "Folder with the folders of manifests that k0s applies.")
	return func(ctx context.Context) error {
		health, err := NewHealth(*pkiDir, *port, *storage)
		if err != nil {
			return err
		}
		ctx, stop := outlive(ctx, fmt.Sprintf("127.0.0.1:%d", *port))
		defer stop()
		// k0s stops the konnectivity server last. Until then its agents go nowhere else, and the other pods need them.
		ctx, stopLending := outlive(ctx, konnectivityHealth)
		defer stopLending()
		egress := Egress{Socket: konnectivitySocket, AgentsURL: agentsURL, Peers: *peers, Port: EgressPort, PKI: *pkiDir}
		return together(health.fatal,
			func() error { return release(ctx, *manifests) },
			func() error { return egress.Serve(ctx, *socket) },
			func() error { return relayTo(ctx, *members) },
			func() error { return listenAndServe(ctx, *listen, health) },
		)
	}
}

// together runs parts until all have ended, or until the first error, for which none is awaited.
func together(fatal <-chan error, parts ...func() error) (err error) {
	ended := make(chan error, len(parts))
	for _, part := range parts {
		go func() { ended <- part() }()
	}
	for left := len(parts); left > 0 && err == nil; left-- {
		select {
		case err = <-ended:
		case err = <-fatal:
		}
	}
	return err
}

// outlive is a context that ends after its parent, when nothing listens at an address any more: until then that program
// still needs this one.
func outlive(parent context.Context, address string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	context.AfterFunc(parent, func() {
		defer cancel()
		for {
			conn, err := (&net.Dialer{Timeout: questionTime}).DialContext(ctx, "tcp", address)
			if err != nil {
				return
			}
			_ = conn.Close()
			<-time.After(egressPause)
		}
	})
	return ctx, cancel
}

// Health answers the kubelet's questions about the API server in this pod: is it alive, and is it ready to serve this
// cluster.
type Health struct {
	client *http.Client
	server string
	// storageFile names the storage of the cluster; it is missing or empty until there is one.
	storageFile string
	started     atomic.Bool
	// fatal ends the process: its last words are what people see in the status of the pod.
	fatal chan error

	liveness, readiness coalescer[struct{}]
}

// NewHealth asks the API server at a port of this pod, with a certificate of the CA in a folder.
func NewHealth(pkiDir string, port int, storageFile string) (*Health, error) {
	config, err := certified(pkiDir, pkix.Name{CommonName: "k0smotron-health", Organization: []string{"system:masters"}})
	if err != nil {
		return nil, err
	}
	return &Health{
		client: &http.Client{Timeout: questionTime, Transport: &http.Transport{TLSClientConfig: config}},
		server: fmt.Sprintf("https://127.0.0.1:%d", port), storageFile: storageFile, fatal: make(chan error, 1),
	}, nil
}

// ServeHTTP answers /livez and /readyz.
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

// alive leaves etcd out: restarting k0s does not repair it. The first yes waits a little for readiness: the kubelet asks about that
// right afterwards, and else only seconds later.
func (h *Health) alive(ctx context.Context) error {
	hold, cancel := context.WithTimeout(ctx, startHold)
	defer cancel()
	for !h.started.Load() && hold.Err() == nil && h.Ready(hold) != nil {
		<-time.After(startPause)
	}
	_, err := h.get(ctx, "/livez?exclude=etcd")
	if err == nil {
		h.started.Store(true)
	}
	return err
}

// Ready tells why the API server does not serve the data of this cluster; ErrOtherStorage when it never will.
func (h *Health) Ready(ctx context.Context) error {
	if _, err := h.get(ctx, "/readyz"); err != nil {
		return err
	}
	known, err := StorageID(h.storageFile)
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
	answered := err == nil || errors.Is(err, errNotFound)
	if known == "" || namespace.Metadata.UID == known || !answered {
		return err
	}
	return fmt.Errorf("%w: its namespace kube-system has UID %q instead of %q; nothing is served from it: "+
		"set the storage back, or restore a backup into it", ErrStorageMismatch, namespace.Metadata.UID, known)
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
		return nil, fmt.Errorf("%s answers %w", path, errNotFound)
	default:
		return nil, fmt.Errorf("%s answers %s", path, response.Status)
	}
}

// StorageID is the identity of the cluster's storage; empty while there is none.
func StorageID(file string) (string, error) {
	content, err := os.ReadFile(file) //nolint:gosec // The pod's template names the file.
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("reading the identity of the cluster: %w", err)
	}
	return string(bytes.TrimSpace(content)), nil
}
