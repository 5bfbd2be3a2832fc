// SPDX-License-Identifier: Apache-2.0

// Package prober checks the API servers, gateway routes and etcd members of all control planes in the background. It also
// applies their ClusterConfigs.
package prober

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcdclient"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/health"
	"github.com/k0smotron/k0smotron/shared/nodepolicy"
	"github.com/k0smotron/k0smotron/shared/quorum"
	"github.com/k0smotron/k0smotron/shared/workload"
)

const (
	// requestTimeout limits each request to a workload cluster.
	requestTimeout = 3 * time.Second
	// probeWorkers is the number of concurrent probes. An unreachable cluster occupies one for requestTimeout.
	probeWorkers = 32
	// probeInterval applies to a healthy cluster.
	probeInterval = 20 * time.Second
	// initialBackoff follows the first failed probe. It doubles up to probeInterval.
	initialBackoff = 500 * time.Millisecond
	// failureThreshold is the number of consecutive failures after which a healthy API server is reported as down.
	failureThreshold = 3
)

// Prober probes all workload clusters in the background, so that an unreachable one never blocks a reconcile worker.
// It is a source for the controller, and enqueues a control plane when its result changes.
type Prober struct {
	// Events is optional.
	Events *events.Recorder

	options    workload.DirectOptions
	fieldOwner string
	probeQueue workqueue.TypedDelayingInterface[client.ObjectKey]

	mutex          sync.Mutex
	clusters       map[client.ObjectKey]*probedCluster
	reconcileQueue workqueue.TypedRateLimitingInterface[reconcile.Request]
}

type probedCluster struct {
	target   Target
	result   state.Probe
	failures int
	etcd     etcdProbe
	monitor  health.Monitor
	policy   nodepolicy.Installer
	// restarts counts the occasions on which components were expected to restart. It invalidates a probe in progress.
	restarts int
	// votes and usage are only exported as metrics.
	votes quorum.Votes
	usage etcd.Usage
}

func (c *probedCluster) expectRestart() {
	c.restarts++
	c.monitor.Interrupt()
}

// New returns a Prober that writes to workload clusters as fieldOwner.
func New(options workload.DirectOptions, fieldOwner string) *Prober {
	kinds := meta.NewDefaultRESTMapper(nil)
	kinds.Add(configVersion().WithKind("ClusterConfig"), meta.RESTScopeNamespace)
	kinds.Add(corev1.SchemeGroupVersion.WithKind("Event"), meta.RESTScopeNamespace)
	kinds.Add(corev1.SchemeGroupVersion.WithKind("Node"), meta.RESTScopeRoot)
	rewrite.AddKinds(kinds)
	health.AddKinds(kinds)
	nodepolicy.AddKinds(kinds)
	options.Mapper = kinds
	return &Prober{
		options: options, fieldOwner: fieldOwner, clusters: map[client.ObjectKey]*probedCluster{},
		probeQueue: workqueue.NewTypedDelayingQueue[client.ObjectKey](),
	}
}

// Start implements source.Source. Probing continues until ctx is canceled.
func (p *Prober) Start(
	ctx context.Context,
	reconcileQueue workqueue.TypedRateLimitingInterface[reconcile.Request],
) error {
	p.mutex.Lock()
	p.reconcileQueue = reconcileQueue
	p.mutex.Unlock()
	context.AfterFunc(ctx, p.probeQueue.ShutDown)
	for range probeWorkers {
		go p.work(ctx)
	}
	return nil
}

func (p *Prober) work(ctx context.Context) {
	for {
		key, shutdown := p.probeQueue.Get()
		if shutdown {
			return
		}
		if delay := p.probe(ctx, key); delay > 0 {
			p.probeQueue.AddAfter(key, delay)
		}
		p.probeQueue.Done(key)
	}
}

// Latest returns the most recent result without blocking, and uses target for future probes.
func (p *Prober) Latest(target Target) state.Probe {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	probed, found := p.clusters[target.ControlPlane]
	if !found {
		probed = &probedCluster{}
		p.clusters[target.ControlPlane] = probed
	}
	if len(target.Kubeconfig) == 0 &&
		len(target.Routes) > 0 { // The Secret is being recreated, and the old kubeconfig is still valid.
		target.Kubeconfig = probed.target.Kubeconfig
	}
	if !slices.Equal(probed.target.Kubeconfig, target.Kubeconfig) || !slices.Equal(probed.target.Routes, target.Routes) ||
		!slices.Equal(probed.target.Etcd, target.Etcd) {
		probed.failures = 0
		probed.expectRestart()
		p.probeQueue.Add(target.ControlPlane)
	}
	target.Server = cmp.Or(target.Server, probed.target.Server)
	if probed.result.Conflict() && !slices.Equal(probed.target.Pods, target.Pods) {
		// The pod may have been one of ours that started while the control plane was paused.
		probed.result.ProbeResult, probed.result.Pending = workload.ProbeResult{}, true
		p.probeQueue.Add(target.ControlPlane)
	}
	probed.target = target
	if len(target.Kubeconfig) == 0 {
		probed.result.ProbeResult, probed.result.Pending = workload.ProbeResult{}, true
		probed.monitor, probed.result.Health, probed.result.Restarting = health.Monitor{}, health.Status{}, target.Initialized
	}
	return probed.result
}

// probe probes one cluster and returns the delay until the next probe, or 0 if the cluster was forgotten.
func (p *Prober) probe(ctx context.Context, key client.ObjectKey) time.Duration {
	p.mutex.Lock()
	probed, found := p.clusters[key]
	if !found {
		p.mutex.Unlock()
		return 0
	}
	target, config, monitor, restarts := probed.target, probed.result.ConfigHash, probed.monitor, probed.restarts
	target.Health.Restarting = probed.result.Restarting
	p.mutex.Unlock()

	result := p.probeAPIServer(ctx, target, &monitor, &probed.policy)
	result.Route = probeRoutes(ctx, target, result)
	result.Etcd = probed.etcd.run(ctx, podClient(target.DialEtcd), target.Etcd)

	p.mutex.Lock()
	defer p.mutex.Unlock()
	probed.usage, result.Etcd.Usage = result.Etcd.Usage, etcd.Usage{}
	if result.ConfigHash == "" || probed.result.ConfigHash != config {
		result.ConfigHash = probed.result.ConfigHash // The read failed, or ApplyConfig ran during this probe.
	}
	if probed.restarts == restarts {
		probed.monitor = monitor
	}
	if !result.OK() {
		probed.monitor.Interrupt()
	}
	result.Health, result.Restarting = probed.monitor.Status(), probed.result.Restarting && !probed.monitor.Started()
	if probed.update(result) {
		p.reconcileQueue.Add(reconcile.Request{NamespacedName: key})
	}
	switch {
	case result.Etcd.HasLearner():
		return etcdclient.PollInterval
	case result.Routed() && monitor.NeedsRecheck():
		return health.RecheckInterval
	case result.Routed():
		return probeInterval
	default:
		return min(probeInterval, initialBackoff<<min(probed.failures-1, 6))
	}
}

// update stores a result and reports whether it changed. After a success, it ignores failures below the threshold.
func (c *probedCluster) update(result state.Probe) bool {
	c.failures++
	if result.Routed() {
		c.failures = 0
	}
	result.Pending = c.result.Pending && !result.Routed() &&
		(len(c.target.Kubeconfig) == 0 || c.failures <= failureThreshold)
	tolerated := c.result.Routed() && !result.Routed() && c.failures < failureThreshold
	if tolerated || reflect.DeepEqual(result, c.result) {
		return false
	}
	c.result = result
	return true
}

// probeAPIServer uses a new connection, because an established one can keep working after the endpoint has changed.
func (p *Prober) probeAPIServer(
	ctx context.Context, target Target, monitor *health.Monitor, policy *nodepolicy.Installer,
) state.Probe {
	if len(target.Kubeconfig) == 0 {
		return state.Probe{}
	}
	direct, cluster, err := p.connect(target)
	if err != nil {
		return state.Probe{ProbeResult: workload.ProbeResult{Message: err.Error()}}
	}
	defer direct.Close()
	probeCtx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	result := state.Probe{ProbeResult: direct.Probe(probeCtx, "/readyz")}
	if result.OK() {
		system, response := direct.SystemNamespace(probeCtx)
		result.ProbeResult, result.Storage = response, string(system.UID)
		result.Encryption = system.Annotations[encryption.ProgressAnnotation]
	}
	if !result.OK() {
		return result
	}
	result.ConfigHash, _ = cluster.LiveHash(probeCtx, configVersion()) // An empty hash means unknown.
	if target.Initialized {
		applier := apply.New(cluster.Client, p.fieldOwner).
			WithObserver(p.Events.Observer(target.object(), nodepolicy.EventCause))
		if err := policy.Ensure(probeCtx, applier, clock.RealClock{}.Now()); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to apply the Node admission policy", "controlPlane", target.ControlPlane)
		}
	}
	if err := p.checkComponents(ctx, target, cluster.Client, monitor); err != nil {
		ctrl.LoggerFrom(ctx).V(2).Info("Failed to check components", "controlPlane", target.ControlPlane, "err", err.Error())
	}
	return result
}

// checkComponents updates monitor, and lets k0s finish starting if one of the cluster's webhooks blocks it.
func (p *Prober) checkComponents(
	ctx context.Context, target Target, cluster client.Client, monitor *health.Monitor,
) error {
	now := clock.RealClock{}.Now()
	checkCtx, cancelCheck := context.WithTimeout(ctx, requestTimeout)
	defer cancelCheck()
	checkErr := monitor.Check(checkCtx, cluster, now, target.Health)
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	message, err := monitor.Unblock(ctx, cluster, now, p.fieldOwner)
	if message != "" {
		p.Events.Warning(ctx, target.object(), health.UnblockedReason, message)
	}
	return errors.Join(checkErr, err)
}

// ProbeNow schedules an immediate probe.
func (p *Prober) ProbeNow(controlPlane client.ObjectKey) { p.probeQueue.Add(controlPlane) }

// Forget stops probing a control plane.
func (p *Prober) Forget(controlPlane client.ObjectKey) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	delete(p.clusters, controlPlane)
}

// ApplyConfig applies the ClusterConfig and returns its hash. Previously applied fields that config omits are removed.
func (p *Prober) ApplyConfig(
	ctx context.Context,
	target Target,
	config *unstructured.Unstructured,
) (string, error) {
	direct, cluster, err := p.connect(target)
	if err != nil {
		return "", err
	}
	defer direct.Close()
	if done, err := cluster.Apply(ctx, config); err != nil || !done {
		return "", err
	}
	applied, _ := cluster.LiveHash(ctx, configVersion()) // An empty hash means unknown.
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if probed, found := p.clusters[target.ControlPlane]; found && applied != "" {
		if probed.result.ConfigHash != clusterconfig.NeverApplied {
			probed.expectRestart()
			p.probeQueue.Add(target.ControlPlane)
		}
		probed.result.ConfigHash = applied
	}
	return applied, nil
}

// ConfigStatus returns the status that k0s reports for the last applied ClusterConfig.
func (p *Prober) ConfigStatus(ctx context.Context, target Target) (clusterconfig.Status, error) {
	direct, cluster, err := p.connect(target)
	if err != nil {
		return clusterconfig.Status{}, err
	}
	defer direct.Close()
	return cluster.Status(ctx, configVersion())
}

// Nodes lists the Nodes of the workload cluster.
func (p *Prober) Nodes(ctx context.Context, target Target) ([]rollback.Node, error) {
	direct, cluster, err := p.connect(target)
	if err != nil {
		return nil, err
	}
	defer direct.Close()
	return rollback.ListNodes(ctx, cluster.Client)
}

// Connect returns a client, and a function that closes it and schedules a probe.
func (p *Prober) Connect(target Target) (client.Client, func(), error) {
	direct, cluster, err := p.connect(target)
	return cluster.Client, func() {
		direct.Close()
		p.ProbeNow(target.ControlPlane)
	}, err
}

// connect returns a connection that only reaches the pods of the target. The caller must close it.
func (p *Prober) connect(target Target) (*workload.Direct, clusterconfig.Access, error) {
	options := p.options
	options.Server = target.Server
	options.AcceptServer = func(serving *x509.Certificate) bool { return !instance.ServedByOtherPod(serving, target.Pods) }
	direct, err := workload.NewDirect(target.Kubeconfig, options)
	if err != nil {
		return nil, clusterconfig.Access{}, fmt.Errorf("connecting to the workload cluster: %w", err)
	}
	reader, err := direct.Client()
	return direct, clusterconfig.Access{Client: reader, FieldOwner: p.fieldOwner}, err
}

// configVersion returns the API version of k0s's ClusterConfig.
func configVersion() schema.GroupVersion {
	return schema.GroupVersion{Group: "k0s.k0sproject.io", Version: "v1beta1"}
}
