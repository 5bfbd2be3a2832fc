// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/identity"
)

// ValidateDelete rejects the deletion of a control plane that a Cluster still needs. When a namespace is deleted, the
// request is retried after the deletion of the Cluster has started.
func (c ControlPlane) ValidateDelete(
	ctx context.Context, controlPlane *controlplanev1.K0sControlPlane,
) (admission.Warnings, error) {
	if metav1.HasAnnotation(controlPlane.ObjectMeta, contract.DeleteForMoveAnnotation) ||
		!controlPlane.DeletionTimestamp.IsZero() {
		return nil, nil
	}
	clusters := &clusterv1.ClusterList{}
	if err := c.Reader.List(ctx, clusters, client.InNamespace(controlPlane.Namespace)); err != nil {
		return nil, fmt.Errorf("listing Clusters: %w", err)
	}
	for i := range clusters.Items {
		if err := c.checkUnused(ctx, controlPlane, &clusters.Items[i]); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (c ControlPlane) checkUnused(
	ctx context.Context, controlPlane *controlplanev1.K0sControlPlane, cluster *clusterv1.Cluster,
) error {
	switch {
	case !cluster.DeletionTimestamp.IsZero():
		return nil
	case controlPlane.IsReferencedBy(cluster):
		return fmt.Errorf("cannot delete K0sControlPlane %s while Cluster %s references it, because its Machines store "+
			"the cluster's data; to rename it or to remove the whole cluster, see %s",
			controlPlane.Name, cluster.Name, docs.MachinesDeletion)
	case state.OwnerName(controlPlane) != cluster.Name || ptr.Deref(controlPlane.Status.Replicas, 0) == 0:
		return nil
	}
	successor := &controlplanev1.K0sControlPlane{ObjectMeta: metav1.ObjectMeta{
		Namespace: cluster.Namespace, Name: cluster.Spec.ControlPlaneRef.Name,
	}}
	if successor.IsReferencedBy(cluster) {
		if err := c.Reader.Get(ctx, client.ObjectKeyFromObject(successor), successor); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("getting K0sControlPlane %s: %w", successor.Name, err)
		}
	}
	if successor.UID != "" && successor.DeletionTimestamp.IsZero() {
		return nil
	}
	return fmt.Errorf("cannot delete K0sControlPlane %s until Cluster %s references an existing K0sControlPlane that "+
		"can adopt its Machines; see %s", controlPlane.Name, cluster.Name, docs.MachinesDeletion)
}

// keepManagedMetadata copies the metadata that controllers have set, so that replacing an object with its manifest
// changes nothing.
func keepManagedMetadata(controlPlane, old *controlplanev1.K0sControlPlane) {
	for _, key := range []string{identity.Annotation, records.ControlPlane.Key, clusterconfig.Record.Key} {
		if value, found := old.Annotations[key]; found {
			metav1.SetMetaDataAnnotation(&controlPlane.ObjectMeta, key, value)
		}
	}
	if name := old.Labels[clusterv1.ClusterNameLabel]; name != "" {
		metav1.SetMetaDataLabel(&controlPlane.ObjectMeta, clusterv1.ClusterNameLabel, name)
	}
	if len(controlPlane.OwnerReferences) == 0 {
		controlPlane.OwnerReferences = old.OwnerReferences
	}
	if controllerutil.ContainsFinalizer(old, controlplanev1.ControlPlaneFinalizer) {
		controllerutil.AddFinalizer(controlPlane, controlplanev1.ControlPlaneFinalizer)
	}
}
