// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// Containers of the pods of a backup.
const (
	// ContainerSnapshot takes the snapshot.
	ContainerSnapshot = "snapshot"
	// ContainerProve checks what a control plane finds in it.
	ContainerVerify = "verify"
	// ContainerKeep puts it into a bucket, ContainerNote notes there that it is proven. With a volume there are none.
	ContainerUpload       = snapshots.BucketUpload
	ContainerMarkVerified = snapshots.BucketMarkVerified
)

const (
	volumeSnapshots = "snapshots"
	volumeProof     = "proof"

	snapshotsPath = "/snapshots"
	proofPath     = "/proof"

	// reportPath is where a container leaves what its status tells.
	reportPath = "/dev/termination-log"

	// keptSnapshots is how many stay unless the user says so.
	keptSnapshots = 7
)

// BackupTime bounds a backup: the largest database is written, restored and read in less.
const BackupTimeout = time.Hour

// Backup takes snapshots of a cluster, and proves each: etcd is started from it beside an API server as the one that runs, both
// reachable in their pod alone, and everything that was there has to be found.
type Backup struct {
	// Names are those of the control plane.
	Names Names
	// Settings are the user's.
	Settings controlplanev1.BackupSpec
	// Owner is the control plane.
	Owner types.UID
	// Identity is that of the cluster.
	Identity Identity
	// Image is that of the helpers.
	Image string
	// K0s and Etcd are what runs.
	K0s, Etcd corev1.PodTemplateSpec
}

// CronJob takes snapshots by the schedule.
func (b Backup) CronJob() *batchv1.CronJob {
	return &batchv1.CronJob{
		ObjectMeta: b.Names.meta(RoleBackup, b.Names.Backup()),
		Spec: batchv1.CronJobSpec{
			Schedule: b.Settings.Schedule,
			// What is missed while the management cluster is down is made up for.
			StartingDeadlineSeconds:    new(int64(BackupTimeout.Seconds())),
			ConcurrencyPolicy:          batchv1.ForbidConcurrent,
			SuccessfulJobsHistoryLimit: new(int32(1)),
			FailedJobsHistoryLimit:     new(int32(1)),
			JobTemplate:                batchv1.JobTemplateSpec{Spec: b.job()},
		},
	}
}

// Job takes one snapshot now. id tells it from others.
func (b Backup) Job(id string) *batchv1.Job {
	job := &batchv1.Job{
		ObjectMeta: b.Names.meta(RoleBackup, b.Names.Backup()+"-"+shortHash([]byte(id))), Spec: b.job(),
	}
	job.Spec.TTLSecondsAfterFinished = new(int32(24 * 3600))
	return job
}

func (b Backup) job() batchv1.JobSpec {
	return batchv1.JobSpec{
		BackoffLimit: new(int32(1)), ActiveDeadlineSeconds: new(int64(BackupTimeout.Seconds())), Template: b.template(),
	}
}

// template starts from the template of k0s: whatever it needs to read the data is there.
func (b Backup) template() corev1.PodTemplateSpec {
	template := *b.K0s.DeepCopy()
	template.Labels = b.Names.Selector(RoleBackup) // Those of the user may be in the selector of a Service.
	metav1.SetMetaDataAnnotation(&template.ObjectMeta, contract.SnapshotsAnnotation, b.Settings.Name())
	pod := &template.Spec
	pod.Affinity, pod.TopologySpreadConstraints = nil, nil // They are about the pods that serve.
	pod.RestartPolicy, pod.TerminationGracePeriodSeconds = corev1.RestartPolicyNever, new(int64(1))
	if pod.SecurityContext == nil {
		pod.SecurityContext = &corev1.PodSecurityContext{}
	}
	// With any other group the API server could not read mounted Secrets. The non-root containers get it as a supplemental group.
	pod.SecurityContext.FSGroup = new(int64(componentGroup))
	// The API server asks for etcd where it always does, and finds the copy.
	pod.HostAliases = append(pod.HostAliases, corev1.HostAlias{IP: "127.0.0.1", Hostnames: []string{b.Names.EtcdHost()}})
	k0s := b.k0sContainer()
	keepOthersFiles(pod, k0s)
	pod.Volumes = append(pod.Volumes,
		corev1.Volume{Name: volumeCertificates, VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
			SecretName: b.Names.EtcdServer(), DefaultMode: new(int32(0o440)),
		}}},
		emptyDir(volumeProof, corev1.StorageMediumDefault),
	)
	pod.Volumes = append(pod.Volumes, snapshotsVolumes(b.Settings.SnapshotLocation)...)
	helpers := pod.InitContainers
	pod.InitContainers = append(slices.Clone(helpers), b.snapshotContainer())
	if b.Settings.Bucket.URL != "" {
		pod.InitContainers = append(pod.InitContainers, b.bucketContainer(snapshots.BucketUpload))
	}
	pod.InitContainers = append(pod.InitContainers, b.restoreContainer(), b.etcdContainer())
	for _, container := range b.K0s.Spec.Containers { // A plugin with keys, for example.
		if container.Name != ContainerK0s && container.Name != containerHealth {
			pod.InitContainers = append(pod.InitContainers, beside(*container.DeepCopy()))
		}
	}
	pod.InitContainers = append(pod.InitContainers, k0s)
	pod.Containers = []corev1.Container{b.proveContainer()}
	if b.Settings.Bucket.URL != "" {
		pod.InitContainers = append(pod.InitContainers, pod.Containers...)
		pod.Containers = []corev1.Container{b.bucketContainer(snapshots.BucketMarkVerified, "--keep="+b.keep())}
	}
	return template
}

// bucketContainer runs a subcommand for the snapshot that was taken.
func (b Backup) bucketContainer(command string, args ...string) corev1.Container {
	container := bucketContainer(command, b.Image, b.Settings.Bucket, append([]string{"--work=" + proofPath}, args...)...)
	container.VolumeMounts = append(container.VolumeMounts, corev1.VolumeMount{Name: volumeProof, MountPath: proofPath})
	return container
}

// keep is how many proven snapshots stay.
func (b Backup) keep() string { return strconv.Itoa(int(cmp.Or(b.Settings.Keep, keptSnapshots))) }

// keepOthersFiles gives a container empty folders in the place of claims that it may write: the one that it is a copy of writes
// there, for example what it audits.
func keepOthersFiles(pod *corev1.PodSpec, container corev1.Container) {
	for i := range pod.Volumes {
		volume := &pod.Volumes[i]
		writes := slices.ContainsFunc(container.VolumeMounts, func(m corev1.VolumeMount) bool {
			return m.Name == volume.Name && !m.ReadOnly
		})
		switch {
		case volume.PersistentVolumeClaim == nil:
		case writes:
			*volume = emptyDir(volume.Name, corev1.StorageMediumDefault)
		default:
			volume.PersistentVolumeClaim.ReadOnly = true // Else the kubelet gives its files to the group of this pod.
		}
	}
}

func containerOf(containers []corev1.Container, name string) corev1.Container {
	for i := range containers {
		if containers[i].Name == name {
			return *containers[i].DeepCopy()
		}
	}
	return corev1.Container{Name: name}
}

// asEtcd lets a container run as the user of etcd, who owns what it writes.
func asEtcd() *corev1.SecurityContext {
	security := restricted()
	security.RunAsNonRoot, security.RunAsUser, security.RunAsGroup = new(true), new(int64(nonRoot)), new(int64(nonRoot))
	return security
}

func (b Backup) snapshotContainer() corev1.Container {
	// The name without its end leads to the etcd that runs: see HostAliases.
	host := b.Names.EtcdService() + "." + b.Names.Namespace
	snapshot := helper(ContainerSnapshot, b.Image, "--endpoint="+etcd.URL(host, etcd.ClientPort),
		"--certificates="+etcd.CertificatesPath, "--pki="+filesPath+"/pki", "--storage="+identityPath+"/"+KeyStorage,
		"--prefix="+b.Identity.KeyPrefix(b.Names), "--volume="+snapshotsPath,
		"--dir="+b.Names.Snapshots(b.Owner), "--work="+proofPath,
		"--report="+reportPath)
	snapshot.SecurityContext = asEtcd()
	snapshot.VolumeMounts = backupMounts()
	return snapshot
}

func backupMounts() []corev1.VolumeMount {
	return []corev1.VolumeMount{
		certificatesMount(),
		{Name: volumeFiles, MountPath: filesPath, ReadOnly: true},
		{Name: volumeIdentity, MountPath: identityPath, ReadOnly: true},
		{Name: volumeSnapshots, MountPath: snapshotsPath},
		{Name: volumeProof, MountPath: proofPath},
	}
}

// restoreContainer runs the tool that belongs to the etcd that runs.
func (b Backup) restoreContainer() corev1.Container {
	runs := containerOf(b.Etcd.Spec.Containers, ContainerEtcd)
	return etcdutl(runs.Image, runs.Resources.Limits,
		[]string{proofPath + "/snapshot.db", "--data-dir=" + proofPath + "/" + path.Base(etcd.DataDir)},
		[]corev1.VolumeMount{
			{Name: volumeSnapshots, MountPath: snapshotsPath, ReadOnly: true}, {Name: volumeProof, MountPath: proofPath},
		})
}

// etcdutl restores a snapshot, with the limits of the etcd that will read it.
func etcdutl(image string, limits corev1.ResourceList, args []string, mounts []corev1.VolumeMount) corev1.Container {
	return corev1.Container{
		Name: string(RoleRestore), Image: image, Command: []string{"etcdutl", "snapshot", "restore"}, Args: args,
		Resources:                corev1.ResourceRequirements{Requests: resources("10m", "32Mi"), Limits: limits},
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
		SecurityContext:          asEtcd(),
		VolumeMounts:             mounts,
	}
}

func (b Backup) etcdContainer() corev1.Container {
	container := beside(containerOf(b.Etcd.Spec.Containers, ContainerEtcd))
	container.SecurityContext = asEtcd()
	container.Env = slices.DeleteFunc(container.Env, func(e corev1.EnvVar) bool { return e.Name == etcd.EnvForceNewCluster })
	container.VolumeMounts = []corev1.VolumeMount{{Name: volumeProof, MountPath: etcd.VolumePath}, certificatesMount()}
	return container
}

// k0sContainer runs an API server and nothing else that could do anything with the data.
func (b Backup) k0sContainer() corev1.Container {
	serving := containerOf(b.K0s.Spec.Containers, ContainerK0s)
	container := beside(serving)
	// It unpacks and runs its own API server. The requests are capped so that backups of large control planes remain schedulable.
	for _, name := range []corev1.ResourceName{corev1.ResourceMemory, corev1.ResourceEphemeralStorage} {
		if request, set := serving.Resources.Requests[name]; set {
			if ceiling := resource.MustParse("512Mi"); request.Cmp(ceiling) > 0 {
				request = ceiling
			}
			container.Resources.Requests[name] = request
		}
	}
	for i, arg := range container.Args {
		if strings.HasPrefix(arg, flagDisableComponents) {
			container.Args[i] = flagDisableComponents + strings.Join(allComponents(), ",")
		}
	}
	return container
}

// allComponents are the components of k0s that can be switched off.
func allComponents() []string {
	return []string{
		"applier-manager",
		"autopilot",
		"control-api",
		"coredns",
		"csr-approver",
		"endpoint-reconciler",
		"helm",
		"konnectivity-server",
		"kube-controller-manager",
		"kube-proxy",
		"kube-scheduler",
		"metrics-server",
		"network-provider",
		"node-role",
		"system-rbac",
		"update-prober",
		"windows-node",
	}
}

// beside lets a container run until the others of its pod are done. It asks for little: a backup must find a place.
func beside(container corev1.Container) corev1.Container {
	container.RestartPolicy = new(corev1.ContainerRestartPolicyAlways)
	container.StartupProbe, container.LivenessProbe, container.ReadinessProbe, container.Lifecycle = nil, nil, nil, nil
	container.Ports = nil
	container.Resources = corev1.ResourceRequirements{
		Requests: resources("10m", "64Mi"), Limits: container.Resources.Limits,
	}
	return container
}

func (b Backup) proveContainer() corev1.Container {
	api := 0
	for _, port := range containerOf(b.K0s.Spec.Containers, ContainerK0s).Ports {
		if port.Name == PortAPI {
			api = int(port.ContainerPort)
		}
	}
	prove := helper(ContainerVerify, b.Image, "--endpoint="+etcd.URL("127.0.0.1", etcd.ClientPort),
		"--certificates="+etcd.CertificatesPath, "--api-port="+strconv.Itoa(api), "--pki="+filesPath+"/pki",
		"--storage="+identityPath+"/"+KeyStorage, "--work="+proofPath, "--volume="+snapshotsPath,
		"--keep="+b.keep())
	prove.SecurityContext = asEtcd()
	prove.VolumeMounts = backupMounts()
	return prove
}
