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
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// Container names in backup pods.
const (
	// ContainerSnapshot takes the snapshot.
	ContainerSnapshot = "snapshot"
	// ContainerVerify verifies the snapshot through a temporary API server.
	ContainerVerify = "verify"
	// ContainerUpload and ContainerMarkVerified exist only if the backup location is a bucket.
	ContainerUpload       = snapshots.BucketUpload
	ContainerMarkVerified = snapshots.BucketMarkVerified
)

const (
	volumeSnapshots = "snapshots"
	volumeWork      = "scratch"

	snapshotsPath = "/snapshots"
	workPath      = "/scratch"

	// reportPath is the file that the kubelet copies into the container's termination message.
	reportPath = "/dev/termination-log"

	// defaultKeep is the default of spec.backup.keep and spec.backup.keepDays.
	defaultKeep = 7
)

// BackupTimeout is the deadline of a backup Job. It is enough to save, restore and read the largest database.
const BackupTimeout = time.Hour

// CheckTimeout is the deadline of a Job that lists snapshots.
const CheckTimeout = 10 * time.Minute

// Backup builds the Jobs that take and verify etcd snapshots. To verify a snapshot, the Job restores it, starts a private
// etcd and API server with the control plane's configuration, and checks that all data is present and readable.
type Backup struct {
	Names Names
	// Settings is spec.backup.
	Settings controlplanev1.BackupSpec
	Identity Identity
	// Image is the provider image, which contains the helper commands.
	Image string
	// Env is [Provider.Env], from which CheckJob takes the proxy settings.
	Env []corev1.EnvVar
	// K0s and Etcd are the pod templates of the running control plane.
	K0s, Etcd corev1.PodTemplateSpec
}

// Job returns a backup Job. Its name is derived from id.
func (b Backup) Job(id string) *batchv1.Job {
	return backupJob(b.Names, id, BackupTimeout, b.template())
}

func backupJob(names Names, id string, timeout time.Duration, template corev1.PodTemplateSpec) *batchv1.Job {
	return &batchv1.Job{ObjectMeta: names.Meta(RoleBackup, names.BackupJob(id)), Spec: batchv1.JobSpec{
		BackoffLimit: new(int32(1)), ActiveDeadlineSeconds: new(int64(timeout.Seconds())), Template: template,
		TTLSecondsAfterFinished: new(int32(3600)),
	}}
}

// CheckJob returns a Job that lists the cluster's snapshots in its termination message. It uses neither K0s nor Etcd, so
// it also works while the control plane is stopped.
func (b Backup) CheckJob(id string, settings controlplanev1.PodSettings) *batchv1.Job {
	location, security := b.Settings.SnapshotLocation, etcdSecurity()
	security.FSGroup = new(int64(componentGroup)) // The same as in backup pods, which write the files.
	own := controlplanev1.PodSettings{ServiceAccount: location.ServiceAccount}
	list := listingContainer(snapshots.CommandList, b.Image, location,
		"--dir="+b.Names.Snapshots(b.Identity), "--report="+reportPath)
	template := podTemplate(b.Names, RoleBackup, own, corev1.PodSpec{
		RestartPolicy: corev1.RestartPolicyNever, SecurityContext: security,
		Containers: []corev1.Container{list}, Volumes: snapshotsVolumes(location),
	})
	Etcd{Names: b.Names, Pods: settings}.inheritPodSettings(&template, Provider{Image: b.Image, Env: b.Env})
	return backupJob(b.Names, id, CheckTimeout, template)
}

// template derives the backup pod from the k0s pod, which has all the files and sidecars needed to read the data.
func (b Backup) template() corev1.PodTemplateSpec {
	template := *b.K0s.DeepCopy()
	template.Labels = b.Names.Selector(RoleBackup)
	pod := &template.Spec
	pod.ServiceAccountName, pod.DeprecatedServiceAccount = cmp.Or(b.Settings.ServiceAccount, "default"), ""
	pod.RestartPolicy, pod.TerminationGracePeriodSeconds = corev1.RestartPolicyNever, new(int64(1))
	if pod.SecurityContext == nil {
		pod.SecurityContext = &corev1.PodSecurityContext{}
	}
	// With any other group the API server could not read mounted Secrets. The non-root containers get it as a supplemental group.
	pod.SecurityContext.FSGroup = new(int64(componentGroup))
	// Redirect the API server's configured etcd host to the restored copy in this pod.
	pod.HostAliases = append(pod.HostAliases, corev1.HostAlias{IP: "127.0.0.1", Hostnames: []string{b.Names.EtcdHost()}})
	k0s := b.k0sContainer()
	isolateClaims(pod, k0s)
	pod.Volumes = append(pod.Volumes,
		corev1.Volume{Name: volumeCertificates, VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
			SecretName: b.Names.EtcdServer(), DefaultMode: new(int32(0o440)),
		}}},
		emptyDir(volumeWork, corev1.StorageMediumDefault),
	)
	pod.Volumes = append(pod.Volumes, snapshotsVolumes(b.Settings.SnapshotLocation)...)
	helpers := pod.InitContainers
	pod.InitContainers = append(slices.Clone(helpers), b.snapshotContainer())
	if b.Settings.Bucket.URL != "" {
		pod.InitContainers = append(pod.InitContainers, b.bucketContainer(snapshots.BucketUpload))
	}
	pod.InitContainers = append(pod.InitContainers, b.restoreContainer(), b.etcdContainer())
	for _, container := range b.K0s.Spec.Containers { // Keep the user's sidecars, such as a KMS plugin.
		if !slices.Contains([]string{ContainerK0s, containerHealth, containerMetrics}, container.Name) &&
			!isTunnel(container) {
			pod.InitContainers = append(pod.InitContainers, asNativeSidecar(*container.DeepCopy()))
		}
	}
	pod.InitContainers = append(pod.InitContainers, k0s)
	pod.Containers = []corev1.Container{b.verifyContainer()}
	if b.Settings.Bucket.URL != "" {
		pod.InitContainers = append(pod.InitContainers, pod.Containers...)
		pod.Containers = []corev1.Container{b.bucketContainer(snapshots.BucketMarkVerified, b.retentionArgs()...)}
	}
	inheritBackupSettings(&template, b.Names, b.K0s, b.Etcd)
	return template
}

// bucketContainer returns a container that runs a bucket subcommand on the new snapshot.
func (b Backup) bucketContainer(command string, args ...string) corev1.Container {
	container := bucketContainer(command, b.Image, b.Settings.Bucket, append([]string{"--work=" + workPath}, args...)...)
	container.VolumeMounts = append(container.VolumeMounts, corev1.VolumeMount{Name: volumeWork, MountPath: workPath})
	return container
}

// Retention returns the retention settings with their defaults.
func Retention(settings controlplanev1.BackupSpec) snapshots.Retention {
	return snapshots.Retention{
		Latest: int(cmp.Or(settings.Keep, defaultKeep)), Days: int(ptr.Deref(settings.KeepDays, defaultKeep)),
	}
}

func (b Backup) retentionArgs() []string {
	retention := Retention(b.Settings)
	return []string{"--keep=" + strconv.Itoa(retention.Latest), "--keep-days=" + strconv.Itoa(retention.Days)}
}

// isolateClaims replaces the PVCs that container can write to with emptyDir volumes, so that it cannot overwrite files of
// the serving pods, such as audit logs. All other PVCs become read-only.
func isolateClaims(pod *corev1.PodSpec, container corev1.Container) {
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
			volume.PersistentVolumeClaim.ReadOnly = true // Otherwise the kubelet applies this pod's fsGroup to the files.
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

// asEtcdUser returns a restricted security context with the UID and GID of etcd.
func asEtcdUser() *corev1.SecurityContext {
	security := restricted()
	security.RunAsNonRoot, security.RunAsUser, security.RunAsGroup = new(true), new(int64(nonRoot)), new(int64(nonRoot))
	return security
}

func (b Backup) snapshotContainer() corev1.Container {
	// Omit ".svc" to bypass the pod's host alias and reach the live etcd.
	host := b.Names.EtcdService() + "." + b.Names.Namespace
	snapshot := helper(ContainerSnapshot, b.Image, "--endpoint="+etcd.URL(host, etcd.ClientPort),
		"--certificates="+etcd.CertificatesPath, "--pki="+filesPath+"/pki", "--storage="+identityPath+"/"+KeyStorage,
		"--prefix="+b.Identity.KeyPrefix(b.Names.Cluster), "--volume="+snapshotsPath,
		"--dir="+b.Names.Snapshots(b.Identity), "--work="+workPath,
		"--report="+reportPath)
	snapshot.SecurityContext = asEtcdUser()
	snapshot.VolumeMounts = backupMounts()
	return snapshot
}

func backupMounts() []corev1.VolumeMount {
	return []corev1.VolumeMount{
		certificatesMount(),
		{Name: volumeFiles, MountPath: filesPath, ReadOnly: true},
		{Name: volumeIdentity, MountPath: identityPath, ReadOnly: true},
		{Name: volumeSnapshots, MountPath: snapshotsPath},
		{Name: volumeWork, MountPath: workPath},
	}
}

// restoreContainer restores the snapshot with etcdutl from the running etcd image.
func (b Backup) restoreContainer() corev1.Container {
	running := containerOf(b.Etcd.Spec.Containers, ContainerEtcd)
	return etcdutl(running.Image, running.Resources.Limits,
		[]string{workPath + "/snapshot.db", "--data-dir=" + workPath + "/" + path.Base(etcd.DataDir)},
		[]corev1.VolumeMount{
			{Name: volumeSnapshots, MountPath: snapshotsPath, ReadOnly: true}, {Name: volumeWork, MountPath: workPath},
		})
}

// etcdutl returns a container that restores a snapshot. limits should match the etcd container that will load the data.
func etcdutl(image string, limits corev1.ResourceList, args []string, mounts []corev1.VolumeMount) corev1.Container {
	return corev1.Container{
		Name: string(RoleRestore), Image: image, Command: []string{"etcdutl", "snapshot", "restore"}, Args: args,
		Resources:                corev1.ResourceRequirements{Requests: resources("10m", "32Mi"), Limits: limits},
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
		SecurityContext:          asEtcdUser(),
		VolumeMounts:             mounts,
	}
}

func (b Backup) etcdContainer() corev1.Container {
	container := asNativeSidecar(containerOf(b.Etcd.Spec.Containers, ContainerEtcd))
	container.SecurityContext = asEtcdUser()
	container.Env = slices.DeleteFunc(
		container.Env,
		func(e corev1.EnvVar) bool { return e.Name == etcd.EnvForceNewCluster },
	)
	container.VolumeMounts = []corev1.VolumeMount{{Name: volumeWork, MountPath: etcd.VolumePath}, certificatesMount()}
	return container
}

// k0sContainer runs only the API server, so that no controller acts on the restored data.
func (b Backup) k0sContainer() corev1.Container {
	serving := containerOf(b.K0s.Spec.Containers, ContainerK0s)
	container := asNativeSidecar(serving)
	// It unpacks and runs its own API server. The requests are capped so that backups of large control planes remain schedulable.
	for name, limit := range map[corev1.ResourceName]string{
		corev1.ResourceCPU: "200m", corev1.ResourceMemory: "512Mi", corev1.ResourceEphemeralStorage: "512Mi",
	} {
		if request, set := serving.Resources.Requests[name]; set {
			if ceiling := resource.MustParse(limit); request.Cmp(ceiling) > 0 {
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

// allComponents returns the k0s components that can be disabled.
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

// asNativeSidecar converts a container to a native sidecar without probes or ports. Its requests are small so that the
// backup pod can be scheduled on a busy cluster.
func asNativeSidecar(container corev1.Container) corev1.Container {
	container.RestartPolicy = new(corev1.ContainerRestartPolicyAlways)
	container.StartupProbe, container.LivenessProbe, container.ReadinessProbe, container.Lifecycle = nil, nil, nil, nil
	container.Ports = nil
	setRequests(&container, resources("10m", "64Mi"))
	return container
}

func (b Backup) verifyContainer() corev1.Container {
	api := 0
	for _, port := range containerOf(b.K0s.Spec.Containers, ContainerK0s).Ports {
		if port.Name == PortAPI {
			api = int(port.ContainerPort)
		}
	}
	verify := helper(ContainerVerify, b.Image, "--endpoint="+etcd.URL("127.0.0.1", etcd.ClientPort),
		"--certificates="+etcd.CertificatesPath, "--api-port="+strconv.Itoa(api), "--pki="+filesPath+"/pki",
		"--storage="+identityPath+"/"+KeyStorage, "--work="+workPath, "--volume="+snapshotsPath)
	verify.Args = append(verify.Args, b.retentionArgs()...)
	verify.SecurityContext = asEtcdUser()
	verify.VolumeMounts = backupMounts()
	return verify
}
