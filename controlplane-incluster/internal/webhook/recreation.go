// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
)

// keepEndpoint copies spec.controlPlaneEndpoint from the stored object if an update omits it. The controller sets the
// field, so replacing a control plane with its unchanged manifest would otherwise be rejected.
func keepEndpoint(ctx context.Context, spec *controlplanev1.K0smotronControlPlaneSpec) {
	if request, err := admission.RequestFromContext(ctx); err == nil && spec.ControlPlaneEndpoint.IsZero() {
		if stored := (&controlplanev1.K0smotronControlPlane{}); json.Unmarshal(request.OldObject.Raw, stored) == nil {
			spec.ControlPlaneEndpoint = stored.Spec.ControlPlaneEndpoint
		}
	}
}

// validateRecreation applies the rules for updates to a new control plane whose Cluster already has data. GitOps tools
// delete and recreate an object when an update is rejected. The controller repeats the check, so failed reads are ignored.
func (c ControlPlane) validateRecreation(
	ctx context.Context,
	controlPlane *controlplanev1.K0smotronControlPlane,
) field.ErrorList {
	clusters := &clusterv1.ClusterList{}
	if c.reader == nil || c.reader.List(ctx, clusters, client.InNamespace(controlPlane.Namespace)) != nil {
		return nil
	}
	ref := clusterv1.ContractVersionedObjectReference{
		APIGroup: controlplanev1.GroupVersion.Group, Kind: "K0smotronControlPlane", Name: controlPlane.Name,
	}
	for i := range clusters.Items {
		cluster, secret := &clusters.Items[i], &corev1.Secret{}
		key := client.ObjectKey{Namespace: cluster.Namespace, Name: desired.Names{Cluster: cluster.Name}.Identity()}
		if cluster.Spec.ControlPlaneRef != ref || c.reader.Get(ctx, key, secret) != nil {
			continue
		}
		recorded, err := desired.RecordedIdentity(cluster, controlPlane, secret)
		constraints := desired.RecordedConstraints(secret)
		if catalog.ResultsFormat().Get(secret).Restores.PermitsVersion(controlPlane.Spec.Version) {
			constraints.Minors = nil
		}
		if err == nil {
			err = constraints.Check(controlPlane, recorded.Endpoint)
		}
		if err != nil {
			return field.ErrorList{field.Forbidden(field.NewPath("spec"), "Cluster "+cluster.Name+" already has data: "+
				err.Error()+"; revert the change, or create a new Cluster and migrate the workloads")}
		}
	}
	return nil
}
