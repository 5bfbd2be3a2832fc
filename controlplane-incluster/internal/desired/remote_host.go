// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
)

const (
	// RoleHost is the ConfigMap that owns a cluster's objects on a remote host, and the Secret in the management cluster
	// that keeps access to them.
	RoleHost Role = "remote-host"
	// RoleHostCopy is the copy of a Secret or ConfigMap on a remote host.
	RoleHostCopy Role = "copy"
)

// Keys in the host access Secret, in addition to the kubeconfig.
const (
	// KeyClusterUID is the UID of the Cluster.
	KeyClusterUID = "cluster-uid"
	// KeySecretUID is the UID of the Secret itself, which differs in a restored copy.
	KeySecretUID = "secret-uid"
	// KeyOwnerUID is the UID of the owner ConfigMap, which identifies the host. It is set once that ConfigMap exists.
	KeyOwnerUID = "owner-uid"
	// KeyDeleteVolumes is the value of spec.storage.etcd.autoDeletePVCs.
	KeyDeleteVolumes = "delete-volumes"
)

// Host is the name of the objects with [RoleHost].
func (n Names) Host() string { return n.secret(RoleHost) }

// IsHostOwner reports whether a reference points to the cluster's owner ConfigMap.
func (n Names) IsHostOwner(owner metav1.OwnerReference) bool {
	return owner.Kind == KindConfigMap && owner.Name == n.Host()
}

// HostOwner returns the ConfigMap that takes the place of the Cluster as the owner of the objects on a remote host.
func HostOwner(names Names, cluster types.UID) *corev1.ConfigMap {
	owner := &corev1.ConfigMap{ObjectMeta: names.Meta(RoleHost, names.Host())}
	owner.Annotations = map[string]string{contract.ClusterUIDAnnotation: string(cluster)}
	owner.Finalizers = []string{contract.DataFinalizer}
	return owner
}

// HostAccess returns the Secret with which the host is cleaned up if the control plane or the user's kubeconfig is
// deleted before the Cluster.
func HostAccess(names Names, content []byte, values map[string]string) *corev1.Secret {
	secret := &corev1.Secret{
		ObjectMeta: names.Meta(RoleHost, names.Host()), Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{kubeconfig.SecretKey: content},
	}
	for key, value := range values {
		secret.Data[key] = []byte(value)
	}
	secret.Finalizers = []string{contract.DataFinalizer}
	return secret
}

// HostKubeconfig returns the validated kubeconfig from the Secret that ref references. secret is nil if it does not exist.
func HostKubeconfig(ref controlplanev1.KubeconfigReference, secret *corev1.Secret) ([]byte, error) {
	key := cmp.Or(ref.Key, kubeconfig.SecretKey)
	if secret == nil {
		return nil, fmt.Errorf("the Secret %s does not exist; create it with the kubeconfig in the key %q", ref.Name, key)
	}
	if len(secret.Data[key]) == 0 {
		return nil, fmt.Errorf("the Secret %s has no key %q; add the kubeconfig, or set key", ref.Name, key)
	}
	if _, err := kubeconfig.Parse(secret.Data[key]); err != nil {
		return nil, fmt.Errorf("the Secret %s is invalid: %w", ref.Name, err)
	}
	return secret.Data[key], nil
}

// MountedRoles returns the roles of the child Secrets that pods mount.
func MountedRoles() []Role {
	return []Role{RoleIdentity, RoleEtcdServer, RoleRevision, RoleMount, RoleManifests, RoleMetrics}
}

// HostReferences returns the user's Secrets that typed fields pass to pods by name.
func HostReferences(spec controlplanev1.K0smotronControlPlaneSpec) []Reference {
	return slices.Concat(PodReferences(corev1.PodSpec{ImagePullSecrets: spec.ImagePullSecrets}),
		referencesTo(KindSecret, spec.Backup.Bucket.SecretName, spec.RestoreFrom.Bucket.SecretName))
}

// PodReferences returns the Secrets and ConfigMaps that a pod needs. It may contain duplicates.
func PodReferences(pod corev1.PodSpec) []Reference {
	secrets := PodSecrets(pod)
	for _, secret := range pod.ImagePullSecrets {
		secrets = append(secrets, secret.Name)
	}
	return append(referencesTo(KindSecret, secrets...), referencesTo(KindConfigMap, podConfigMaps(pod)...)...)
}

func podConfigMaps(pod corev1.PodSpec) []string {
	var names []string
	for _, volume := range pod.Volumes {
		names = append(names, ptr.Deref(volume.ConfigMap, corev1.ConfigMapVolumeSource{}).Name)
		for _, source := range ptr.Deref(volume.Projected, corev1.ProjectedVolumeSource{}).Sources {
			names = append(names, ptr.Deref(source.ConfigMap, corev1.ConfigMapProjection{}).Name)
		}
	}
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, source := range container.EnvFrom {
			names = append(names, ptr.Deref(source.ConfigMapRef, corev1.ConfigMapEnvSource{}).Name)
		}
		for _, variable := range container.Env {
			if from := variable.ValueFrom; from != nil && from.ConfigMapKeyRef != nil {
				names = append(names, from.ConfigMapKeyRef.Name)
			}
		}
	}
	return names
}

func referencesTo(kind string, names ...string) []Reference {
	var references []Reference
	for _, name := range names {
		if name != "" {
			references = append(references, Reference{kind, name})
		}
	}
	return references
}

// ReferenceTo returns the reference to a Secret or ConfigMap.
func ReferenceTo(object client.Object) Reference {
	if _, isSecret := object.(*corev1.Secret); isSecret {
		return Reference{KindSecret, object.GetName()}
	}
	return Reference{KindConfigMap, object.GetName()}
}

// HostCopy returns the copy of a Secret or ConfigMap. Clusters can share a copy, so owner is added to the owners
// that the existing copy has.
func HostCopy(source client.Object, owners []metav1.OwnerReference, owner *corev1.ConfigMap) client.Object {
	if !slices.ContainsFunc(owners, func(ref metav1.OwnerReference) bool { return ref.UID == owner.UID }) {
		owners = append(slices.Clone(owners),
			metav1.OwnerReference{APIVersion: "v1", Kind: KindConfigMap, Name: owner.Name, UID: owner.UID})
	}
	meta := metav1.ObjectMeta{
		Namespace: source.GetNamespace(), Name: source.GetName(),
		Labels:          map[string]string{contract.RoleLabel: string(RoleHostCopy)},
		OwnerReferences: owners,
	}
	switch typed := source.DeepCopyObject().(type) {
	case *corev1.Secret:
		return &corev1.Secret{ObjectMeta: meta, Type: typed.Type, Data: typed.Data}
	case *corev1.ConfigMap:
		return &corev1.ConfigMap{ObjectMeta: meta, Data: typed.Data, BinaryData: typed.BinaryData}
	default:
		return nil
	}
}

// IsHostCopy reports whether an object on a remote host was created by [HostCopy].
func IsHostCopy(object client.Object) bool {
	return object.GetLabels()[contract.RoleLabel] == string(RoleHostCopy)
}
