// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// observeWorkload reads the k0s objects, builds the state and probes the endpoint. An unreachable cluster is not an
// error: its health becomes unknown after a grace period.
func (r *Reconciler) observeWorkload(ctx context.Context, o *observation) {
	memory := r.memories.get(o.ControlPlane)
	o.history = memory.history
	shouldRead := o.shouldReadWorkload()
	if shouldRead {
		objects, err := r.readK0sObjects(ctx, o, memory)
		if err != nil {
			ctrl.LoggerFrom(ctx).V(2).Info("Workload cluster is unreachable", "error", err.Error())
		}
		o.k0s, o.usedKubeconfig = objects, o.access.Kubeconfig
		memory.conflictAt = o.checkEndpointConflict(err, memory.conflictAt)
	}
	r.decideEncryption(o)
	memory.components.observe(ctx, o)
	memory.history = o.buildState(r.JoinTimeout)
	if o.k0s != nil && (o.State.Strategy == state.InPlace || o.State.HasUpdates()) {
		o.recordFailure(ctx, r.readAutopilot(ctx, o))
		memory.history = o.buildState(r.JoinTimeout)
	}
	if shouldRead {
		o.requeueAfter(o.State.RequeueAfter)
	}
	o.ConfigStatus = o.lastConfigStatus(memory)
	memory.watched = memory.watched || r.watchK0sObjects(ctx, o)
	memory.probe = r.probeEndpoint(ctx, o, memory.probe, &memory.mismatch)
	o.ProbeFailure = memory.probe.cause
	if shouldRead && memory.mismatch.probesLeft > 0 {
		o.setClusterMismatch(memory.mismatch.cluster)
		o.requeueAfter(probeRetryInterval)
	}
	r.memories.set(o.ControlPlane, memory)
}

// buildState sets o.State from the objects read so far, and returns the history for the next reconcile.
func (o *observation) buildState(joinTimeout time.Duration) state.History {
	snapshot, next := state.Build(state.Objects{
		Now:             o.now,
		JoinTimeout:     joinTimeout,
		ControlPlane:    o.ControlPlane,
		Cluster:         o.Cluster,
		Machines:        o.machines,
		Configs:         o.configs,
		Infrastructure:  o.infrastructure,
		HasCertificates: o.Pairs != nil,
		Encryption:      o.Encryption,
		Blockers:        o.blockers(),
		Backups:         o.Backups.Catalog,
		Workers:         o.workers,
		ManagesEtcd:     o.managesEtcd(),
		Workload:        o.k0s,
		AssumeReleases:  o.assumeReleases,
		Checksums:       o.checksums,

		ComponentFailure: o.Components.Failure,
	}, o.history)
	o.State = &snapshot
	o.CertificateValidities = o.certificateValidities()
	return next
}

// certificateValidities returns the certificate validity period from the config of each outdated Machine.
func (o *observation) certificateValidities() map[string]time.Duration {
	validities := map[string]time.Duration{}
	for _, config := range o.configs {
		outdated := func(m state.Machine) bool { return m.Name == config.Name && len(m.Outdated) > 0 }
		if !slices.ContainsFunc(o.State.Machines, outdated) {
			continue
		}
		if document, err := k0sconfig.Parse(config.Spec.K0s.Raw); err == nil {
			validities[config.Name] = k0sconfig.CertificateValidity(document)
		}
	}
	return validities
}

// blockers returns the reasons why no Machine can be created or replaced.
func (o *observation) blockers() []string {
	var blockers []string
	for _, problem := range []report.Problem{
		o.Bootstrap, o.Template, o.Configuration, o.EndpointChanged, o.EndpointConflict,
	} {
		if !problem.IsZero() {
			blockers = append(blockers, problem.Message)
		}
	}
	return slices.Concat(blockers, o.missingContent, o.rejections, o.encryptionBlockers())
}

// managesEtcd reports whether k0s runs etcd on the controllers. The recorded keys take precedence, because the spec of
// a new control plane for an existing cluster is not checked for immutable fields at admission.
func (o *observation) managesEtcd() bool {
	if recorded := o.identity(); len(recorded.Keys) > 0 && recorded.Initialized() {
		return recorded.Keys[pki.EtcdCA] != ""
	}
	document, err := k0sconfig.Parse(o.ControlPlane.Spec.K0sConfigSpec.K0s.Raw)
	return err != nil || k0sconfig.ManagesEtcd(document)
}

// shouldReadWorkload reports whether the workload cluster may be running and its state is needed.
func (o *observation) shouldReadWorkload() bool {
	if o.deleting() && o.workers == 0 || len(o.access.Kubeconfig) == 0 {
		return false
	}
	// A restored or recreated control plane can have a running cluster but no Machines.
	return slices.ContainsFunc(o.machines, hasBootstrapData) || len(o.machines) == 0 ||
		state.IsRestored(o.Cluster, o.machines...)
}

// readK0sObjects reads the k0s objects from the workload cluster, and stores the working connection in o.
func (r *Reconciler) readK0sObjects(
	ctx context.Context,
	o *observation,
	memory controlPlaneMemory,
) (*k0snode.Objects, error) {
	var objects k0snode.Objects
	err := r.Workloads.Reach(ctx, o.access, func(ctx context.Context, connection workloadclient.Connection) error {
		reader := k0snode.Reader{Objects: connection.Objects, Leases: connection.Live}
		if !memory.watched {
			reader.Objects = connection.Live // The first read from a cache would block until the cache has synced.
		}
		var err error
		if objects, err = reader.Read(ctx); err != nil {
			return err
		}
		if err := o.checkCluster(objects.ClusterUID); err != nil {
			return err
		}
		if state.NeedsMemberList(o.machines, objects.Members) {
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

// checkCluster rejects responses from a different cluster. They occur if a controller has lost its data and started an
// empty cluster, or if the load balancer is misconfigured.
func (o *observation) checkCluster(uid types.UID) error {
	if known := state.RecordedClusterUID(o.ControlPlane, o.Cluster); known == "" || known == uid {
		if o.Endpoint.Reason == controlplanev1.ClusterMismatchReason { // Set by an attempt on the other connection.
			o.Endpoint = report.Problem{}
		}
		return nil
	}
	if uid == "" {
		return errors.New("the responding cluster has no kube-system namespace yet")
	}
	o.setClusterMismatch(uid)
	return errors.New(o.Endpoint.Message)
}

func (o *observation) setClusterMismatch(uid types.UID) {
	o.Endpoint = report.Problem{
		Reason: controlplanev1.ClusterMismatchReason,
		Message: "A different cluster (kube-system UID " + string(uid) + ") responds at the endpoint, so no Machine is " +
			"created or deleted. Usually a controller has lost its data and started an empty cluster. If that cluster is " +
			"empty, stop k0s on its machine and delete the Machine",
	}
}

// recordIdentity records the database location before the first controller is created. It records the cluster UID and
// the endpoint before initialization, once an owned Machine is a healthy member.
func (r *Reconciler) recordIdentity(ctx context.Context, o *observation) (bool, error) {
	next := o.identity()
	next.Database = cmp.Or(o.database, next.Database)
	if o.Encryption.Ready() && len(o.Encryption.Keys) > 0 {
		next.EncryptionKeys = o.Encryption.Keys.Names()
	}
	if o.k0s != nil && (o.State.HasClusterUID || o.State.IsIdentityConfirmed()) {
		next.Storage = cmp.Or(string(o.k0s.ClusterUID), next.Storage)
		// Record only an endpoint that has responded. The kubeconfig follows an endpoint change one reconcile later.
		if bytes.Contains(o.usedKubeconfig, []byte(o.serverURL()+"\n")) {
			endpoint := o.Cluster.Spec.ControlPlaneEndpoint
			next.Endpoint = identity.Endpoint{Host: endpoint.Host, Port: endpoint.Port}
		}
	}
	if next.String() == o.identity().String() {
		return false, nil
	}
	return true, r.Applier.Edit(ctx, o.ControlPlane, func() { identity.Format().Set(o.ControlPlane, next) })
}

// watchK0sObjects watches EtcdMembers and ControlNodes, and reports whether the watches are established. A kind
// without objects is skipped, because it may not be served.
func (r *Reconciler) watchK0sObjects(ctx context.Context, o *observation) bool {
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
			ctrl.LoggerFrom(ctx).Error(err, "Failed to watch the workload cluster")
			return false
		}
		watched = true
	}
	return watched && len(o.k0s.ControlNodes) > 0
}
