// SPDX-License-Identifier: Apache-2.0

package planner

import (
	"path"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Kind is a kind of object, in the form Kind.version.group.
type Kind string

// The kinds that a migration reads or writes.
const (
	HostedControlPlane   Kind = "K0smotronControlPlane.v1beta2.controlplane.cluster.x-k8s.io"
	MachinesControlPlane Kind = "K0sControlPlane.v1beta2.controlplane.cluster.x-k8s.io"
	ControllerConfig     Kind = "K0sControllerConfig.v1beta2.bootstrap.cluster.x-k8s.io"
	WorkerConfig         Kind = "K0sWorkerConfig.v1beta2.bootstrap.cluster.x-k8s.io"
	UpstreamCluster      Kind = "Cluster.v1beta2.k0smotron.io"
	CAPICluster          Kind = "Cluster.v1beta2.cluster.x-k8s.io"
	ClusterClass         Kind = "ClusterClass.v1beta2.cluster.x-k8s.io"
	Machine              Kind = "Machine.v1beta2.cluster.x-k8s.io"
	HealthCheck          Kind = "MachineHealthCheck.v1beta2.cluster.x-k8s.io"
	ExtensionConfig      Kind = "ExtensionConfig.v1beta2.runtime.cluster.x-k8s.io"
	Provider             Kind = "Provider.v1alpha3.clusterctl.cluster.x-k8s.io"
	CRD                  Kind = "CustomResourceDefinition.v1.apiextensions.k8s.io"
	MutatingWebhooks     Kind = "MutatingWebhookConfiguration.v1.admissionregistration.k8s.io"
	ValidatingWebhooks   Kind = "ValidatingWebhookConfiguration.v1.admissionregistration.k8s.io"
	Deployment           Kind = "Deployment.v1.apps"
	StatefulSet          Kind = "StatefulSet.v1.apps"
	CronJob              Kind = "CronJob.v1.batch"
	Job                  Kind = "Job.v1.batch"
	Namespace            Kind = "Namespace.v1."
	Pod                  Kind = "Pod.v1."
	Service              Kind = "Service.v1."
	Secret               Kind = "Secret.v1."
	ConfigMap            Kind = "ConfigMap.v1."
	Claim                Kind = "PersistentVolumeClaim.v1."
)

// Version is the API version that both projects store.
const Version = "v1beta2"

// UpstreamKinds lists the kinds of upstream's bootstrap and control plane providers.
func UpstreamKinds() []Kind {
	return []Kind{
		HostedControlPlane, MachinesControlPlane, ControllerConfig, WorkerConfig, UpstreamCluster,
		"K0smotronControlPlaneTemplate.v1beta2.controlplane.cluster.x-k8s.io",
		"K0sControlPlaneTemplate.v1beta2.controlplane.cluster.x-k8s.io",
		"K0sWorkerConfigTemplate.v1beta2.bootstrap.cluster.x-k8s.io",
		"JoinTokenRequest.v1beta2.k0smotron.io",
	}
}

// GVK returns the group, version and kind.
func (k Kind) GVK() schema.GroupVersionKind {
	gvk, _ := schema.ParseKindArg(string(k))
	return *gvk
}

// New returns an object that has only a kind and a name.
func (k Kind) New(namespace, name string) Object {
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(k.GVK())
	object.SetNamespace(namespace)
	object.SetName(name)
	return object
}

// Object is a Kubernetes object. Upstream's kinds have no Go types here.
type Object = *unstructured.Unstructured

// KindOf returns the kind of an object.
func KindOf(object Object) Kind {
	gvk := object.GroupVersionKind()
	return Kind(gvk.Kind + "." + gvk.Version + "." + gvk.Group)
}

// DefinedBy returns the kind that a CRD defines in [Version].
func DefinedBy(crd Object) Kind {
	return Kind(Text(crd, "spec", "names", "kind") + "." + Version + "." + Text(crd, "spec", "group"))
}

// IsUpstreamKind reports whether an object has one of the [UpstreamKinds].
func IsUpstreamKind(object Object) bool { return slices.Contains(UpstreamKinds(), KindOf(object)) }

// Describe returns the kind, namespace and name of an object for messages.
func Describe(object Object) string {
	return object.GetKind() + " " + path.Join(object.GetNamespace(), object.GetName())
}

// Text returns a string field, or "".
func Text(object Object, fields ...string) string {
	value, _, _ := unstructured.NestedString(object.Object, fields...)
	return value
}

// Number returns an integer field, or 0.
func Number(object Object, fields ...string) int64 {
	value, _, _ := unstructured.NestedInt64(object.Object, fields...)
	return value
}

// Set sets a field to a JSON value. Its parents must be maps or absent.
func Set(object Object, value any, fields ...string) {
	_ = unstructured.SetNestedField(object.Object, value, fields...)
}

// As decodes an object that an API server has validated.
func As[T any](object Object) *T {
	typed := new(T)
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, typed)
	return typed
}

// Objects is a list of objects of any kind.
type Objects []Object

// Where returns the objects that match.
func (o Objects) Where(matches func(Object) bool) Objects {
	return slices.DeleteFunc(slices.Clone(o), func(object Object) bool { return !matches(object) })
}

// Of returns the objects of the given kinds.
func (o Objects) Of(kinds ...Kind) Objects {
	return o.Where(func(object Object) bool { return slices.Contains(kinds, KindOf(object)) })
}

// Find returns an object, or nil.
func (o Objects) Find(kind Kind, namespace, name string) Object {
	for _, object := range o {
		if object.GetName() == name && object.GetNamespace() == namespace && KindOf(object) == kind {
			return object
		}
	}
	return nil
}

// Like returns the object with the same kind and name as other, or nil.
func (o Objects) Like(other Object) Object {
	return o.Find(KindOf(other), other.GetNamespace(), other.GetName())
}

// OwnedBy returns the objects that have an owner reference to owner.
func (o Objects) OwnedBy(owner Object) Objects {
	return o.Where(func(object Object) bool {
		return slices.ContainsFunc(object.GetOwnerReferences(), func(ref metav1.OwnerReference) bool {
			return ref.UID == owner.GetUID()
		})
	})
}

// ownerKind returns the kind of an owner in [Version].
func ownerKind(ref metav1.OwnerReference) Kind {
	return Kind(ref.Kind + "." + Version + "." + schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind).Group)
}
