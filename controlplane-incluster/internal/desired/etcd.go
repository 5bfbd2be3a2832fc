// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// Container names in etcd pods.
const (
	// ContainerEtcd runs the member.
	ContainerEtcd = "etcd"
	// ContainerCheckData is the init container that prevents etcd from starting after a data loss.
	ContainerCheckData = "check-data"
)

const (
	volumeCertificates = "certificates"

	// singleMemberCluster is the initial member list of the first member of a cluster.
	singleMemberCluster = "$(" + etcd.EnvName + ")=$(" + etcd.EnvPeerURL + ")"

	// nonRoot is the UID, GID and fsGroup of etcd. The etcd image does not define a non-root user.
	nonRoot = 65532
)

// Etcd builds the objects of a managed etcd cluster. They do not depend on the k0s version, so upgrading k0s never
// restarts etcd.
type Etcd struct {
	Names Names
	// Settings is spec.storage.etcd.
	Settings controlplanev1.EtcdSpec
	// Pods contains the scheduling settings, metadata and patches for the pods.
	Pods controlplanev1.PodSettings
	// Members is the desired number of members.
	Members int
	// Claim is the smallest existing member PVC, or nil if there is none.
	Claim *corev1.PersistentVolumeClaim
	// CAExpiry is the expiry time of the etcd CA certificate, which etcd loads only at startup.
	CAExpiry time.Time
	// CurrentImage is the image that last served the data. It is empty for a new cluster.
	CurrentImage string
	// ForceRollout applies this provider version's pod template even if the settings have not changed.
	ForceRollout bool
	// KeepTemplates keeps the pod templates of existing members, because the pod settings in the spec were rejected.
	KeepTemplates bool
	// Reinitialize is true if the user has requested a new, empty etcd cluster after a data loss.
	Reinitialize bool
}

// Image returns the etcd image from the spec, or the provider's default. If the spec requests an unsupported version
// change, it returns the current image and an error. A minor upgrade cannot be reverted, so a default image with a newer
// minor version is used only with ForceRollout.
func (e Etcd) Image() (string, error) {
	if requested := e.Settings.Image; requested != "" {
		if err := etcd.CheckUpgrade(e.CurrentImage, requested); err != nil {
			return e.CurrentImage, fmt.Errorf("spec.storage.etcd.image: %w", err)
		}
		return requested, nil
	}
	if ahead := etcd.MinorsAhead(e.CurrentImage, etcd.Image); ahead == 0 || (ahead == 1 && e.ForceRollout) {
		return etcd.Image, nil
	}
	return e.CurrentImage, nil
}

// EtcdImages returns the image that last served a member's data and the image in its pod template.
func EtcdImages(set *appsv1.StatefulSet) (current, next string) {
	next = etcdImage(RenderedEtcd(set))
	if set.Status.ReadyReplicas > 0 && !EtcdRollingOut(set) {
		return next, next
	}
	return stored.Rollout.Get(set).ServedImage, next
}

// RenderedEtcd returns the pod template of a member before admission controllers changed it, without the settings of
// the individual member. It falls back to the live template if the record is lost.
func RenderedEtcd(set *appsv1.StatefulSet) corev1.PodTemplateSpec {
	var template corev1.PodTemplateSpec
	if json.Unmarshal(stored.Rollout.Get(set).Template, &template) != nil {
		return set.Spec.Template
	}
	return template
}

func etcdImage(template corev1.PodTemplateSpec) string {
	for i := range template.Spec.Containers {
		if template.Spec.Containers[i].Name == ContainerEtcd {
			return template.Spec.Containers[i].Image
		}
	}
	return ""
}

// EtcdRollingOut reports whether the pod of a StatefulSet is being replaced.
func EtcdRollingOut(set *appsv1.StatefulSet) bool {
	return set.Status.ObservedGeneration > 0 && (set.Status.ObservedGeneration < set.Generation ||
		set.Status.CurrentRevision != set.Status.UpdateRevision)
}

// Service returns the etcd client Service, which routes to ready members. A single member receives traffic even when it
// is not ready, because there is no alternative and its readiness may be stale.
func (e Etcd) Service() *corev1.Service {
	return &corev1.Service{
		ObjectMeta: e.Names.Meta(RoleEtcd, e.Names.EtcdService()),
		Spec: corev1.ServiceSpec{
			Type:                     corev1.ServiceTypeClusterIP,
			Selector:                 e.Names.Selector(RoleEtcd),
			PublishNotReadyAddresses: e.Members <= 1,
			Ports:                    []corev1.ServicePort{etcdPort("client", etcd.ClientPort)},
		},
	}
}

// PeerService returns the headless Service for the members' DNS names, which must resolve before the pods are ready.
func (e Etcd) PeerService() *corev1.Service {
	return &corev1.Service{
		ObjectMeta: e.Names.Meta(RoleEtcdPeers, e.Names.EtcdPeers()),
		Spec: corev1.ServiceSpec{
			ClusterIP:                corev1.ClusterIPNone,
			Selector:                 e.Names.Selector(RoleEtcd),
			PublishNotReadyAddresses: true,
			Ports:                    []corev1.ServicePort{etcdPort("peer", etcd.PeerPort)},
		},
	}
}

func etcdPort(name string, port int32) corev1.ServicePort {
	return corev1.ServicePort{Name: name, Port: port, Protocol: corev1.ProtocolTCP, TargetPort: intstr.FromString(name)}
}

// EtcdMember contains the per-member inputs of [Etcd.StatefulSet].
type EtcdMember struct {
	// Ordinal is the number in the names of the member's objects.
	Ordinal int
	// InitialCluster lists all members, including this one, as name=URL,…. It must match etcd's member list when the member
	// first starts. It is empty after that start, and for the first member of a cluster.
	InitialCluster string
	// Live is the member's existing StatefulSet, or nil.
	Live *appsv1.StatefulSet
}

// StatefulSet returns the StatefulSet of one member. If the settings are unchanged, it keeps the live pod template, so that
// a provider upgrade does not restart etcd. The boolean reports whether a newer template was deferred for that reason.
func (e Etcd) StatefulSet(provider Provider, member EtcdMember) (*appsv1.StatefulSet, bool, error) {
	live := member.Live
	claim := e.claim(live)
	quota := etcd.Quota(e.usableSize(claim))
	pods := e.Pods
	pods.Monitoring = effectiveMonitoring(pods.Monitoring)
	inputs, err := k0sconfig.Hash("1", []any{e.Settings.Image, e.Settings.Resources, pods, quota, e.caExpiry()})
	if err != nil {
		return nil, false, fmt.Errorf("hashing the settings of etcd: %w", err)
	}
	template := e.template(provider, quota)
	template.Labels[quorumLabel] = string(RoleEtcd)
	rendering, err := json.Marshal(template)
	if err != nil {
		return nil, false, fmt.Errorf("encoding the etcd pod template: %w", err)
	}
	meta := e.Names.Meta(RoleEtcd, e.Names.EtcdStatefulSet(member.Ordinal))
	var recorded stored.RolloutRecord
	if live != nil {
		recorded = stored.Rollout.Get(live)
	}
	if member.InitialCluster == "" && !e.Reinitialize {
		// etcd ignores the list once it has data. Keep the old value to avoid a restart.
		member.InitialCluster = recorded.InitialCluster
	}
	stored.Rollout.Set(&meta, stored.RolloutRecord{
		InputsHash: inputs, Template: rendering, ServedImage: cmp.Or(e.CurrentImage, etcdImage(template)),
		InitialCluster: member.InitialCluster, KnownGood: e.knownGoodHash(live),
	})
	set := &appsv1.StatefulSet{
		ObjectMeta: meta,
		Spec: appsv1.StatefulSetSpec{
			Replicas:             new(int32(1)),
			ServiceName:          e.Names.EtcdPeers(),
			RevisionHistoryLimit: new(int32(1)),
			// A pod that never becomes ready must not block its own repair.
			PodManagementPolicy:  appsv1.ParallelPodManagement,
			UpdateStrategy:       appsv1.StatefulSetUpdateStrategy{Type: appsv1.RollingUpdateStatefulSetStrategyType},
			Selector:             &metav1.LabelSelector{MatchLabels: e.Names.Selector(RoleEtcd)},
			Template:             withExistingCluster(template, member.InitialCluster),
			VolumeClaimTemplates: []corev1.PersistentVolumeClaim{claim},
		},
	}
	if live != nil && e.KeepTemplates {
		return set, false, e.KeepTemplate(live, set)
	}
	same := recorded.InputsHash == inputs && !e.ForceRollout
	if !same || SameTemplate(live, set) {
		return set, false, nil
	}
	return set, true, e.KeepTemplate(live, set)
}

// knownGoodHash returns the hash of the last template with which a member was ready. Single-member clusters do not use it.
func (e Etcd) knownGoodHash(live *appsv1.StatefulSet) string {
	switch {
	case live == nil || e.Members <= 1:
		return ""
	case live.Status.ReadyReplicas > 0 && !EtcdRollingOut(live):
		return shortHash(stored.Rollout.Get(live).Template)
	default:
		return stored.Rollout.Get(live).KnownGood
	}
}

// HasRunTemplateOf reports whether member was last ready with the pod template of other.
func HasRunTemplateOf(member, other *appsv1.StatefulSet) bool {
	return stored.Rollout.Get(member).KnownGood == shortHash(stored.Rollout.Get(other).Template)
}

// ApplyStartMode adjusts set to the start mode that a quorum recovery has recorded on live: stopped, forcing a new
// cluster, or normal. live may be nil.
func ApplyStartMode(live, set *appsv1.StatefulSet) {
	if live == nil {
		return
	}
	switch stored.Membership.Get(live).Start {
	case stored.Stopped, stored.Abandoned:
		set.Spec.Replicas = new(int32(0))
	case stored.ForceNewCluster:
		// A former learner has no write-ahead log at this point and bootstraps a new cluster from its database.
		set.Spec.Template = withInitialCluster(set.Spec.Template, singleMemberCluster, "new")
		for _, containers := range [][]corev1.Container{set.Spec.Template.Spec.InitContainers, set.Spec.Template.Spec.Containers} {
			for i := range containers {
				if c := &containers[i]; c.Name == ContainerCheckData || c.Name == ContainerEtcd {
					c.Env = append(c.Env, corev1.EnvVar{Name: etcd.EnvForceNewCluster, Value: "true"})
				}
			}
		}
	}
}

// ForcesNewCluster reports whether a pod starts etcd with --force-new-cluster.
func ForcesNewCluster(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == etcd.EnvForceNewCluster })
	})
}

// withExistingCluster configures a member to join the listed members. etcd uses the list only if it has no data yet.
func withExistingCluster(template corev1.PodTemplateSpec, initialCluster string) corev1.PodTemplateSpec {
	if initialCluster == "" {
		return template
	}
	return withInitialCluster(template, initialCluster, "existing")
}

// withInitialCluster returns a copy of template with the given initial member list and cluster state.
func withInitialCluster(template corev1.PodTemplateSpec, members, state string) corev1.PodTemplateSpec {
	result := template.DeepCopy()
	for _, containers := range [][]corev1.Container{result.Spec.InitContainers, result.Spec.Containers} {
		for i := range containers {
			for j := range containers[i].Env {
				switch variable := &containers[i].Env[j]; variable.Name {
				case etcd.EnvInitialCluster:
					variable.Value = members
				case etcd.EnvInitialClusterState:
					variable.Value = state
				}
			}
		}
	}
	return *result
}

// SameTemplate reports whether set has the pod template that is recorded on live, or none is recorded.
func SameTemplate(live, set *appsv1.StatefulSet) bool {
	return sameRendering(live, set) || stored.Rollout.Get(live).Template == nil
}

// KeepTemplate copies the recorded pod template from live to set. live may belong to another member.
func (e Etcd) KeepTemplate(live, set *appsv1.StatefulSet) error {
	template := corev1.PodTemplateSpec{}
	kept, next := stored.Rollout.Get(live), stored.Rollout.Get(set)
	if err := json.Unmarshal(kept.Template, &template); err != nil {
		return fmt.Errorf("decoding the etcd pod template: %w", err)
	}
	set.Spec.Template = withExistingCluster(template, next.InitialCluster)
	next.Forced = e.ForceRollout && !sameRendering(live, set)
	next.InputsHash, next.Template = kept.InputsHash, kept.Template
	next.ServedImage = cmp.Or(e.CurrentImage, etcdImage(template))
	stored.Rollout.Set(set, next)
	return nil
}

func (e Etcd) template(provider Provider, quota int64) corev1.PodTemplateSpec {
	pod := e.withMetrics(provider, corev1.PodSpec{
		// A graceful shutdown would wait for the API server's watches. Killing etcd loses no acknowledged writes.
		TerminationGracePeriodSeconds: new(int64(3)),
		SecurityContext:               etcdSecurity(),
		InitContainers:                []corev1.Container{e.checkDataContainer(provider.Image)},
		Containers:                    []corev1.Container{e.container(quota), maintainContainer(provider.Image)},
		Volumes: []corev1.Volume{
			{Name: volumeCertificates, VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
				SecretName: e.Names.EtcdServer(), DefaultMode: new(int32(0o440)),
			}}},
			identityVolume(e.Names),
		},
	})
	template := podTemplate(e.Names, RoleEtcd, e.Pods, pod)
	stored.Inputs.Set(&template, stored.InputsRecord{CAExpiry: e.caExpiry()})
	return template
}

func etcdSecurity() *corev1.PodSecurityContext {
	return &corev1.PodSecurityContext{
		RunAsNonRoot:        new(true),
		RunAsUser:           new(int64(nonRoot)),
		RunAsGroup:          new(int64(nonRoot)),
		FSGroup:             new(int64(nonRoot)),
		FSGroupChangePolicy: new(corev1.FSGroupChangeOnRootMismatch),
		SeccompProfile:      &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
	}
}

// token returns the initial cluster token.
func (e Etcd) token() string { return e.Names.Namespace + "-" + e.Names.Cluster }

func (e Etcd) caExpiry() string { return e.CAExpiry.UTC().Format(time.RFC3339) }

// checkDataContainer allows etcd to start on an empty volume only if the cluster or the member is new.
func (e Etcd) checkDataContainer(image string) corev1.Container {
	container := helper(ContainerCheckData, image, "--data="+etcd.DataDir, "--storage="+identityPath+"/"+KeyStorage,
		"--members="+etcd.URL(e.Names.EtcdHost(), etcd.ClientPort), "--pki="+etcd.CertificatesPath,
		"--peer-url=$("+etcd.EnvPeerURL+")", "--state=$("+etcd.EnvInitialClusterState+")")
	container.Env = e.environment()
	container.SecurityContext = restricted()
	container.VolumeMounts = []corev1.VolumeMount{
		{Name: volumeData, MountPath: etcd.VolumePath},
		{Name: volumeIdentity, MountPath: identityPath, ReadOnly: true},
		certificatesMount(),
	}
	return container
}

// environment returns the per-member settings. withExistingCluster overrides the last two for members that join.
func (e Etcd) environment() []corev1.EnvVar {
	host := e.Names.EtcdMemberHost("$(" + etcd.EnvName + ")")
	return []corev1.EnvVar{
		{Name: etcd.EnvName, ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{
			APIVersion: "v1", FieldPath: "metadata.name",
		}}},
		{Name: etcd.EnvPeerURL, Value: etcd.URL(host, etcd.PeerPort)},
		{Name: etcd.EnvClientURL, Value: etcd.URL(host, etcd.ClientPort)},
		{Name: etcd.EnvInitialCluster, Value: singleMemberCluster},
		{Name: etcd.EnvInitialClusterState, Value: "new"},
	}
}

// maintainContainer returns the sidecar that defragments the database and reports its usage.
func maintainContainer(image string) corev1.Container {
	maintain := sidecar("maintain", image, "--endpoint="+etcd.URL("127.0.0.1", etcd.ClientPort),
		"--pki="+etcd.CertificatesPath, fmt.Sprintf("--listen=:%d", etcd.MaintenancePort))
	maintain.SecurityContext = restricted()
	maintain.Ports = []corev1.ContainerPort{containerPort("maintenance", etcd.MaintenancePort)}
	maintain.VolumeMounts = []corev1.VolumeMount{certificatesMount()}
	return maintain
}

func certificatesMount() corev1.VolumeMount {
	return corev1.VolumeMount{Name: volumeCertificates, MountPath: etcd.CertificatesPath, ReadOnly: true}
}

func (e Etcd) container(quota int64) corev1.Container {
	image, _ := e.Image() // The caller reports an invalid image in a condition.
	start := etcd.Config{Token: e.token(), Quota: quota}
	return corev1.Container{
		Name:    ContainerEtcd,
		Image:   image,
		Command: []string{"etcd"},
		Args:    start.Flags(),
		Env:     e.environment(),
		Ports: []corev1.ContainerPort{
			containerPort("client", etcd.ClientPort),
			containerPort("peer", etcd.PeerPort),
			containerPort("metrics", etcd.MetricsPort),
		},
		Resources: etcdResources(e.Settings),
		// A large database takes minutes to load, and etcd does not respond during defragmentation.
		StartupProbe:             probe("/livez", etcd.MetricsPort, 1, 300),
		LivenessProbe:            probe("/livez", etcd.MetricsPort, 10, 18),
		ReadinessProbe:           probe("/readyz", etcd.MetricsPort, 2, 3),
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
		SecurityContext:          restricted(),
		// Give the maintain sidecar time to transfer leadership, and the Service time to remove this endpoint.
		Lifecycle: &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Sleep: &corev1.SleepAction{Seconds: 1}}},
		VolumeMounts: []corev1.VolumeMount{
			{Name: volumeData, MountPath: etcd.VolumePath},
			certificatesMount(),
		},
	}
}
