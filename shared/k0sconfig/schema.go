// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"fmt"
	"slices"
)

const (
	apiVersion = "k0s.k0sproject.io/v1beta1"
	kind       = "ClusterConfig"
	name       = "k0s"
	namespace  = "kube-system"
)

// fieldProblems validates each field on its own.
func fieldProblems(document map[string]any, inputs Inputs) []Problem {
	problems := schemaProblems(document)
	// A truncated list may hide invalid values behind the unknown ones.
	if !isNewer(inputs.Version) || len(problems) >= maxProblems {
		return problems
	}
	return slices.DeleteFunc(problems, Problem.mayBeNew)
}

func schemaProblems(document map[string]any) []Problem {
	text := anyString()
	return objectOf(fields{
		"apiVersion": text, "kind": text, "metadata": objectOf(fields{"name": text, "namespace": text}), "spec": specRule(),
	})(path{}, document)
}

// headerProblems checks apiVersion, kind, name and namespace.
func headerProblems(document map[string]any, _ Inputs) []Problem {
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
