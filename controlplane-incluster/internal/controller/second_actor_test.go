// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"cmp"
	"flag"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/uuid"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/exhaustive"
	"github.com/k0smotron/k0smotron/shared/testenv/faults"
)

var secondActorRuns = flag.Int("second-actor-runs", 0, "Overrides the number of simulation runs in TestSecondActor.")

// TestSecondActor runs the reconciler while another client deletes, recreates, renames and restores objects one at a
// time. After every step, the CAs must be unchanged, and at most one site may serve, with every acknowledged write.
func TestSecondActor(t *testing.T) {
	t.Parallel()
	runs := 6 // Each of the three endings runs twice.
	if exhaustive.Enabled() {
		runs = 60
	} else if testing.Short() {
		runs = 1
	}
	for seed := range cmp.Or(*secondActorRuns, runs) {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			a := &secondActor{t: t, random: rand.New(rand.NewPCG(uint64(seed), 0))}
			a.sim = &simulator{override: inBucket, moves: true}
			a.environment = a.sim.newEnvironment(t)
			a.converge()
			actions := []func(){
				a.deleteChild, a.deleteChild, a.deleteChild, a.deleteControlPlane, a.deleteControlPlane, a.replace,
				func() { a.create(a.anyName()) }, func() { a.create(a.anyName()) }, func() { a.create(a.anyName(), kine) },
				func() { a.reference(a.anyName()) },
			}
			for range 25 {
				actions[a.random.IntN(len(actions))]()
				a.maybeStep()
			}
			a.converge()
			[]func(){a.restore, a.moveAndReapply, a.deleteCluster}[seed%3]()
		})
	}
}

// secondActor simulates a GitOps tool, a backup tool and the garbage collector in the source management cluster.
type secondActor struct {
	t           *testing.T
	random      *rand.Rand
	sim         *simulator
	environment faults.Environment
}

var controlPlaneNames = []string{testenv.ClusterName, "renamed"}

func (a *secondActor) anyName() string {
	return controlPlaneNames[a.random.IntN(len(controlPlaneNames))]
}

func (a *secondActor) list(kinds ...client.ObjectList) (objects []client.Object) {
	require.NoError(a.t, each(a.t.Context(), a.environment.Management, func(object client.Object) error {
		objects = append(objects, object)
		return nil
	}, kinds...))
	return objects
}

func (a *secondActor) controlPlanes() []client.Object {
	return a.list(&controlplanev1.K0smotronControlPlaneList{})
}

func (a *secondActor) children() []client.Object {
	return a.list(&corev1.SecretList{}, &corev1.ServiceList{}, &appsv1.DeploymentList{}, &appsv1.StatefulSetList{})
}

func (a *secondActor) all() []client.Object {
	return slices.Concat(
		a.list(&clusterv1.ClusterList{}, &corev1.PersistentVolumeClaimList{}),
		a.controlPlanes(),
		a.children(),
	)
}

func (a *secondActor) update(object client.Object) {
	require.NoError(a.t, client.IgnoreNotFound(a.environment.Management.Update(a.t.Context(), object)))
}

func (a *secondActor) remove(objects ...client.Object) {
	for _, object := range objects {
		require.NoError(a.t, client.IgnoreNotFound(a.environment.Management.Delete(a.t.Context(), object)))
	}
}

func (a *secondActor) add(object client.Object) {
	object.SetUID(uuid.NewUUID())
	require.NoError(a.t, client.IgnoreAlreadyExists(a.environment.Management.Create(a.t.Context(), object)))
}

// maybeStep lets the controllers fall behind the second actor.
func (a *secondActor) maybeStep() {
	if a.random.IntN(2) == 0 {
		a.step()
	}
}

// step runs the garbage collector, the reconcilers and the pods once, and checks the invariants.
func (a *secondActor) step() {
	a.collectGarbage()
	for _, at := range sitesOf(a.environment) {
		cluster := &fakeWorkload{}
		cluster.up()
		cluster.result.Etcd.Members = a.sim.data.members[at.name]
		reconciler := newReconciler(at.Client, testenv.Clock(), cluster)
		reconciler.Members = &fakeMembers{workload: cluster, record: a.sim.record}
		require.NoError(a.t, each(a.t.Context(), at, func(object client.Object) error {
			reconcile := reconciler.Finalizers().Reconcile
			if _, ok := object.(*controlplanev1.K0smotronControlPlane); ok {
				reconcile = reconciler.Reconcile
			}
			_, err := reconcile(a.t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(object)})
			return err
		}, &controlplanev1.K0smotronControlPlaneList{}, &corev1.SecretList{}, &corev1.PersistentVolumeClaimList{}))
	}
	require.NoError(a.t, a.sim.runComponents(a.t.Context(), a.environment))
}

// collectGarbage deletes the objects whose owners are all gone or in a foreground deletion, and removes such references
// from the others.
func (a *secondActor) collectGarbage() {
	objects, alive, orphaning := a.all(), map[types.UID]bool{}, map[types.UID]bool{}
	for _, object := range objects {
		orphaning[object.GetUID()] = controllerutil.RemoveFinalizer(object, metav1.FinalizerOrphanDependents)
		if controllerutil.RemoveFinalizer(object, metav1.FinalizerDeleteDependents) || orphaning[object.GetUID()] {
			a.update(object)
		} else {
			alive[object.GetUID()] = true
		}
	}
	for _, object := range a.all() {
		owners := object.GetOwnerReferences()
		kept := slices.DeleteFunc(slices.Clone(owners), func(o metav1.OwnerReference) bool { return !alive[o.UID] })
		switch {
		case len(kept) == len(owners):
		case len(kept) == 0 && !orphaning[owners[0].UID]:
			a.remove(object)
		default:
			object.SetOwnerReferences(kept)
			a.update(object)
		}
	}
	workloads := a.list(&appsv1.DeploymentList{}, &appsv1.StatefulSetList{}, &batchv1.JobList{})
	a.remove(slices.DeleteFunc(a.list(&corev1.PodList{}), func(pod client.Object) bool {
		return slices.ContainsFunc(
			workloads,
			func(w client.Object) bool { return strings.HasPrefix(pod.GetName(), w.GetName()) },
		)
	})...)
}

func (a *secondActor) deleteChild() {
	children := a.children()
	if a.random.IntN(8) > 0 && len(children) > 0 { // Otherwise delete all of them, as a label selector would.
		children = children[a.random.IntN(len(children)):][:1]
	}
	a.remove(children...)
}

func (a *secondActor) deleteControlPlane() {
	name := a.anyName()
	for _, object := range a.controlPlanes() {
		if object.GetName() == name && object.GetDeletionTimestamp().IsZero() {
			policy := [][]string{nil, {metav1.FinalizerDeleteDependents}, {metav1.FinalizerOrphanDependents}}[a.random.IntN(3)]
			object.SetFinalizers(append(object.GetFinalizers(), policy...))
			a.update(object)
			a.remove(object)
		}
	}
}

// replace removes the metadata that is not in the manifest, like kubectl replace.
func (a *secondActor) replace() {
	for _, object := range a.controlPlanes() {
		object.SetAnnotations(nil)
		object.SetFinalizers(nil)
		object.SetOwnerReferences(nil)
		a.update(object)
	}
}

func (a *secondActor) create(name string, overrides ...func(*controlplanev1.K0smotronControlPlane)) {
	controlPlane := newControlPlane(
		controlPlaneKey.Namespace,
		name,
		append(overrides, inBucket, withoutNetworkPolicies)...)
	controlPlane.Labels, controlPlane.CreationTimestamp = nil, metav1.NewTime(testenv.Now)
	a.add(controlPlane)
}

func (a *secondActor) reference(name string) {
	cluster := a.list(&clusterv1.ClusterList{})[0].(*clusterv1.Cluster)
	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{
		APIGroup: controlplanev1.GroupVersion.Group, Kind: "K0smotronControlPlane", Name: name,
	}
	a.update(cluster)
}

// converge reverts to the original manifests and requires the cluster to accept writes.
func (a *secondActor) converge() {
	a.reference(testenv.ClusterName)
	for _, object := range a.controlPlanes() {
		if c := object.(*controlplanev1.K0smotronControlPlane); c.Name != testenv.ClusterName || c.Spec.Storage.Type != "" {
			a.remove(c)
		}
	}
	for range 8 {
		a.create(testenv.ClusterName)
		a.step()
	}
	a.requireServing(0)
}

func (a *secondActor) requireServing(index int) {
	at, before := sitesOf(a.environment)[index], a.sim.data.acknowledged
	a.step()
	controlPlane, err := controlPlaneIn(a.t.Context(), at)
	require.NoError(a.t, err)
	require.True(a.t, conditions.IsTrue(controlPlane, controlplanev1.AvailableCondition), controlPlane.Status.Conditions)
	require.Greater(a.t, a.sim.data.acknowledged, before)
	require.Equal(a.t, at.name, a.sim.data.servingSite)
}

// restore replaces the management cluster with an empty one and restores the objects in random order, skipping those that
// exist. A StatefulSet waits for its claim, because Kubernetes would otherwise create an empty one.
func (a *secondActor) restore() {
	pending, volumes := a.all(), maps.Clone(a.sim.data.volumes)
	a.environment.Management = newManagement(a.t)
	a.step()
	for len(pending) > 0 {
		i, noClaim := a.random.IntN(len(pending)), len(a.list(&corev1.PersistentVolumeClaimList{})) == 0
		switch pending[i].(type) {
		case *appsv1.StatefulSet:
			if noClaim {
				continue
			}
		case *corev1.PersistentVolumeClaim:
			if a.random.IntN(8) > 0 { // Volumes take longer to restore than other objects.
				continue
			}
			if noClaim {
				a.sim.data.volumes = volumes
			}
		}
		a.add(asRestored(pending[i]))
		pending = slices.Delete(pending, i, i+1)
		a.maybeStep()
	}
	a.converge()
}

// asRestored removes the fields that backup tools do not restore.
func asRestored(object client.Object) client.Object {
	object.SetUID("")
	object.SetResourceVersion("")
	object.SetOwnerReferences(nil)
	object.SetManagedFields(nil)
	if status := reflect.ValueOf(object).Elem().FieldByName("Status"); status.IsValid() {
		status.SetZero()
	}
	return object
}

// moveAndReapply moves the cluster while GitOps is not suspended. The volume at the source contains the data and the CAs.
func (a *secondActor) moveAndReapply() {
	a.sim.record = recordOf(a.t, testenv.ClusterName)
	for _, object := range a.list(&corev1.SecretList{}) {
		data, purpose := object.(*corev1.Secret).Data, strings.TrimPrefix(object.GetName(), testenv.ClusterName+"-")
		a.sim.record.Pairs[pki.Purpose(purpose)] = pki.Pair{Cert: data[pki.CertKey], Key: data[pki.PrivateKeyKey]}
	}
	for range 12 {
		require.NoError(a.t, move(a.t.Context(), a.environment))
		a.step()
	}
	a.add(testenv.Cluster(controlPlaneKey.Namespace))
	a.reference(testenv.ClusterName)
	a.create(testenv.ClusterName)
	for range 8 {
		a.step()
	}
	a.requireServing(1)
}

// deleteCluster deletes the claim or the control plane first. Both must retain the data only as long as the Cluster exists.
func (a *secondActor) deleteCluster() {
	if a.random.IntN(2) == 0 {
		a.remove(a.list(&corev1.PersistentVolumeClaimList{})...)
		a.deleteChild()
		a.step()
	}
	a.remove(a.controlPlanes()...)
	a.step()
	a.step()
	require.Equal(a.t, a.sim.data.acknowledged, a.sim.data.volumes["source/data-tiger-etcd-0"])
	cluster := a.list(&clusterv1.ClusterList{})[0]
	cluster.SetFinalizers(nil)
	a.update(cluster)
	a.remove(cluster)
	a.step()
	for _, object := range a.all() {
		assert.Equal(a.t, "backups", object.GetName(), "only the user's bucket Secret may remain, not %T", object)
	}
}
