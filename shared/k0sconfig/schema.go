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

// objects are the places where we look for keys: there must be an object, if
// anything. k0s checks the rest.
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

// lists are the places where there must be a list, if anything.
func lists() []string {
	return []string{"spec.workerProfiles", "spec.featureGates", "spec.api.sans", "spec.api.rawArgs"}
}

// sections are the keys of spec that k0s knows.
func sections() []string {
	return []string{
		"api", "controllerManager", "extensions", "featureGates", "images", "installConfig", "konnectivity",
		"metricsServer", "network", "scheduler", "storage", "telemetry", "workerProfiles",
	}
}

// shapeProblems are what keeps the rest of this package from reading the
// document.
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

// headProblems hold the document against what it must be to be applied.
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

// newKeys are those that k0s learned in v1.36.
func newKeys() []string {
	return []string{
		"spec.metricsServer", "spec.network.calico.patches", "spec.network.coreDNS",
		"spec.network.kubeProxy.healthzBindAddress", "spec.network.kubeProxy.patches", "spec.network.kuberouter.patches",
		"spec.network.nodeLocalLoadBalancing.traefik",
	}
}

// versionProblems are the user's keys that this version of k0s does not know.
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
