// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const (
	volumeAccess, accessPath = "access", "/access"
	// The containers that parse the snapshot can write only to this volume, which no container with credentials reads.
	volumeRestored, restoredPath = "restored", "/restored"
	// etcdSocket keeps the restored data off the network.
	etcdSocket = "unix://" + restoredPath + "/etcd.sock"
	// jobNameLimit leaves room for the hash and the suffix of the pod name.
	jobNameLimit = 46
	// user is the nonroot user of the provider image.
	user = 65532
	// etcd 3.6 rejects the storage version of etcd 3.7, which k0s has since Kubernetes 1.37.
	etcd37Minor, etcd37Image = 37, "quay.io/coreos/etcd:v3.7.1"
	// maxQuota applies until the quota of etcd has been measured.
	maxQuota = 8 << 30
)

// JobName returns the name of a cluster's Job with a role and an ID.
func JobName(cluster, role, id string) string {
	return fmt.Sprintf("%s-%.5x", contract.ChildName(cluster, role, jobNameLimit), sha256.Sum256([]byte(id)))
}

// Steps returns the builder for the containers, which satisfy the restricted Pod Security Standard.
func (s *Source) Steps() steps.Builder {
	return steps.Builder{
		Image: s.Image, EtcdImage: s.etcdImage(), Settings: s.ControlPlane.Spec.Jobs.JobsSpec,
		Security: &corev1.SecurityContext{
			AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true),
			Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
		},
	}
}

func (s *Source) etcdImage() string {
	image := etcddb.Image
	for _, machine := range s.Machines {
		if version, _ := k0sversion.Parse(machine.Spec.Version); version.Minor() >= etcd37Minor {
			image = etcd37Image
		}
	}
	return cmp.Or(s.ControlPlane.Spec.Jobs.EtcdImage, image)
}

// Job completes a pod that has containers, volumes and a ServiceAccount.
func (s *Source) Job(role, id string, timeout time.Duration, pod *corev1.PodSpec) *batchv1.Job {
	pod.AutomountServiceAccountToken, pod.EnableServiceLinks = new(false), new(false)
	pod.NodeSelector = labels.Merge(labels.Set{corev1.LabelOSStable: "linux"}, s.ControlPlane.Spec.Jobs.NodeSelector)
	pod.SecurityContext = &corev1.PodSecurityContext{
		RunAsNonRoot: new(true), RunAsUser: new(int64(user)), RunAsGroup: new(int64(user)), FSGroup: new(int64(user)),
		SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
	}
	steps.BindToNamespace(s.Cluster.Namespace, pod)
	meta := metav1.ObjectMeta{
		Namespace: s.Cluster.Namespace, Name: JobName(s.Cluster.Name, role, id), Labels: runs.Labels(s.Cluster.Name, role),
	}
	return s.Steps().Job(meta, metav1.ObjectMeta{}, timeout, pod)
}

// checkJob lists the snapshots, even if the cluster is down. It first maintains etcd, if possible.
func (s *Source) checkJob(run catalog.Run) *batchv1.Job {
	location := s.ControlPlane.Spec.Backup.SnapshotLocation
	pod := &corev1.PodSpec{ServiceAccountName: location.ServiceAccount, Volumes: steps.Volumes(location)}
	pod.Containers = []corev1.Container{
		s.Steps().Listing(snapshots.CommandList, location, "--dir="+s.Dir(), "--report="+steps.ReportPath),
	}
	if s.blocker() == "" {
		pod.InitContainers = []corev1.Container{
			s.etcdStep(steps.ContainerMaintain, nil, "--defragment="+strconv.FormatBool(s.stable())),
		}
		pod.Volumes = append(pod.Volumes, s.accessVolume(pki.EtcdCA))
	}
	return s.Job(runs.Role, run.ID, steps.CheckTimeout, pod)
}

// backupJob takes, uploads and verifies a snapshot. The snapshot is untrusted, so the containers that parse it mount no
// Secret, and those that connect to the workload cluster do not mount the bucket credentials.
func (s *Source) backupJob(run catalog.Run) *batchv1.Job {
	settings := s.ControlPlane.Spec.Backup
	snapshot := s.etcdStep(steps.ContainerSnapshot, steps.WorkMounts(),
		"--prefix="+s.Prefix(), "--dir="+s.Dir(), "--volume="+steps.SnapshotsPath, "--work="+steps.WorkPath)
	access := s.accessVolume(pki.Purposes()...)
	if len(s.identity().EncryptionKeys) > 0 { // Not optional: a restore needs the keys.
		keys := &corev1.SecretProjection{}
		keys.Name = encryption.SecretName(s.Cluster.Name)
		access.Projected.Sources = append(access.Projected.Sources, corev1.VolumeProjection{Secret: keys})
	}
	snapshot = steps.WithAgeKeys(snapshot, settings.AgeSecretName())
	all := append([]corev1.Container{s.etcdStep(steps.ContainerMaintain, nil, "--defragment=false")},
		s.Steps().Transfer(settings.Bucket, steps.Retention(settings), snapshot, s.verification())...)
	mark := &all[len(all)-1]
	mark.Args = append(mark.Args, "--require-signed-url")
	return s.Job(runs.Role, run.ID, steps.BackupTimeout, &corev1.PodSpec{
		ServiceAccountName: settings.ServiceAccount,
		InitContainers:     slices.Clip(all[:len(all)-1]),
		Containers:         all[len(all)-1:],
		Volumes: append(
			steps.Volumes(settings.SnapshotLocation),
			steps.EmptyDir(steps.VolumeWork),
			steps.EmptyDir(volumeRestored),
			access,
		),
	})
}

// verification restores the snapshot, which checks its hash, and reads it through a temporary etcd.
func (s *Source) verification() []corev1.Container {
	const dataDir = "--data-dir=" + restoredPath + "/data"
	b, usage := s.Steps(), s.Catalog.Database.Usage
	mounts := []corev1.VolumeMount{
		steps.ReadOnlySnapshots(),
		{Name: steps.VolumeWork, MountPath: steps.WorkPath, ReadOnly: true},
		{Name: volumeRestored, MountPath: restoredPath},
	}
	server := b.Step("etcd", mounts, dataDir, "--listen-client-urls="+etcdSocket, "--enable-grpc-gateway=false",
		"--advertise-client-urls=http://127.0.0.1:2379", "--listen-peer-urls=http://127.0.0.1:2380", "--log-level=warn")
	server.Image, server.Command, server.RestartPolicy = b.EtcdImage, []string{
		"etcd",
	}, new(
		corev1.ContainerRestartPolicyAlways,
	)
	// The measurement is not recent, so the limits allow for the whole quota.
	size := steps.Size{LastSnapshot: usage.File, Quota: min(cmp.Or(usage.Quota, maxQuota), maxQuota)}
	server.Resources = b.VerifyResources(size)
	size.AddDisk(&server.Resources, s.ControlPlane.Spec.Backup.SnapshotLocation)
	server.Resources = b.WithUserResources(server.Resources)
	return []corev1.Container{
		b.Etcdutl(mounts, steps.WorkPath+"/snapshot.db", dataDir), server,
		b.Step(steps.ContainerVerify, mounts,
			"--endpoint="+etcdSocket, "--work="+steps.WorkPath, "--prefix="+s.Prefix(), "--storage="+s.identity().Storage),
	}
}

// etcdStep returns a container that connects to the live etcd.
func (s *Source) etcdStep(name string, mounts []corev1.VolumeMount, args ...string) corev1.Container {
	return s.Steps().
		Step(name, append(mounts, corev1.VolumeMount{Name: volumeAccess, MountPath: accessPath, ReadOnly: true}),
			append(args, "--kubeconfig="+accessPath+"/kubeconfig", "--pki="+accessPath, "--storage="+s.identity().Storage,
				"--nodes="+strings.Join(s.nodes(), ","), "--report="+steps.ReportPath)...)
}

// accessVolume contains the kubeconfig and key pairs. They are optional, so that a missing one does not block a check.
func (s *Source) accessVolume(purposes ...pki.Purpose) corev1.Volume {
	volume := &corev1.ProjectedVolumeSource{DefaultMode: new(int32(0o440))}
	add := func(name string, items ...corev1.KeyToPath) {
		volume.Sources = append(volume.Sources, corev1.VolumeProjection{Secret: &corev1.SecretProjection{
			LocalObjectReference: corev1.LocalObjectReference{Name: name}, Items: items, Optional: new(true),
		}})
	}
	add(contract.KubeconfigName(s.Cluster.Name), corev1.KeyToPath{Key: kubeconfig.SecretKey, Path: "kubeconfig"})
	for _, purpose := range purposes {
		add(purpose.SecretName(s.Cluster.Name), corev1.KeyToPath{Key: pki.CertKey, Path: purpose.Files().Cert},
			corev1.KeyToPath{Key: pki.PrivateKeyKey, Path: purpose.Files().Key})
	}
	return corev1.Volume{Name: volumeAccess, VolumeSource: corev1.VolumeSource{Projected: volume}}
}

// Prefix returns the key prefix of the API server in etcd.
func (s *Source) Prefix() string {
	document, _ := k0sconfig.Parse(s.ControlPlane.Spec.K0sConfigSpec.K0s.Raw) // Verification fails with a wrong prefix.
	return path.Join("/", cmp.Or(k0sconfig.Flags(document, "api")["etcd-prefix"], "registry"))
}
