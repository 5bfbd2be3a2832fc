// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

func quantity(text string) resource.Quantity { return resource.MustParse(text) }

func inNamespace(f *fixture) client.ListOption { return client.InNamespace(f.namespace) }

// versions returns the resourceVersions of the objects in the namespace, to detect writes.
func (f *fixture) versions() map[string]string {
	f.t.Helper()
	versions := map[string]string{}
	for _, list := range []client.ObjectList{
		&controlplanev1.K0smotronControlPlaneList{}, &corev1.SecretList{}, &corev1.ServiceList{}, &appsv1.DeploymentList{},
		&appsv1.StatefulSetList{},
		&networkingv1.NetworkPolicyList{},
		&policyv1.PodDisruptionBudgetList{}, &corev1.ConfigMapList{}, &corev1.PodList{},
	} {
		require.NoError(f.t, env.Client.List(f.t.Context(), list, inNamespace(f)))
		require.NoError(f.t, meta.EachListItem(list, func(item runtime.Object) error {
			object, err := meta.Accessor(item)
			if err == nil {
				versions[kindOf(list)+object.GetName()] = object.GetResourceVersion()
			}
			return err
		}))
	}
	return versions
}

func kindOf(list client.ObjectList) string {
	gvks, _, err := env.Scheme.ObjectKinds(list)
	if err != nil {
		return err.Error()
	}
	return gvks[0].Kind + "/"
}

// node creates a Node in the management cluster.
func (f *fixture) node(name, ip string, ready corev1.ConditionStatus) *corev1.Node {
	f.t.Helper()
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}
	require.NoError(f.t, env.Client.Create(f.t.Context(), node))
	f.t.Cleanup(func() { _ = env.Client.Delete(context.Background(), node) })
	node.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: ip}}
	f.setReady(node, ready)
	return node
}

func (f *fixture) setReady(node *corev1.Node, ready corev1.ConditionStatus) {
	f.t.Helper()
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}
	require.NoError(f.t, env.Client.Status().Update(f.t.Context(), node))
}

// failing returns a client that fails to create or apply objects of one kind.
func failing(kind string) client.Client {
	reject := func(object runtime.Object) error {
		gvk, err := apiutil.GVKForObject(object, env.Scheme)
		if err == nil && gvk.Kind == kind {
			return errors.New("injected failure")
		}
		return nil
	}
	return interceptor.NewClient(env.Client, interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.CreateOption) error {
			if err := reject(object); err != nil {
				return err
			}
			return c.Create(ctx, object, options...)
		},
		Apply: func(ctx context.Context, c client.WithWatch, object runtime.ApplyConfiguration, options ...client.ApplyOption) error {
			if kinded, ok := object.(interface{ GetKind() string }); ok && kinded.GetKind() == kind {
				return errors.New("injected failure")
			}
			return c.Apply(ctx, object, options...)
		},
	})
}

func containerWaiting(reason string) corev1.ContainerState {
	return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}
}
