// SPDX-License-Identifier: Apache-2.0

// Package k0scluster simulates the parts of a k0s workload cluster that the managers use. It runs in memory, so tests
// and benchmarks can create hundreds of clusters.
package k0scluster

import (
	"context"
	"fmt"
	"sync"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/applyconfigurations"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

// Kinds that k0s writes into its cluster.
var (
	// EtcdMemberKind is a member of etcd. It has no namespace.
	EtcdMemberKind = schema.GroupVersionKind{Group: "etcd.k0sproject.io", Version: "v1beta1", Kind: "EtcdMember"}
	// ControlNodeKind represents a controller in k0s autopilot. It has no namespace.
	ControlNodeKind = schema.GroupVersionKind{Group: "autopilot.k0sproject.io", Version: "v1beta2", Kind: "ControlNode"}
	// PlanKind is a k0s autopilot update. It has no namespace.
	PlanKind = ControlNodeKind.GroupVersion().WithKind("Plan")
	// UpdateConfigKind enables automatic k0s updates. It has no namespace.
	UpdateConfigKind = ControlNodeKind.GroupVersion().WithKind("UpdateConfig")
	// CRDKind is the kind of the definitions of the other kinds.
	CRDKind = schema.GroupVersionKind{Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition"}
	// ClusterConfigKind is the configuration that all controllers share.
	ClusterConfigKind = schema.GroupVersionKind{Group: "k0s.k0sproject.io", Version: "v1beta1", Kind: "ClusterConfig"}
)

// InMemory returns a fake client for a workload cluster. It validates nothing. Use [Serve] to expose it to a manager.
func InMemory() client.WithWatch {
	shared := sharedInMemory()
	return fake.NewClientBuilder().WithReturnManagedFields().WithScheme(shared.scheme).
		WithTypeConverters(shared.converters...).
		WithStatusSubresource(Empty(EtcdMemberKind, ""), Empty(ControlNodeKind, "")).
		WithObjects(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceSystem, UID: uuid.NewUUID()}}).
		Build()
}

// inMemory contains the data that all in-memory clusters share.
type inMemory struct {
	scheme     *runtime.Scheme
	converters []managedfields.TypeConverter
}

// sharedInMemory is built once because it uses several megabytes. The k0s kinds are registered in advance, because a
// fake client would otherwise add them to the scheme while other clients read it.
var sharedInMemory = sync.OnceValue(func() inMemory {
	known := minimalScheme()
	for _, kind := range []schema.GroupVersionKind{
		EtcdMemberKind, ControlNodeKind, PlanKind, UpdateConfigKind, ClusterConfigKind, CRDKind,
	} {
		known.AddKnownTypeWithName(kind, &unstructured.Unstructured{})
		known.AddKnownTypeWithName(kind.GroupVersion().WithKind(kind.Kind+"List"), &unstructured.UnstructuredList{})
	}
	return inMemory{
		scheme: known,
		// The first converter's scheme must not contain the k0s kinds, so that they fall through to the second.
		converters: []managedfields.TypeConverter{
			applyconfigurations.NewTypeConverter(minimalScheme()), managedfields.NewDeducedTypeConverter(),
		},
	}
})

// minimalScheme returns only the required API groups, because a fake client iterates over all kinds on every write.
func minimalScheme() *runtime.Scheme {
	known := runtime.NewScheme()
	utilruntime.Must(corev1.AddToScheme(known))
	utilruntime.Must(coordinationv1.AddToScheme(known))
	utilruntime.Must(admissionv1.AddToScheme(known))
	known.AddKnownTypes(appsv1.SchemeGroupVersion, &appsv1.DaemonSet{}, &appsv1.DaemonSetList{})
	return known
}

// List returns all objects of a kind.
func List(ctx context.Context, c client.Reader, kind schema.GroupVersionKind) ([]unstructured.Unstructured, error) {
	objects := &unstructured.UnstructuredList{}
	objects.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
	if err := c.List(ctx, objects); err != nil {
		return nil, fmt.Errorf("listing %ss: %w", kind.Kind, err)
	}
	return objects.Items, nil
}

// Empty returns an object that has only a kind and a name.
func Empty(kind schema.GroupVersionKind, name string) *unstructured.Unstructured {
	named := &unstructured.Unstructured{Object: map[string]any{}}
	named.SetGroupVersionKind(kind)
	named.SetName(name)
	return named
}
