// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestStatefulSet_KeepsTemplateOnProviderUpgrade(t *testing.T) {
	t.Parallel()
	build := func(spec desired.Etcd, image string, live *appsv1.StatefulSet) (*appsv1.StatefulSet, bool) {
		spec.Names = tiger
		set, pending, err := spec.StatefulSet(desired.Provider{Image: image}, desired.EtcdMember{Live: live})
		require.NoError(t, err)
		return set, pending
	}
	initImage := func(set *appsv1.StatefulSet) string { return set.Spec.Template.Spec.InitContainers[0].Image }
	live, pending := build(desired.Etcd{}, "old", nil)
	assert.False(t, pending)

	kept, pending := build(desired.Etcd{}, "new", live)
	assert.True(t, pending)
	assert.Equal(t, "old", initImage(kept))
	assert.Equal(t, live.Annotations, kept.Annotations)

	forced, pending := build(desired.Etcd{ForceRollout: true}, "new", live)
	assert.False(t, pending)
	assert.Equal(t, "new", initImage(forced))

	renewed, pending := build(desired.Etcd{CAExpiry: testenv.Now}, "new", live)
	assert.False(t, pending)
	assert.NotEqual(t, live.Spec.Template.Annotations, renewed.Spec.Template.Annotations, "a renewed CA must restart etcd")

	changed, pending := build(desired.Etcd{Settings: controlplanev1.EtcdSpec{Image: "mine"}}, "new", live)
	assert.False(t, pending)
	assert.Equal(t, "new", initImage(changed))
}

func TestEtcdCertificates_CoverDialedHosts(t *testing.T) {
	t.Parallel()
	issuer := pki.Issuer{Clock: testenv.Clock(), Random: rand.Reader}
	pair, err := issuer.Pair(pki.EtcdCA)
	require.NoError(t, err)
	ca, err := pki.ParseCA(pair)
	require.NoError(t, err)
	set, _, err := desired.Etcd{Names: tiger}.StatefulSet(provider, desired.EtcdMember{})
	require.NoError(t, err)
	flags := strings.Join(set.Spec.Template.Spec.Containers[0].Args, "\n")
	member := tiger.EtcdMemberHost(tiger.EtcdMember(2))
	dialed := []string{tiger.EtcdHost(), member}
	for i, spec := range desired.EtcdCertificates(tiger) {
		issued, err := issuer.Issue(ca, spec.Leaf)
		require.NoError(t, err)
		certificate, err := pki.ParseCertificate(issued.Cert)
		require.NoError(t, err)
		assert.NoError(t, certificate.VerifyHostname(dialed[i]))
		assert.NoError(t, certificate.VerifyHostname(member))
		assert.Contains(t, flags, "/"+spec.CertKey)
		assert.Contains(t, flags, "/"+spec.PrivateKeyKey)
	}
}

func TestStatefulSet_KeepsInitialClusterOfJoiningMember(t *testing.T) {
	t.Parallel()
	rendering := desired.Etcd{Names: tiger, Members: 3}
	first, _, err := rendering.StatefulSet(provider, desired.EtcdMember{})
	require.NoError(t, err)
	const initialCluster = "tiger-etcd-0=https://a:2380,tiger-etcd-1-0=https://b:2380"
	second, _, err := rendering.StatefulSet(
		desired.Provider{Image: "new"},
		desired.EtcdMember{Ordinal: 1, InitialCluster: initialCluster},
	)
	require.NoError(t, err)
	environment := func(set *appsv1.StatefulSet) map[string]string {
		values := map[string]string{}
		for _, variable := range set.Spec.Template.Spec.Containers[0].Env {
			values[variable.Name] = variable.Value
		}
		return values
	}
	assert.Equal(t, "new", environment(first)[etcd.EnvInitialClusterState])
	require.NoError(t, rendering.KeepTemplate(first, second))
	assert.Equal(t, "tiger-etcd-1", second.Name)
	assert.True(t, desired.SameTemplate(first, second))
	for _, set := range []*appsv1.StatefulSet{second, func() *appsv1.StatefulSet {
		again, _, err := rendering.StatefulSet(provider, desired.EtcdMember{Ordinal: 1, Live: second})
		require.NoError(t, err)
		return again
	}()} {
		assert.Equal(t, initialCluster, environment(set)[etcd.EnvInitialCluster])
		assert.Equal(t, "existing", environment(set)[etcd.EnvInitialClusterState])
	}
	fewer, _, err := rendering.StatefulSet(
		provider,
		desired.EtcdMember{Ordinal: 1, Live: second, InitialCluster: "tiger-etcd-1-0=https://b:2380"},
	)
	require.NoError(t, err)
	assert.NotContains(
		t,
		environment(fewer)[etcd.EnvInitialCluster],
		"tiger-etcd-0",
		"member 0 was removed before member 1 started",
	)
}

func TestEtcdImage(t *testing.T) {
	t.Parallel()
	const older, newer = "mirror.example.org/etcd:v3.5.30", "mirror.example.org/etcd:v3.7.1"
	cases := map[string]struct {
		current, spec string
		forced        bool
		want, problem string
	}{
		"NewCluster":                {want: etcd.Image},
		"NewClusterWithUserImage":   {spec: older, want: older},
		"NewPatch":                  {current: "quay.io/coreos/etcd:v3.6.2", want: etcd.Image},
		"NewMinorIsDeferred":        {current: older, want: older},
		"NewMinorWithForcedRollout": {current: older, forced: true, want: etcd.Image},
		"DefaultNeverSkipsAMinor":   {current: "etcd:v3.4.1", forced: true, want: "etcd:v3.4.1"},
		"DefaultNeverDowngrades":    {current: newer, forced: true, want: newer},
		"Upgrade":                   {current: etcd.Image, spec: newer, want: newer},
		"Downgrade":                 {current: newer, spec: etcd.Image, want: newer, problem: "use v3.7 or later"},
		"Skip":                      {current: older, spec: newer, want: older, problem: "upgrade to v3.6 first"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			image, err := desired.Etcd{
				Settings: controlplanev1.EtcdSpec{Image: tc.spec}, CurrentImage: tc.current, ForceRollout: tc.forced,
			}.Image()
			assert.Equal(t, tc.want, image)
			if tc.problem == "" {
				assert.NoError(t, err)
				return
			}
			assert.ErrorContains(t, err, tc.problem)
		})
	}
}
