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
func objects() []string {
	places := []string{
		"metadata", "spec", "spec.storage", "spec.storage.etcd.externalCluster", "spec.network", "spec.network.dualStack",
		"spec.network.calico", "spec.network.nodeLocalLoadBalancing", "spec.konnectivity", "spec.extensions", "spec.images",
		"spec.installConfig", "spec.telemetry", "spec.metricsServer",
	}
	for _, section := range argumentSections() {
		places = append(places, section, section+".extraArgs")
	}
	return places
}

// listFields returns the fields that this package reads as lists.
func lists() []string {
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
		headProblems(document),
		typeProblems[map[string]any](document, objects(), "an object"),
		typeProblems[[]any](document, lists(), "a list"),
		unknownKeys(document, path{}, []string{"apiVersion", "kind", "metadata", "spec"}),
		unknownKeys(document, at("metadata"), []string{"name", "namespace"}),
		unknownKeys(document, at("spec"), sections()),
	)
}

// headerProblems checks apiVersion, kind, name and namespace.
func headProblems(document map[string]any) []Problem {
	var problems []Problem
	for place, wanted := range map[string]string{
		"apiVersion": apiVersion, "kind": kind, "metadata.name": name, "metadata.namespace": namespace,
	} {
		if value, set := lookup(document, at(place)); set && value != "" && value != wanted {
			problems = append(problems, Problem{
				Path: place, Value: shown(value), Message: "is not supported",
				Fix: fmt.Sprintf("set it to %q or omit it", wanted),
			})
		}
	}
	return problems
}

func typeProblems[T any](document map[string]any, places []string, wanted string) []Problem {
	var problems []Problem
	for _, place := range places {
		value, set := lookup(document, at(place))
		if _, ok := value.(T); set && !ok {
			problems = append(problems, Problem{
				Path: place, Value: shown(value), Message: "is not " + wanted, Fix: "specify " + wanted + " or omit it",
			})
		}
	}
	return problems
}

func unknownKeys(document map[string]any, place path, known []string) []Problem {
	var problems []Problem
	for _, key := range slices.Sorted(maps.Keys(lookupAs[map[string]any](document, place))) {
		if !slices.Contains(known, key) {
			problems = append(problems, Problem{
				Path: place.child(key).String(), Message: "is not a valid k0s configuration key",
				Fix: "remove it or use one of: " + strings.Join(known, ", "),
			})
		}
	}
	return problems
}

// keysAddedIn136 returns the keys that require k0s v1.36.
func newKeys() []string {
	return []string{
		"spec.metricsServer", "spec.network.calico.patches", "spec.network.coreDNS",
		"spec.network.kubeProxy.healthzBindAddress", "spec.network.kubeProxy.patches", "spec.network.kuberouter.patches",
		"spec.network.nodeLocalLoadBalancing.traefik",
	}
}

// versionProblems reports keys that the selected k0s version does not support.
func versionProblems(document map[string]any, facts Inputs) []Problem {
	if facts.Version.Minor() >= 36 {
		return nil
	}
	var problems []Problem
	for _, place := range newKeys() {
		if value, set := lookup(document, at(place)); set {
			problems = append(problems, Problem{
				Path: place, Value: shown(value), Message: "is not supported by k0s " + facts.Version.String(),
				Fix: "remove it or use k0s v1.36.1 or later",
			})
		}
	}
	return problems
}
