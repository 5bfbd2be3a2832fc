// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/external"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/manager"
)

// This file is the adapter for Cluster API. No other part of the reconciler reads Clusters, Machines, MachinePools or
// InfraClusters; the decisions only see state.Cluster.
//
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters;machines,verbs=get;list;watch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters,verbs=patch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machinepools,verbs=list
// +kubebuilder:rbac:groups=infrastructure.cluster.x-k8s.io,resources=*,verbs=get;patch

const (
	kindMachine     = "Machine"
	kindMachinePool = "MachinePool"
	// machinePoolPollInterval replaces a watch, because not every management cluster serves MachinePools.
	machinePoolPollInterval = 10 * time.Second
	// managedByValue in the annotation cluster.x-k8s.io/managed-by delegates an InfraCluster to this provider. The
	// infrastructure provider then ignores the object and creates no load balancer for it.
	managedByValue = "k0smotron"
)

// clusterAdapter fills in State.Cluster during one reconcile.
type clusterAdapter struct {
	cached, live client.Reader
	cluster      *clusterv1.Cluster
}

// readCluster prefers the Cluster that owns the control plane. Cluster API takes a few seconds to set the owner
// reference, so until then it uses the Cluster that references the control plane.
func (a *clusterAdapter) readCluster(ctx context.Context, s *state.State) (err error) {
	reader := a.cached
	if s.Deleting() {
		reader = a.live // The state of the Cluster determines whether the data is deleted.
	}
	if owner := ownerClusterName(s.ControlPlane); owner != "" {
		s.NoClusterMessage = "Waiting for Cluster " + owner + " to exist"
		a.cluster, err = find[clusterv1.Cluster](ctx, named(s, owner), reader)
	} else {
		err = a.findReferencingCluster(ctx, reader, s)
	}
	if err != nil || a.cluster == nil {
		return err
	}
	s.Cluster = &state.Cluster{
		Name: a.cluster.Name, Network: a.cluster.Spec.ClusterNetwork, Endpoint: a.cluster.Spec.ControlPlaneEndpoint,
		PauseCauses: contract.PauseCauses(a.cluster, s.ControlPlane), UID: a.cluster.UID,
		Deleting: !a.cluster.DeletionTimestamp.IsZero(), Initialized: contract.ControlPlaneInitialized(a.cluster),
		Standalone: isStandalone(a.cluster), InfrastructureName: a.cluster.Spec.InfrastructureRef.Name,
	}
	if ref := a.cluster.Spec.ControlPlaneRef; ref.IsDefined() && controlPlaneName(a.cluster) == "" {
		s.Cluster.Successor = ref.Kind + " " + ref.Name
	}
	if name := controlPlaneName(a.cluster); name != "" && name != s.ControlPlane.Name {
		successor, err := find[controlplanev1.K0smotronControlPlane](ctx, named(s, name), a.cached, a.live)
		s.Cluster.Successor, s.Cluster.SuccessorExists = name, successor != nil
		return err
	}
	return nil
}

func (a *clusterAdapter) findReferencingCluster(ctx context.Context, reader client.Reader, s *state.State) error {
	clusters := &clusterv1.ClusterList{}
	err := reader.List(ctx, clusters, client.InNamespace(s.ControlPlane.Namespace), client.UnsafeDisableDeepCopy)
	if err != nil {
		return fmt.Errorf("listing Clusters: %w", err)
	}
	var names []string
	for i := range clusters.Items {
		// Do not start a control plane for a Cluster that is being deleted.
		cluster := &clusters.Items[i]
		if controlPlaneName(cluster) == s.ControlPlane.Name && (cluster.DeletionTimestamp.IsZero() || s.Deleting()) {
			a.cluster, names = cluster.DeepCopy(), append(names, cluster.Name)
		}
	}
	s.NoClusterMessage = "Waiting for a Cluster to reference this control plane in spec.controlPlaneRef"
	if len(names) > 1 {
		slices.Sort(names)
		a.cluster = nil
		s.NoClusterMessage = "Multiple Clusters (" + strings.Join(names, ", ") + ") reference this control plane in " +
			"spec.controlPlaneRef; create a separate control plane for each Cluster"
	}
	return nil
}

// clusterOwner returns the owner reference that keeps a child object alive without a control plane.
func clusterOwner(cluster *state.Cluster) []metav1.OwnerReference {
	return []metav1.OwnerReference{{
		APIVersion: clusterv1.GroupVersion.String(), Kind: clusterv1.ClusterKind, Name: cluster.Name, UID: cluster.UID,
	}}
}

func (e *executor) setClusterOwner(ctx context.Context, action plan.SetClusterOwner) error {
	var cluster client.Object = &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{
		Namespace: e.controlPlane.Namespace, Name: e.state.Cluster.Name, UID: e.state.Cluster.UID,
	}}
	if e.host.has(action.Object) {
		cluster = e.state.Host.Owner
	}
	if action.Owned {
		return e.writer.AddOwner(ctx, cluster, e.writable(action.Object))
	}
	return e.writer.Disown(ctx, cluster, e.writable(action.Object))
}

// readWorkers finds the workers that need the API server of a deleted or hibernated control plane.
func (a *clusterAdapter) readWorkers(ctx context.Context, s *state.State) error {
	if !s.Deleting() && s.SpecReplicas() > 0 || s.Deleting() && !s.Cluster.Deleting {
		return nil
	}
	kind := kindMachine
	workers, err := listWorkers(ctx, a.cached, s, kind)
	if !s.Deleting() {
		s.Cluster.MachineDeleting = slices.ContainsFunc(workers, func(machine metav1.PartialObjectMetadata) bool {
			return !machine.DeletionTimestamp.IsZero()
		})
		return err
	}
	// Confirm an empty result with the API server, because the deletion cannot be undone. The Nodes of a MachinePool do
	// not always have Machines.
	for _, next := range []string{kindMachine, kindMachinePool} {
		if err == nil && len(workers) == 0 {
			kind = next
			workers, err = listWorkers(ctx, a.live, s, kind)
		}
	}
	for i := range workers {
		s.Cluster.WorkerKind, s.Cluster.Workers = kind, append(s.Cluster.Workers, workers[i].Name)
	}
	slices.Sort(s.Cluster.Workers)
	if s.Cluster.WorkerKind == kindMachinePool {
		poll(s, machinePoolPollInterval)
	}
	return err
}

func listWorkers(
	ctx context.Context,
	reader client.Reader,
	s *state.State,
	kind string,
) ([]metav1.PartialObjectMetadata, error) {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(clusterv1.GroupVersion.WithKind(kind + "List"))
	err := reader.List(ctx, list, client.InNamespace(s.ControlPlane.Namespace),
		client.MatchingLabels(contract.ClusterLabels(s.Cluster.Name)))
	notServed := kind == kindMachinePool && (meta.IsNoMatchError(err) || apierrors.IsNotFound(err))
	if err != nil && !notServed {
		return nil, fmt.Errorf("listing %ss: %w", kind, err)
	}
	return list.Items, nil
}

// readInfrastructure reads the InfraCluster until it is provisioned. It needs no watch and reports no error, because
// Cluster API updates the Cluster's status when the InfraCluster appears or cannot be read.
func (a *clusterAdapter) readInfrastructure(ctx context.Context, s *state.State) {
	ref := a.cluster.Spec.InfrastructureRef
	if !ref.IsDefined() || isStandalone(a.cluster) || !s.Initialized() || contract.InfrastructureProvisioned(a.cluster) {
		return
	}
	infra, err := external.GetObjectFromContractVersionedRef(ctx, a.live, ref, a.cluster.Namespace)
	if client.IgnoreNotFound(err) != nil {
		poll(s, time.Minute)
	} else if err == nil && infra.GetAnnotations()[clusterv1.ManagedByAnnotation] == managedByValue {
		s.Cluster.Infrastructure = infra
	}
}

func (e *executor) provisionInfrastructure(ctx context.Context, action plan.ProvisionInfrastructure) error {
	// SetNestedField only fails if the provider's schema has a different type at that path. Such fields are skipped.
	infra := action.Object.DeepCopy()
	endpoint := map[string]any{"host": action.Endpoint.Host, "port": int64(action.Endpoint.Port)}
	_ = unstructured.SetNestedField(infra.Object, endpoint, "spec", "controlPlaneEndpoint")
	// Set the fields of both contract versions. The API server prunes the unknown one.
	_ = unstructured.SetNestedField(infra.Object, true, "status", "ready")
	_ = unstructured.SetNestedField(infra.Object, true, "status", "initialization", "provisioned")
	if err := e.writer.PatchSpec(ctx, action.Object, infra); err != nil {
		return err
	}
	err := e.writer.PatchStatus(ctx, action.Object, infra)
	e.changed = infra.GetResourceVersion() != action.Object.GetResourceVersion()
	return err
}

// isStandalone reports whether the infrastructureRef of a hosted Cluster is unset or references a hosted control plane.
func isStandalone(cluster *clusterv1.Cluster) bool {
	infra, controlPlane := cluster.Spec.InfrastructureRef, cluster.Spec.ControlPlaneRef
	return controlPlaneName(cluster) != "" && !cluster.Spec.Topology.IsDefined() &&
		(!infra.IsDefined() || infra.GroupKind() == controlPlane.GroupKind())
}

func (e *executor) setInfrastructureRef(ctx context.Context) error {
	before, err := find[clusterv1.Cluster](ctx, e.state.ClusterKey(), e.Live)
	if before == nil || !isStandalone(before) {
		return err
	}
	after := before.DeepCopy()
	after.Spec.InfrastructureRef = after.Spec.ControlPlaneRef
	err = e.writer.PatchSpec(ctx, before, after)
	e.changed = after.ResourceVersion != before.ResourceVersion
	return err
}

func ownerClusterName(controlPlane *controlplanev1.K0smotronControlPlane) string {
	for _, owner := range controlPlane.OwnerReferences {
		kind := schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind)
		if kind.Group == clusterv1.GroupVersion.Group && kind.Kind == clusterv1.ClusterKind {
			return owner.Name
		}
	}
	return ""
}

// controlPlaneName returns the name of the K0smotronControlPlane that a Cluster references, or "".
func controlPlaneName(cluster *clusterv1.Cluster) string {
	if ref := cluster.Spec.ControlPlaneRef; ref.Kind == kindName && ref.APIGroup == controlplanev1.GroupVersion.Group {
		return ref.Name
	}
	return ""
}

// watchClusterAPI watches Clusters, and the start and end of Machine deletions.
func (r *Reconciler) watchClusterAPI(b *builder.Builder) {
	machine := &metav1.PartialObjectMetadata{}
	machine.SetGroupVersionKind(clusterv1.GroupVersion.WithKind(kindMachine))
	deletions := predicate.Funcs{
		CreateFunc: func(event.CreateEvent) bool { return false },
		UpdateFunc: func(e event.UpdateEvent) bool {
			return e.ObjectOld.GetDeletionTimestamp().IsZero() && !e.ObjectNew.GetDeletionTimestamp().IsZero()
		},
	}
	b.Watches(&clusterv1.Cluster{}, handler.EnqueueRequestsFromMapFunc(forCluster))
	b.WatchesMetadata(machine, handler.EnqueueRequestsFromMapFunc(manager.MapFunc(r.forClusterLabel).ForObjects),
		builder.WithPredicates(deletions))
}

// forCluster maps a Cluster to its control plane.
func forCluster(_ context.Context, object client.Object) []reconcile.Request {
	if cluster, ok := object.(*clusterv1.Cluster); ok && controlPlaneName(cluster) != "" {
		return requestFor(cluster.Namespace, controlPlaneName(cluster))
	}
	return nil
}

// forClusterLabel maps an object to the control plane of the Cluster in its cluster name label.
func (r *Reconciler) forClusterLabel(ctx context.Context, object manager.Header) []reconcile.Request {
	key := client.ObjectKey{Namespace: object.GetNamespace(), Name: object.GetLabels()[clusterv1.ClusterNameLabel]}
	if cluster := (&clusterv1.Cluster{}); key.Name != "" && r.Client.Get(ctx, key, cluster) == nil {
		return forCluster(ctx, cluster)
	}
	return nil
}
