// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

// How much garbage, in percent of what they use, programs keep before they collect it; Go's own default is 100. An idle
// control plane takes a third less memory with these, and is a tenth slower where it is short of CPU.
const (
	// garbage is for what clients wait for: the API server, etcd or kine, and konnectivity.
	garbage = "21"
	// backgroundGarbage is for k0s, the scheduler and the controller manager, which work at a limited rate.
	backgroundGarbage = "12"
)

// componentGroup is the only group of the components that k0s starts. In the official image each component has its own user,
// so keys, sockets and volumes are shared through this group.
const componentGroup = 0

// thrift keeps no samples for heap profiles, which nobody can fetch.
const thrift = "memprofilerate=0"

// podTemplate puts what the user says about where and how pods run around the containers of a role. Labels of ours win:
// they are selectors.
func podTemplate(
	names Names,
	role Role,
	settings controlplanev1.PodSettings,
	spec corev1.PodSpec,
) corev1.PodTemplateSpec {
	labels := maps.Clone(settings.PodMetadata.Labels)
	if labels == nil {
		labels = map[string]string{}
	}
	maps.Copy(labels, names.Selector(role))
	for i := range spec.Containers {
		spec.Containers[i].Env = withDefault(withDefault(spec.Containers[i].Env, "GOGC", garbage), "GODEBUG", thrift)
	}
	spec.AutomountServiceAccountToken, spec.EnableServiceLinks = new(false), new(false)
	spec.NodeSelector, spec.Affinity, spec.Tolerations = settings.NodeSelector, settings.Affinity, settings.Tolerations
	spec.TopologySpreadConstraints = settings.TopologySpreadConstraints
	if len(spec.TopologySpreadConstraints) == 0 {
		spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{
			spreadOver(corev1.LabelHostname, names.Selector(role)), spreadOver(corev1.LabelTopologyZone, names.Selector(role)),
		}
	}
	spec.PriorityClassName, spec.ImagePullSecrets = settings.PriorityClassName, settings.ImagePullSecrets
	// Kubernetes keeps the name twice, so one that was set is not forgotten by leaving it out.
	spec.ServiceAccountName = cmp.Or(settings.ServiceAccount, "default")
	template := corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: labels, Annotations: settings.PodMetadata.Annotations}, Spec: spec,
	}
	patched, err := (&patcher{patches: settings.Patches}).template(role, template)
	if err != nil {
		return template // CheckPatches tells, and then nothing is rolled out.
	}
	return patched
}

// k0sEnv adds our GOGC to the operator's variables, unless they have one. k0s hands a variable to all that it runs, and one that
// begins with the name of a component to that alone.
func k0sEnv(env []corev1.EnvVar) []corev1.EnvVar {
	if isSet(env, "GOGC") {
		return env
	}
	env = withDefault(env, "GOGC", backgroundGarbage)
	for _, component := range []string{"KUBE-APISERVER", "KINE", "KONNECTIVITY"} {
		env = withDefault(env, component+"_GOGC", garbage)
	}
	return env
}

func isSet(env []corev1.EnvVar, name string) bool {
	return slices.ContainsFunc(env, func(variable corev1.EnvVar) bool { return variable.Name == name })
}

// withDefault adds a variable that the operator has not set: one that is there twice cannot be applied.
func withDefault(env []corev1.EnvVar, name, value string) []corev1.EnvVar {
	if isSet(env, name) {
		return env
	}
	return append(slices.Clone(env), corev1.EnvVar{Name: name, Value: value})
}

func spreadOver(topology string, selector map[string]string) corev1.TopologySpreadConstraint {
	return corev1.TopologySpreadConstraint{
		MaxSkew: 1, TopologyKey: topology, WhenUnsatisfiable: corev1.ScheduleAnyway,
		LabelSelector: &metav1.LabelSelector{MatchLabels: selector},
	}
}

// helper is a container that runs a subcommand of this provider. The files that it reads belong to root. It has limits,
// because some namespaces ask that of every container.
func helper(command, image string, args ...string) corev1.Container {
	return corev1.Container{
		Name:    command,
		Image:   image,
		Command: []string{"/manager", command},
		Args:    args,
		Resources: corev1.ResourceRequirements{
			Requests: resources("10m", "32Mi"),
			Limits:   resources("1", "128Mi"),
		},
		SecurityContext:          rootWith(),
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
	}
}

// sidecar is a helper that every control plane has all the time, and that is a small program for that reason.
func sidecar(command, image string, args ...string) corev1.Container {
	container := helper(command, image, args...)
	container.Command = []string{"/sidecar", command}
	return container
}

// rootWith lets a container run as root with some capabilities and nothing else.
func rootWith(capabilities ...corev1.Capability) *corev1.SecurityContext {
	security := restricted()
	security.RunAsUser, security.RunAsNonRoot = new(int64(0)), new(false)
	security.RunAsGroup = new(int64(componentGroup))
	security.Capabilities.Add = capabilities
	return security
}

// restricted is what the restricted Pod Security Standard asks of a container.
func restricted() *corev1.SecurityContext {
	return &corev1.SecurityContext{
		AllowPrivilegeEscalation: new(false),
		ReadOnlyRootFilesystem:   new(true),
		Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
	}
}

func identityVolume(names Names) corev1.Volume {
	return corev1.Volume{Name: volumeIdentity, VolumeSource: corev1.VolumeSource{
		Secret: &corev1.SecretVolumeSource{SecretName: names.Identity(), DefaultMode: new(int32(0o444))},
	}}
}

func emptyDir(name string, medium corev1.StorageMedium) corev1.Volume {
	return corev1.Volume{
		Name: name, VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{Medium: medium}},
	}
}

func containerPort(name string, port int) corev1.ContainerPort {
	number := int32(port) //nolint:gosec // A port: k0sconfig has checked its range.
	return corev1.ContainerPort{Name: name, ContainerPort: number, Protocol: corev1.ProtocolTCP}
}

func probe(path string, port, period, failures int32) *corev1.Probe {
	return &corev1.Probe{
		ProbeHandler: corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{
			Path: path, Port: intstr.FromInt32(port), Scheme: corev1.URISchemeHTTP,
		}},
		PeriodSeconds:    period,
		TimeoutSeconds:   5,
		FailureThreshold: failures,
	}
}

// resourcesOr are the user's, or requests of ours where the user asks for nothing.
func resourcesOr(wanted corev1.ResourceRequirements, cpu, memory string) corev1.ResourceRequirements {
	if len(wanted.Requests) > 0 || len(wanted.Limits) > 0 {
		return wanted
	}
	return corev1.ResourceRequirements{Requests: resources(cpu, memory)}
}

// withEphemeralStorage requests disk space for the components that k0s unpacks into every pod (about 300 MB) and for its logs,
// unless the user specifies a request or a limit.
func withEphemeralStorage(requirements corev1.ResourceRequirements) corev1.ResourceRequirements {
	const name = corev1.ResourceEphemeralStorage
	if _, limited := requirements.Limits[name]; limited {
		return requirements
	}
	requests := corev1.ResourceList{name: resource.MustParse("512Mi")}
	maps.Copy(requests, requirements.Requests)
	requirements.Requests = requests
	return requirements
}

func resources(cpu, memory string) corev1.ResourceList {
	return corev1.ResourceList{
		corev1.ResourceCPU: resource.MustParse(cpu), corev1.ResourceMemory: resource.MustParse(memory),
	}
}
