// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

var (
	memberResource = schema.GroupVersionResource{
		Group:    "etcd.k0sproject.io",
		Version:  "v1beta1",
		Resource: "etcdmembers",
	}
	controlNodeResource = schema.GroupVersionResource{
		Group: "autopilot.k0sproject.io", Version: "v1beta2", Resource: "controlnodes",
	}
)

func stringSchema() map[string]any { return map[string]any{"type": "string"} }

func enumSchema(values ...any) map[string]any {
	return map[string]any{"type": "string", "enum": values}
}

func objectSchema(properties map[string]any, required ...any) map[string]any {
	object := map[string]any{"type": "object", "properties": properties}
	if len(required) > 0 {
		object["required"] = required
	}
	return object
}

func etcdMemberCRD() *unstructured.Unstructured {
	condition := objectSchema(map[string]any{
		"type": enumSchema("Joined"), "status": enumSchema("True", "False", "Unknown"), "message": stringSchema(),
		"lastTransitionTime": map[string]any{"type": "string", "format": "date-time"},
	}, "status", "type")
	status := objectSchema(map[string]any{
		"peerAddress": stringSchema(), "memberID": map[string]any{"type": "string", "pattern": "^[a-fA-F0-9]+$"},
		"reconcileStatus": stringSchema(), "message": stringSchema(),
		"conditions": map[string]any{
			"type": "array", "items": condition, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": []any{"type"},
		},
	}, "memberID", "peerAddress")
	spec := objectSchema(map[string]any{"leave": map[string]any{"type": "boolean"}})
	return clusterScopedCRD(memberResource, "EtcdMember", map[string]any{"spec": spec, "status": status})
}

// controlNodeCRD returns the CRD for Autopilot's ControlNodes.
func controlNodeCRD() *unstructured.Unstructured {
	address := objectSchema(map[string]any{"type": stringSchema(), "address": stringSchema()}, "address", "type")
	status := objectSchema(map[string]any{
		"k0sVersion": stringSchema(), "addresses": map[string]any{"type": "array", "items": address},
	})
	return clusterScopedCRD(controlNodeResource, "ControlNode", map[string]any{"status": status})
}

// clusterScopedCRD returns the CRD for a cluster-scoped kind with a status subresource.
func clusterScopedCRD(
	resource schema.GroupVersionResource, kind string, properties map[string]any,
) *unstructured.Unstructured {
	properties["apiVersion"], properties["kind"] = stringSchema(), stringSchema()
	properties["metadata"] = map[string]any{"type": "object"}
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
		"metadata": map[string]any{"name": resource.GroupResource().String()},
		"spec": map[string]any{
			"group": resource.Group, "scope": "Cluster",
			"names": map[string]any{
				"kind": kind, "listKind": kind + "List",
				"plural": resource.Resource, "singular": resource.Resource[:len(resource.Resource)-1],
			},
			"versions": []any{map[string]any{
				"name": resource.Version, "served": true, "storage": true,
				"schema":       map[string]any{"openAPIV3Schema": objectSchema(properties)},
				"subresources": map[string]any{"status": map[string]any{}},
			}},
		},
	}}
}
