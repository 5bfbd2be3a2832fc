// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"maps"
	"strings"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func equalMaps(a, b map[string]string) bool { return maps.Equal(a, b) }

// versions returns the resource versions of the objects in the namespace, to detect writes.
func (f *fixture) versions() map[string]string {
	f.t.Helper()
	versions := map[string]string{}
	for _, list := range []client.ObjectList{
		&controlplanev1.K0sControlPlaneList{}, &corev1.SecretList{}, &corev1.EventList{},
		&clusterv1.MachineList{}, &clusterv1.ClusterList{},
		&bootstrapv1.K0sControllerConfigList{}, infrastructureList(testenv.InfraMachineKind),
		infrastructureList(testenv.InfraMachineTemplateKind),
	} {
		require.NoError(f.t, env.Client.List(f.t.Context(), list, client.InNamespace(f.namespace)))
		require.NoError(f.t, meta.EachListItem(list, func(item runtime.Object) error {
			object, err := meta.Accessor(item)
			if err == nil {
				versions[kindOf(list)+"/"+object.GetName()] = object.GetResourceVersion()
			}
			return err
		}))
	}
	return versions
}

func infrastructureList(kind string) *unstructured.UnstructuredList {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(testenv.InfraGroupVersion.WithKind(kind + "List"))
	return list
}

func kindOf(list client.ObjectList) string {
	if objects, ok := list.(*unstructured.UnstructuredList); ok {
		return objects.GetKind()
	}
	kinds, _, err := env.Scheme.ObjectKinds(list)
	if err != nil {
		return err.Error()
	}
	return kinds[0].Kind
}

// machines returns the control plane Machines.
func (f *fixture) machines() []clusterv1.Machine {
	f.t.Helper()
	list := &clusterv1.MachineList{}
	require.NoError(f.t, env.Client.List(f.t.Context(), list, client.InNamespace(f.namespace),
		client.HasLabels{clusterv1.MachineControlPlaneLabel}))
	return list.Items
}

func (f *fixture) names() []string {
	f.t.Helper()
	names := make([]string, 0)
	for _, machine := range f.machines() {
		names = append(names, machine.Name)
	}
	return names
}

// get reads an object by name.
func get[T client.Object](f *fixture, name string, object T) T {
	f.t.Helper()
	key := client.ObjectKey{Namespace: f.namespace, Name: name}
	require.NoError(f.t, env.Client.Get(f.t.Context(), key, object))
	return object
}

func (f *fixture) infrastructure(name string) *unstructured.Unstructured {
	f.t.Helper()
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(testenv.InfraGroupVersion.WithKind(testenv.InfraMachineKind))
	return get(f, name, object)
}

// requireCondition checks the status of a condition and returns the condition.
func (f *fixture) requireCondition(conditionType string, status metav1.ConditionStatus) metav1.Condition {
	f.t.Helper()
	condition := f.condition(conditionType)
	require.Equal(f.t, status, condition.Status, "%s", f.conditions())
	return condition
}

func (f *fixture) condition(conditionType string) metav1.Condition {
	f.t.Helper()
	condition := meta.FindStatusCondition(f.controlPlane.Status.Conditions, conditionType)
	require.NotNil(f.t, condition, "%s of %s", conditionType, f.conditions())
	return *condition
}

func (f *fixture) conditions() string {
	lines := make([]string, 0, len(f.controlPlane.Status.Conditions))
	for _, c := range f.controlPlane.Status.Conditions {
		lines = append(lines, c.Type+"="+string(c.Status)+" "+c.Reason+": "+c.Message)
	}
	return "\n" + strings.Join(lines, "\n")
}

// change updates the spec as a user would.
func (f *fixture) change(mutate func(*controlplanev1.K0sControlPlane)) {
	f.t.Helper()
	env.Change(f.t, f.controlPlane, func() { mutate(f.controlPlane) })
}

// gone reports whether an object no longer exists.
func (f *fixture) gone(object client.Object) bool {
	f.t.Helper()
	err := env.Client.Get(f.t.Context(), client.ObjectKeyFromObject(object), object)
	require.NoError(f.t, client.IgnoreNotFound(err))
	return err != nil
}
