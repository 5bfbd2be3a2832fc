// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/contact"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

const (
	// agentsEvery is the pause between two looks for konnectivity agents.
	agentsEvery = time.Minute
	// someAgents is how many agents are looked at: one that works proves the way.
	someAgents = 50
	// probeEvery is the pause between two new connections to the endpoint, probeAgain that after one has failed.
	probeEvery, probeAgain = time.Minute, 10 * time.Second
	// probeDoubts is how many must fail in a row: a load balancer takes a while to notice a controller that has gone.
	probeDoubts = 3
	// probeProofs is how many in a row must not lead to another cluster after one has: a load balancer takes turns.
	probeProofs = 10
)

// look looks at what k0s writes in its own cluster and compares it with the look before. A cluster that does not answer is no
// error: what is known of it grows old, and in the end unknown.
func (r *Reconciler) look(ctx context.Context, o *observation) {
	memory := r.memories.of(o.ControlPlane)
	o.before, o.Agents = memory.seen, memory.agents
	looks := o.worthALook()
	if looks {
		objects, err := r.ask(ctx, o, memory)
		if err != nil {
			ctrl.LoggerFrom(ctx).V(2).Info("The workload cluster does not answer", "error", err.Error())
		}
		o.k0s, o.asked = objects, o.access.Kubeconfig
	}
	memory.seen = o.picture(r.JoinTimeout)
	if looks {
		o.lookAfter(o.State.LookAgain)
	}
	o.Opinion = o.recall(memory)
	memory.watched = memory.watched || r.watch(ctx, o)
	memory.probe = r.probeEndpoint(ctx, o, memory.probe, &memory.stray)
	o.Unreachable = memory.probe.cause
	if looks && memory.stray.left > 0 {
		o.answersInstead(memory.stray.cluster)
		o.lookAfter(probeAgain)
	}
	switch {
	case !desired.RunsKonnectivity(desired.ConfigSpec(o.ControlPlane)):
		o.Agents = report.Agents{Known: true, Off: true}
	case o.k0s != nil && o.isConfigured() && o.ControlPlane.Initialized() && o.now.Sub(memory.looked) >= agentsEvery:
		memory.looked = o.now
		lookForAgents(ctx, o)
		memory.agents = o.Agents
	}
	r.memories.keep(o.ControlPlane, memory)
}

// probe is how new connections to the endpoint have fared.
type probe struct {
	next     time.Time
	failures int
	// silent tells that the old connections had no answer either.
	silent bool
	// cause is why they fail, once that is beyond doubt.
	cause string
}

// stray is another cluster to which a new connection has led, and how many more must not until it counts as gone.
type stray struct {
	cluster types.UID
	left    int
}

func (s *stray) note(answered, known types.UID) {
	s.left = max(0, s.left-1)
	if answered != "" && known != "" && answered != known {
		*s = stray{cluster: answered, left: probeProofs}
	}
}

// probeEndpoint connects as a client does that comes now. The connections that we look through outlive the name and the rule of
// a firewall that they were made by.
func (r *Reconciler) probeEndpoint(ctx context.Context, o *observation, before probe, other *stray) probe {
	silent := o.k0s == nil
	if before.silent && !silent {
		before = probe{}
	}
	if !o.worthALook() || !o.ControlPlane.Initialized() || o.now.Before(before.next) && silent == before.silent {
		return before
	}
	ctx, cancel := context.WithTimeout(ctx, contact.Timeout)
	defer cancel()
	evidence := r.Workloads.Ready(ctx, o.access)
	if other.note(evidence.Cluster, state.KnownCluster(o.ControlPlane, o.Cluster)); other.left > 0 {
		return probe{silent: silent, next: o.now.Add(probeAgain)}
	}
	if evidence.OK() || evidence.Reached() && !silent {
		return probe{silent: silent, next: o.now.Add(probeEvery)}
	}
	failed := probe{silent: silent, next: o.now.Add(probeAgain), failures: before.failures + 1}
	if failed.failures >= probeDoubts {
		failed.cause = evidence.Message
	} else {
		o.lookAfter(probeAgain)
	}
	return failed
}

// picture makes the state from what the pass has read so far, and returns what the next look needs.
func (o *observation) picture(joinTimeout time.Duration) state.Memory {
	picture, next := state.Build(state.Objects{
		Now:            o.now,
		JoinTimeout:    joinTimeout,
		ControlPlane:   o.ControlPlane,
		Cluster:        o.Cluster,
		Machines:       o.machines,
		Configs:        o.configs,
		Infrastructure: o.infrastructure,
		Certificates:   o.Pairs != nil,
		Obstacles:      o.obstacles(),
		Workers:        o.workers,
		ManagesEtcd:    o.managesEtcd(),
		Workload:       o.k0s,
	}, o.before)
	o.State = &picture
	o.CertificatesLives = o.certificatesLives()
	return next
}

// certificatesLives are those of the Machines that were made with other settings than the spec has now.
func (o *observation) certificatesLives() map[string]time.Duration {
	lives := map[string]time.Duration{}
	for _, config := range o.configs {
		outdated := func(m state.Machine) bool { return m.Name == config.Name && len(m.Outdated) > 0 }
		if !slices.ContainsFunc(o.State.Machines, outdated) {
			continue
		}
		if document, err := k0sconfig.Parse(config.Spec.K0s.Raw); err == nil {
			lives[config.Name] = k0sconfig.CertificateValidity(document)
		}
	}
	return lives
}

// obstacles are why no Machine can be made, or replaced.
func (o *observation) obstacles() []string {
	var obstacles []string
	for _, problem := range []report.Problem{o.Bootstrap, o.Template, o.Configuration, o.OtherEndpoint} {
		if !problem.IsZero() {
			obstacles = append(obstacles, problem.Message)
		}
	}
	return append(obstacles, o.refusals...)
}

// managesEtcd tells that k0s runs etcd on the controllers. It cannot be changed, so the spec says it, even when nothing else
// about it is known.
func (o *observation) managesEtcd() bool {
	document, err := k0sconfig.Parse(o.ControlPlane.Spec.K0sConfigSpec.K0s.Raw)
	return err != nil || k0sconfig.ManagesEtcd(document)
}

// worthALook tells whether there may be anybody to answer, and somebody who wants to know.
func (o *observation) worthALook() bool {
	if o.deleting() && o.workers == 0 || len(o.access.Kubeconfig) == 0 {
		return false
	}
	// Where there is no Machine, others may run the cluster: it was restored, or made again from its manifests.
	return slices.ContainsFunc(o.machines, hasData) || len(o.machines) == 0
}

// ask reads what k0s has written; nil when there is no answer.
func (r *Reconciler) ask(ctx context.Context, o *observation, memory memory) (*k0snode.Objects, error) {
	var objects k0snode.Objects
	err := r.Workloads.Reach(ctx, o.access, func(ctx context.Context, connection contact.Connection) error {
		reader := k0snode.Reader{Objects: connection.Objects, Leases: connection.Live}
		if !memory.watched {
			reader.Objects = connection.Live // The first read of a cache waits until it is filled.
		}
		var err error
		if objects, err = reader.Read(ctx); err != nil {
			return err
		}
		if err := o.checkCluster(objects.Cluster); err != nil {
			return err
		}
		if slices.ContainsFunc(o.machines, state.AsksEtcd) {
			if objects.List, err = reader.MemberList(ctx); err != nil {
				return err
			}
		}
		o.connection = connection
		return nil
	})
	if err != nil {
		return nil, err
	}
	return &objects, nil
}

// checkCluster refuses answers of another cluster: a controller has lost its data and started an empty one, or a load
// balancer leads astray. What is a member there says nothing about ours.
func (o *observation) checkCluster(uid types.UID) error {
	if known := state.KnownCluster(o.ControlPlane, o.Cluster); known == "" || known == uid {
		if o.Endpoint.Reason == controlplanev1.OtherClusterReason { // Another way has led there.
			o.Endpoint = report.Problem{}
		}
		return nil
	}
	if uid == "" {
		return errors.New("a cluster answers that is just being started")
	}
	o.answersInstead(uid)
	return errors.New(o.Endpoint.Message)
}

func (o *observation) answersInstead(uid types.UID) {
	o.Endpoint = report.Problem{
		Reason: controlplanev1.OtherClusterReason,
		Message: "another cluster than this one answers: mostly, a controller has lost its data and started an empty " +
			"one. If the cluster whose namespace kube-system has the UID " + string(uid) + " is empty, stop k0s on its " +
			"machine, and delete the Machine. No machine is made or removed until then",
	}
}

// knowCluster records where the data of the cluster are, before a controller is made for them; and which cluster this is and
// where it answers, before it counts as initialised: a Machine of ours is seen to work in it.
func (r *Reconciler) knowCluster(ctx context.Context, o *observation) (bool, error) {
	records := map[string]string{contract.DatabaseAnnotation: o.database}
	if o.k0s != nil && (o.State.Known || o.State.IsRecognized()) {
		records[contract.ClusterUIDAnnotation] = string(o.k0s.Cluster)
		// The answer has come through the kubeconfig, which follows another endpoint one pass later.
		if bytes.Contains(o.asked, []byte(o.server()+"\n")) {
			records[contract.EndpointAnnotation] = o.Cluster.Spec.ControlPlaneEndpoint.String()
		}
	}
	maps.DeleteFunc(records, func(annotation, value string) bool {
		return value == "" || value == state.Recorded(o.ControlPlane, o.Cluster, annotation)
	})
	if len(records) == 0 {
		return false, nil
	}
	return true, r.Applier.Edit(ctx, o.ControlPlane, func() {
		for annotation, value := range records {
			metav1.SetMetaDataAnnotation(&o.ControlPlane.ObjectMeta, annotation, state.Record(o.Cluster, value))
		}
	})
}

// watch makes events arrive of the kinds that k0s writes here, and tells whether they do. A kind that has no objects may not
// be served at all.
func (r *Reconciler) watch(ctx context.Context, o *observation) bool {
	if !o.connection.Cached || o.k0s == nil {
		return false
	}
	watched := false
	for _, kind := range []struct {
		served bool
		of     *unstructured.Unstructured
	}{
		{len(o.k0s.Members) > 0, k0snode.EtcdMemberObject("")}, {len(o.k0s.ControlNodes) > 0, k0snode.ControlNodeObject("")},
	} {
		if !kind.served {
			continue
		}
		if err := r.Watcher.WatchWorkload(ctx, o.clusterKey(), kind.of); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Watching the workload cluster")
			return false
		}
		watched = true
	}
	return watched && len(o.k0s.ControlNodes) > 0
}

// lookForAgents tells whether agents of workers have found their way to the controllers. Nothing else notices when a load
// balancer leads only the port of the API on: nodes are Ready, and logs, exec and webhooks do not work.
func lookForAgents(ctx context.Context, o *observation) {
	ctx, cancel := context.WithTimeout(ctx, contact.Timeout)
	defer cancel()
	agents, err := agentsOf(ctx, o.connection.Live)
	if err != nil {
		ctrl.LoggerFrom(ctx).V(2).Info("Looking for konnectivity agents", "error", err.Error())
		return
	}
	agents.Address = net.JoinHostPort(o.Cluster.Spec.ControlPlaneEndpoint.Host,
		strconv.Itoa(o.configuration.Ports.Konnectivity))
	o.Agents = agents
}

func agentsOf(ctx context.Context, live client.Reader) (report.Agents, error) {
	workers, err := nodesOf(ctx, live, "!="+controllerRole, client.Limit(1))
	agents := report.Agents{Known: true}
	if err != nil || len(workers) == 0 {
		return agents, err
	}
	controllers, err := nodesOf(ctx, live, "="+controllerRole)
	if err != nil {
		return agents, err
	}
	agents.NodeSince = workers[0].CreationTimestamp.Time
	pods := &corev1.PodList{}
	err = live.List(ctx, pods, client.InNamespace(metav1.NamespaceSystem),
		client.MatchingLabels{"k8s-app": "konnectivity-agent"}, client.Limit(someAgents))
	if err != nil {
		return report.Agents{}, fmt.Errorf("listing konnectivity agents: %w", err)
	}
	agents.Connected = slices.ContainsFunc(pods.Items, func(pod corev1.Pod) bool {
		beside := slices.ContainsFunc(controllers, func(node metav1.PartialObjectMetadata) bool {
			return node.Name == pod.Spec.NodeName
		})
		return !beside && isReady(pod)
	})
	return agents, nil
}

// controllerRole is what k0s writes on the Nodes of controllers, whose agents prove nothing about the way of the others.
const controllerRole = "control-plane"

// nodesOf are the Nodes whose role, with the operator before it, is as wanted.
func nodesOf(
	ctx context.Context, live client.Reader, role string, options ...client.ListOption,
) ([]metav1.PartialObjectMetadata, error) {
	selector, err := labels.Parse("node.k0sproject.io/role" + role)
	if err != nil {
		return nil, fmt.Errorf("selecting Nodes: %w", err)
	}
	nodes := &metav1.PartialObjectMetadataList{}
	nodes.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NodeList"))
	options = append(options, client.MatchingLabelsSelector{Selector: selector})
	if err := live.List(ctx, nodes, options...); err != nil {
		return nil, fmt.Errorf("listing Nodes: %w", err)
	}
	return nodes.Items, nil
}

// isReady tells whether a pod is; an agent is only while it is connected.
func isReady(pod corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(condition corev1.PodCondition) bool {
		return condition.Type == corev1.PodReady && condition.Status == corev1.ConditionTrue
	})
}

// memory is what a pass leaves for the next one. It is lost with the manager, which then has to look twice before it says
// anything. It belongs to one control plane: another one of the same name has other machines.
type memory struct {
	uid  types.UID
	seen state.Memory
	// watched tells that events of what k0s writes have been asked for: the cache holds it, or is about to.
	watched bool
	// agents is what was seen of konnectivity agents when they were last looked for.
	agents report.Agents
	looked time.Time
	probe  probe
	stray  stray
	upkeep upkeep
	// mayLeave is how many more passes may leave the report to the next one: none before one that was served has reported.
	mayLeave int
	// opinion is k0s's on the configuration with a fingerprint, which was asked for at a time.
	opinion     clusterconfig.Status
	fingerprint string
	asked       time.Time
}

type memories struct {
	mutex   sync.Mutex
	entries map[client.ObjectKey]memory
}

func (m *memories) of(controlPlane client.Object) memory {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	entry := m.entries[client.ObjectKeyFromObject(controlPlane)]
	if entry.uid != controlPlane.GetUID() {
		return memory{uid: controlPlane.GetUID()}
	}
	return entry
}

func (m *memories) keep(controlPlane client.Object, entry memory) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.entries == nil {
		m.entries = map[client.ObjectKey]memory{}
	}
	m.entries[client.ObjectKeyFromObject(controlPlane)] = entry
}

func (m *memories) forget(controlPlane client.ObjectKey) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	delete(m.entries, controlPlane)
}

const (
	// opinionDelay is the pause between two looks for k0s's verdict.
	opinionDelay = 2 * time.Second
	// opinionPatience is how long we look that often. k0s answers within seconds; later the regular looks are enough.
	opinionPatience = 2 * time.Minute
)

// recall is the last word of k0s on just this configuration. It holds in silence.
func (o *observation) recall(before memory) clusterconfig.Status {
	applied := o.ControlPlane.Annotations[contract.AppliedConfigAnnotation]
	switch {
	case applied == clusterconfig.MarkReconciled(o.fingerprint):
		return clusterconfig.Status{Outcome: clusterconfig.OutcomeReconciled}
	case applied == o.fingerprint && before.fingerprint == applied && before.opinion.Outcome != clusterconfig.OutcomeUnknown:
		return before.opinion
	case o.k0s == nil:
		return clusterconfig.Status{Message: "waiting for the workload cluster to answer"}
	default:
		return clusterconfig.Status{}
	}
}

// configureCluster applies the cluster-wide configuration in the running cluster, once that is known to be ours, and
// asks k0s what it says about it, until both are settled.
func (r *Reconciler) configureCluster(ctx context.Context, o *observation) {
	if !o.isConfigured() || o.deleting() || o.k0s == nil || !o.State.Known {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, contact.Timeout)
	defer cancel()
	if err := r.configured(ctx, o); err != nil {
		o.Opinion = clusterconfig.Status{
			Message: "asking the cluster about its configuration: " + conditions.Stable(err.Error()),
		}
	}
	memory := r.memories.of(o.ControlPlane)
	if memory.fingerprint != o.fingerprint {
		memory.fingerprint, memory.asked = o.fingerprint, o.now
	}
	memory.opinion = o.Opinion
	r.memories.keep(o.ControlPlane, memory)
	if o.Opinion.Outcome == clusterconfig.OutcomeUnknown && o.now.Sub(memory.asked) <= opinionPatience {
		o.lookAfter(opinionDelay)
	}
}

func (r *Reconciler) configured(ctx context.Context, o *observation) error {
	access := clusterconfig.Access{Client: o.connection.Live, FieldOwner: r.FieldOwner}
	config := &unstructured.Unstructured{Object: o.configuration.ClusterWide}
	record := o.fingerprint
	switch o.ControlPlane.Annotations[contract.AppliedConfigAnnotation] {
	case clusterconfig.MarkReconciled(o.fingerprint):
		return nil
	case o.fingerprint:
		opinion, err := access.Status(ctx, config.GroupVersionKind().GroupVersion())
		if err != nil {
			return err
		}
		o.Opinion = opinion
		if opinion.Outcome != clusterconfig.OutcomeReconciled {
			return nil
		}
		record = clusterconfig.MarkReconciled(o.fingerprint)
	default:
		o.Opinion = clusterconfig.Status{}
		if done, err := access.Apply(ctx, config); err != nil || !done {
			return err
		}
	}
	return r.Applier.Annotate(ctx, o.ControlPlane, contract.AppliedConfigAnnotation, record)
}
