// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/pod"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/record"
)

// roleEncryption differs from the role in the hosted provider, which may also be installed.
const roleEncryption = "controller-encryption"

func (o *observation) encryptionInput() encryption.Input {
	var recovery *corev1.Secret
	if o.ownership.HasRecovery() {
		recovery = o.ownership.Recovery
	}
	in := state.Objects{
		ControlPlane: o.ControlPlane, Cluster: o.Cluster, Machines: o.machines, Configs: o.configs, Workload: o.k0s,
	}.EncryptionInput(recovery)
	in.Secret, in.Restored = o.encryptionSecret, o.restores.Report.Record.Keys
	if o.restoring() && !o.everInitialized() && o.restores.Report.URL == "" && len(in.Required) == 0 {
		return encryption.Input{} // The snapshot of a new cluster may contain the keys, and no Machine is created without it.
	}
	return in
}

// readEncryption reads the keys. A cluster that was never encrypted causes no request.
func (r *Reconciler) readEncryption(ctx context.Context, o *observation) error {
	if o.deleting() || !o.encryptionInput().Applies() {
		return nil
	}
	for _, reader := range []client.Reader{r.Client, r.Live} {
		secret := &corev1.Secret{}
		if exists, err := lookup(ctx, reader, o.objectKey(encryption.SecretName(o.Cluster.Name)), secret); err != nil {
			return err
		} else if exists {
			o.encryptionSecret = secret
			break
		}
	}
	err := cmp.Or(encryption.Check(o.encryptionSecret), encryption.Check(o.ownership.Recovery))
	if err != nil {
		o.Ownership = report.Problem{Reason: record.UnreadableReason, Message: err.Error()}
	}
	return err
}

// decideEncryption follows the read of the workload cluster, and precedes buildState.
func (r *Reconciler) decideEncryption(o *observation) {
	if o.deleting() {
		return
	}
	var err error
	if o.Encryption, err = encryption.Decide(o.encryptionInput(), r.Random); err != nil {
		o.Encryption.Problem = err.Error()
	}
	if o.k0s != nil && o.identity().Initialized() {
		o.Rewrite = encryption.Workload{Reachable: true, Progress: o.k0s.Encryption}
	}
}

// encryptionBlockers keeps a Machine from being created or replaced for keys that are not stored.
func (o *observation) encryptionBlockers() []string {
	if o.Encryption.Ready() {
		return nil
	}
	return []string{cmp.Or(o.Encryption.Problem, "Waiting to update Secret "+encryption.SecretName(o.Cluster.Name))}
}

// reconcileEncryption executes [encryption.Decide], and returns true if it stored keys. A failure does not block the
// maintenance of the existing Machines.
func (r *Reconciler) reconcileEncryption(ctx context.Context, o *observation) (bool, error) {
	var err error
	switch d := o.Encryption; {
	case d.Problem != "":
		o.requeueAfter(inputPollInterval) // A Secret that the user creates is not watched.
	case len(d.Keys) == 0:
	case d.Write == encryption.Keep:
		r.rewriteSecrets(o)
		err = r.protectKeys(ctx, o)
	default:
		if err = r.storeKeys(ctx, o); err == nil {
			return true, nil
		}
	}
	if err == nil || apierrors.IsConflict(err) {
		return false, err
	}
	o.recordFailure(ctx, err)
	o.requeueAfter(failureRetryInterval)
	return false, nil
}

// storeKeys repeats the decision with live configs, because the cache may lack a controller that cannot read the key.
func (r *Reconciler) storeKeys(ctx context.Context, o *observation) error {
	o.requeueAfter(cacheDelay)
	current := *o
	current.configs = nil
	if err := (&Reconciler{Client: r.Live, Watcher: NoWatches{}}).readConfigs(ctx, &current); err != nil {
		return err
	}
	d, err := encryption.Decide(current.encryptionInput(), r.Random)
	if err != nil || d.Write == encryption.Keep {
		return err
	}
	live := o.encryptionSecret
	if d.Write == encryption.Recreate {
		if err := r.Applier.RemoveFinalizer(ctx, live, contract.DataFinalizer); err != nil {
			return err
		}
	}
	if d.Write == encryption.Update {
		err = r.Applier.PatchData(ctx, live, d.Updated(live))
	} else {
		err = r.Applier.Create(ctx, o.Cluster, d.NewSecret(o.clusterKey(), roleEncryption))
	}
	if err == nil {
		r.Events.Normal(ctx, o.ControlPlane, encryption.EventKeysUpdated,
			"Updated Secret "+encryption.SecretName(o.Cluster.Name)+": "+d.Cause)
	}
	return err
}

func (r *Reconciler) protectKeys(ctx context.Context, o *observation) error {
	live := o.encryptionSecret
	if err := r.Applier.Adopt(ctx, o.Cluster, live); err != nil {
		return err
	}
	if labeled := encryption.MissingLabels(live, o.Cluster.Name, roleEncryption); labeled != nil {
		return r.Applier.ApplyExisting(ctx, live, labeled)
	}
	return r.Applier.EnsureFinalizer(ctx, live, contract.DataFinalizer)
}

// rewriteSecrets submits a task that outlives the reconcile.
func (r *Reconciler) rewriteSecrets(o *observation) {
	if !o.Encryption.NeedsRewrite(o.Rewrite) {
		return
	}
	cluster := o.connection.Live
	task := rewrite.Task{
		ControlPlane: o.ControlPlane.DeepCopy(), Rotation: o.Encryption.Rotation, Storage: o.identity().Storage,
		Connect: func() (client.Client, func(), error) { return cluster, func() {}, nil },
	}
	if o.managesEtcd() && desired.WithWorkerDefault(&o.ControlPlane.Spec.K0sConfigSpec).RunsWorker() {
		access := pod.Access{Kubeconfig: o.access.Kubeconfig, Nodes: o.Backups.StableNodes()}
		if o.ownership.HasRecovery() {
			access.EtcdCA, _ = desired.SparePair(o.ownership.Recovery, pki.EtcdCA)
		}
		task.Purge, task.PostponePurge = access.Purge, len(access.Nodes) == 0 || access.EtcdCA.IsZero()
	}
	o.Rewrite.Failure = r.Rewrites.Submit(task)
	o.requeueAfter(encryption.PollInterval)
}
