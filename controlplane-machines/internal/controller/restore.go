// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/restore"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/nodepolicy"
)

// restorePollInterval applies while a restore waits for its Job or for the new API server, which are not watched.
const restorePollInterval = 2 * time.Second

// reconcileRestore performs one step of a restore and reports the requests. It returns true if package decide must not
// change any Machine.
func (r *Reconciler) reconcileRestore(ctx context.Context, o *observation) (bool, error) {
	if o.deleting() {
		return false, nil
	}
	o.recordFailure(ctx, r.ensureRestoreSecret(ctx, o))
	in, err := o.restoreInput(ctx, r.Client)
	if err == nil {
		in.Job, err = r.readRestoreJob(ctx, o)
	}
	if err != nil {
		return true, err
	}
	step := restore.Decide(in)
	if step.Kind != restore.Proceed {
		o.Action = decide.Action{Kind: decide.Wait, Reason: decide.ReasonRestoring, Message: step.Message}
	}
	if step.Mutates() || in.Current.Active() {
		o.requeueAfter(restorePollInterval)
	}
	progress := step.Message
	if step.Mutates() {
		switch err = r.executeRestoreLive(ctx, o, in.Job); {
		case err != nil && !apierrors.IsConflict(err):
			progress += ": " + conditions.Stable(err.Error())
		case step.Result != "":
			return true, err // The next reconcile reports the stored result, which may differ from this cached decision.
		}
	}
	o.recordFailure(ctx, r.reportRestores(ctx, in, progress))
	return step.Kind != restore.Proceed, err
}

// ensureRestoreSecret creates the Secret before any request, because confirmations depend on its UID.
func (r *Reconciler) ensureRestoreSecret(ctx context.Context, o *observation) error {
	switch {
	case !o.Cluster.DeletionTimestamp.IsZero():
		return nil
	case o.restores.UID != "":
		return cmp.Or(r.Applier.Adopt(ctx, o.Cluster, o.restoreSecret),
			r.Applier.EnsureFinalizer(ctx, o.restoreSecret, contract.DataFinalizer))
	case o.ControlPlane.Spec.Backup.Name() == "" && !o.restoring():
		return nil
	}
	secret, observer := restore.Secret(o.clusterKey()), r.Events.Observer(o.ControlPlane, "state of restores")
	if err := r.Applier.WithObserver(observer).Create(ctx, o.Cluster, secret); !errors.Is(err, apply.ErrExists) {
		return err
	}
	if err := o.readRestoreSecret(ctx, r.Live); err != nil || o.restores.UID != "" {
		return err
	}
	return cmp.Or(o.restoresErr, conditions.NameInUse("Secret", secret.Name))
}

func (r *Reconciler) executeRestoreLive(ctx context.Context, cached *observation, job restore.JobStatus) error {
	if current, err := r.isCacheCurrent(ctx, cached); err != nil || !current {
		return err
	}
	o, in, err := r.observeRestoreLive(ctx, cached)
	if err != nil || o.restoreSecret.ResourceVersion != cached.restoreSecret.ResourceVersion {
		return err
	}
	in.Job = job
	switch step := restore.Decide(in); step.Kind {
	case restore.Store:
		return r.storeRestore(ctx, o, step)
	case restore.CreateJob:
		return r.createRestoreJob(ctx, o, o.Backups.StageJob(in.Current), step)
	case restore.Fence:
		return r.fence(ctx, o)
	case restore.Execute:
		o.Action = step.Action
		return r.execute(ctx, o)
	case restore.CleanUp:
		return r.cleanUpRestore(ctx, o, step, job)
	default:
		return nil
	}
}

// beforeStore deletes a Job that must run again. Before the controllers are deleted, it verifies that admission accepts
// the objects of their replacement.
func (r *Reconciler) beforeStore(ctx context.Context, o *observation, next restore.Record) error {
	op := next.Current
	if op.Active() && next.Report.URL == "" && o.restores.Report.URL != "" {
		return r.Applier.WithObserver(r.Events.Observer(o.ControlPlane, "its result is outdated")).
			Delete(ctx, o.Backups.StageJob(op))
	}
	if op.Phase != restore.Fencing || o.restores.Current.Phase == restore.Fencing {
		return nil
	}
	infrastructure, infraErr := desired.InfraMachine(o.Params, op.Machine, o.template)
	config, err := desired.ControllerConfig(o.Params, op.Machine, bootstrapv1.ControllerRoleRestoring, o.configuration)
	if err := cmp.Or(infraErr, err); err != nil {
		return err
	}
	return errors.Join(r.Applier.Validate(ctx, infrastructure), r.Applier.Validate(ctx, config))
}

func (r *Reconciler) storeRestore(ctx context.Context, o *observation, step restore.Step) error {
	if err := r.beforeStore(ctx, o, step.Record); err != nil {
		return err
	}
	updated := o.restoreSecret.DeepCopy()
	updated.Data = step.Record.Data()
	if err := r.Applier.PatchData(ctx, o.restoreSecret, updated); err != nil {
		return err
	}
	r.Applier.WaitForCache(ctx, updated)
	switch {
	case step.Result == controlplanev1.RestoredReason:
		// The snapshot may contain an earlier ClusterConfig and admission policy.
		memory := r.memories.get(o.ControlPlane)
		memory.configCheckedAt, memory.policy = time.Time{}, nodepolicy.Installer{}
		r.memories.set(o.ControlPlane, memory)
		r.Events.Normal(ctx, o.ControlPlane, eventSnapshotRestored, step.Message)
	case step.Result != "":
		r.Events.Warning(ctx, o.ControlPlane, eventRestoreAborted, step.Message)
	case step.Kind == restore.Store:
		r.Events.Normal(ctx, o.ControlPlane, eventRestoreProgressed, step.Message, "phase", step.Record.Current.Phase)
	}
	return nil
}

func (r *Reconciler) createRestoreJob(ctx context.Context, o *observation, job client.Object, step restore.Step) error {
	err := r.Applier.WithObserver(r.Events.Observer(o.ControlPlane, step.Message)).Create(ctx, o.Cluster, job)
	if errors.Is(err, apply.ErrExists) {
		return nil
	}
	return err
}

// fence deletes the Machines first, because the hook would be added again to a Machine that is not deleted.
func (r *Reconciler) fence(ctx context.Context, o *observation) error {
	old := slices.DeleteFunc(slices.Clone(o.machines), func(m *clusterv1.Machine) bool {
		return !slices.Contains(o.restores.Current.Old, m.Name)
	})
	cause := "snapshot " + o.restores.Current.From.Snapshot + " replaces its data"
	for _, machine := range old {
		if err := r.Applier.WithObserver(r.Events.Observer(o.ControlPlane, cause)).Delete(ctx, machine); err != nil {
			return err
		}
	}
	var failed error
	for _, deleted := range old {
		// Cluster API updates a Machine several times after its deletion.
		failed = errors.Join(failed, retry.RetryOnConflict(wait.Backoff{Steps: 3}, func() error {
			return r.releaseFenced(ctx, o, deleted, cause)
		}))
	}
	return failed
}

func (r *Reconciler) releaseFenced(
	ctx context.Context,
	o *observation,
	deleted *clusterv1.Machine,
	cause string,
) error {
	machine := &clusterv1.Machine{}
	if _, err := lookup(ctx, r.Live, o.objectKey(deleted.Name), machine); err != nil || machine.UID != deleted.UID {
		return err
	}
	_, hooked := machine.Annotations[contract.LeaveHookAnnotation]
	err := r.Applier.Edit(ctx, machine, func() { restore.Release(machine) })
	if err == nil && hooked {
		r.Events.Normal(ctx, o.ControlPlane, eventMachineReleased,
			"Releasing Machine "+machine.Name+" for termination: "+cause, "machine", machine.Name)
	}
	return err
}

// cleanUpRestore does not let a rejected Job block the control plane. The remaining copy is encrypted.
func (r *Reconciler) cleanUpRestore(
	ctx context.Context,
	o *observation,
	step restore.Step,
	job restore.JobStatus,
) error {
	op := o.restores.Current
	problem, err := r.bucketSecretProblem(ctx, o)
	if err != nil {
		return err
	}
	if job.Exists && !job.Failed { // A failed Job has stored no copy, and is kept for its log until it expires.
		observer := r.Events.Observer(o.ControlPlane, "the restore has ended")
		if err := r.Applier.WithObserver(observer).Delete(ctx, o.Backups.StageJob(op)); err != nil {
			return err
		}
	}
	if problem == "" && !job.Failed {
		if err = r.createRestoreJob(ctx, o, o.Backups.UnstageJob(op), step); err != nil && !isRejection(err) {
			return err
		}
	}
	return errors.Join(err, r.storeRestore(ctx, o, step))
}

func (r *Reconciler) reportRestores(ctx context.Context, in restore.Input, progress string) (failed error) {
	for i := range in.Requests {
		before := &in.Requests[i]
		err := r.Applier.AddOwner(ctx, in.Cluster, before)
		after := before.DeepCopy()
		result, _ := in.Results.Find(before, before.Spec.Snapshot)
		after.Status.UndoSnapshot = result.Undo
		conditions.Set(after, controlplanev1.RestoredCondition, in.Condition(before, progress))
		failed = errors.Join(failed, client.IgnoreNotFound(cmp.Or(err, r.Applier.PatchStatus(ctx, before, after))))
	}
	return failed
}
