// SPDX-License-Identifier: Apache-2.0

package state

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/patches"
)

// Settings is the state of spec.patches, spec.mounts and spec.manifests.
type Settings struct {
	// Err is set if the pod settings or patches are invalid or restricted. Existing pods then keep their templates.
	Err error
	// Draft is zero if Err is set.
	Draft desired.Draft
	// Contents are the referenced Secrets and ConfigMaps.
	Contents desired.Contents
	// Claims are the PVCs that the k0s pods mount, by name. A missing one is nil. ClaimsErr is set if a read failed.
	Claims    map[string]*corev1.PersistentVolumeClaim
	ClaimsErr error
	// MountCopies are the copies of mounts for all revisions.
	MountCopies     []corev1.Secret
	ManifestsSecret *corev1.Secret
}

// AllowsTemplate reports whether pods may be created from the template in a revision Secret, which any user who can write
// Secrets could have replaced. Privileges that the Deployment already has are tolerated.
func (s *State) AllowsTemplate(template corev1.PodTemplateSpec) bool {
	privileges, live := patches.Privileges(template), s.K0s.Deployment
	return s.Provider.AllowUnsafePatches || len(privileges) == 0 ||
		live != nil && slices.Equal(privileges, patches.Privileges(live.Spec.Template))
}

// PodSettings returns the pod settings of the spec. While they are rejected, it omits those that can grant privileges.
func (s *State) PodSettings() controlplanev1.PodSettings {
	settings := s.ControlPlane.Spec.PodSettings
	if s.Settings.Err != nil {
		settings.Patches, settings.PodMetadata.Annotations = nil, nil
	}
	return settings
}
