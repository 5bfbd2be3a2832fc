// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"slices"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// otherKind converts an object that only refers to converted objects.
func (c *conversion) otherKind() {
	switch groupOf(c.tree) + "/" + c.at("kind").text() {
	case "cluster.x-k8s.io/ClusterClass":
		c.clusterClass()
	case "cluster.x-k8s.io/MachineHealthCheck":
		// The value of this label is empty, as in Cluster API.
		if label := c.at("spec.selector.matchLabels").child(clusterv1.MachineControlPlaneLabel); label.text() == "true" {
			label.remove()
			c.at("spec.selector.matchExpressions").add(object{"key": clusterv1.MachineControlPlaneLabel, "operator": "Exists"})
		}
	case "kustomize.config.k8s.io/Kustomization", "kustomize.toolkit.fluxcd.io/Kustomization":
		c.warn(c.tree, "its patches and targets are not converted; compare its output with the converted previous output")
	}
	walk(c.at("spec").node(), retarget)
}

func (c *conversion) clusterClass() {
	for _, patch := range c.at("spec.patches").items() {
		if external := patch.at("external"); external.exists() && relevant.MatchString(c.at("spec").json()) {
			c.warn(external, "cannot be converted; verify that the extension generates patches for the converted templates")
		}
		for _, definition := range patch.at("definitions").items() {
			for _, operation := range definition.at("jsonPatches").items() {
				c.classPatch(definition.at("selector"), operation)
			}
		}
	}
}

const templatePointer = "/spec/template/spec"

// classPatch converts one JSON patch of a ClusterClass.
func (c *conversion) classPatch(selector, operation tree) {
	kind := kindOf(selector)
	pointer, inSpec := strings.CutPrefix(operation.at("path").text(), templatePointer)
	if kind == "" || !inSpec {
		return
	}
	for _, rename := range renames(kind) {
		if from := pointerOf(rename.from); contains(from, pointer) {
			pointer = pointerOf(rename.to) + strings.TrimPrefix(pointer, from)
			operation.at("path").set(templatePointer + pointer)
			if strings.Count(rename.to, ".") > strings.Count(rename.from, ".") {
				c.warn(
					operation,
					"now patches %s; verify that the template contains its parent and has the matching type",
					rename.to,
				)
			}
		}
	}
	matches := func(paths string, match func(string) bool) bool {
		return slices.ContainsFunc(strings.Fields(paths), func(path string) bool { return match(pointerOf(path)) })
	}
	switch {
	case matches(removedFields, func(removed string) bool { return contains(removed, pointer) }):
		c.block(operation, "patches %s, which is removed or replaced in the converted template; remove the patch, or "+
			"patch the new field", pointer)
	case contains("/k0sConfigSpec/args", pointer):
		c.controllerArgsPatch(operation, pointer)
	case pointer == "/args", pointer == "/controlPlaneFlags":
		c.flags(operation.at("value"))
	case matches(defaultedFields, func(field string) bool { return field != pointer && contains(pointer, field) }):
		c.block(operation, "replaces %s, including the defaults in the converted template; patch its fields individually",
			templatePointer+pointer)
	}
}

// The fields of templates that the conversion removes, and those to which it writes defaults.
const (
	removedFields = `certificateRefs persistence service.labels service.externalTrafficPolicy storage.nats
		storage.etcd.args storage.etcd.defragJob storage.kine.dataSourceURL k0sConfigSpec.tunneling
		k0sConfigSpec.k0s.spec.storage.kine.dataSource machineTemplate.nodeDrainTimeout
		machineTemplate.nodeVolumeDetachTimeout machineTemplate.nodeDeletionTimeout`
	defaultedFields = "service.apiPort storage.etcd.autoDeletePVCs k0sConfigSpec.useSystemHostname"
)

// controllerArgsPatch keeps a patch from changing whether the controllers are Nodes, which would replace them.
func (c *conversion) controllerArgsPatch(operation tree, pointer string) {
	value, whole := operation.at("value"), strings.HasSuffix(pointer, "/args")
	text := value.json() + operation.at("valueFrom").json()
	setsWorker := strings.Contains(text, workerFlag)
	switch {
	case disablesKonnectivity(text):
		c.block(operation, "disables konnectivity, which the converted template enables; put the flag in the template")
	case whole && value.exists():
		if c.flags(value); !setsWorker {
			value.add(workerFlag + "=false")
		}
	case whole && !setsWorker:
		c.block(
			operation,
			"replaces args, where %s now defaults to true; use a template that always sets the flag",
			workerFlag,
		)
	case !whole && setsWorker:
		c.block(operation, "adds %s, which the converted template already sets; patch the complete list", workerFlag)
	}
}

func pointerOf(path string) string { return "/" + strings.ReplaceAll(path, ".", "/") }

// contains reports whether a JSON pointer equals another one or is its ancestor.
func contains(outer, inner string) bool { return strings.HasPrefix(inner+"/", outer+"/") }
