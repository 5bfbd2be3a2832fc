// SPDX-License-Identifier: Apache-2.0

// Package double is a test double for the components around a K0sControlPlane. Tests and benchmarks combine it with
// the real reconciler and a real management API server.
//
// # Simulated components
//
//   - Cluster API's Machine controller: finalizer, ownership, status and deletion hooks.
//   - The bootstrap provider: data for the first controller, and for the others once a healthy member exists.
//   - The infrastructure provider: a machine with a provider ID and an address, as soon as bootstrap data exists.
//   - k0s: EtcdMember, ControlNode, Lease, ClusterConfig, Node, autopilot, and the leader that removes members.
//   - etcd: voters, learners, quorum and the k0smotron-etcd service. Without quorum, the cluster is unreachable.
//
// Hostnames differ from Machine names and the machines' clocks are skewed, so that code cannot rely on either.
//
// # Usage
//
// Step advances every component once, so tests that alternate reconciles and steps are deterministic. Start runs steps
// in the background. Joining and leaving each take two steps. A Double is safe for concurrent use.
//
// The workload cluster is a real API server ([Server]) or an in-memory client. Serve exposes an in-memory cluster over
// TLS, so that one process can simulate many clusters.
//
// Kill, Freeze, Stop, Restart, NextJoinerDies and Disconnect inject faults. Violations reports a second cluster or a
// loss of quorum.
//
// # Limitations
//
// Draining, volumes, join tokens, etcd data and client authentication are not simulated. All kinds are always served,
// although k0s serves EtcdMember only with managed etcd.
package double

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
)

// Options configures a Double.
type Options struct {
	// Management is the management cluster. Its scheme must know Cluster API and K0sControllerConfig.
	Management client.Client
	// Workload is the workload cluster: an emptied [Server] or an in-memory client.
	Workload client.Client
	// Cluster identifies the Cluster to simulate.
	Cluster client.ObjectKey
	// Clock is the time source for delays and leases.
	Clock clock.PassiveClock
	// JoinDelay is how long a machine takes from its creation to the start of k0s.
	JoinDelay time.Duration
}

// Component is a simulated component that can be paused.
type Component string

// The components that can be paused.
const (
	// Bootstrap creates bootstrap data.
	Bootstrap Component = "Bootstrap"
	// Infrastructure provisions machines.
	Infrastructure Component = "Infrastructure"
	// Joining starts k0s on machines.
	Joining Component = "Joining"
	// Leaders are the scheduler and the controller manager.
	Leaders Component = "Leaders"
)

// Double simulates the environment of one Cluster.
type Double struct {
	options Options

	mutex           sync.Mutex
	paused          map[Component]bool
	controllers     map[string]*controller
	etcd            etcd
	leader          string
	initialized     bool
	disconnected    bool
	joinerDies      bool
	clusterDeleting bool
	hostCount       int
	renewals        int
	violations      []string
}

// New returns a Double without machines.
func New(options Options) *Double {
	return &Double{
		options:     options,
		paused:      map[Component]bool{},
		controllers: map[string]*controller{},
		etcd:        etcd{members: map[string]*member{}},
	}
}

// Step reconciles every Machine and then advances k0s on every machine. After an error, the affected Machine is
// skipped until the next step.
func (d *Double) Step(ctx context.Context) error {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	cluster := &clusterv1.Cluster{}
	if err := client.IgnoreNotFound(d.options.Management.Get(ctx, d.options.Cluster, cluster)); err != nil {
		return fmt.Errorf("getting Cluster: %w", err)
	}
	d.clusterDeleting = cluster.Name == "" || !cluster.DeletionTimestamp.IsZero()
	machines, err := d.machines(ctx)
	if err != nil {
		return err
	}
	errs := make([]error, 0, len(machines)+1)
	for _, machine := range machines {
		errs = append(errs, machineReconciler{Double: d, cluster: cluster, machine: machine, all: machines}.step(ctx))
	}
	d.powerOffMissing(machines)
	return errors.Join(append(errs, d.run(ctx))...)
}

// machines returns the control plane Machines, sorted by name.
func (d *Double) machines(ctx context.Context) ([]*clusterv1.Machine, error) {
	found := &clusterv1.MachineList{}
	if err := d.options.Management.List(ctx, found, client.InNamespace(d.options.Cluster.Namespace),
		client.HasLabels{clusterv1.MachineControlPlaneLabel},
		client.MatchingLabels{clusterv1.ClusterNameLabel: d.options.Cluster.Name}); err != nil {
		return nil, fmt.Errorf("listing Machines: %w", err)
	}
	machines := make([]*clusterv1.Machine, 0, len(found.Items))
	for i := range found.Items {
		machines = append(machines, &found.Items[i])
	}
	slices.SortFunc(machines, func(a, b *clusterv1.Machine) int { return strings.Compare(a.Name, b.Name) })
	return machines, nil
}

// Start calls Step at the given interval until the test ends.
func (d *Double) Start(t testing.TB, every time.Duration) {
	t.Helper()
	testenv.RunPeriodically(t, every, d.Step)
}

// Frontend serves the in-memory workload cluster of a Double over TLS.
type Frontend struct {
	*k0scluster.Server

	double *Double
}

// Serve starts a Frontend that runs until the test ends. Afterward, call [Frontend.Step] instead of [Double.Step].
func (d *Double) Serve(t testing.TB) *Frontend {
	t.Helper()
	return &Frontend{double: d, Server: k0scluster.Serve(t, k0scluster.Options{
		Management: d.options.Management, Cluster: d.options.Cluster, Workload: d.options.Workload,
	})}
}

// Step advances the Double and then updates the reachability, so that requests never wait for a step.
func (f *Frontend) Step(ctx context.Context) error {
	err := f.double.Step(ctx)
	f.Open(f.double.Reachable())
	return err
}

// startTimeout limits the start and stop of an API server. It is generous, to tolerate busy hosts.
const startTimeout = 2 * time.Minute

// Server is a workload API server that the tests of a package use sequentially.
type Server struct {
	// Config has admin credentials.
	Config *rest.Config
	// Client reads and writes without a cache.
	Client client.WithWatch

	server *envtest.Environment
}

// StartServer starts an API server with the k0s CRDs. The caller must stop it.
func StartServer() (*Server, error) {
	scheme, err := testenv.Scheme()
	if err != nil {
		return nil, err
	}
	server := &envtest.Environment{
		CRDs: CRDs(), Scheme: scheme, ControlPlaneStartTimeout: startTimeout, ControlPlaneStopTimeout: startTimeout,
	}
	config, err := server.Start()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("starting the API server of the workload cluster: %w", err), server.Stop())
	}
	config.QPS, config.Burst = -1, 0
	c, err := client.NewWithWatch(config, client.Options{Scheme: scheme})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("creating client of the workload cluster: %w", err), server.Stop())
	}
	return &Server{Config: config, Client: c, server: server}, nil
}

// Stop stops the API server.
func (s *Server) Stop() error {
	if err := s.server.Stop(); err != nil {
		return fmt.Errorf("stopping the API server of the workload cluster: %w", err)
	}
	return nil
}

// Main implements TestMain. It starts a management and a workload cluster, passes them to use, runs the tests and
// returns the exit code. With -short it starts neither, like [testenv.Main], and the Server is nil.
func Main(m *testing.M, options testenv.Options, use func(*testenv.Environment, *Server)) int {
	flag.Parse() //nolint:revive // This function implements TestMain.
	if testing.Short() {
		return testenv.Main(m, options, func(e *testenv.Environment) { use(e, nil) })
	}
	code, err := runBoth(m, options, use)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

func runBoth(
	m *testing.M, options testenv.Options, use func(*testenv.Environment, *Server),
) (code int, failure error) {
	management, err := testenv.Start(options)
	if err != nil {
		return 1, err
	}
	defer func() { failure = errors.Join(failure, management.Stop()) }()
	server, err := StartServer()
	if err != nil {
		return 1, err
	}
	defer func() { failure = errors.Join(failure, server.Stop()) }()
	use(management, server)
	return m.Run(), nil
}

// Empty deletes the objects left by earlier tests and returns the client.
func (s *Server) Empty(t testing.TB) client.WithWatch {
	t.Helper()
	for _, kind := range []schema.GroupVersionKind{k0scluster.EtcdMemberKind, k0scluster.ControlNodeKind} {
		s.remove(t, k0scluster.Empty(kind, ""))
	}
	s.remove(t, k0scluster.Empty(k0scluster.ClusterConfigKind, ""), client.InNamespace(metav1.NamespaceSystem))
	s.remove(t, &coordinationv1.Lease{}, client.InNamespace(corev1.NamespaceNodeLease))
	s.remove(t, &corev1.Node{})
	return s.Client
}

func (s *Server) remove(t testing.TB, kind client.Object, options ...client.DeleteAllOfOption) {
	t.Helper()
	if err := s.Client.DeleteAllOf(t.Context(), kind, options...); err != nil {
		t.Fatalf("emptying the workload cluster of %T: %v", kind, err)
	}
}
