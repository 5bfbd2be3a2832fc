// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
)

// A copied Cluster is paused, and the Cluster is the controller of the Secrets:
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters,verbs=patch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters/finalizers,verbs=update

// readOwnership reads the Cluster, its Machines and its recovery Secret, and selects the mode of the reconcile.
func (r *Reconciler) readOwnership(ctx context.Context, o *observation) error {
	reader := r.Client
	if o.deleting() {
		reader = r.Live // Neither deleting the Machines nor removing the finalizer can be undone.
	}
	o.Cluster = &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{
		Namespace: o.ControlPlane.Namespace, Name: clusterName(o.ControlPlane),
	}}
	o.ownership = state.Ownership{ControlPlane: o.ControlPlane, Cluster: o.Cluster}
	if o.Cluster.Name != "" {
		_, err := lookup(ctx, reader, o.clusterKey(), o.Cluster)
		err = errors.Join(err, o.readMachines(ctx, reader), r.readRecoverySecret(ctx, o), o.readRestoreSecret(ctx, r.Client))
		if err != nil {
			return err
		}
	}
	authority := decide.Authorize(o.ownership)
	o.mode, o.Ownership = authority.Mode, report.Problem{Reason: authority.Reason, Message: authority.Message}
	o.Paused = contract.PauseCauses(o.Cluster, o.ControlPlane)
	o.checkRecords()
	return nil
}

// clusterName returns the name of a control plane's Cluster, or "". A restored control plane has only the label.
func clusterName(controlPlane *controlplanev1.K0sControlPlane) string {
	return cmp.Or(state.OwnerName(controlPlane), controlPlane.Labels[clusterv1.ClusterNameLabel])
}

// readMachines reads the control plane Machines of the Cluster.
func (o *observation) readMachines(ctx context.Context, reader client.Reader) error {
	list := &clusterv1.MachineList{}
	if err := listForCluster(ctx, reader, list, o, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("listing Machines: %w", err)
	}
	o.ownership.Machines = nil
	for i := range list.Items {
		if machine := &list.Items[i]; state.IsController(machine) {
			o.ownership.Machines = append(o.ownership.Machines, machine.DeepCopy())
		}
	}
	slices.SortFunc(o.ownership.Machines, compareAge)
	o.machines, _ = o.ownership.Partition()
	return nil
}

// act performs the writes that the mode allows. A copy is quarantined even while it is paused.
func (r *Reconciler) act(ctx context.Context, o *observation) error {
	switch {
	case o.mode == decide.Quarantine:
		return errors.Join(r.pauseCopy(ctx, o), r.clearCopiedKubeconfig(ctx, o))
	case len(o.Paused) > 0 || o.mode == decide.Standby:
		return nil
	case o.mode == decide.Finalize:
		return r.Applier.RemoveFinalizer(ctx, o.ControlPlane, controlplanev1.ControlPlaneFinalizer)
	case o.mode == decide.Inherit:
		return r.inheritRecords(ctx, o)
	default:
		return r.maintainAndAct(ctx, o)
	}
}

// pauseCopy stops Cluster API and the infrastructure provider, which cannot distinguish a copy from the original.
func (r *Reconciler) pauseCopy(ctx context.Context, o *observation) error {
	if paused := o.Cluster.Spec.Paused; !o.ownership.ClusterExists() || paused != nil && *paused {
		return nil
	}
	if err := r.Applier.Edit(ctx, o.Cluster, func() { o.Cluster.Spec.Paused = new(true) }); err != nil {
		return err
	}
	r.Events.Warning(ctx, o.ControlPlane, eventCopyQuarantined,
		"Paused Cluster "+o.Cluster.Name+" because it is a copy from another namespace")
	return nil
}

// clearCopiedKubeconfig removes the original's credentials, which other controllers use even for a paused Cluster.
func (r *Reconciler) clearCopiedKubeconfig(ctx context.Context, o *observation) error {
	secret := &corev1.Secret{}
	_, err := lookup(ctx, r.Client, o.objectKey(contract.KubeconfigName(o.Cluster.Name)), secret)
	if err != nil || secret.Type != clusterv1.ClusterSecretType || len(secret.Data[kubeconfig.SecretKey]) == 0 {
		return err
	}
	cleared := secret.DeepCopy()
	delete(cleared.Data, kubeconfig.SecretKey)
	if err := r.Applier.PatchData(ctx, secret, cleared); err != nil {
		return err
	}
	r.Events.Warning(ctx, o.ControlPlane, eventCopyQuarantined,
		"Removed the original cluster's kubeconfig from Secret "+secret.Name, "secret", secret.Name)
	return nil
}

// adoptMachines takes over the Machines of a predecessor, a backup or another tool, and restores the Cluster's
// ownership of their objects. It returns true if it adopted a Machine.
func (r *Reconciler) adoptMachines(ctx context.Context, o *observation) (bool, error) {
	if !o.Cluster.DeletionTimestamp.IsZero() || o.deleting() {
		return false, nil
	}
	adopted := false
	for _, machine := range o.machines {
		for _, object := range o.objectsOf(machine) {
			if err := r.Applier.AddOwner(ctx, o.Cluster, object); client.IgnoreNotFound(err) != nil {
				return adopted, err
			}
		}
		if metav1.IsControlledBy(machine, o.ControlPlane) && !desired.AwaitsAdoption(machine) {
			continue
		}
		if err := r.adoptMachine(ctx, o, machine); err != nil {
			return adopted, err
		}
		adopted = true
	}
	return adopted, nil
}

func (r *Reconciler) adoptMachine(ctx context.Context, o *observation, machine *clusterv1.Machine) error {
	if desired.AwaitsAdoption(machine) {
		hash, err := desired.InputsHash(desired.ConfigSpec(o.ControlPlane))
		if err != nil {
			return err
		}
		if err := r.Applier.Edit(ctx, machine, func() { desired.Adopt(o.Params, machine, hash) }); err != nil {
			return err
		}
	}
	if owner := metav1.GetControllerOf(machine); owner != nil && owner.UID != o.ControlPlane.UID {
		predecessor := &controlplanev1.K0sControlPlane{ObjectMeta: metav1.ObjectMeta{UID: owner.UID}}
		if err := r.Applier.Disown(ctx, predecessor, machine); err != nil {
			return err
		}
	}
	if err := r.Applier.Adopt(ctx, o.ControlPlane, machine); err != nil {
		return err
	}
	r.Events.Normal(ctx, o.ControlPlane, eventMachineAdopted, "Adopted Machine "+machine.Name, "machine", machine.Name)
	return nil
}

// objectsOf returns a Machine with its config and infrastructure machine, if they exist.
func (o *observation) objectsOf(machine *clusterv1.Machine) []client.Object {
	objects := []client.Object{machine}
	if config := byName(o.configs, machine.Name); config != nil {
		objects = append(objects, config)
	}
	if infrastructure := byName(o.infrastructure, machine.Name); infrastructure != nil {
		objects = append(objects, infrastructure)
	}
	return objects
}
