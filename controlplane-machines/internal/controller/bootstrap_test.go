// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const configCRD = "k0scontrollerconfigs.bootstrap.cluster.x-k8s.io"

// withConfigCRD returns a client that sees a modified K0sControllerConfig CRD. If change returns false, the CRD is not
// found.
func withConfigCRD(change func(*metav1.PartialObjectMetadata) bool) client.WithWatch {
	return interceptor.NewClient(env.Client, interceptor.Funcs{Get: func(
		ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption,
	) error {
		err := c.Get(ctx, key, object, options...)
		crd, isMetadata := object.(*metav1.PartialObjectMetadata)
		if err == nil && isMetadata && key.Name == configCRD && !change(crd) {
			return apierrors.NewNotFound(schema.GroupResource{Resource: "customresourcedefinitions"}, key.Name)
		}
		return err
	}})
}

// TestReconcile_UnusableBootstrapProvider verifies that the problem is reported and blocks creation, but not deletion.
func TestReconcile_UnusableBootstrapProvider(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		change  func(*metav1.PartialObjectMetadata) bool
		message string
	}{
		"Missing": {
			change: func(*metav1.PartialObjectMetadata) bool { return false }, message: "clusterctl init --bootstrap k0smotron",
		},
		"Foreign": {
			change: func(crd *metav1.PartialObjectMetadata) bool {
				crd.Labels[clusterv1.ProviderNameLabel] = "bootstrap-k0sproject-k0smotron"
				return true
			},
			message: "bootstrap-k0sproject-k0smotron",
		},
		"Older": {
			change: func(crd *metav1.PartialObjectMetadata) bool {
				delete(crd.Labels, "cluster.x-k8s.io/v1beta2")
				return true
			},
			message: "clusterctl upgrade",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			f.reconciler = f.newReconciler(withConfigCRD(tc.change))
			f.reconcile()
			f.reconcile()
			condition := f.requireCondition(controlplanev1.BootstrapProviderReadyCondition, metav1.ConditionFalse)
			assert.Contains(t, condition.Message, tc.message)
			assert.Empty(t, f.names())

			f.reconciler = f.newReconciler(env.Client)
			f.settled()
			f.requireCondition(controlplanev1.BootstrapProviderReadyCondition, metav1.ConditionTrue)
			f.reconciler = f.newReconciler(withConfigCRD(tc.change))
			f.deleteCluster()
			f.finishDeletion()
		})
	}
}

func TestReconcile_ReportsRejectedConfig(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	var rejects atomic.Bool
	rejects.Store(true)
	f.reconciler = f.newReconciler(interceptor.NewClient(env.Client, interceptor.Funcs{Apply: func(
		ctx context.Context, c client.WithWatch, object runtime.ApplyConfiguration, options ...client.ApplyOption,
	) error {
		named, ok := object.(interface{ GetKind() string })
		if ok && named.GetKind() == "K0sControllerConfig" && rejects.Load() {
			return errors.New(`failed to create typed patch object: .spec.args: field not declared in schema`)
		}
		return c.Apply(ctx, object, options...)
	}}))
	f.reconcile()
	_, err := f.tryReconcile()
	require.Error(t, err)
	assert.Contains(
		t,
		f.requireCondition(controlplanev1.BootstrapProviderReadyCondition, metav1.ConditionFalse).Message,
		"upgrade it",
	)
	assert.Empty(t, f.names(), "the Machine is created last")
	rejects.Store(false)
	f.settled()
	f.requireCondition(controlplanev1.BootstrapProviderReadyCondition, metav1.ConditionTrue)
}

func TestReconcile_SupportsV1Beta1Infrastructure(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.reconciler = f.newReconciler(interceptor.NewClient(env.Client, interceptor.Funcs{Get: func(
		ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, options ...client.GetOption,
	) error {
		err := c.Get(ctx, key, object, options...)
		crd, isMetadata := object.(*metav1.PartialObjectMetadata)
		if err == nil && isMetadata && strings.HasSuffix(key.Name, testenv.InfraGroupVersion.Group) {
			crd.Labels = map[string]string{"cluster.x-k8s.io/v1beta1": crd.Labels["cluster.x-k8s.io/v1beta2"]}
		}
		return err
	}}))
	f.settled()
}
