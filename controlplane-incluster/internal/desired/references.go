// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

// Kinds of a [Reference].
const (
	KindSecret    = "Secret"
	KindConfigMap = "ConfigMap"
)

// Reference identifies a Secret or ConfigMap in the control plane's namespace.
type Reference struct{ Kind, Name string }

// String returns the kind and the name.
func (r Reference) String() string { return r.Kind + " " + r.Name }

// Content is the observed state of a referenced object.
type Content struct {
	Data map[string][]byte
	// Err is set if the object could not be read or must not be used.
	Err error
}

// Contents has an entry for every referenced object, except for those that do not exist.
type Contents map[Reference]Content

// References returns the objects that spec.mounts and spec.manifests reference. It may contain duplicates.
func References(settings controlplanev1.ControlPlaneSettings) []Reference {
	var references []Reference
	for _, mount := range settings.Mounts {
		if mount.PersistentVolumeClaim == nil {
			references = append(references, projectionOf(mount.Secret, mount.ConfigMap).Reference)
		}
	}
	for _, manifest := range settings.Manifests {
		if manifest.PersistentVolumeClaim == nil {
			references = append(references, projectionOf(manifest.Secret, manifest.ConfigMap).Reference)
		}
	}
	return references
}

// projection contains the fields that Secret volumes and ConfigMap volumes have in common.
type projection struct {
	Reference

	items    []corev1.KeyToPath
	mode     *int32
	optional *bool
}

func projectionOf(secret *corev1.SecretVolumeSource, configMap *corev1.ConfigMapVolumeSource) projection {
	if secret != nil {
		return projection{Reference{KindSecret, secret.SecretName}, secret.Items, secret.DefaultMode, secret.Optional}
	}
	source := ptr.Deref(configMap, corev1.ConfigMapVolumeSource{})
	return projection{Reference{KindConfigMap, source.Name}, source.Items, source.DefaultMode, source.Optional}
}

// selectFrom returns the selected keys with their values, or an error if the kubelet could not mount the volume.
func (p projection) selectFrom(contents Contents) (map[string][]byte, error) {
	content, exists := contents[p.Reference]
	required := !ptr.Deref(p.optional, false)
	switch {
	case content.Err != nil:
		return nil, content.Err
	case !exists && required:
		return nil, fmt.Errorf("%s does not exist; create it, or correct the name", p.Reference)
	case len(p.items) == 0:
		return content.Data, nil
	}
	selected := map[string][]byte{}
	for _, item := range p.items {
		if value, found := content.Data[item.Key]; found {
			selected[item.Key] = value
		} else if required {
			return nil, fmt.Errorf("%s has no key %q; add the key, or correct items", p.Reference, item.Key)
		}
	}
	return selected, nil
}

// MountedFile returns the content of a file that spec.mounts provides from a Secret or ConfigMap, or nil.
func (k K0s) MountedFile(file string, contents Contents) []byte {
	for _, mount := range k.Settings.Mounts {
		name, inside := strings.CutPrefix(path.Clean(file), path.Clean(mount.Path)+"/")
		source := projectionOf(mount.Secret, mount.ConfigMap)
		i := slices.IndexFunc(source.items, func(item corev1.KeyToPath) bool { return path.Clean(item.Path) == name })
		if i >= 0 {
			name = source.items[i].Key
		}
		if data, found := contents[source.Reference].Data[name]; found && inside && (i >= 0 || len(source.items) == 0) {
			return data
		}
	}
	return nil
}

// PodSecrets returns the names of the Secrets that a pod can read through volumes and environment variables.
func PodSecrets(pod corev1.PodSpec) []string {
	var names []string
	for _, volume := range pod.Volumes {
		names = append(names, ptr.Deref(volume.Secret, corev1.SecretVolumeSource{}).SecretName)
		for _, source := range ptr.Deref(volume.Projected, corev1.ProjectedVolumeSource{}).Sources {
			names = append(names, ptr.Deref(source.Secret, corev1.SecretProjection{}).Name)
		}
	}
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, source := range container.EnvFrom {
			names = append(names, ptr.Deref(source.SecretRef, corev1.SecretEnvSource{}).Name)
		}
		for _, variable := range container.Env {
			if from := variable.ValueFrom; from != nil && from.SecretKeyRef != nil {
				names = append(names, from.SecretKeyRef.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}
