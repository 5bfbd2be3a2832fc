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
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/patches"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
)

// componentGroup is the only group of the components that k0s starts. In the official image each component has its own user,
// so keys, sockets and volumes are shared through this group.
const componentGroup = 0

// disableHeapProfile is the GODEBUG setting that turns off heap sampling. The profiles are not exposed anyway.
const disableHeapProfile = "memprofilerate=0"

// podTemplate applies the user's pod settings and patches to spec. The provider's labels take precedence because selectors
// depend on them.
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
		container := &spec.Containers[i]
		if gcEnv(*container) == nil {
			container.Env = withDefault(container.Env, "GOGC", helperGOGC)
		}
		container.Env = withDefault(container.Env, "GODEBUG", disableHeapProfile)
	}
	steps.BindToNamespace(names.Namespace, &spec)
	spec.AutomountServiceAccountToken, spec.EnableServiceLinks = new(false), new(false)
	rules := placement{role: role, labels: labels}
	spec.NodeSelector, spec.Tolerations = settings.NodeSelector, settings.Tolerations
	spec.Affinity = rules.affinity(settings.Affinity)
	spec.TopologySpreadConstraints = rules.spread(names, settings.TopologySpreadConstraints)
	spec.PriorityClassName, spec.ImagePullSecrets = settings.PriorityClassName, settings.ImagePullSecrets
	// Always set the name. If it were omitted, the API server would restore it from the deprecated serviceAccount field.
	spec.ServiceAccountName = cmp.Or(settings.ServiceAccount, "default")
	template := corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: labels, Annotations: settings.PodMetadata.Annotations}, Spec: spec,
	}
	// NewDraft reports an error, which blocks the rollout.
	if patched, err := patchWorkload(patches.New(settings.Patches), role, template); err == nil {
		template = patched.Spec.Template
	}
	for i := range template.Spec.Containers { // After the patches, which can change resources and variables.
		setGCDefaults(&template.Spec.Containers[i])
	}
	bypassProxy(&template.Spec, internalHosts(names))
	return template
}

func isSet(env []corev1.EnvVar, name string) bool {
	return slices.ContainsFunc(env, func(variable corev1.EnvVar) bool { return variable.Name == name })
}

// withDefault adds a variable unless it is already set. Server-side apply rejects duplicate names.
func withDefault(env []corev1.EnvVar, name, value string) []corev1.EnvVar {
	if isSet(env, name) {
		return env
	}
	return append(slices.Clone(env), corev1.EnvVar{Name: name, Value: value})
}

// helper returns a container that runs a subcommand of the manager binary. It runs as root to read root-owned files, and
// has limits because a ResourceQuota may require them.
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

// sidecar is like helper but runs the sidecar binary, which uses less memory.
func sidecar(command, image string, args ...string) corev1.Container {
	container := helper(command, image, args...)
	container.Command = []string{"/sidecar", command}
	return container
}

// rootWith returns a security context for root with only the given capabilities.
func rootWith(capabilities ...corev1.Capability) *corev1.SecurityContext {
	security := restricted()
	security.RunAsUser, security.RunAsNonRoot = new(int64(0)), new(false)
	security.RunAsGroup = new(int64(componentGroup))
	security.Capabilities.Add = capabilities
	return security
}

// restricted returns the container settings for the restricted Pod Security Standard, with a read-only root file system.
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
	number := int32(port) //nolint:gosec // k0sconfig has validated the port range.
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

// resourcesOr returns the user's requirements if any are set, and the given default requests otherwise.
func resourcesOr(user corev1.ResourceRequirements, cpu, memory string) corev1.ResourceRequirements {
	if len(user.Requests) > 0 || len(user.Limits) > 0 {
		return user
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

func containerOf(containers []corev1.Container, name string) corev1.Container {
	for i := range containers {
		if containers[i].Name == name {
			return *containers[i].DeepCopy()
		}
	}
	return corev1.Container{Name: name}
}
