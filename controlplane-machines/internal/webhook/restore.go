// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/restore"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/preview"
)

// +kubebuilder:webhook:path=/validate-controlplane-cluster-x-k8s-io-v1beta2-k0srestore,mutating=false,failurePolicy=ignore,sideEffects=None,groups=controlplane.cluster.x-k8s.io,resources=k0srestores,verbs=create,versions=v1beta2,name=validate.k0srestore.controlplane.cluster.x-k8s.io,admissionReviewVersions=v1

// RestorePreview describes a K0sRestore in a dry run.
type RestorePreview = preview.Request[*controlplanev1.K0sRestore]

// remainingVersions returns the running versions, or none if a restore is going to replace them with the target.
func (c ControlPlane) remainingVersions(
	ctx context.Context, controlPlane *controlplanev1.K0sControlPlane, target k0sversion.Version,
) []clusterv1.StatusVersion {
	key, secret := client.ObjectKey{Namespace: controlPlane.Namespace}, &corev1.Secret{}
	if key.Name = staged.SecretName(
		state.OwnerName(controlPlane),
	); c.Reader != nil &&
		c.Reader.Get(ctx, key, secret) == nil {
		if stored, _ := restore.Read(secret); stored.Current.Active() && stored.Current.Minor == target.Minor() {
			return nil
		}
	}
	return controlPlane.Status.Versions
}

// validateRestoreFrom rejects a snapshot that would not be used. before is nil for a new control plane.
func validateRestoreFrom(before, after *controlplanev1.K0sControlPlane) field.ErrorList {
	from, path := after.Spec.RestoreFrom, field.NewPath("spec", "restoreFrom")
	switch document, _ := k0sconfig.Parse(after.Spec.K0sConfigSpec.K0s.Raw); {
	case from.Snapshot == "":
	case !k0sconfig.ManagesEtcd(document):
		return field.ErrorList{field.Invalid(path, from.Snapshot,
			"requires managed etcd; restore kine or an external etcd with its own tools")}
	case before != nil && before.Initialized() && before.Spec.RestoreFrom.Snapshot != from.Snapshot:
		return field.ErrorList{
			field.Invalid(path, from.Snapshot, "applies only to a new cluster; create a K0sRestore instead"),
		}
	}
	return nil
}
