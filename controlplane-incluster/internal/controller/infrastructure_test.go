// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/testenv"
)

// infrastructure makes that of the Cluster, which somebody manages; nobody but its provider without a name.
func (w *world) infrastructure(manager string) *unstructured.Unstructured {
	w.t.Helper()
	infrastructure := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"region": "eu-north-1"}}}
	infrastructure.SetGroupVersionKind(testenv.InfraGroupVersion.WithKind(testenv.InfraClusterKind))
	infrastructure.SetNamespace(w.namespace)
	infrastructure.SetName(w.cluster.Name)
	if manager != "" {
		infrastructure.SetAnnotations(map[string]string{clusterv1.ManagedByAnnotation: manager})
	}
	env.Create(w.t, infrastructure)
	return infrastructure
}

// TestInfrastructureHandedToUs: infrastructure that its provider leaves alone is reported as provisioned, in the words of
// both contracts; that of anybody else is not touched.
func TestInfrastructureHandedToUs(t *testing.T) {
	t.Parallel()
	for manager, ours := range map[string]bool{"k0smotron": true, "terraform": false, "": false} {
		w := newWorld(t)
		infrastructure := w.infrastructure(manager)
		w.available()
		w.reconcile()

		env.Get(t, infrastructure)
		ready, _, _ := unstructured.NestedBool(infrastructure.Object, "status", "ready")
		provisioned, _, _ := unstructured.NestedBool(infrastructure.Object, "status", "initialization", "provisioned")
		host, _, _ := unstructured.NestedString(infrastructure.Object, "spec", "controlPlaneEndpoint", "host")
		region, _, _ := unstructured.NestedString(infrastructure.Object, "spec", "region")
		assert.Equal(t, []bool{ours, ours}, []bool{ready, provisioned}, manager)
		assert.Equal(t, ours, host == address, manager)
		assert.Equal(t, "eu-north-1", region)
	}
}

// TestInfrastructureHandedToUsLater: what was not ours is looked at again when its Cluster changes, and after some time.
func TestInfrastructureHandedToUsLater(t *testing.T) {
	t.Parallel()
	for name, happens := range map[string]func(*world){
		"ClusterChanges": func(w *world) { testenv.Touch(t, env.Client, client.ObjectKeyFromObject(w.cluster)) },
		"TimePasses":     func(w *world) { w.step(time.Minute) },
	} {
		w := newWorld(t).available()
		infrastructure := w.infrastructure("k0smotron")
		happens(w)
		w.reconcile()
		env.Get(t, infrastructure)
		assert.Contains(t, infrastructure.Object, "status", name)
	}
}
