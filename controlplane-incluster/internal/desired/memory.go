// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// The measurements behind these values are in docs/performance.md.
const (
	// minGOGC and maxGOGC bound the GOGC of processes that serve requests. Lower values cost too much CPU under load, and
	// higher values save almost none.
	minGOGC, maxGOGC = 50, 200
	// helperGOGC is for the provider's own containers, which allocate little.
	helperGOGC = "25"

	// k0sBaseMiB and etcdBaseMiB are the memory requests above which GOGC grows in proportion to the request.
	k0sBaseMiB, etcdBaseMiB = 1024, 256

	// apiServerShare is the API server's part of the memory limit. The other components use the remainder.
	apiServerShare = 0.6
	// etcdShare leaves part of the memory limit for the memory-mapped database.
	etcdShare = 0.75

	mebibyte = 1 << 20
)

// setGCDefaults adds [gcEnv] to a container. A GOGC or GOMEMLIMIT from the user also replaces the defaults for individual
// components.
func setGCDefaults(container *corev1.Container) {
	user := container.Env
	for _, variable := range gcEnv(*container) {
		if _, general, _ := strings.Cut(variable.Name, "_"); !isSet(user, general) {
			container.Env = withDefault(container.Env, variable.Name, variable.Value)
		}
	}
}

// gcEnv returns the garbage collector settings for the resources of a k0s or etcd container, and nil for other containers.
// k0s passes its environment to all components, and a variable with a component's prefix only to that component.
func gcEnv(container corev1.Container) []corev1.EnvVar {
	switch container.Name {
	case ContainerK0s:
		serving := scaledGOGC(container.Resources, k0sBaseMiB)
		return append([]corev1.EnvVar{
			{Name: "GOGC", Value: strconv.Itoa(serving / 2)}, // The controllers are rate limited and use far less CPU.
			{Name: "KUBE-APISERVER_GOGC", Value: strconv.Itoa(serving)},
			{Name: "KINE_GOGC", Value: strconv.Itoa(serving)},
			{Name: "KONNECTIVITY_GOGC", Value: strconv.Itoa(serving)},
		}, softLimit("KUBE-APISERVER_GOMEMLIMIT", container.Resources, apiServerShare)...)
	case ContainerEtcd:
		return append([]corev1.EnvVar{{Name: "GOGC", Value: strconv.Itoa(scaledGOGC(container.Resources, etcdBaseMiB))}},
			softLimit("GOMEMLIMIT", container.Resources, etcdShare)...)
	default:
		return nil
	}
}

// scaledGOGC depends on the request because only requested memory is reserved on the node.
func scaledGOGC(requirements corev1.ResourceRequirements, baseMiB float64) int {
	request, set := requirements.Requests[corev1.ResourceMemory]
	if !set {
		request = *requirements.Limits.Memory() // Kubernetes defaults the request to the limit.
	}
	return int(min(max(minGOGC*request.AsApproximateFloat64()/mebibyte/baseMiB, minGOGC), maxGOGC))
}

// softLimit returns a GOMEMLIMIT variable if the container has a memory limit. It is never derived from the request: a
// process that outgrows its GOMEMLIMIT collects garbage continuously, even if the node has free memory.
func softLimit(name string, requirements corev1.ResourceRequirements, share float64) []corev1.EnvVar {
	limit := requirements.Limits.Memory().AsApproximateFloat64() / mebibyte
	if limit <= 0 {
		return nil
	}
	return []corev1.EnvVar{{Name: name, Value: fmt.Sprintf("%.0fMiB", limit*share)}}
}
