// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv/faults"
)

// The target has a leftover volume from an earlier move. No write may be lost, and only one site may serve at a time.
func TestFaults_Move(t *testing.T) {
	t.Parallel()
	sim := &simulator{override: inBucket, injectAfter: isUp, user: move, moves: true}
	faults.Run(t, sim.scenario())
	assert.Equal(t, "target", sim.data.servingSite)
}

func TestFaults_Backup(t *testing.T) {
	t.Parallel()
	sim := &simulator{override: inBucket, backups: true, injectAfter: isUp}
	sim.user = func(ctx context.Context, environment faults.Environment) error {
		if len(sim.data.snapshots) > 1 {
			return errors.New("the backup ran twice")
		}
		return requestBackup(ctx, environment)
	}
	faults.Run(t, sim.scenario())
	assert.Len(t, sim.data.snapshots, 1)
}

// requestBackup creates the bucket Secret and a K0smotronBackup once the control plane is up.
func requestBackup(ctx context.Context, environment faults.Environment) error {
	source := sitesOf(environment)[0]
	if controlPlane, err := controlPlaneIn(ctx, source); err != nil || !isUp(controlPlane) {
		return err
	}
	return errors.Join(client.IgnoreAlreadyExists(source.Create(ctx, bucketSecret(environment.Namespace))),
		client.IgnoreAlreadyExists(source.Create(ctx, newBackup(environment.Namespace, "manual"))))
}

func TestFaults_Restore(t *testing.T) {
	t.Parallel()
	sim := &simulator{
		override:    inBucket,
		backups:     true,
		injectAfter: func(c *controlplanev1.K0smotronControlPlane) bool { return c.Status.Backup.LastVerified.Name != "" },
	}
	sim.user = sim.loseData
	faults.Run(t, sim.scenario())
	assert.Equal(t, map[string]int{"source/data-tiger-etcd-1-0": sim.data.acknowledged}, sim.data.volumes)
}

func TestFaults_NewClusterFromSnapshot(t *testing.T) {
	t.Parallel()
	sim := &simulator{override: fromSnapshot, record: recordOf(t, "lion"), snapshots: map[string]int{"lion/1.db": 7}}
	faults.Run(t, sim.scenario())
	assert.Equal(t, map[string]int{"source/data-tiger-etcd-0": sim.data.acknowledged}, sim.data.volumes)
}

// loseData takes a snapshot, erases all etcd volumes, and requests a restore.
func (sim *simulator) loseData(ctx context.Context, environment faults.Environment) error {
	source := sitesOf(environment)[0]
	controlPlane, err := controlPlaneIn(ctx, source)
	if err != nil || !isUp(controlPlane) && len(sim.data.snapshots) == 0 {
		return err
	}
	last := controlPlane.Status.Backup.LastVerified.Name
	switch {
	case len(sim.data.snapshots) == 0:
		return requestBackup(ctx, environment)
	case last != "" && !sim.lost:
		clear(sim.data.volumes)
		sim.lost, sim.data.acknowledged = true, sim.data.snapshots[last]
	case sim.lost && len(sim.data.volumes) == 0 && len(sim.data.members["source"]) == 0:
		return client.IgnoreAlreadyExists(source.Create(ctx, newRestore(controlPlane.Namespace, "outage", last)))
	}
	return nil
}

func annotate(
	ctx context.Context, to client.Client, controlPlane *controlplanev1.K0smotronControlPlane, key, value string,
) error {
	if _, ok := controlPlane.Annotations[key]; ok {
		return nil
	}
	before := controlPlane.DeepCopy()
	metav1.SetMetaDataAnnotation(&controlPlane.ObjectMeta, key, value)
	return to.Patch(ctx, controlPlane, client.MergeFrom(before))
}

// move requests a move and then simulates clusterctl, one step per call.
func move(ctx context.Context, environment faults.Environment) error {
	source, target := environment.Management, environment.Workload
	controlPlane, err := controlPlaneIn(ctx, sitesOf(environment)[0])
	if apierrors.IsNotFound(err) {
		return pause(ctx, target, false)
	}
	if err != nil {
		return err
	}
	has := func(annotation string) bool { _, ok := controlPlane.Annotations[annotation]; return ok }
	_, err = controlPlaneIn(ctx, sitesOf(environment)[1])
	switch {
	case has(contract.DeleteForMoveAnnotation):
		return deleteAtSource(ctx, source)
	case !has(controlplanev1.MoveAnnotation) && !isUp(controlPlane):
		return nil
	case !has(controlplanev1.MoveAnnotation):
		return errors.Join(client.IgnoreAlreadyExists(source.Create(ctx, bucketSecret(controlPlane.Namespace))),
			annotate(ctx, source, controlPlane, controlplanev1.MoveAnnotation, ""))
	case !has(stored.MovedData.Key):
		return nil
	case !isPaused(ctx, source):
		return pause(ctx, source, true)
	case has(contract.BlockMoveAnnotation):
		return nil
	case apierrors.IsNotFound(err):
		return createAtTarget(ctx, source, target)
	case err != nil:
		return err
	}
	// clusterctl replaces all annotations.
	controlPlane.Annotations = map[string]string{contract.DeleteForMoveAnnotation: ""}
	return source.Update(ctx, controlPlane)
}

func isPaused(ctx context.Context, at client.Client) bool {
	cluster := &clusterv1.Cluster{}
	return at.Get(ctx, controlPlaneKey, cluster) == nil && cluster.Spec.Paused != nil && *cluster.Spec.Paused
}

func pause(ctx context.Context, at client.Client, paused bool) error {
	if isPaused(ctx, at) == paused {
		return nil
	}
	cluster := &clusterv1.Cluster{}
	if err := at.Get(ctx, controlPlaneKey, cluster); err != nil {
		return err
	}
	cluster.Spec.Paused = &paused
	return at.Update(ctx, cluster)
}

// each calls do for every object of the given kinds.
func each(ctx context.Context, at client.Client, do func(client.Object) error, kinds ...client.ObjectList) error {
	for _, list := range kinds {
		if err := at.List(ctx, list); err != nil {
			return err
		}
		if err := meta.EachListItem(list, func(item runtime.Object) error { return do(item.(client.Object)) }); err != nil {
			return err
		}
	}
	return nil
}

// createAtTarget copies the objects that clusterctl moves, without their status.
func createAtTarget(ctx context.Context, source, target client.Client) error {
	return each(ctx, source, func(object client.Object) error {
		object.SetResourceVersion("")
		object.SetUID(moved(object.GetUID()))
		owners := object.GetOwnerReferences()
		for i := range owners {
			owners[i].UID = moved(owners[i].UID)
		}
		object.SetOwnerReferences(owners)
		if controlPlane, ok := object.(*controlplanev1.K0smotronControlPlane); ok {
			controlPlane.Status = controlplanev1.K0smotronControlPlaneStatus{}
		}
		return target.Create(ctx, object)
	}, &clusterv1.ClusterList{}, &controlplanev1.K0smotronControlPlaneList{}, &corev1.SecretList{})
}

func moved(uid types.UID) types.UID {
	if uid == "" {
		return ""
	}
	return "target-" + uid
}

// deleteAtSource simulates clusterctl and the garbage collector. The etcd volumes have no owner and remain.
func deleteAtSource(ctx context.Context, source client.Client) error {
	remove := func(object client.Object) error {
		object.SetFinalizers(nil)
		return errors.Join(source.Update(ctx, object), source.Delete(ctx, object))
	}
	return each(ctx, source, remove,
		&controlplanev1.K0smotronControlPlaneList{}, &clusterv1.ClusterList{}, &corev1.SecretList{}, &corev1.ServiceList{},
		&appsv1.DeploymentList{}, &appsv1.StatefulSetList{}, &networkingv1.NetworkPolicyList{},
		&policyv1.PodDisruptionBudgetList{}, &batchv1.JobList{},
		&corev1.PodList{})
}
