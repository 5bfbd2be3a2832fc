// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/contract"
)

const (
	// namedMachines is how many Machines a message names.
	namedMachines = 5
	// machinePoolDelay is the pause between two looks for MachinePools, which are not watched.
	machinePoolDelay = 10 * time.Second

	kindMachine     = "Machine"
	kindMachinePool = "MachinePool"
)

// workers are Machines or MachinePools that still need the API server.
type workers struct {
	kind, names string
	// again is when to look again; 0 means that their end is watched.
	again time.Duration
}

// readWorkers looks for what still needs the API server of a control plane that is being deleted: nodes are drained and
// deleted through it. Machines are read from the cache, and when that has none, from the API server, because what follows
// cannot be undone. MachinePools, whose nodes need not have Machines, are looked for only then: not every management cluster
// knows the kind, so it cannot be watched.
func (r *Reconciler) readWorkers(ctx context.Context, s *state) error {
	if s.controlPlane.DeletionTimestamp.IsZero() {
		return nil
	}
	for _, look := range []struct {
		reader client.Reader
		kind   string
		again  time.Duration
	}{
		{reader: r.Client, kind: kindMachine},
		{reader: r.Live, kind: kindMachine},
		{reader: r.Live, kind: kindMachinePool, again: machinePoolDelay},
	} {
		names, err := left(ctx, look.reader, look.kind, s)
		if err != nil {
			return err
		}
		if len(names) > 0 {
			s.workers = workers{kind: look.kind, names: enumerate(names), again: look.again}
			return nil
		}
	}
	return nil
}

// left are the names of the Cluster's objects of a kind of core's. A core without MachinePools has none.
func left(ctx context.Context, reader client.Reader, kind string, s *state) ([]string, error) {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(clusterv1.GroupVersion.WithKind(kind + "List"))
	err := reader.List(ctx, list, client.InNamespace(s.controlPlane.Namespace),
		client.MatchingLabels(contract.ClusterLabels(s.cluster.Name)))
	if kind == kindMachinePool && (meta.IsNoMatchError(err) || apierrors.IsNotFound(err)) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("listing %ss: %w", kind, err)
	}
	names := make([]string, 0, len(list.Items))
	for i := range list.Items {
		names = append(names, list.Items[i].Name)
	}
	return names, nil
}

func enumerate(names []string) string {
	slices.Sort(names)
	if len(names) <= namedMachines {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:namedMachines], ", "), len(names)-namedMachines)
}

// over tells that the Cluster has another control plane, or that this one is being deleted and no worker needs it any more, or
// that nothing was ever made for it.
func (s *state) over() bool {
	return s.successor != "" || !s.controlPlane.DeletionTimestamp.IsZero() && (s.workers.names == "" ||
		!controllerutil.ContainsFinalizer(s.controlPlane, controlplanev1.ControlPlaneFinalizer))
}

// delete ends what the control plane has made, or leaves it to the one that the Cluster names now.
func (r *Reconciler) delete(ctx context.Context, s *state) error {
	if !controllerutil.ContainsFinalizer(s.controlPlane, controlplanev1.ControlPlaneFinalizer) {
		return nil
	}
	end := r.deleteAll
	if s.successor != "" {
		next, err := found(ctx, s, s.successor, &controlplanev1.K0smotronControlPlane{}, r.Client, r.Live)
		if err != nil {
			return err
		}
		if next == nil && s.controlPlane.DeletionTimestamp.IsZero() {
			s.lookAfter(time.Minute) // Until it exists, all that was made ends with this one.
			s.awaited = "nothing is done: Cluster " + s.cluster.Name + " refers to " + s.successor + " in spec.controlPlaneRef, " +
				"which does not exist. Create it, or refer to this one again"
			return nil
		}
		end = r.handOver
	}
	if err := end(ctx, s); err != nil {
		return err
	}
	r.Hosted.Forget(client.ObjectKeyFromObject(s.controlPlane))
	r.foreign.Delete(s.controlPlane.UID)
	return r.Applier.RemoveFinalizer(ctx, s.controlPlane, controlplanev1.ControlPlaneFinalizer)
}

// handOver leaves all that was made to the control plane that the Cluster names now: machines know the CAs and the address.
func (r *Reconciler) handOver(ctx context.Context, s *state) error {
	for _, list := range []client.ObjectList{
		&corev1.SecretList{}, &corev1.ServiceList{}, &appsv1.DeploymentList{}, &appsv1.StatefulSetList{},
		&policyv1.PodDisruptionBudgetList{}, &batchv1.CronJobList{},
	} {
		err := r.Live.List(ctx, list, client.InNamespace(s.controlPlane.Namespace),
			client.MatchingLabels(contract.ClusterLabels(s.cluster.Name)))
		if err != nil {
			return fmt.Errorf("listing what %s takes over: %w", s.successor, err)
		}
		err = meta.EachListItem(list, func(item runtime.Object) error {
			child, _ := item.(client.Object)
			return r.Applier.Disown(ctx, s.controlPlane, child)
		})
		if err != nil {
			return err
		}
	}
	return r.Applier.RemoveAnnotation(ctx, s.controlPlane, contract.BlockMoveAnnotation) // It moves as it is.
}

// deleteAll removes the pods, and the volumes, which belong to nobody. Owner references take the rest along.
func (r *Reconciler) deleteAll(ctx context.Context, s *state) error {
	if s.deployment != nil && metav1.IsControlledBy(s.deployment, s.controlPlane) {
		if err := r.Applier.Delete(ctx, s.deployment); err != nil {
			return err
		}
	}
	for _, one := range s.seats {
		if one.set != nil && metav1.IsControlledBy(one.set, s.controlPlane) {
			if err := r.Applier.Delete(ctx, one.set); err != nil {
				return err
			}
		}
	}
	// Whoever makes the Cluster again at once is not to find whose data it had.
	identity, err := found(ctx, s, s.names().Identity(), &corev1.Secret{}, r.Live)
	if err == nil && identity != nil && metav1.IsControlledBy(identity, s.controlPlane) {
		err = r.Applier.Delete(ctx, identity)
	}
	return errors.Join(err, r.deleteData(ctx, s))
}

// deleteData lets the volumes of etcd go, and deletes them, unless they are to outlive the control plane.
func (r *Reconciler) deleteData(ctx context.Context, s *state) error {
	wanted := s.controlPlane.Spec.Storage.Etcd.AutoDeletePVCs
	keep := wanted != nil && !*wanted
	claims := &corev1.PersistentVolumeClaimList{}
	err := r.Live.List(ctx, claims, client.InNamespace(s.controlPlane.Namespace),
		client.MatchingLabels(s.names().Selector(desired.RoleEtcd)))
	if err != nil {
		return fmt.Errorf("listing PersistentVolumeClaims: %w", err)
	}
	for i := range claims.Items {
		if err := r.Applier.RemoveFinalizer(ctx, &claims.Items[i], contract.DataFinalizer); err != nil {
			return err
		}
		if keep {
			continue
		}
		if err := r.Applier.Delete(ctx, &claims.Items[i]); err != nil {
			return err
		}
	}
	return nil
}
