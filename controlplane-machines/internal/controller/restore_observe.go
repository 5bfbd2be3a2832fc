// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/restore"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/backup/runner"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/manager"
)

// Restore requests, and the encrypted report in the log of their Job:
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0srestores,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0srestores/status,verbs=patch
// +kubebuilder:rbac:groups="",resources=pods/log,verbs=get

// maxReportBytes keeps the report within the size limit of a Secret.
const maxReportBytes = 512 << 10

// LogReader returns the log of a pod in the management cluster.
type LogReader func(ctx context.Context, pod client.ObjectKey, options *corev1.PodLogOptions) ([]byte, error)

func (r *Reconciler) forRestore(ctx context.Context, object client.Object) []ctrl.Request {
	request, ok := object.(*controlplanev1.K0sRestore)
	if !ok {
		return nil
	}
	return r.forClusterName(ctx, request.Namespace, request.Spec.ClusterName)
}

// forRestoreSecret maps the restore Secret to its Cluster.
func forRestoreSecret(_ context.Context, secret manager.Header) []ctrl.Request {
	cluster := client.ObjectKey{Namespace: secret.GetNamespace(), Name: secret.GetLabels()[clusterv1.ClusterNameLabel]}
	if secret.GetName() != staged.SecretName(cluster.Name) {
		return nil
	}
	return []ctrl.Request{{NamespacedName: cluster}}
}

// readRestoreSecret leaves an unreadable record to checkRecords.
func (o *observation) readRestoreSecret(ctx context.Context, reader client.Reader) error {
	o.restoreSecret = &corev1.Secret{}
	_, err := lookup(ctx, reader, o.objectKey(staged.SecretName(o.Cluster.Name)), o.restoreSecret)
	o.restores, o.restoresErr = restore.Read(o.restoreSecret)
	return err
}

// restoring reports whether a snapshot is being restored, or a new cluster is waiting for one.
func (o *observation) restoring() bool {
	return o.restores.Current.Active() || o.ControlPlane.Spec.RestoreFrom.Snapshot != "" && !o.everInitialized()
}

// restoreInput returns the observations of o with the requests of its Cluster.
func (o *observation) restoreInput(ctx context.Context, reader client.Reader) (restore.Input, error) {
	requests := &controlplanev1.K0sRestoreList{}
	if err := reader.List(ctx, requests, client.InNamespace(o.Cluster.Namespace)); err != nil {
		return restore.Input{}, fmt.Errorf("listing K0sRestores: %w", err)
	}
	in := restore.Input{Params: o.Params, Record: o.restores, State: o.State, Backups: o.Backups.Catalog}
	in.Requests = slices.DeleteFunc(requests.Items, func(request controlplanev1.K0sRestore) bool {
		return request.Spec.ClusterName != o.Cluster.Name
	})
	for _, object := range o.infrastructure {
		in.Infrastructure = append(in.Infrastructure, object.GetName())
	}
	return in, nil
}

// observeRestoreLive repeats the reads on which the deletion and creation of controllers depend.
func (r *Reconciler) observeRestoreLive(ctx context.Context, o *observation) (*observation, restore.Input, error) {
	live, reader := new(*o), &Reconciler{Client: r.Live, Watcher: NoWatches{}}
	live.infrastructure = nil
	err := errors.Join(
		live.readRestoreSecret(ctx, r.Live),
		live.readMachines(ctx, r.Live),
		reader.readInfrastructure(ctx, live),
	)
	if err := cmp.Or(err, live.restoresErr); err != nil {
		return nil, restore.Input{}, err
	}
	live.buildState(r.JoinTimeout)
	in, err := live.restoreInput(ctx, r.Live)
	key := make([]byte, 32)
	_, keyErr := io.ReadFull(r.Random, key)
	suffix, nameErr := randomSuffix(r.Random)
	in.NewKey, in.NewMachine = staged.Key(hex.EncodeToString(key)), desired.MachineName(o.Params, suffix)
	err = errors.Join(err, keyErr, nameErr, r.readInventory(ctx, live, &in))
	return live, in, err
}

// readInventory reads the Nodes only for a change of the version and for the result, so that a cluster whose Nodes
// cannot be listed can still be rolled back.
func (r *Reconciler) readInventory(ctx context.Context, o *observation, in *restore.Input) error {
	machines := &clusterv1.MachineList{}
	if err := listForCluster(ctx, r.Client, machines, o); err != nil {
		return fmt.Errorf("listing Machines: %w", err)
	}
	if in.Inventory.Machines = machines.Items; o.State.Reachable && in.NeedsNodes() {
		listCtx, cancel := context.WithTimeout(ctx, 3*workloadclient.Timeout)
		defer cancel()
		in.Inventory.Nodes, in.NodesErr = rollback.ListNodes(listCtx, o.connection.Live)
	}
	return nil
}

// readRestoreJob reads from the API server, because Jobs are not cached.
func (r *Reconciler) readRestoreJob(ctx context.Context, o *observation) (status restore.JobStatus, err error) {
	op, job, pods := o.restores.Current, &batchv1.Job{}, &corev1.PodList{}
	if op.Phase == "" || o.restores.Report.URL != "" {
		return status, nil
	}
	if status.Exists, err = lookup(ctx, r.Live, client.ObjectKeyFromObject(o.Backups.StageJob(op)), job); err != nil {
		return status, err
	}
	if !status.Exists {
		status.Problem, err = r.bucketSecretProblem(ctx, o)
		return status, err
	}
	const maxPods = 10
	if err := r.Live.List(ctx, pods, client.InNamespace(job.Namespace), client.Limit(maxPods),
		client.MatchingLabels{batchv1.ControllerUidLabel: string(job.UID)}); err != nil {
		return status, fmt.Errorf("listing the pods of Job %s: %w", job.Name, err)
	}
	if len(pods.Items) == 0 {
		status.Problem = steps.StartProblem(job, runner.Warning(ctx, r.Live, job))
	} else {
		status = r.readRestorePod(
			ctx,
			o,
			slices.MaxFunc(pods.Items, func(a, b corev1.Pod) int { return runner.ByAge(&a, &b) }),
		)
	}
	if steps.Failed(job) {
		status.Failed, status.Problem = true, cmp.Or(status.Problem, "Job "+job.Name+" failed or timed out")
	}
	return status, nil
}

func (r *Reconciler) readRestorePod(ctx context.Context, o *observation, pod corev1.Pod) restore.JobStatus {
	status := restore.JobStatus{Exists: true}
	if !steps.Succeeded(pod) {
		if problem := cmp.Or(runner.Diagnose(ctx, r.Live, &pod, o.now), steps.PodProblem(&pod)); problem != "" {
			status.Failed, status.Problem = steps.Lingers(pod), "the restore pod "+problem
		}
		return status
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	log, err := r.Logs(ctx, client.ObjectKeyFromObject(&pod),
		&corev1.PodLogOptions{Container: staged.CommandStage, LimitBytes: new(int64(maxReportBytes))})
	if err == nil {
		status.Report, err = o.restores.Key.Open(string(log))
	}
	if err != nil {
		status.Problem = "cannot read the log of pod " + pod.Name + ": " + conditions.Stable(err.Error())
	}
	return status
}

func (r *Reconciler) bucketSecretProblem(ctx context.Context, o *observation) (string, error) {
	name, secret := o.restores.Current.From.Bucket.SecretName, &corev1.Secret{}
	exists, err := lookup(ctx, r.Live, o.objectKey(name), secret)
	if !exists {
		secret = nil
	}
	return runs.SecretProblem(name, secret, false), err
}

// PreviewRestore describes the effects of a request. Like [Reconciler.Preview], it does not contact the workload cluster.
func (r *Reconciler) PreviewRestore(ctx context.Context, request *controlplanev1.K0sRestore) ([]string, error) {
	reader := &Reconciler{Client: r.Live, Live: r.Live, Watcher: NoWatches{}}
	run := &runner.Runner{
		State: &runs.State{Cluster: client.ObjectKey{Namespace: request.Namespace, Name: request.Spec.ClusterName}},
	}
	controlPlane, err := reader.Backups(nil).findControlPlane(ctx, run)
	if err != nil || controlPlane.UID == "" {
		return nil, cmp.Or(err, errors.New("spec.clusterName does not name a Cluster with a K0sControlPlane"))
	}
	o := &observation{Input: report.Input{Params: desired.Params{ControlPlane: controlPlane}}, now: r.Clock.Now()}
	if err := cmp.Or(reader.readOwnership(ctx, o), reader.readBackups(ctx, o)); err != nil {
		return nil, err
	}
	if o.mode != decide.Manage || len(o.Paused) > 0 {
		return nil, errors.New(cmp.Or(o.Ownership.Message, "the control plane is paused or does not manage its Cluster yet"))
	}
	if err := reader.readInputs(ctx, o); err != nil {
		return nil, err
	}
	o.buildState(r.JoinTimeout)
	in := restore.Input{Params: o.Params, Record: o.restores, State: o.State}
	if err := reader.readInventory(ctx, o, &in); err != nil {
		return nil, err
	}
	return in.Preview(request), nil
}
