// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/command"
	"github.com/k0smotron/k0smotron/shared/pki"
)

func TestK0s(t *testing.T) {
	t.Parallel()
	states.Run(t, map[string]states.Case{
		"NullsAreIgnored": { // Some clients drop null values from a manifest and others keep them.
			Spec:       "k0sConfig: {spec: {api: null, network: {provider: custom, calico: null}}}",
			Update:     "k0sConfig: {spec: {network: {provider: custom}}}",
			Writes:     []string{"annotate Deployment tiger-controlplane"},
			Conditions: []states.Condition{states.True(configuration)},
		},
		"NodeLocalChangeIsRolledOut": {
			Update: `k0sConfig: {spec: {api: {extraArgs: {v: "2"}}}}`,
			Writes: rollout, Conditions: []states.Condition{states.True(rollingOut)},
		},
		"ConflictKeepsRunningRevision": {
			Update: conflictingSpec,
			Conditions: []states.Condition{
				states.False(configuration, "spec.api.externalAddress", "elsewhere.example.org", "remove it"),
				states.True(available),
			},
		},
		"PatchOnlyAppliesToDraft": {
			Update: `patches: [{target: {kind: Deployment, component: cluster}, patch: {type: json,
  content: "[{op: test, path: /spec/template/spec/containers/1/image, value: provider}]"}}]`,
			Writes:     []string{"annotate StatefulSet tiger-etcd"},
			Conditions: []states.Condition{states.False(configuration, "spec.patches[0]")},
		},
	})
}

func TestK0sConfig_ConflictBlocksInitialization(t *testing.T) {
	t.Parallel()
	s := states.New(t, "k0sConfig: {spec: {storage: {type: kine}}}")
	s.Decide().Expect(states.False(available, "spec.storage.type"))
}

func TestK0sConfig_RejectsIPv6RangeChange(t *testing.T) {
	t.Parallel()
	s := states.New(t, "")
	setRanges := func(pods, services string) {
		s.Cluster.Network.Pods.CIDRBlocks = []string{"10.244.0.0/16", pods}
		s.Cluster.Network.Services.CIDRBlocks = []string{"10.96.0.0/12", services}
	}
	setRanges("fd00:1::/56", "fd00:2::/112")
	s.Start()
	setRanges("fd00:1::/56", "fd00:3::/112")
	rejected := states.False(configuration, "IPv6serviceCIDR", "from fd00:2::/112", "spec.clusterNetwork")
	assert.Empty(t, s.Decide().Expect(rejected).Writes)
	setRanges("fd00:3::/56", "fd00:2::/112")
	assert.Empty(t, s.Decide().Expect(states.False(configuration, "IPv6podCIDR")).Writes)
}

func TestClusterConfig_StopsPollingAfterTimeout(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "")
	s.ConfigStatus = clusterconfig.Status{Applied: s.Now}
	s.SetSpec(`k0sConfig: {spec: {scheduler: {extraArgs: {v: "2"}}}}`)
	assert.Equal(t, []string{"annotate Deployment tiger-controlplane", "ApplyClusterConfig"}, s.Advance().Writes)
	assert.Equal(t, 2*time.Second, s.Decide().Expect(states.Unknown(configuration), states.True(available)).RequeueAfter)
	s.Wait(time.Hour)
	assert.Zero(t, s.Decide().RequeueAfter)
}

func TestProviderUpgrade_AppliedWithCertificateRenewal(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "")
	s.Provider.Image += "-next"
	assert.Empty(t, s.Advance().Writes)
	s.Wait(pki.LeafValidity * 2 / 3)
	s.Advance()
	assert.Equal(t, s.Provider.Image, podSpec(s).InitContainers[0].Image)
}

func TestRollout_AfterTriggersOneRollout(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "")
	s.ControlPlane.Spec.Rollout.After = metav1.NewTime(s.Now.Add(time.Hour))
	for _, want := range [][]string{nil, rollout, nil} {
		assert.Equal(t, want, s.Advance().Writes)
		s.Wait(2 * time.Hour)
	}
}

func TestRollout_UpgradeDoesNotRestartEtcd(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "version: v1.35.7+k0s.0")
	s.SetSpec("version: v1.36.3+k0s.2")
	result := s.Advance().Expect(states.True(rollingOut))
	assert.Equal(t, rollout, result.Writes)
	assert.Equal(t, "v1.35.7+k0s.0", result.Status.Version, "the status must report the running version")
	assert.Zero(t, *result.Status.UpToDateReplicas)
	s.RunK0s()
	assert.Equal(t, "v1.36.3+k0s.2", s.Decide().Status.Version)
}

func TestRollout_FailedUpgradeCanBeReverted(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "")
	before := revision(s).Name
	s.SetSpec("version: v1.37.0+k0s.0")
	assert.Equal(t, rollout, s.Advance().Writes)
	s.AddK0sPod("next", corev1.ConditionFalse).Status.ContainerStatuses = []corev1.ContainerStatus{
		{Name: "k0s", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff"}}},
	}
	result := s.Advance()
	result.Expect(states.True(rollingOut, "pod next container k0s is waiting: ImagePullBackOff"), states.True(available))
	assert.Equal(t, "v1.36.3+k0s.2", result.Status.Version)
	assert.Empty(t, result.Writes, "the old pod may have to start again")

	s.SetSpec("version: v1.36.3+k0s.2")
	s.Advance()
	assert.Equal(t, before, revision(s).Name, "reverting must reuse the previous revision")
	s.K0s.Pods = s.K0s.Pods[:1]
	s.Decide().Expect(states.False(rollingOut))
}

func TestCopy_PodsOnlyStartInTheirNamespace(t *testing.T) {
	t.Parallel()
	s := states.Available(t, "")
	for _, pod := range []corev1.PodSpec{podSpec(s), s.Member(0).StatefulSet.Spec.Template.Spec} {
		startIn := func(namespace string) error {
			return command.CheckNamespace(func(name string) string {
				variables := pod.InitContainers[0].Env
				variable := variables[slices.IndexFunc(variables, func(v corev1.EnvVar) bool { return v.Name == name })]
				return cmp.Or(variable.Value, namespace)
			})
		}
		require.NoError(t, startIn(s.ControlPlane.Namespace))
		assert.ErrorContains(t, startIn("drill"), "copied from another namespace")
	}
}
