// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

func TestOwnershipPoller_ExitsOnceCRDsAreOwned(t *testing.T) {
	t.Parallel()
	scheme := runtime.NewScheme()
	require.NoError(t, apiextensionsv1.AddToScheme(scheme))
	crd := &apiextensionsv1.CustomResourceDefinition{
		ObjectMeta: metav1.ObjectMeta{Name: "a.b", Labels: map[string]string{"cluster.x-k8s.io/provider": "other"}},
		Spec: apiextensionsv1.CustomResourceDefinitionSpec{
			Versions: []apiextensionsv1.CustomResourceDefinitionVersion{{Name: "v1beta2", Served: true}},
		},
	}
	server := fake.NewClientBuilder().WithScheme(scheme).WithObjects(crd).Build()
	clock := clocktesting.NewFakeClock(time.Unix(0, 0))
	ownership := NewOwnership(server, Provider{
		Label: "k0smotron", CRDs: []CRD{{Name: "a.b", Versions: []string{"v1beta2"}}},
	}, clock)
	done := make(chan error, 1)
	go func() { done <- ownershipPoller{ownership}.Start(t.Context()) }()

	tick := func() {
		require.Eventually(t, clock.HasWaiters, 10*time.Second, time.Millisecond)
		clock.Step(recheckPeriod)
	}
	tick()
	select {
	case err := <-done:
		t.Fatalf("exited while another provider owns the CRDs: %v", err)
	case <-time.After(100 * time.Millisecond):
	}
	crd.Labels["cluster.x-k8s.io/provider"] = "k0smotron"
	require.NoError(t, server.Update(t.Context(), crd))
	tick()
	require.ErrorIs(t, <-done, errOwnershipChanged)
	assert.False(t, ownershipPoller{ownership}.NeedLeaderElection(), "the poller must run on every replica")
}

func TestOwnershipPoller_StopsOnCancel(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	ownership := NewOwnership(nil, Provider{}, clocktesting.NewFakeClock(time.Unix(0, 0)))
	assert.NoError(t, ownershipPoller{ownership}.Start(ctx))
}
