// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

const (
	configFile = "k0s.yaml"
	// hostedDir is the data directory of k0s in a pod.
	hostedDir = "/var/lib/k0s"
)

// invocation contains the arguments, environment and files with which k0s runs.
type invocation struct {
	// args excludes the program name. env contains NAME=value pairs.
	args, env []string
	// files contains k0s.yaml and the files that it references, by path relative to the data directory.
	files map[string][]byte
}

// filesSecretName returns the name of the Secret that contains a control plane pod's configuration files.
func filesSecretName(pod corev1.Pod) string {
	for _, volume := range pod.Spec.Volumes {
		if volume.Name == "files" && volume.Secret != nil {
			return volume.Secret.SecretName
		}
	}
	return ""
}

func invocationOf(files map[string][]byte, pod corev1.Pod) (invocation, error) {
	index := slices.IndexFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == "k0s" })
	if index < 0 {
		return invocation{}, errors.New("the control plane has no container called k0s")
	}
	container := pod.Spec.Containers[index]
	commandLine := slices.Concat(container.Command, container.Args)
	if len(commandLine) < 2 || commandLine[0] != "k0s" || len(files[configFile]) == 0 {
		return invocation{}, fmt.Errorf(
			"the control plane does not run k0s with %s; its command is %q",
			configFile,
			commandLine,
		)
	}
	inv := invocation{args: commandLine[1:], files: files}
	for _, variable := range container.Env {
		if variable.ValueFrom == nil {
			inv.env = append(inv.env, variable.Name+"="+variable.Value)
		}
	}
	return inv, nil
}

// standalone adapts the invocation to run outside a pod, with the given data directory and address and a k0s-managed etcd.
func (inv invocation) standalone(dir, address string) (invocation, error) {
	var config map[string]any
	if err := yaml.Unmarshal(inv.files[configFile], &config); err != nil {
		return invocation{}, fmt.Errorf("reading the hosted configuration: %w", err)
	}
	spec, ok := config["spec"].(map[string]any)
	if !ok {
		return invocation{}, errors.New("reading the hosted configuration: no spec")
	}
	endpoint, err := endpointOf(spec)
	if err != nil {
		return invocation{}, err
	}
	spec["storage"] = map[string]any{"type": "etcd"}
	// The egress selector points to a sidecar, which standalone k0s does not have.
	unstructured.RemoveNestedField(spec, "api", "extraArgs", "egress-selector-config-file")
	// Standalone k0s generates its own CA.
	unstructured.RemoveNestedField(spec, "api", "extraArgs", "client-ca-file")
	replacer := strings.NewReplacer(hostedDir+"/", dir+"/", endpoint, address)
	content, err := yaml.Marshal(replace(config, replacer))
	if err != nil {
		return invocation{}, fmt.Errorf("writing the configuration: %w", err)
	}
	result := invocation{env: inv.env, files: map[string][]byte{}}
	for _, argument := range inv.args {
		result.args = append(result.args, replacer.Replace(argument))
	}
	result.args = append(result.args, "--data-dir="+dir)
	for name, file := range inv.files {
		// Copy only the files that the configuration or a flag references.
		if strings.Contains(string(content)+strings.Join(result.args, " "), filepath.Join(dir, name)) {
			result.files[name] = file
		}
	}
	result.files[configFile] = content
	return result, nil
}

// endpointOf returns the host of spec.api.externalAddress.
func endpointOf(spec map[string]any) (string, error) {
	api, _ := spec["api"].(map[string]any)
	endpoint, _ := api["externalAddress"].(string)
	if host, _, err := net.SplitHostPort(endpoint); err == nil {
		endpoint = host
	}
	if endpoint == "" {
		return "", errors.New("reading the hosted configuration: no spec.api.externalAddress")
	}
	return endpoint, nil
}

// replace applies replacer to every string value in a decoded document.
func replace(value any, replacer *strings.Replacer) any {
	switch value := value.(type) {
	case string:
		return replacer.Replace(value)
	case []any:
		for i := range value {
			value[i] = replace(value[i], replacer)
		}
	case map[string]any:
		for key := range value {
			value[key] = replace(value[key], replacer)
		}
	}
	return value
}
