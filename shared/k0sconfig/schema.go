// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

const (
	apiVersion = "k0s.k0sproject.io/v1beta1"
	kind       = "ClusterConfig"
	name       = "k0s"
	namespace  = "kube-system"
)

// objectFields returns the fields that this package reads as objects. k0s validates the types of other fields.
func objectFields() []string {
	fields := []string{
		"metadata", "spec", "spec.storage", "spec.storage.etcd.externalCluster", "spec.network", "spec.network.dualStack",
		"spec.network.calico", "spec.network.nodeLocalLoadBalancing", "spec.konnectivity", "spec.extensions", "spec.images",
		"spec.installConfig", "spec.telemetry", "spec.metricsServer",
	}
	for _, section := range argumentSections() {
		fields = append(fields, section, section+".extraArgs")
	}
	return fields
}

// listFields returns the fields that this package reads as lists.
func listFields() []string {
	return []string{"spec.workerProfiles", "spec.featureGates", "spec.api.sans", "spec.api.rawArgs"}
}

// sections returns the valid keys of spec.
func sections() []string {
	return []string{
		"api", "controllerManager", "extensions", "featureGates", "images", "installConfig", "konnectivity",
		"metricsServer", "network", "scheduler", "storage", "telemetry", "workerProfiles",
	}
}

// shapeProblems reports structural errors that prevent further validation.
func shapeProblems(document map[string]any) []Problem {
	return slices.Concat(
		headerProblems(document),
		typeProblems[map[string]any](document, objectFields(), "an object"),
		typeProblems[[]any](document, listFields(), "a list"),
		unknownKeys(document, path{}, []string{"apiVersion", "kind", "metadata", "spec"}),
		unknownKeys(document, at("metadata"), []string{"name", "namespace"}),
		unknownKeys(document, at("spec"), sections()),
	)
}

// headerProblems checks apiVersion, kind, name and namespace.
func headerProblems(document map[string]any) []Problem {
	var problems []Problem
	for field, expected := range map[string]string{
		"apiVersion": apiVersion, "kind": kind, "metadata.name": name, "metadata.namespace": namespace,
	} {
		if value, set := lookup(document, at(field)); set && value != "" && value != expected {
			problems = append(problems, Problem{
				Path: field, Value: formatValue(value), Message: "is not supported",
				Fix: fmt.Sprintf("set it to %q or omit it", expected),
			})
		}
	}
	return problems
}

func typeProblems[T any](document map[string]any, fields []string, expected string) []Problem {
	var problems []Problem
	for _, field := range fields {
		value, set := lookup(document, at(field))
		if _, ok := value.(T); set && !ok {
			problems = append(problems, Problem{
				Path: field, Value: formatValue(value), Message: "is not " + expected, Fix: "specify " + expected + " or omit it",
			})
		}
	}
	return problems
}

func unknownKeys(document map[string]any, field path, known []string) []Problem {
	var problems []Problem
	for _, key := range slices.Sorted(maps.Keys(lookupAs[map[string]any](document, field))) {
		if !slices.Contains(known, key) {
			problems = append(problems, Problem{
				Path: field.child(key).String(), Message: "is not a valid k0s configuration key",
				Fix: "remove it or use one of: " + strings.Join(known, ", "),
			})
		}
	}
	return problems
}

// keysAddedIn136 returns the keys that require k0s v1.36.
func keysAddedIn136() []string {
	return []string{
		"spec.metricsServer", "spec.network.calico.patches", "spec.network.coreDNS",
		"spec.network.kubeProxy.healthzBindAddress", "spec.network.kubeProxy.patches", "spec.network.kuberouter.patches",
		"spec.network.nodeLocalLoadBalancing.traefik",
	}
}

// versionProblems reports keys that the selected k0s version does not support.
func versionProblems(document map[string]any, inputs Inputs) []Problem {
	if inputs.Version.Minor() >= 36 {
		return nil
	}
	var problems []Problem
	for _, field := range keysAddedIn136() {
		if value, set := lookup(document, at(field)); set {
			problems = append(problems, Problem{
				Path: field, Value: formatValue(value), Message: "is not supported by k0s " + inputs.Version.String(),
				Fix: "remove it or use k0s v1.36.1 or later",
			})
		}
	}
	return problems
}
