// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"crypto/x509"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

func adminKubeconfig(t *testing.T, s *states.Snapshot) kubeconfig.Content {
	t.Helper()
	content, err := kubeconfig.Parse(s.Kubeconfig)
	require.NoError(t, err)
	return content
}

// accepts reports whether the API server of the desired revision would authenticate a kubeconfig.
func accepts(t *testing.T, s *states.Snapshot, content kubeconfig.Content) bool {
	t.Helper()
	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM(revision(s).Data["client-ca.crt"]))
	leaf, err := pki.ParseCertificate(content.Client.Cert)
	require.NoError(t, err)
	_, err = leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: s.Now, KeyUsages: leaf.ExtKeyUsage})
	return err == nil
}

func TestKubeconfig_IsRejectedByClusterWithSameCA(t *testing.T) {
	t.Parallel()
	original, clone := states.Available(t, ""), states.New(t, "")
	clone.ControlPlane.Namespace, clone.PairSecrets[pki.KubernetesCA] = "drill", original.PairSecrets[pki.KubernetesCA]
	clone.Start()
	require.Equal(t, adminKubeconfig(t, original).CA, adminKubeconfig(t, clone).CA)
	assert.True(t, accepts(t, original, adminKubeconfig(t, original)))
	assert.False(t, accepts(t, original, adminKubeconfig(t, clone)))
	assert.False(t, accepts(t, clone, adminKubeconfig(t, original)))
}

func TestKubeconfig_NewGenerationRevokesAfterRollout(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "")
	before := adminKubeconfig(t, s)
	assert.Empty(t, s.Decide().Expect(states.False(rollingOut)).Condition(rollingOut).Message)
	s.SetSpec("kubeconfigGeneration: 2")
	s.Advance()
	assert.Equal(t, before, adminKubeconfig(t, s), "the old pod is still serving")
	s.RunK0s()
	s.Advance()
	assert.False(t, accepts(t, s, before))
	assert.True(t, accepts(t, s, adminKubeconfig(t, s)))
}

func TestKubeconfig_UsesClusterCAWithUsersClientCAs(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "k0sConfig: {spec: {api: {extraArgs: {client-ca-file: /var/lib/k0s/pki/ca.crt}}}}")
	leaf, err := pki.ParseCertificate(adminKubeconfig(t, s).Client.Cert)
	require.NoError(t, err)
	assert.Equal(t, pki.KubernetesCA.CommonName(), leaf.Issuer.CommonName)
}

func TestKubeconfig_AvoidsEndpointAfterRestore(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "")
	before := adminKubeconfig(t, s)
	s.SetReady(&s.K0s.Pods[0], corev1.ConditionFalse)
	s.Probe = state.Probe{}
	assert.Empty(t, s.Advance().Writes, "an outage must not change the kubeconfig")
	s.ControlPlane.Status.Initialization.ControlPlaneInitialized = nil
	s.Advance()
	assert.Contains(t, adminKubeconfig(t, s).Server, ".svc:")
	assert.True(t, accepts(t, s, before))
}
