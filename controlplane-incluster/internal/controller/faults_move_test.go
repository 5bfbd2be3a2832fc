// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv/faults"
)

// TestFaultsOfAMove: whatever happens once while a control plane moves to another management cluster, it never serves at
// both, and ends at the other one with every write that a client was told to be there. It has been there before, and left a
// volume.
func TestFaultsOfAMove(t *testing.T) {
	t.Parallel()
	p := &play{wants: inBucket, begins: isUp, user: move, moves: true}
	faults.Run(t, p.scenario())
	assert.Equal(t, "there", p.data.serves)
}

// TestFaultsOfARestore does the same where the data of etcd are lost, and a person names the last proven snapshot.
func TestFaultsOfARestore(t *testing.T) {
	t.Parallel()
	p := &play{
		wants:  inBucket,
		begins: func(c *controlplanev1.K0smotronControlPlane) bool { return c.Status.Backup.LastVerified.Name != "" },
	}
	p.user = p.loseData
	faults.Run(t, p.scenario())
	assert.Equal(t, map[string]int{"here/data-tiger-etcd-1-0": p.data.acknowledged}, p.data.volumes)
}

// TestFaultsOfANewClusterFromASnapshot: it never serves other data, and never makes CAs of its own.
func TestFaultsOfANewClusterFromASnapshot(t *testing.T) {
	t.Parallel()
	p := &play{wants: fromSnapshot, record: recordOf(t, "lion"), snapshots: map[string]int{"lion/1.db": 7}}
	faults.Run(t, p.scenario())
	assert.Equal(t, map[string]int{"here/data-tiger-etcd-0": p.data.acknowledged}, p.data.volumes)
}

// loseData takes a snapshot, loses all that etcd has, and does what docs/backup.md says.
func (p *play) loseData(ctx context.Context, world faults.Environment) error {
	here := sitesOf(world)[0]
	controlPlane, err := controlPlaneIn(ctx, here)
	if err != nil || !isUp(controlPlane) && len(p.data.snapshots) == 0 {
		return err
	}
	last := controlPlane.Status.Backup.LastVerified.Name
	switch {
	case len(p.data.snapshots) == 0:
		return annotate(ctx, here, controlPlane, contract.BackupAnnotation, "")
	case last != "" && !p.lost:
		clear(p.data.volumes)
		p.lost, p.data.acknowledged = true, p.data.snapshots[last]
	case p.lost && len(p.data.volumes) == 0 && len(p.data.members["here"]) == 0:
		return annotate(ctx, here, controlPlane, contract.RestoreAnnotation, last)
	}
	return nil
}

func annotate(
	ctx context.Context, to client.Client, controlPlane *controlplanev1.K0smotronControlPlane, key, value string,
) error {
	if _, is := controlPlane.Annotations[key]; is {
		return nil
	}
	before := controlPlane.DeepCopy()
	metav1.SetMetaDataAnnotation(&controlPlane.ObjectMeta, key, value)
	return to.Patch(ctx, controlPlane, client.MergeFrom(before))
}

// move is a person who does what docs/move.md says, and then clusterctl, which does one thing a turn.
func move(ctx context.Context, world faults.Environment) error {
	here, there := world.Management, world.Workload
	controlPlane, err := controlPlaneIn(ctx, sitesOf(world)[0])
	if apierrors.IsNotFound(err) {
		return pause(ctx, there, false)
	}
	if err != nil {
		return err
	}
	has := func(annotation string) bool { _, is := controlPlane.Annotations[annotation]; return is }
	_, err = controlPlaneIn(ctx, sitesOf(world)[1])
	switch {
	case has(contract.DeleteForMoveAnnotation):
		return deleteHere(ctx, here, controlPlane)
	case !has(contract.MoveAnnotation) && !isUp(controlPlane):
		return nil
	case !has(contract.MoveAnnotation):
		return annotate(ctx, here, controlPlane, contract.MoveAnnotation, "")
	case !has(contract.MovedDataAnnotation):
		return nil
	case !isPaused(ctx, here):
		return pause(ctx, here, true)
	case has(contract.BlockMoveAnnotation):
		return nil
	case apierrors.IsNotFound(err):
		return createThere(ctx, here, there)
	case err != nil:
		return err
	}
	// It replaces all annotations.
	controlPlane.Annotations = map[string]string{contract.DeleteForMoveAnnotation: ""}
	return here.Update(ctx, controlPlane)
}

func isPaused(ctx context.Context, at client.Client) bool {
	cluster := &clusterv1.Cluster{}
	return at.Get(ctx, theControlPlane, cluster) == nil && cluster.Spec.Paused != nil && *cluster.Spec.Paused
}

func pause(ctx context.Context, at client.Client, paused bool) error {
	if isPaused(ctx, at) == paused {
		return nil
	}
	cluster := &clusterv1.Cluster{}
	if err := at.Get(ctx, theControlPlane, cluster); err != nil {
		return err
	}
	cluster.Spec.Paused = &paused
	return at.Update(ctx, cluster)
}

// each calls do for all objects of some kinds.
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

// createThere makes the objects again that clusterctl takes along, without what they have reported.
func createThere(ctx context.Context, here, there client.Client) error {
	return each(ctx, here, func(object client.Object) error {
		object.SetResourceVersion("")
		object.SetUID(moved(object.GetUID()))
		owners := object.GetOwnerReferences()
		for i := range owners {
			owners[i].UID = moved(owners[i].UID)
		}
		object.SetOwnerReferences(owners)
		if controlPlane, is := object.(*controlplanev1.K0smotronControlPlane); is {
			controlPlane.Status = controlplanev1.K0smotronControlPlaneStatus{}
		}
		return there.Create(ctx, object)
	}, &clusterv1.ClusterList{}, &controlplanev1.K0smotronControlPlaneList{}, &corev1.SecretList{})
}

func moved(uid types.UID) types.UID {
	if uid == "" {
		return ""
	}
	return "there-" + uid
}

// deleteHere deletes them where they were, and the garbage collector all that belonged to them. Volumes of etcd belong to nobody.
func deleteHere(ctx context.Context, here client.Client, controlPlane client.Object) error {
	controlPlane.SetFinalizers(nil)
	if err := here.Update(ctx, controlPlane); err != nil {
		return err
	}
	return each(ctx, here, func(object client.Object) error { return here.Delete(ctx, object) },
		&controlplanev1.K0smotronControlPlaneList{}, &clusterv1.ClusterList{}, &corev1.SecretList{}, &corev1.ServiceList{},
		&appsv1.DeploymentList{}, &appsv1.StatefulSetList{}, &policyv1.PodDisruptionBudgetList{}, &batchv1.JobList{},
		&corev1.PodList{})
}
