// SPDX-License-Identifier: Apache-2.0

package k0scontract

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"
)

// Names that the control plane's golden files use.
const (
	containerK0s    = "k0s"
	objectsFile     = "want.yaml"
	configFile      = "k0s.yaml"
	clusterWideFile = "cluster-wide.yaml"
)

// Hosted is the part of a hosted control plane that affects k0s.
type Hosted struct {
	// Pod is the template of the pods that run k0s.
	Pod corev1.PodSpec
	// Name is the name of the Deployment.
	Name string
	// Config holds k0s.yaml and cluster-wide.yaml.
	Config map[string]string
}

// LoadHosted reads the golden files of one control plane. It returns nil if they contain no k0s container.
func LoadHosted(dir string) (*Hosted, error) {
	data, err := os.ReadFile(filepath.Join(dir, objectsFile))
	if err != nil {
		return nil, fmt.Errorf("reading objects: %w", err)
	}
	hosted, err := ParseHosted(data)
	if err != nil || hosted == nil {
		return nil, err
	}
	hosted.Config = map[string]string{}
	for _, name := range []string{configFile, clusterWideFile} {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, fmt.Errorf("reading configuration: %w", err)
		}
		hosted.Config[name] = string(content)
	}
	return hosted, nil
}

// ParseHosted finds the k0s Deployment in a YAML stream. It returns nil if there is none.
func ParseHosted(data []byte) (*Hosted, error) {
	decoder := utilyaml.NewYAMLOrJSONDecoder(bytes.NewReader(data), 4096)
	for {
		var document map[string]any
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return nil, nil //nolint:nilnil // Not every file has a k0s Deployment.
		}
		if err != nil {
			return nil, fmt.Errorf("reading objects: %w", err)
		}
		if document["kind"] != "Deployment" {
			continue
		}
		var deployment appsv1.Deployment
		if err := decodeInto(document, &deployment); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(deployment.Spec.Template.Spec.Containers, isK0s) {
			return &Hosted{Pod: deployment.Spec.Template.Spec, Name: deployment.Name}, nil
		}
	}
}

func decodeInto(document map[string]any, object any) error {
	data, err := yaml.Marshal(document)
	if err != nil {
		return fmt.Errorf("encoding object: %w", err)
	}
	if err := yaml.UnmarshalStrict(data, object); err != nil {
		return fmt.Errorf("reading object: %w", err)
	}
	return nil
}

func isK0s(container corev1.Container) bool { return container.Name == containerK0s }

func (h *Hosted) container() corev1.Container {
	return h.Pod.Containers[slices.IndexFunc(h.Pod.Containers, isK0s)]
}

// Minor returns the k0s minor version in the image tag, for example "v1.36".
func (h *Hosted) Minor() string {
	container := h.container()
	_, tag, _ := strings.Cut(filepath.Base(container.Image), ":")
	parts := strings.SplitN(tag, ".", 3)
	return strings.Join(parts[:min(2, len(parts))], ".")
}

// Arguments returns the k0s command line without the program name.
func (h *Hosted) Arguments() []string {
	container := h.container()
	words := slices.Concat(container.Command, container.Args)
	return words[min(1, len(words)):]
}

// Files returns the files provided to k0s, relative to its data directory.
func (h *Hosted) Files() []string {
	var files []string
	for _, volume := range h.Pod.Volumes {
		if volume.Secret == nil {
			continue
		}
		for _, item := range volume.Secret.Items {
			files = append(files, item.Path)
		}
	}
	return files
}

// Assumptions returns the k0s features that the pod template depends on.
func (h *Hosted) Assumptions() []Assumption {
	container := h.container()
	command, flags := splitCommand(h.Arguments())
	assumptions := []Assumption{{KindCommand, command}}
	for _, flag := range flags {
		assumptions = append(assumptions, Assumption{KindFlag, command + " " + flagName(flag)})
		assumptions = append(assumptions, componentAssumptions(flag)...)
	}
	for _, path := range h.Files() {
		assumptions = append(assumptions, Assumption{KindFile, path})
	}
	for _, port := range container.Ports {
		assumptions = append(assumptions, Assumption{KindPort, port.Name})
	}
	return slices.Concat(assumptions, probeAssumptions(container), securityAssumptions(container))
}

func probeAssumptions(container corev1.Container) []Assumption {
	var assumptions []Assumption
	for _, probe := range []*corev1.Probe{container.StartupProbe, container.LivenessProbe, container.ReadinessProbe} {
		switch {
		case probe == nil:
		case probe.HTTPGet != nil:
			assumptions = append(assumptions, Assumption{KindProbe, probe.HTTPGet.Path})
		case probe.TCPSocket != nil:
			assumptions = append(assumptions, Assumption{KindProbe, "tcp"})
		default:
			assumptions = append(assumptions, Assumption{KindProbe, "other"})
		}
	}
	return assumptions
}

func securityAssumptions(container corev1.Container) []Assumption {
	security := container.SecurityContext
	if security == nil {
		return []Assumption{{KindSandbox, "none"}}
	}
	var assumptions []Assumption
	if security.Capabilities != nil {
		for _, capability := range security.Capabilities.Add {
			assumptions = append(assumptions, Assumption{KindCapability, string(capability)})
		}
	}
	if security.ReadOnlyRootFilesystem != nil && *security.ReadOnlyRootFilesystem {
		assumptions = append(assumptions, Assumption{KindSandbox, "read-only root file system"})
	}
	if security.AllowPrivilegeEscalation != nil && !*security.AllowPrivilegeEscalation {
		assumptions = append(assumptions, Assumption{KindSandbox, "no new privileges"})
	}
	for _, mount := range container.VolumeMounts {
		if !strings.HasPrefix(mount.Name, "mount-") && !strings.HasPrefix(mount.Name, "manifest-") { // Skip user mounts.
			assumptions = append(assumptions, Assumption{KindSandbox, "writable " + mount.MountPath})
		}
	}
	return assumptions
}

// ConfigAssumptions returns one assumption for each key in a k0s configuration.
func ConfigAssumptions(kind Kind, data []byte) ([]Assumption, error) {
	var document struct {
		Spec map[string]any `json:"spec"`
	}
	if err := yaml.Unmarshal(data, &document); err != nil {
		return nil, fmt.Errorf("reading configuration: %w", err)
	}
	var assumptions []Assumption
	for _, key := range leaves("", document.Spec) {
		assumptions = append(assumptions, Assumption{kind, key})
	}
	return assumptions, nil
}

// leaves returns the dotted paths of all values. Lists and extraArgs count as single values because users choose their
// content. The exception is etcd's extraArgs, some of which the providers set.
func leaves(prefix string, object map[string]any) []string {
	var paths []string
	for _, key := range slices.Sorted(maps.Keys(object)) {
		below, isObject := object[key].(map[string]any)
		if !isObject || key == "extraArgs" && prefix != "storage.etcd." {
			paths = append(paths, prefix+key)
			continue
		}
		paths = append(paths, leaves(prefix+key+".", below)...)
	}
	return paths
}
