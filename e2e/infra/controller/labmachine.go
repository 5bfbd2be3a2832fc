// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	"sigs.k8s.io/cluster-api/util/annotations"
	"sigs.k8s.io/cluster-api/util/patch"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	infrav1 "github.com/k0smotron/k0smotron/e2e/infra/api/v1beta2"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
)

// pollInterval is the requeue interval. Polling is needed because the machine agent has no watch API.
const pollInterval = 10 * time.Second

// Machines manages machines on the host. It returns the errors defined in package machine.
type Machines interface {
	Ensure(ctx context.Context, spec machine.Spec) (machine.State, error)
	Get(ctx context.Context, name string) (machine.State, error)
	Destroy(ctx context.Context, name string) error
}

// MachineReconciler reconciles LabMachines.
type MachineReconciler struct {
	Client client.Client
	// APIReader bypasses the cache. It reads bootstrap data, and lists LabMachines before a machine is destroyed.
	APIReader client.Reader
	Host      Machines
}

// SetupWithManager registers the reconciler and watches LabMachines, Machines and Clusters.
func (r *MachineReconciler) SetupWithManager(mgr ctrl.Manager) error {
	kind := infrav1.GroupVersion.WithKind("LabMachine")
	clusterToLabMachines, err := util.ClusterToTypedObjectsMapper(
		mgr.GetClient(),
		&infrav1.LabMachineList{},
		mgr.GetScheme(),
	)
	if err != nil {
		return fmt.Errorf("mapping Clusters to LabMachines: %w", err)
	}
	err = ctrl.NewControllerManagedBy(mgr).
		For(&infrav1.LabMachine{}).
		Watches(&clusterv1.Machine{}, handler.EnqueueRequestsFromMapFunc(util.MachineToInfrastructureMapFunc(kind))).
		Watches(&clusterv1.Cluster{}, handler.EnqueueRequestsFromMapFunc(clusterToLabMachines)).
		Complete(r)
	if err != nil {
		return fmt.Errorf("setting up the LabMachine controller: %w", err)
	}
	return nil
}

// machineScope contains the objects read in one reconcile. machine and cluster are nil if they do not exist.
type machineScope struct {
	labMachine *infrav1.LabMachine
	machine    *clusterv1.Machine
	cluster    *clusterv1.Cluster
}

// Reconcile creates, monitors or destroys the machine of a LabMachine and patches the status, even after an error.
func (r *MachineReconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	s, err := r.observe(ctx, request)
	if err != nil || s == nil {
		return ctrl.Result{}, err
	}
	patcher, err := patch.NewHelper(s.labMachine, r.Client)
	if err != nil {
		return ctrl.Result{}, fmt.Errorf("creating the patch helper: %w", err)
	}
	result, err := r.apply(ctx, s)
	if err != nil {
		markNotReady(s.labMachine, infrav1.HostErrorReason, err.Error())
	}
	return result, joinPatchError(err, patcher.Patch(ctx, s.labMachine))
}

// observe returns nil if the LabMachine does not exist or is paused.
func (r *MachineReconciler) observe(ctx context.Context, request ctrl.Request) (*machineScope, error) {
	s := &machineScope{labMachine: &infrav1.LabMachine{}}
	if err := r.Client.Get(ctx, request.NamespacedName, s.labMachine); err != nil {
		return nil, client.IgnoreNotFound(err)
	}
	var err error
	if s.machine, err = util.GetOwnerMachine(ctx, r.Client, s.labMachine.ObjectMeta); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("getting the Machine: %w", err)
	}
	name := s.labMachine.Labels[clusterv1.ClusterNameLabel]
	if name == "" {
		return s, nil
	}
	s.cluster, err = util.GetClusterByName(ctx, r.Client, s.labMachine.Namespace, name)
	if client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("getting the Cluster: %w", err)
	}
	if s.cluster != nil && annotations.IsPaused(s.cluster, s.labMachine) {
		return nil, nil //nolint:nilnil // Being paused is not an error.
	}
	return s, nil
}

func (r *MachineReconciler) apply(ctx context.Context, s *machineScope) (ctrl.Result, error) {
	if !s.labMachine.DeletionTimestamp.IsZero() {
		return ctrl.Result{}, r.reconcileDelete(ctx, s.labMachine)
	}
	if controllerutil.AddFinalizer(s.labMachine, infrav1.MachineFinalizer) {
		return ctrl.Result{}, nil // Persist the finalizer first. The update triggers another reconcile.
	}
	if s.labMachine.Spec.ProviderID != "" {
		return r.refreshStatus(ctx, s.labMachine)
	}
	if reason, message := waitingReason(s); reason != "" {
		markNotReady(s.labMachine, reason, message)
		return ctrl.Result{}, nil
	}
	return ctrl.Result{RequeueAfter: pollInterval}, r.createMachine(ctx, s)
}

// waitingReason returns why the machine cannot be created yet, or empty strings if it can.
func waitingReason(s *machineScope) (reason, message string) {
	switch {
	case s.machine == nil:
		return infrav1.WaitingForMachineReason, "Waiting for a Machine to own this LabMachine"
	case s.cluster == nil:
		return infrav1.WaitingForClusterReason, "Waiting for the Cluster to be created"
	case s.cluster.Status.Initialization.InfrastructureProvisioned == nil ||
		!*s.cluster.Status.Initialization.InfrastructureProvisioned:
		return infrav1.WaitingForClusterReason, "Waiting for the Cluster infrastructure to be provisioned"
	case s.machine.Spec.Bootstrap.DataSecretName == nil:
		return infrav1.WaitingForBootstrapDataReason, "Waiting for the bootstrap data of the Machine"
	}
	return "", ""
}

func (r *MachineReconciler) createMachine(ctx context.Context, s *machineScope) error {
	userData, err := bootstrapData(ctx, r.APIReader, s.machine.Namespace, *s.machine.Spec.Bootstrap.DataSecretName)
	if err != nil {
		return err
	}
	_, isControlPlane := s.machine.Labels[clusterv1.MachineControlPlaneLabel]
	state, err := r.Host.Ensure(ctx, machine.Spec{
		Name: s.labMachine.Name, Owner: ownerID(s.labMachine), UserData: userData, ControlPlane: isControlPlane,
		IsolatedInterface: s.labMachine.Spec.IsolatedInterface != nil && *s.labMachine.Spec.IsolatedInterface,
	})
	if err != nil {
		return err
	}
	s.labMachine.Status.FailureDomain = s.machine.Spec.FailureDomain
	s.labMachine.Spec.ProviderID = infrav1.ProviderIDPrefix + s.labMachine.Name
	reportMachine(s.labMachine, state)
	return nil
}

func bootstrapData(ctx context.Context, reader client.Reader, namespace, name string) ([]byte, error) {
	secret := &corev1.Secret{}
	if err := reader.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, secret); err != nil {
		return nil, fmt.Errorf("getting the bootstrap data: %w", err)
	}
	if format := string(secret.Data["format"]); format != "" && format != "cloud-config" {
		return nil, fmt.Errorf("bootstrap data format %q is not supported; use cloud-config", format)
	}
	return secret.Data["value"], nil
}

// ownerID identifies the object that a machine was created for. It includes the UID because names can be reused.
func ownerID(object client.Object) string {
	return object.GetNamespace() + "/" + object.GetName() + "/" + string(object.GetUID())
}

func (r *MachineReconciler) refreshStatus(ctx context.Context, labMachine *infrav1.LabMachine) (ctrl.Result, error) {
	state, err := r.Host.Get(ctx, labMachine.Name)
	if errors.Is(err, machine.ErrNotFound) {
		markNotReady(
			labMachine,
			infrav1.NotFoundReason,
			"The machine no longer exists on the host; delete the Machine to replace it",
		)
		return ctrl.Result{RequeueAfter: pollInterval}, nil
	}
	if err != nil {
		return ctrl.Result{}, err
	}
	reportMachine(labMachine, state)
	return ctrl.Result{RequeueAfter: pollInterval}, nil
}

// reportMachine copies the state of the machine to the LabMachine status.
func reportMachine(labMachine *infrav1.LabMachine, state machine.State) {
	labMachine.Status.Initialization.Provisioned = new(true)
	labMachine.Status.Addresses = []clusterv1.MachineAddress{
		{Type: clusterv1.MachineHostName, Address: state.Name},
		{Type: clusterv1.MachineInternalIP, Address: cmp.Or(state.IsolatedAddress, state.Address).String()},
	}
	if !state.Running {
		markNotReady(labMachine, infrav1.NotRunningReason, "The machine is powered off")
		return
	}
	markReady(labMachine)
}

func (r *MachineReconciler) reconcileDelete(ctx context.Context, labMachine *infrav1.LabMachine) error {
	markNotReady(labMachine, infrav1.DeletingReason, "Destroying the machine")
	if err := r.destroyIfLastOwner(ctx, labMachine); err != nil {
		return err
	}
	controllerutil.RemoveFinalizer(labMachine, infrav1.MachineFinalizer)
	return nil
}

// destroyIfLastOwner destroys the machine if it exists and no other LabMachine refers to it.
func (r *MachineReconciler) destroyIfLastOwner(ctx context.Context, labMachine *infrav1.LabMachine) error {
	state, err := r.Host.Get(ctx, labMachine.Name)
	if errors.Is(err, machine.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	isLast, err := r.isLastOwner(ctx, labMachine, state)
	if err != nil || !isLast {
		return err
	}
	return r.Host.Destroy(ctx, labMachine.Name)
}

// isLastOwner reports whether labMachine is the last object that refers to the machine. It compares provider IDs,
// because a move or restore creates a LabMachine that is not the recorded owner.
func (r *MachineReconciler) isLastOwner(
	ctx context.Context, labMachine *infrav1.LabMachine, state machine.State,
) (bool, error) {
	if labMachine.Spec.ProviderID == "" {
		return state.Owner == ownerID(labMachine), nil // A machine with this name may belong to another LabMachine.
	}
	all := &infrav1.LabMachineList{}
	if err := r.APIReader.List(ctx, all); err != nil {
		return false, fmt.Errorf("listing LabMachines: %w", err)
	}
	return !slices.ContainsFunc(all.Items, func(other infrav1.LabMachine) bool {
		return other.UID != labMachine.UID && other.DeletionTimestamp.IsZero() &&
			other.Spec.ProviderID == labMachine.Spec.ProviderID
	}), nil
}
