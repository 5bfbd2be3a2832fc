// SPDX-License-Identifier: Apache-2.0

package patches

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"
)

const (
	k0sContainer  = "k0s"
	etcdContainer = "etcd"
	// upstreamK0sContainer is the name of the k0s container in k0sproject's k0smotron.
	upstreamK0sContainer = "controller"
)

// translateContainers rewrites the container names of k0sproject's k0smotron in the JSON content of a patch.
func (p *Patcher) translateContainers(index int, pods Pods, pod corev1.PodSpec, content []byte) ([]byte, error) {
	var document any
	if err := json.Unmarshal(content, &document); err != nil {
		return nil, err
	}
	operations, _ := document.([]any)
	for _, entry := range operations {
		operation, _ := entry.(map[string]any)
		if operation["path"] == "/spec/template/spec/containers/0/name" && operation["value"] == upstreamK0sContainer {
			operation["value"] = k0sContainer
		}
	}
	object, _ := document.(map[string]any)
	nested, _, _ := unstructured.NestedFieldNoCopy(object, "spec", "template", "spec")
	spec, _ := nested.(map[string]any)
	for _, field := range []string{"initContainers", "containers"} {
		entries, _ := spec[field].([]any)
		if len(entries) == 0 {
			continue
		}
		entries = slices.DeleteFunc(entries, func(entry any) bool { return !p.translateContainer(index, pods, pod, entry) })
		if spec[field] = entries; len(entries) == 0 {
			delete(spec, field)
		}
	}
	return json.Marshal(document)
}

// translateContainer renames one container of a patch and reports whether the container applies to the pod.
func (p *Patcher) translateContainer(index int, pods Pods, pod corev1.PodSpec, entry any) bool {
	container, _ := entry.(map[string]any)
	name, _ := container["name"].(string)
	if slices.Contains(containerNames(pod), name) {
		return true
	}
	switch name {
	case upstreamK0sContainer, k0sContainer, etcdContainer:
		if name == upstreamK0sContainer && pods == K0sPods {
			container["name"] = k0sContainer
			return true
		}
		// A patch without a component also applies to the other pod, which has this container.
		return p.patches[index].Target.Component != ""
	case "certs-init", "dns-check", "init", "monitoring-agent", "monitoring-proxy":
		if container["image"] != nil && (container["command"] != nil || container["args"] != nil) {
			return true // A complete definition is the user's own container.
		}
		p.warn(index, "has no effect on container %q, which exists only in k0sproject's k0smotron; remove or rename it", name)
		return false
	}
	return true
}

func allContainers(pod corev1.PodSpec) []corev1.Container {
	return slices.Concat(pod.InitContainers, pod.Containers)
}

func containerNames(pod corev1.PodSpec) []string {
	var names []string
	for _, container := range allContainers(pod) {
		names = append(names, container.Name)
	}
	return names
}

// checkContainers rejects patches that remove a container, or that add one without an image or with a duplicate name.
func checkContainers(original, patched corev1.PodSpec) error {
	required, remaining := containerNames(original), containerNames(patched)
	for _, name := range required {
		if !slices.Contains(remaining, name) {
			return fmt.Errorf("spec.patches remove the required container %s; use a patch of type strategic", name)
		}
	}
	for i, container := range allContainers(patched) {
		if slices.Index(remaining, container.Name) != i {
			return fmt.Errorf("spec.patches add a second container named %q; choose another name", container.Name)
		}
		if container.Image == "" && !slices.Contains(required, container.Name) {
			return fmt.Errorf("spec.patches add container %q without an image; set an image, or check target.component "+
				"and use one of the existing containers: %s", container.Name, strings.Join(required, ", "))
		}
	}
	return nil
}

// checkMounts rejects patches that mount a volume that does not exist.
func checkMounts(original, patched corev1.PodSpec) error {
	volumes := map[string]bool{}
	for _, volume := range patched.Volumes {
		volumes[volume.Name] = true
	}
	for _, container := range allContainers(original) { // Some of the provider's volumes are added after patching.
		for _, mount := range container.VolumeMounts {
			volumes[mount.Name] = true
		}
	}
	for _, container := range allContainers(patched) {
		for _, mount := range container.VolumeMounts {
			if !volumes[mount.Name] {
				return fmt.Errorf("spec.patches mount the unknown volume %q in container %s; add the volume to "+
					"spec.template.spec.volumes, or use spec.mounts", mount.Name, container.Name)
			}
		}
	}
	return nil
}
