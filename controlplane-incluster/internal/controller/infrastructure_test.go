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

// infrastructure creates the InfraCluster, with the managed-by annotation unless manager is empty.
func (f *fixture) infrastructure(manager string) *unstructured.Unstructured {
	f.t.Helper()
	infrastructure := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"region": "eu-north-1"}}}
	infrastructure.SetGroupVersionKind(testenv.InfraGroupVersion.WithKind(testenv.InfraClusterKind))
	infrastructure.SetNamespace(f.namespace)
	infrastructure.SetName(f.cluster.Name)
	if manager != "" {
		infrastructure.SetAnnotations(map[string]string{clusterv1.ManagedByAnnotation: manager})
	}
	env.Create(f.t, infrastructure)
	return infrastructure
}

func TestInfrastructure_ProvisionedOnlyIfDelegated(t *testing.T) {
	t.Parallel()
	for manager, delegated := range map[string]bool{"k0smotron": true, "terraform": false, "": false} {
		f := newFixture(t)
		infrastructure := f.infrastructure(manager)
		f.available()
		f.reconcile()

		env.Get(t, infrastructure)
		ready, _, _ := unstructured.NestedBool(infrastructure.Object, "status", "ready")
		provisioned, _, _ := unstructured.NestedBool(infrastructure.Object, "status", "initialization", "provisioned")
		host, _, _ := unstructured.NestedString(infrastructure.Object, "spec", "controlPlaneEndpoint", "host")
		region, _, _ := unstructured.NestedString(infrastructure.Object, "spec", "region")
		assert.Equal(t, []bool{delegated, delegated}, []bool{ready, provisioned}, manager)
		assert.Equal(t, delegated, host == address, manager)
		assert.Equal(t, "eu-north-1", region)
	}
}

func TestInfrastructure_DelegatedAfterInitialization(t *testing.T) {
	t.Parallel()
	for name, trigger := range map[string]func(*fixture){
		"ClusterChanges": func(f *fixture) { testenv.Touch(t, env.Client, client.ObjectKeyFromObject(f.cluster)) },
		"TimePasses":     func(f *fixture) { f.step(time.Minute) },
	} {
		f := newFixture(t).available()
		infrastructure := f.infrastructure("k0smotron")
		trigger(f)
		f.reconcile()
		env.Get(t, infrastructure)
		assert.Contains(t, infrastructure.Object, "status", name)
	}
}
