// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// This file exposes the parts of the serving pods from which package jobs derives its pods.

// Paths in the containers that have [KeyMounts] or [K0sDataMount].
const (
	// PKIPath is the directory with the cluster's CAs.
	PKIPath = filesPath + "/pki"
	// StorageIDPath is the file with the storage ID.
	StorageIDPath = identityPath + "/" + KeyStorage
	// ConfigPath is the configuration file of k0s.
	ConfigPath = dataDir + "/" + fileConfig
)

// KeyMounts returns the mounts of a k0s pod for [PKIPath] and [StorageIDPath].
func KeyMounts() []corev1.VolumeMount {
	return []corev1.VolumeMount{
		{Name: volumeFiles, MountPath: filesPath, ReadOnly: true},
		{Name: volumeIdentity, MountPath: identityPath, ReadOnly: true},
	}
}

// K0sDataMount returns the mount of a k0s pod for [ConfigPath].
func K0sDataMount() corev1.VolumeMount {
	return corev1.VolumeMount{Name: volumeData, MountPath: dataDir}
}

// Templates renders the k0s and etcd pods from the pod settings alone, which also works while they are stopped.
func (e Etcd) Templates(provider Provider) (k0s, etcd corev1.PodTemplateSpec) {
	spec := K0s{Names: e.Names}
	spec.Settings.PodSettings = e.Pods
	return spec.template(provider, k0sconfig.Config{}), e.template(provider, 0)
}

// MainContainer returns a copy of the k0s container of a k0s pod, or of the etcd container of an etcd pod.
func MainContainer(template corev1.PodTemplateSpec) corev1.Container {
	if template.Labels[contract.RoleLabel] == string(RoleEtcd) {
		return containerOf(template.Spec.Containers, ContainerEtcd)
	}
	return containerOf(template.Spec.Containers, ContainerK0s)
}

// UserSidecars returns the containers that patches have added to a k0s pod, such as a KMS plugin.
func UserSidecars(k0s corev1.PodTemplateSpec) []corev1.Container {
	return slices.DeleteFunc(k0s.Spec.DeepCopy().Containers, func(c corev1.Container) bool {
		return slices.Contains([]string{ContainerK0s, containerHealth, containerMetrics}, c.Name) || isTunnel(c)
	})
}

// APIServerOnly returns the k0s container with all other components disabled.
func APIServerOnly(k0s corev1.PodTemplateSpec) corev1.Container {
	const all = "applier-manager,autopilot,control-api,coredns,csr-approver,endpoint-reconciler,helm," +
		"konnectivity-server,kube-controller-manager,kube-proxy,kube-scheduler,metrics-server,network-provider," +
		"node-role,system-rbac,update-prober,windows-node"
	container := MainContainer(k0s)
	for i, arg := range container.Args {
		if strings.HasPrefix(arg, flagDisableComponents) {
			container.Args[i] = flagDisableComponents + all
		}
	}
	return container
}

// AffinityFor returns the affinity of a serving pod without the terms that only separate the serving pods.
func AffinityFor(role Role, serving corev1.PodTemplateSpec) *corev1.Affinity {
	return placement{role: role, labels: serving.Labels}.affinity(serving.Spec.Affinity)
}

// SetJobEnv adds the namespace check, the proxy settings of k0s and the garbage collector defaults to a Job's pod.
func SetJobEnv(pod *corev1.PodSpec, names Names, k0s corev1.PodTemplateSpec) {
	steps.BindToNamespace(names.Namespace, pod)
	inheritProxy(pod, names, MainContainer(k0s))
	for i := range pod.InitContainers {
		setGCDefaults(&pod.InitContainers[i])
	}
}
