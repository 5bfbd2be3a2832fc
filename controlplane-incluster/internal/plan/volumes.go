// SPDX-License-Identifier: Apache-2.0

package plan

import (
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// DeleteVolume adds the steps that delete an etcd volume and its data. It adds none if the volume does not exist.
func (p *Plan) DeleteVolume(condition string, volume state.Volume, cause string) {
	switch {
	case volume.Deleting:
		p.ReleaseVolume(condition, volume.Claim, cause)
	case volume.Claim != nil:
		p.DeleteProtected(condition, volume.Claim, cause)
	}
}

// ReleaseVolume adds a step that removes the data finalizer from a claim, which completes a pending deletion.
func (p *Plan) ReleaseVolume(condition string, claim *corev1.PersistentVolumeClaim, cause string) {
	p.AddWithEvent(condition,
		Eventf(VolumeReleased, "Removed the finalizer from PersistentVolumeClaim %s: %s", claim.Name, cause),
		PatchMetadata{Object: claim, RemoveFinalizer: contract.DataFinalizer})
}

// DeleteProtected adds a step that removes the data finalizer from an object and deletes it.
func (p *Plan) DeleteProtected(condition string, object client.Object, cause string) {
	p.AddWithEvent(condition, Because(cause),
		PatchMetadata{Object: object, RemoveFinalizer: contract.DataFinalizer}, Delete{Object: object})
}
