// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// RoleMount is a Secret with a copy of the content of a mount.
const RoleMount Role = "mount"

// MountCopies returns the Secrets that the pods mount instead of the sources of spec.mounts, by mount path. Their names
// depend on their content, so an edit results in a new revision and does not affect the previous one. It returns an
// error if a source or one of its selected keys is missing.
func (k K0s) MountCopies(contents Contents) (map[string]*corev1.Secret, error) {
	copies := map[string]*corev1.Secret{}
	for i, mount := range k.Settings.Mounts {
		if mount.PersistentVolumeClaim != nil {
			continue
		}
		source := projectionOf(mount.Secret, mount.ConfigMap)
		data, err := source.selectFrom(contents)
		if err != nil {
			return nil, fmt.Errorf("spec.mounts[%d]: %w", i, err)
		}
		if mount.UpdatePolicy == controlplanev1.MountUpdateInPlace {
			continue
		}
		// The private key prevents guessing the content from the name.
		hash := shortHash(slices.Concat(k.Pairs[pki.KubernetesCA].Key, []byte(mount.Path+source.String()+contentHash(data))))
		copies[mount.Path] = mountCopy(k.Names, k.Names.secret(RoleMount)+"-"+hash, source.Reference, data)
	}
	return copies, nil
}

func mountCopy(names Names, name string, source Reference, data map[string][]byte) *corev1.Secret {
	secret := &corev1.Secret{
		ObjectMeta: names.Meta(RoleMount, name), Type: clusterv1.ClusterSecretType, Data: map[string][]byte{},
	}
	for key, value := range data {
		secret.Data[key] = append([]byte{}, value...) // An empty file must not be encoded as null.
	}
	if source.Kind == KindSecret {
		stored.Inputs.Set(secret, stored.InputsRecord{Secret: source.Name})
	}
	return secret
}

// SourceSecret returns the Secret from which a mount was copied. It returns false for the copy of a ConfigMap.
func SourceSecret(copied *corev1.Secret) (Reference, bool) {
	name := stored.Inputs.Get(copied).Secret
	return Reference{KindSecret, name}, name != ""
}

// RefreshedMountCopy returns the copy of a Secret with the current values of its source, or nil if no value has changed.
// Keys that were removed from the source are kept, because the pods that mount the copy may need them to start.
func RefreshedMountCopy(names Names, live *corev1.Secret, contents Contents) *corev1.Secret {
	source, _ := SourceSecret(live)
	data := maps.Clone(live.Data)
	for key := range data {
		if value, found := contents[source].Data[key]; found {
			data[key] = value
		}
	}
	if maps.EqualFunc(data, live.Data, bytes.Equal) {
		return nil
	}
	return mountCopy(names, live.Name, source, data)
}

// mountVolumes returns the volumes for spec.mounts and their mounts in the k0s container.
func (k K0s) mountVolumes() ([]corev1.Volume, []corev1.VolumeMount) {
	var volumes []corev1.Volume
	var mounts []corev1.VolumeMount
	for i, mount := range k.Settings.Mounts {
		name, readOnly := fmt.Sprintf("mount-%d", i), ptr.Deref(mount.ReadOnly, false)
		volume := corev1.VolumeSource{
			Secret: mount.Secret, ConfigMap: mount.ConfigMap, PersistentVolumeClaim: mount.PersistentVolumeClaim,
		}
		if copied := k.Mounts[mount.Path]; copied != nil {
			source := projectionOf(mount.Secret, mount.ConfigMap)
			volume = corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
				SecretName: copied.Name, Items: source.items, DefaultMode: source.mode, Optional: source.optional,
			}}
		} else if readOnly {
			volume.PersistentVolumeClaim = readOnlyClaim(mount.PersistentVolumeClaim)
		}
		volumes = append(volumes, corev1.Volume{Name: name, VolumeSource: volume})
		mounts = append(mounts, corev1.VolumeMount{Name: name, MountPath: mount.Path, ReadOnly: readOnly})
	}
	return volumes, mounts
}

// readOnlyClaim returns a read-only copy of claim, so that the kubelet does not apply the pod's fsGroup to its files.
func readOnlyClaim(claim *corev1.PersistentVolumeClaimVolumeSource) *corev1.PersistentVolumeClaimVolumeSource {
	if claim == nil {
		return nil
	}
	return &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.ClaimName, ReadOnly: true}
}
