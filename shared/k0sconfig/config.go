// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"
)

// Config is an effective k0s configuration in its two parts. Both are complete
// ClusterConfig documents in plain JSON types.
type Config struct {
	// NodeLocal is the k0s.yaml of every controller. Store it in a Secret, because kine's data source may contain
	// credentials. A change requires restarting the controllers.
	NodeLocal map[string]any
	// ClusterWide is the object kube-system/k0s in the workload cluster, ready for
	// server-side apply. Changing it restarts nothing.
	ClusterWide map[string]any
	// Ports are the ports on which k0s listens with this configuration.
	Ports Ports
}

// ForFirstController returns the configuration with the worker profiles added to NodeLocal. k0s reads the kubelet
// settings once at startup, before ClusterWide can be applied to a new cluster.
func (c Config) ForFirstController() Config {
	profiles, found := lookup(c.ClusterWide, workerProfiles())
	if found {
		c.NodeLocal = runtime.DeepCopyJSON(c.NodeLocal)
		put(c.NodeLocal, workerProfiles(), profiles)
	}
	return c
}

func workerProfiles() path { return at("spec.workerProfiles") }

// Effective merges the user's ClusterConfig document, which may be nil, with the inputs. It does not modify the
// document. All invalid settings are returned together as [ConfigErrors].
func Effective(user map[string]any, inputs Inputs) (Config, error) {
	if inputs.Version.IsZero() {
		return Config{}, errors.New("computing k0s configuration: the k0s version is not known")
	}
	document, err := copyOf(user)
	if err != nil {
		return Config{}, fmt.Errorf("computing k0s configuration: %w", err)
	}
	if problems := problemsOf(document, inputs); len(problems) > 0 {
		return Config{}, ConfigErrors(problems)
	}
	ports := listenPorts(inputs, userPorts(document))
	merged := merge(document, inputs, ports)
	if problems := rangeProblems(merged, inputs); len(problems) > 0 {
		return Config{}, ConfigErrors(sortByPath(problems))
	}
	putNodeMasks(merged, merged)
	trackRawArgs(merged)
	return Config{
		NodeLocal:   withUnknownSections(nodeLocal(merged), merged, inputs.Version),
		ClusterWide: clusterWide(runtime.DeepCopyJSON(merged)),
		Ports:       ports,
	}, nil
}

// maxProblems limits the size of an error.
const maxProblems = 50

func problemsOf(document map[string]any, inputs Inputs) []Problem {
	var problems []Problem
	for _, check := range checks() {
		problems = append(problems, check(document, inputs)...)
	}
	problems = slices.CompactFunc(sortByPath(problems), func(a, b Problem) bool { return a.Path == b.Path })
	return problems[:min(len(problems), maxProblems)]
}

// merge sets the provider-managed values in a validated document.
func merge(document map[string]any, inputs Inputs, ports Ports) map[string]any {
	if document == nil {
		document = map[string]any{}
	}
	for _, value := range managedValues(inputs, ports) {
		put(document, value.field, value.value)
	}
	if sans := mergedSANs(document, inputs); len(sans) > 0 {
		put(document, at("spec.api.sans"), sans)
	}
	return document
}

// mergedSANs returns the sorted union of the user's and the provider's SANs.
func mergedSANs(document map[string]any, inputs Inputs) []any {
	sans := slices.DeleteFunc(slices.Clone(inputs.SANs), func(san string) bool { return san == "" })
	for _, san := range lookupAs[[]any](document, at("spec.api.sans")) {
		if text, isText := san.(string); isText {
			sans = append(sans, text)
		}
	}
	slices.Sort(sans)
	return anyList(slices.Compact(sans))
}

// NodeLocalYAML returns the content of k0s.yaml.
func (c Config) NodeLocalYAML() ([]byte, error) { return toYAML(c.NodeLocal) }

// StaticYAML returns a k0s.yaml with both parts, for controllers that run without dynamic configuration.
func (c Config) StaticYAML() ([]byte, error) {
	document := runtime.DeepCopyJSON(c.ClusterWide)
	for _, field := range fileOnlyFields() {
		if value, found := lookup(c.NodeLocal, at(field)); found {
			put(document, at(field), value)
		}
	}
	return toYAML(document)
}

// ClusterWideYAML returns the ClusterConfig object as YAML.
func (c Config) ClusterWideYAML() ([]byte, error) { return toYAML(c.ClusterWide) }

func toYAML(document map[string]any) ([]byte, error) {
	written, err := yaml.Marshal(document)
	if err != nil {
		return nil, fmt.Errorf("writing k0s configuration: %w", err)
	}
	return written, nil
}
