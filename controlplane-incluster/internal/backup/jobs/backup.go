// SPDX-License-Identifier: Apache-2.0

package jobs

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
)

const (
	volumeCertificates = "certificates"
	// rootGroup is the only group of the API server.
	rootGroup = 0
)

// Backup describes one backup.
type Backup struct {
	// ID determines the name of the Job.
	ID string
	// Settings is spec.backup.
	Settings controlplanev1.BackupSpec
	// Dir is the cluster's directory in the backup location, and Prefix its key prefix in etcd.
	Dir, Prefix string
	// DatabaseSize, LastSnapshotSize and the Quota of etcd are in bytes, or 0 if they are unknown.
	DatabaseSize, LastSnapshotSize, Quota int64
	// K0sOnOneNode reports whether a k0s pod is running with a ReadWriteOnce claim.
	K0sOnOneNode bool
}

// Backup returns a Job that takes a snapshot, starts a private etcd and API server from it, and checks that all data is
// readable. Its pod is derived from the k0s pod, which has all the files and sidecars needed to read the data.
func (b Builder) Backup(backup Backup) *batchv1.Job {
	pod := podLike(b.K0s, desired.RoleBackup)
	pod.ServiceAccountName = backup.Settings.ServiceAccount
	// With any other group the API server could not read mounted Secrets. The other containers get it as a supplemental group.
	pod.SecurityContext.FSGroup = new(int64(rootGroup))
	// Redirect the API server's configured etcd host to the restored copy in this pod.
	pod.HostAliases = append(pod.HostAliases, corev1.HostAlias{IP: "127.0.0.1", Hostnames: []string{b.Names.EtcdHost()}})
	all := slices.Concat(b.K0s.Spec.DeepCopy().InitContainers, b.backupSteps(backup))
	pod.InitContainers, pod.Containers = slices.Clip(all[:len(all)-1]), all[len(all)-1:]
	isolateClaims(pod)
	b.placeBackup(pod, backup.K0sOnOneNode)
	pod.Volumes = append(
		pod.Volumes,
		steps.SecretVolume(volumeCertificates, b.Names.EtcdServer()),
		steps.EmptyDir(steps.VolumeWork),
	)
	pod.Volumes = append(pod.Volumes, steps.Volumes(backup.Settings.SnapshotLocation)...)
	return b.job(desired.RoleBackup, b.Names.BackupJob(backup.ID), steps.BackupTimeout, pod)
}

// backupSteps returns the containers in the order in which they start.
func (b Builder) backupSteps(backup Backup) []corev1.Container {
	// Omit ".svc" to bypass the pod's host alias and reach the live etcd.
	snapshot := b.dataStep(steps.ContainerSnapshot, b.Names.EtcdService()+"."+b.Names.Namespace,
		"--prefix="+backup.Prefix, "--dir="+backup.Dir, "--report="+steps.ReportPath)
	snapshot = steps.WithAgeKeys(snapshot, backup.Settings.AgeSecretName())
	verification := []corev1.Container{
		b.shared().
			Etcdutl([]corev1.VolumeMount{steps.ReadOnlySnapshots(), {Name: steps.VolumeWork, MountPath: steps.WorkPath}},
				steps.WorkPath+"/snapshot.db", "--data-dir="+steps.WorkPath+"/"+path.Base(etcd.DataDir)),
		b.etcdServer(backup),
		b.prepareStep(backup),
	}
	for _, container := range desired.UserSidecars(b.K0s) {
		verification = append(verification, asNativeSidecar(container))
	}
	k0s := desired.APIServerOnly(b.K0s) // No controller may act on the restored data.
	verification = append(verification, b.server(k0s, serverResources(k0s, apiServerMemory)), b.verifyStep(backup))
	return b.shared().Transfer(backup.Settings.Bucket, steps.Retention(backup.Settings), snapshot, verification)
}

func certificatesMount() corev1.VolumeMount {
	return corev1.VolumeMount{Name: volumeCertificates, MountPath: etcd.CertificatesPath, ReadOnly: true}
}

// dataStep returns a container with access to the etcd at host, the cluster's keys and the snapshots.
func (b Builder) dataStep(command, host string, args ...string) corev1.Container {
	mounts := slices.Concat([]corev1.VolumeMount{certificatesMount()}, desired.KeyMounts(), steps.WorkMounts())
	return b.shared().Step(command, mounts, append([]string{
		"--endpoint=" + etcd.URL(host, etcd.ClientPort),
		"--certificates=" + etcd.CertificatesPath,
		"--pki=" + desired.PKIPath,
		"--storage=" + desired.StorageIDPath,
		"--volume=" + steps.SnapshotsPath,
		"--work=" + steps.WorkPath,
	}, args...)...)
}

// prepareStep runs as the owner of the k0s configuration, which it edits.
func (b Builder) prepareStep(backup Backup) corev1.Container {
	container := b.shared().Step(steps.ContainerPrepare, []corev1.VolumeMount{certificatesMount(), desired.K0sDataMount()},
		"--certificates="+etcd.CertificatesPath, "--prefix="+backup.Prefix, "--config="+desired.ConfigPath)
	container.SecurityContext = cmp.Or(desired.MainContainer(b.K0s).SecurityContext, &corev1.SecurityContext{})
	container.SecurityContext.Capabilities = &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}}
	return container
}

func (b Builder) verifyStep(backup Backup) corev1.Container {
	api := 0
	for _, port := range desired.MainContainer(b.K0s).Ports {
		if port.Name == desired.PortAPI {
			api = int(port.ContainerPort)
		}
	}
	container := b.dataStep(
		steps.ContainerVerify,
		"127.0.0.1",
		append(
			steps.RetentionArgs(steps.Retention(backup.Settings)),
			"--prefix="+backup.Prefix,
			"--api-port="+strconv.Itoa(api),
		)...)
	container.Resources = b.shared().VerifyResources(backup.size())
	return container
}

func (b Builder) etcdServer(backup Backup) corev1.Container {
	container := desired.MainContainer(b.Etcd)
	container.Args = etcd.WithoutDataCheck(container.Args)
	container.SecurityContext = b.asEtcdUser()
	container.VolumeMounts = []corev1.VolumeMount{
		{Name: steps.VolumeWork, MountPath: etcd.VolumePath},
		certificatesMount(),
	}
	resources := serverResources(container, etcdMemory)
	backup.size().AddDisk(&resources, backup.Settings.SnapshotLocation)
	// A request of zero is for nodes that report no ephemeral storage.
	if disk, set := desired.MainContainer(b.K0s).Resources.Requests[corev1.ResourceEphemeralStorage]; set &&
		disk.IsZero() {
		resources.Requests[corev1.ResourceEphemeralStorage] = disk
	}
	return b.server(container, resources)
}

// server converts the serving k0s or etcd container. Their garbage collector settings are for other resources.
func (b Builder) server(container corev1.Container, resources corev1.ResourceRequirements) corev1.Container {
	container.Resources = b.shared().WithUserResources(resources)
	container.Env = slices.DeleteFunc(container.Env, func(e corev1.EnvVar) bool {
		return e.Name == etcd.EnvForceNewCluster || strings.HasSuffix(e.Name, "GOGC") ||
			strings.HasSuffix(e.Name, "GOMEMLIMIT")
	})
	return asNativeSidecar(container)
}

// asNativeSidecar converts a container to a native sidecar without probes or ports.
func asNativeSidecar(container corev1.Container) corev1.Container {
	container.RestartPolicy = new(corev1.ContainerRestartPolicyAlways)
	container.StartupProbe, container.LivenessProbe, container.ReadinessProbe, container.Lifecycle = nil, nil, nil, nil
	container.Ports = nil
	return container
}
