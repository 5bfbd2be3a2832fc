// SPDX-License-Identifier: Apache-2.0

package double_test

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/testenv/double"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
)

func TestFrontend_ServesClientsAndCaches(t *testing.T) {
	f := newFixture(t, func(o *double.Options) { o.Workload = k0scluster.InMemory() })
	front := f.Serve(t)
	config := f.restConfig(front)
	direct, err := client.New(config, client.Options{Scheme: env.Scheme})
	require.NoError(t, err)
	_, err = k0scluster.List(t.Context(), direct, k0scluster.EtcdMemberKind)
	require.Error(t, err, "no controller is running yet")

	f.createController("m1")
	for range 2 {
		require.NoError(t, front.Step(t.Context()))
	}
	watching, err := cache.New(config, cache.Options{Scheme: env.Scheme})
	require.NoError(t, err)
	go func() { assert.NoError(t, watching.Start(t.Context())) }()
	require.True(t, watching.WaitForCacheSync(t.Context()))
	read := func() k0snode.Objects {
		objects, err := k0snode.Reader{Objects: watching, Leases: direct}.Read(t.Context())
		require.NoError(t, err)
		return objects
	}
	assert.Equal(t, f.objects(), read())

	f.requestLeave("m1")
	require.Eventually(t, func() bool { return read().Members[0].Leave }, 10*time.Second, 10*time.Millisecond)

	access := clusterconfig.Access{Client: direct, FieldOwner: "test"}
	clusterConfig := testenv.ClusterConfig(map[string]any{"a": "1"})
	done, err := access.Apply(t.Context(), clusterConfig)
	require.NoError(t, err)
	assert.True(t, done)
	status, err := access.Status(t.Context(), clusterConfig.GroupVersionKind().GroupVersion())
	require.NoError(t, err)
	assert.Equal(t, clusterconfig.OutcomeReconciled, status.Outcome)

	nodes := &metav1.PartialObjectMetadataList{}
	nodes.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NodeList"))
	require.NoError(t, direct.List(t.Context(), nodes))
	assert.Empty(t, nodes.Items)
	missing := direct.Get(t.Context(), client.ObjectKey{Name: "missing"}, k0snode.EtcdMemberObject("missing"))
	assert.True(t, apierrors.IsNotFound(missing), "%v", missing)
}

// restConfig creates the cluster CA and returns a client configuration that trusts it.
func (f *fixture) restConfig(front *double.Frontend) *rest.Config {
	f.t.Helper()
	pair, err := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}.Pair(pki.KubernetesCA)
	require.NoError(f.t, err)
	env.Create(f.t, testenv.Secret(f.namespace, pki.KubernetesCA.SecretName(f.cluster.Name), map[string]string{
		corev1.TLSCertKey: string(pair.Cert), corev1.TLSPrivateKeyKey: string(pair.Key),
	}))
	return &rest.Config{
		Host:            "https://" + front.Address.String(),
		TLSClientConfig: rest.TLSClientConfig{CAData: pair.Cert},
	}
}
