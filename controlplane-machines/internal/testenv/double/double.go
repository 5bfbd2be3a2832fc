// SPDX-License-Identifier: Apache-2.0

// Package double stands in for all that a control plane on Machines needs and no test environment runs. A test or a
// benchmark has the real reconciler, a real API server as management cluster, and this.
//
// # What it plays
//
//   - Cluster API's core, for Machines: finalizer, ownership of config and infrastructure, what it copies from them, hooks
//     at deletion.
//   - The bootstrap provider: it gives the first controller its data when the infrastructure of the Cluster is there, any
//     other when another Machine is a healthy member by its conditions.
//   - The infrastructure provider, for the test infrastructure of shared/testenv: it makes a machine as soon as there are
//     data for it, with a providerID and an internal address.
//   - k0s on these machines: EtcdMember, ControlNode and lease, a leader that lets members leave, a ClusterConfig, and a
//     Node where the controller runs workloads.
//   - etcd, as far as it matters: voters, learners and the quorum, and the service that lists its members. While there is none, k0s writes nothing and the
//     workload cluster does not answer.
//
// Host names differ from Machine names, and the clock of the machines is behind, so that nothing can be guessed.
//
// # How it is played
//
// Nothing happens by itself: Turn lets everybody do once what is to be done, so a test alternates passes and turns and
// is the same at every run. Where managers run, Play takes turns until the test ends. A controller needs two turns to
// join, and two to leave: what happens in between can be tested. A Double is safe for concurrent use.
//
// A workload cluster is an API server's (Server), or in memory (InMemory). Serve puts one in memory behind an address of its
// own, so that a manager with all its connections, and many workload clusters, can run in one process.
//
// Faults are methods: Kill, Freeze, Stop, Restart, NextJoinerDies, Disconnect. Alarms tells what must never happen: a
// second cluster under the same name, or a quorum that was lost.
//
// # What it does not play
//
// Drain and volumes; join tokens; the data of etcd; the API server's certificates: the workload cluster's clients are an
// administrator's. All kinds are served from the start, although k0s serves EtcdMember only where it runs etcd.
package double

import (
	"context"
	"errors"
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

// Options say whose part is played, and how.
type Options struct {
	// Management is the management cluster. Its scheme must know Cluster API and K0sControllerConfig.
	Management client.Client
	// Workload is the workload cluster: that of a Server, emptied, or one in memory.
	Workload client.Client
	// Cluster is the Cluster whose Machines are looked after.
	Cluster client.ObjectKey
	// Clock is the time for delays and leases.
	Clock clock.PassiveClock
	// JoinDelay is how long a machine takes from its creation to the start of k0s.
	JoinDelay time.Duration
}

// Part is a part that can be held back.
type Part string

// The parts.
const (
	// Bootstrap gives Machines their data.
	Bootstrap Part = "Bootstrap"
	// Infrastructure makes machines.
	Infrastructure Part = "Infrastructure"
	// Joining starts k0s on machines.
	Joining Part = "Joining"
)

// Double plays everybody around one Cluster.
type Double struct {
	options Options

	mutex        sync.Mutex
	held         map[Part]bool
	controllers  map[string]*controller
	etcd         etcd
	leader       string
	founded      bool
	disconnected bool
	joinerDies   bool
	ending       bool
	made         int
	renewals     int
	alarms       []string
}

// New has no machines yet.
func New(options Options) *Double {
	return &Double{
		options:     options,
		held:        map[Part]bool{},
		controllers: map[string]*controller{},
		etcd:        etcd{members: map[string]*member{}},
	}
}

// Turn lets everybody do once what is to be done: first those who look after Machines, then k0s on every machine. An
// error leaves the rest of its Machine undone, until the next turn.
func (d *Double) Turn(ctx context.Context) error {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	cluster := &clusterv1.Cluster{}
	if err := client.IgnoreNotFound(d.options.Management.Get(ctx, d.options.Cluster, cluster)); err != nil {
		return fmt.Errorf("getting Cluster: %w", err)
	}
	d.ending = cluster.Name == "" || !cluster.DeletionTimestamp.IsZero()
	machines, err := d.machines(ctx)
	if err != nil {
		return err
	}
	errs := make([]error, 0, len(machines)+1)
	for _, machine := range machines {
		errs = append(errs, caring{Double: d, cluster: cluster, machine: machine, all: machines}.turn(ctx))
	}
	d.forget(machines)
	return errors.Join(append(errs, d.run(ctx))...)
}

// machines are the control-plane Machines of the Cluster, by name.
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

// Play takes turns until the test ends.
func (d *Double) Play(t testing.TB, every time.Duration) {
	t.Helper()
	testenv.RunPeriodically(t, every, d.Turn)
}

// Front is the address of a workload cluster in memory that a Double plays.
type Front struct {
	*k0scluster.Server

	double *Double
}

// Serve puts a Front before the workload cluster until the test ends. From then on turns are taken by Front.Turn.
func (d *Double) Serve(t testing.TB) *Front {
	t.Helper()
	return &Front{double: d, Server: k0scluster.Serve(t, k0scluster.Options{
		Management: d.options.Management, Cluster: d.options.Cluster, Workload: d.options.Workload,
	})}
}

// Turn is a turn of the Double. Whether the cluster answers is what it was at the end of the turn: a request does not wait
// for a turn to end.
func (f *Front) Turn(ctx context.Context) error {
	err := f.double.Turn(ctx)
	f.Open(f.double.Answers())
	return err
}

// startTime is how long an API server may take to start or to stop: a busy machine is no reason to fail.
const startTime = 2 * time.Minute

// Server is the API server of a workload cluster. One serves all tests of a package, one after the other.
type Server struct {
	// Config is an administrator's.
	Config *rest.Config
	// Client reads and writes without a cache.
	Client client.WithWatch

	server *envtest.Environment
}

// StartServer starts an API server that serves Kubernetes and what k0s adds. It must be stopped.
func StartServer() (*Server, error) {
	scheme, err := testenv.Scheme()
	if err != nil {
		return nil, err
	}
	server := &envtest.Environment{
		CRDs: Definitions(), Scheme: scheme, ControlPlaneStartTimeout: startTime, ControlPlaneStopTimeout: startTime,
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

// Main is the body of a TestMain that needs a workload cluster and a management cluster: it starts both, hands them over,
// runs the tests and stops both. The result is the exit code.
func Main(m *testing.M, options testenv.Options, use func(*testenv.Environment, *Server)) int {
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

// Empty removes what k0s, and whoever else, has written for an earlier test: the workload cluster is a new one.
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
