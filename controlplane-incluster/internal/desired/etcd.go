// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// Containers of the pods of etcd.
const (
	// ContainerEtcd runs the member.
	ContainerEtcd = "etcd"
	// ContainerGuard decides whether it may start.
	ContainerCheckData = "check-data"
)

const (
	volumeCertificates = "certificates"

	// provenAnnotation names the rendering with which a member has worked.
	provenAnnotation = "k0smotron.io/etcd-known-good-template"

	// joinsAnnotation is what a member found when it was made: the list of the members that it joined.
	joinsAnnotation = "k0smotron.io/etcd-initial-cluster"

	// caExpiryAnnotation lets pods of etcd start anew when the certificate of their CA has been renewed.
	caExpiryAnnotation = "k0smotron.io/etcd-ca-expiry"

	// itself is the list of members of one that starts a cluster.
	itself = "$(" + etcd.EnvName + ")=$(" + etcd.EnvPeerURL + ")"

	// nonRoot is the user, group and volume group of etcd; the image brings none.
	nonRoot = 65532
)

// Etcd is the etcd of one control plane. It does not depend on the k0s release, so changing that never restarts it.
type Etcd struct {
	// Names are those of the control plane.
	Names Names
	// Settings are the user's.
	Settings controlplanev1.EtcdSpec
	// Pods says where and how the pods run.
	Pods controlplanev1.PodSettings
	// Members is how many members are wanted.
	Members int
	// Claim is the smallest volume as it is; nil while there is none.
	Claim *corev1.PersistentVolumeClaim
	// CAExpiry is when the certificate ends with which etcd checks its clients. It reads that once.
	CAExpiry time.Time
	// Served is the image that has served the data; empty while there is no data.
	CurrentImage string
	// Anew asks for the template of this release of the provider, whatever runs.
	ForceRollout bool
	// GivenUp tells that somebody wants a new, empty cluster in the place of one whose data are lost.
	Reinitialize bool
}

// Image is what the member runs: what the user names, or the etcd of this release. The error tells why the user's choice
// cannot follow what has served. A new minor cannot be taken back, so a release of ours that brings one changes nothing
// until somebody asks for it.
func (e Etcd) Image() (string, error) {
	if wanted := e.Settings.Image; wanted != "" {
		if err := etcd.CheckUpgrade(e.CurrentImage, wanted); err != nil {
			return e.CurrentImage, fmt.Errorf("spec.storage.etcd.image: %w", err)
		}
		return wanted, nil
	}
	if ahead := etcd.MinorsAhead(e.CurrentImage, etcd.Image); ahead == 0 || (ahead == 1 && e.ForceRollout) {
		return etcd.Image, nil
	}
	return e.CurrentImage, nil
}

// EtcdImages are the image that has served the data of a StatefulSet, and the one that it runs next.
func EtcdImages(set *appsv1.StatefulSet) (served, next string) {
	next = etcdImage(set.Spec.Template)
	if set.Status.ReadyReplicas > 0 && !EtcdRollingOut(set) {
		return next, next
	}
	return set.Annotations[contract.ServedImageAnnotation], next
}

func etcdImage(template corev1.PodTemplateSpec) string {
	for i := range template.Spec.Containers {
		if template.Spec.Containers[i].Name == ContainerEtcd {
			return template.Spec.Containers[i].Image
		}
	}
	return ""
}

// EtcdRollsOut tells whether the pod of a StatefulSet is being replaced.
func EtcdRollingOut(set *appsv1.StatefulSet) bool {
	return set.Status.ObservedGeneration > 0 && (set.Status.ObservedGeneration < set.Generation ||
		set.Status.CurrentRevision != set.Status.UpdateRevision)
}

// Service leads clients to the members that are ready. Where there is only one, it is asked in any case: only it knows whether it
// can answer.
func (e Etcd) Service() *corev1.Service {
	return &corev1.Service{
		ObjectMeta: e.Names.meta(RoleEtcd, e.Names.EtcdService()),
		Spec: corev1.ServiceSpec{
			Type:                     corev1.ServiceTypeClusterIP,
			Selector:                 e.Names.Selector(RoleEtcd),
			PublishNotReadyAddresses: e.Members <= 1,
			Ports:                    []corev1.ServicePort{etcdPort("client", etcd.ClientPort)},
		},
	}
}

// Peers gives the members their names, which they need before they can become ready.
func (e Etcd) PeerService() *corev1.Service {
	return &corev1.Service{
		ObjectMeta: e.Names.meta(RoleEtcdPeers, e.Names.EtcdPeers()),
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

// EtcdSeat is what differs between the members.
type EtcdMember struct {
	// Number tells them apart.
	Ordinal int
	// Joins lists the members of the cluster that it joins, itself included, as etcd writes them: name=URL,…. It has to be true
	// when the member starts for the first time. Afterwards, and for the one that starts the cluster, it is empty.
	InitialCluster string
	// Live is its StatefulSet; nil while there is none.
	Live *appsv1.StatefulSet
}

// StatefulSet runs one member. While it was rendered from the same settings, the live one keeps its template, whatever a newer
// release of this provider would render; the second answer tells that this is so.
func (e Etcd) StatefulSet(provider Provider, seat EtcdMember) (*appsv1.StatefulSet, bool, error) {
	live := seat.Live
	claim := e.claim(live)
	quota := etcd.Quota(e.room(claim))
	inputs, err := k0sconfig.Hash("1", []any{e.Settings.Image, e.Settings.Resources, e.Pods, quota, e.caExpiry()})
	if err != nil {
		return nil, false, fmt.Errorf("hashing the settings of etcd: %w", err)
	}
	template := e.template(provider, quota)
	rendering, err := json.Marshal(template)
	if err != nil {
		return nil, false, fmt.Errorf("writing the template of the etcd pods: %w", err)
	}
	meta := e.Names.meta(RoleEtcd, e.Names.EtcdStatefulSet(seat.Ordinal))
	meta.Annotations = map[string]string{
		contract.InputsHashAnnotation: inputs, contract.RenderingAnnotation: string(rendering),
		contract.ServedImageAnnotation: cmp.Or(e.CurrentImage, etcdImage(template)),
	}
	if live != nil && seat.InitialCluster == "" && !e.Reinitialize {
		seat.InitialCluster = live.Annotations[joinsAnnotation] // It only counts where there are no data: its pod need not start anew.
	}
	if seat.InitialCluster != "" {
		meta.Annotations[joinsAnnotation] = seat.InitialCluster
	}
	if proven := e.proven(live); proven != "" {
		meta.Annotations[provenAnnotation] = proven
	}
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
			Template:             joining(template, seat.InitialCluster),
			VolumeClaimTemplates: []corev1.PersistentVolumeClaim{claim},
		},
	}
	same := live != nil && live.Annotations[contract.InputsHashAnnotation] == inputs && !e.ForceRollout
	if !same || SameTemplate(live, set) {
		return set, false, nil
	}
	return set, true, e.KeepTemplate(live, set)
}

// proven names what a member has worked with last. With one member nothing is decided by that.
func (e Etcd) proven(live *appsv1.StatefulSet) string {
	switch {
	case live == nil || e.Members <= 1:
		return ""
	case live.Status.ReadyReplicas > 0 && !EtcdRollingOut(live):
		return shortHash([]byte(live.Annotations[contract.RenderingAnnotation]))
	default:
		return live.Annotations[provenAnnotation]
	}
}

// HasProven tells whether a member has worked with what another one is rendered with.
func HasRunTemplateOf(one, other *appsv1.StatefulSet) bool {
	return one.Annotations[provenAnnotation] == shortHash([]byte(other.Annotations[contract.RenderingAnnotation]))
}

// IsLeaving tells whether it is recorded that the member of a StatefulSet leaves etcd.
func IsLeaving(set *appsv1.StatefulSet) bool {
	return set.Annotations[contract.LeavingAnnotation] != ""
}

// StartAsRecorded starts a member as its live StatefulSet says: not at all, as the only one, or as usual.
func ApplyStartMode(live, set *appsv1.StatefulSet) {
	if live == nil {
		return
	}
	switch live.Annotations[contract.EtcdStartAnnotation] {
	case contract.EtcdStopped, contract.EtcdAbandoned:
		set.Spec.Replicas = new(int32(0))
	case contract.EtcdForceNewCluster:
		set.Spec.Template = beginning(set.Spec.Template, itself, "new") // A learner begins with what it has learned.
		for _, containers := range [][]corev1.Container{set.Spec.Template.Spec.InitContainers, set.Spec.Template.Spec.Containers} {
			for i := range containers {
				if c := &containers[i]; c.Name == ContainerCheckData || c.Name == ContainerEtcd {
					c.Env = append(c.Env, corev1.EnvVar{Name: etcd.EnvForceNewCluster, Value: "true"})
				}
			}
		}
	}
}

// StartsAlone tells whether a pod starts its member as the only one.
func ForcesNewCluster(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Env, func(e corev1.EnvVar) bool { return e.Name == etcd.EnvForceNewCluster })
	})
}

// joining lets a member join those that are listed. It is read once, while there is no data.
func joining(template corev1.PodTemplateSpec, joins string) corev1.PodTemplateSpec {
	if joins == "" {
		return template
	}
	return beginning(template, joins, "existing")
}

// beginning tells the containers of a member which cluster it begins with.
func beginning(template corev1.PodTemplateSpec, members, state string) corev1.PodTemplateSpec {
	begins := template.DeepCopy()
	for _, containers := range [][]corev1.Container{begins.Spec.InitContainers, begins.Spec.Containers} {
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
	return *begins
}

// SameTemplate tells whether a StatefulSet has the template that the live one was rendered with.
func SameTemplate(live, set *appsv1.StatefulSet) bool {
	return live.Annotations[contract.RenderingAnnotation] == "" || sameRendering(live, set)
}

// KeepTemplate gives a StatefulSet the template of a live one, which may be that of another member.
func (e Etcd) KeepTemplate(live, set *appsv1.StatefulSet) error {
	template := corev1.PodTemplateSpec{}
	for _, record := range []string{contract.InputsHashAnnotation, contract.RenderingAnnotation} {
		set.Annotations[record] = live.Annotations[record]
	}
	if err := json.Unmarshal([]byte(set.Annotations[contract.RenderingAnnotation]), &template); err != nil {
		return fmt.Errorf("reading the template of the etcd pods: %w", err)
	}
	set.Spec.Template = joining(template, set.Annotations[joinsAnnotation])
	set.Annotations[contract.ServedImageAnnotation] = cmp.Or(e.CurrentImage, etcdImage(set.Spec.Template))
	return nil
}

func (e Etcd) template(provider Provider, quota int64) corev1.PodTemplateSpec {
	template := podTemplate(e.Names, RoleEtcd, e.Pods, corev1.PodSpec{
		// Nothing acknowledged is lost without an orderly end, which takes as long as the API server's watches last.
		TerminationGracePeriodSeconds: new(int64(3)),
		SecurityContext:               etcdSecurity(),
		InitContainers:                []corev1.Container{e.guardContainer(provider.Image)},
		Containers:                    []corev1.Container{e.container(quota), maintainContainer(provider.Image)},
		Volumes: []corev1.Volume{
			{Name: volumeCertificates, VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
				SecretName: e.Names.EtcdServer(), DefaultMode: new(int32(0o440)),
			}}},
			identityVolume(e.Names),
		},
	})
	template.Annotations = maps.Clone(template.Annotations)
	metav1.SetMetaDataAnnotation(&template.ObjectMeta, caExpiryAnnotation, e.caExpiry())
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

// token tells the etcds of one network apart.
func (e Etcd) token() string { return e.Names.Namespace + "-" + e.Names.Cluster }

func (e Etcd) caExpiry() string { return e.CAExpiry.UTC().Format(time.RFC3339) }

// guardContainer lets etcd start on an empty volume only while the cluster has no data to lose, or the member is a new one.
func (e Etcd) guardContainer(image string) corev1.Container {
	guard := helper(ContainerCheckData, image, "--data="+etcd.DataDir, "--storage="+identityPath+"/"+KeyStorage,
		"--members="+etcd.URL(e.Names.EtcdHost(), etcd.ClientPort), "--pki="+etcd.CertificatesPath,
		"--peer-url=$("+etcd.EnvPeerURL+")", "--state=$("+etcd.EnvInitialClusterState+")")
	guard.Env = e.environment()
	guard.SecurityContext = restricted()
	guard.VolumeMounts = []corev1.VolumeMount{
		{Name: volumeData, MountPath: etcd.VolumePath},
		{Name: volumeIdentity, MountPath: identityPath, ReadOnly: true},
		certificatesMount(),
	}
	return guard
}

// environment is what a member is told about itself. The last two are for the one that starts the cluster: see joining.
func (e Etcd) environment() []corev1.EnvVar {
	host := e.Names.EtcdMemberHost("$(" + etcd.EnvName + ")")
	return []corev1.EnvVar{
		{Name: etcd.EnvName, ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{
			APIVersion: "v1", FieldPath: "metadata.name",
		}}},
		{Name: etcd.EnvPeerURL, Value: etcd.URL(host, etcd.PeerPort)},
		{Name: etcd.EnvClientURL, Value: etcd.URL(host, etcd.ClientPort)},
		{Name: etcd.EnvInitialCluster, Value: itself},
		{Name: etcd.EnvInitialClusterState, Value: "new"},
	}
}

// maintainContainer defragments the database, and tells how full it is.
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
	image, _ := e.Image() // What is wrong with a choice is told where it is decided.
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
		Resources: resourcesOr(e.Settings.Resources, "100m", "128Mi"),
		// A big database is read for minutes at a start, and stands still while it is defragmented.
		StartupProbe:             probe("/livez", etcd.MetricsPort, 1, 300),
		LivenessProbe:            probe("/livez", etcd.MetricsPort, 10, 18),
		ReadinessProbe:           probe("/readyz", etcd.MetricsPort, 2, 3),
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
		SecurityContext:          restricted(),
		// Meanwhile the container "maintain" lets another member lead, and the Service stops to send clients here.
		Lifecycle: &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Sleep: &corev1.SleepAction{Seconds: 1}}},
		VolumeMounts: []corev1.VolumeMount{
			{Name: volumeData, MountPath: etcd.VolumePath},
			certificatesMount(),
		},
	}
}
