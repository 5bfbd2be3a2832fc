// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/pflag"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// questionTime bounds one question to the API server. The kubelet waits longer.
const questionTime = 4 * time.Second

func healthCommand(flags *pflag.FlagSet) func(context.Context) error {
	listen := flags.String("listen", "", "Address on which the kubelet asks.")
	port := flags.Int("api-port", 0, "Port of the API server in this pod.")
	pkiDir := flags.String("pki", "", "Folder with the CA of the cluster.")
	storage := flags.String("storage", "", "File that names the storage of the cluster, once there is one.")
	socket := flags.String("egress", "", "Socket at which the API server asks for connections into the cluster.")
	peers := flags.String("peers", "", "DNS name of all pods of the control plane.")
	manifests := flags.String("manifests", "", "Folder with the folders of manifests that k0s applies.")
	return func(ctx context.Context) error {
		ca, err := readCA(*pkiDir)
		if err != nil {
			return err
		}
		admin, err := localAdmin(ca, *port)
		if err != nil {
			return err
		}
		server, err := connectTo(admin)
		if err != nil {
			return err
		}
		ctx, stop := outlive(ctx, fmt.Sprintf("127.0.0.1:%d", *port))
		defer stop()
		// k0s stops the konnectivity server last. Until then its agents go nowhere else, and the other pods need them.
		ctx, stopLending := outlive(ctx, konnectivityHealth)
		defer stopLending()
		egress := Egress{Socket: konnectivitySocket, AgentsURL: agentsURL, Peers: *peers, Port: EgressPort, CA: ca}
		ended := make(chan error, 3)
		go func() {
			if err := release(ctx, *manifests); err != nil {
				ended <- err
			}
		}()
		go func() { ended <- egress.Serve(ctx, *socket) }()
		go func() { ended <- serve(ctx, *listen, &Health{Server: server, StorageFile: *storage}) }()
		return <-ended
	}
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

func readCA(dir string) (pki.CA, error) {
	pair, err := readPair(dir, pki.KubernetesCA)
	if err != nil {
		return pki.CA{}, err
	}
	return pki.ParseCA(pair)
}

func readPair(dir string, purpose pki.Purpose) (pki.Pair, error) {
	files := purpose.Files()
	cert, certErr := os.ReadFile(filepath.Join(dir, files.Cert)) //nolint:gosec // The pod's template names the folder.
	key, keyErr := os.ReadFile(filepath.Join(dir, files.Key))    //nolint:gosec // As above.
	if err := errors.Join(certErr, keyErr); err != nil {
		return pki.Pair{}, fmt.Errorf("reading the pair %q of the cluster: %w", purpose, err)
	}
	return pki.Pair{Cert: cert, Key: key}, nil
}

// localAdmin is a kubeconfig for the API server of this pod, with a certificate that is made here and never leaves the process.
func localAdmin(ca pki.CA, port int) ([]byte, error) {
	return kubeconfig.Build(pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}, ca,
		kubeconfig.Admin{Cluster: "local", Server: fmt.Sprintf("https://127.0.0.1:%d", port)})
}

func connectTo(admin []byte) (*workload.Direct, error) {
	return workload.NewDirect(admin, workload.DirectOptions{Timeout: questionTime, UserAgent: "k0smotron-health"})
}

// serve ends with ctx, which is no error, or when the API server turns out to serve another cluster.
func serve(ctx context.Context, address string, health *Health) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	health.fail = stop
	if err := listenAndServe(ctx, address, health); err != nil {
		return err
	}
	if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
		return cause
	}
	return nil
}

// APIServer is what is asked of an API server.
type APIServer interface {
	// Probe asks for a path such as /readyz.
	Probe(ctx context.Context, path string) workload.Evidence
	// StorageID identifies the storage behind the API server.
	StorageID(ctx context.Context) (string, workload.Evidence)
}

// Health answers the kubelet's questions about the API server in this pod: is it alive, and is it ready to serve this
// cluster.
type Health struct {
	// Server is the API server.
	Server APIServer
	// StorageFile names the storage of the cluster; it is missing or empty until there is one.
	StorageFile string

	fail func(error)
}

// ServeHTTP answers /livez and /readyz.
func (h *Health) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var evidence workload.Evidence
	switch r.URL.Path {
	case "/livez":
		// etcd is left out: restarting k0s does not repair it.
		evidence = h.Server.Probe(r.Context(), "/livez?exclude=etcd")
	case "/readyz":
		if evidence = h.Server.Probe(r.Context(), "/readyz"); evidence.OK() {
			evidence = h.ownStorage(r.Context())
		}
	default:
		http.NotFound(w, r)
		return
	}
	if !evidence.OK() {
		http.Error(w, evidence.Message, http.StatusServiceUnavailable)
	}
}

// ownStorage checks that the API server serves the data of this cluster. If it does not, that is no matter of time: the
// process ends, and its last words are what people see in the status of the pod.
func (h *Health) ownStorage(ctx context.Context) workload.Evidence {
	known, err := storageID(h.StorageFile)
	if err != nil {
		return workload.Evidence{Message: err.Error()}
	}
	found, evidence := h.Server.StorageID(ctx)
	answered := evidence.OK() || evidence.StatusCode == http.StatusNotFound
	if known == "" || found == known || !answered {
		return evidence
	}
	err = fmt.Errorf("the storage is not that of this cluster: its namespace kube-system has UID %q instead of %q; "+
		"nothing is served from it: set the storage back, or restore a backup into it", found, known)
	if h.fail != nil {
		h.fail(err)
	}
	return workload.Evidence{Message: err.Error()}
}
