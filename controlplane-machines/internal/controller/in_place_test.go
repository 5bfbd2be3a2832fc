// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/testenv/double"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
)

const inPlaceRelease = "v1.36.4+k0s.0"

func inPlace(c *controlplanev1.K0sControlPlane) {
	c.Spec.UpdateStrategy, c.Spec.InPlaceUpdate.StageTimeoutSeconds = controlplanev1.UpdateStrategyInPlace, 120
}

// upgradeFromMirror selects inPlaceRelease with a checksum, unless it is empty.
func upgradeFromMirror(checksum string) func(*controlplanev1.K0sControlPlane) {
	return func(c *controlplanev1.K0sControlPlane) {
		c.Spec.Version, c.Spec.K0sConfigSpec.DownloadURL = inPlaceRelease, "https://mirror.example.com/{version}/{arch}"
		if checksum != "" {
			c.Spec.K0sConfigSpec.DownloadOptions.Checksums = []bootstrapv1.Checksum{{Arch: "amd64", SHA256: checksum}}
		}
	}
}

func (f *fixture) untilRolloutReports(text string) {
	f.t.Helper()
	f.until(text, func() bool { return strings.Contains(f.condition(controlplanev1.RollingOutCondition).Message, text) })
}

// requireAutopilotIdle verifies that no Plan, signal or cordon remains.
func (f *fixture) requireAutopilotIdle() {
	f.t.Helper()
	plan, err := autopilot.ReadPlan(f.t.Context(), f.workload)
	require.NoError(f.t, err)
	require.Zero(f.t, plan)
	for _, machine := range f.machines() {
		controlNode, node := k0scluster.Empty(k0scluster.ControlNodeKind, ""), &corev1.Node{}
		require.NoError(f.t, f.workload.Get(f.t.Context(), client.ObjectKey{Name: machine.Name}, controlNode))
		require.NoError(f.t, f.workload.Get(f.t.Context(), client.ObjectKey{Name: machine.Status.NodeRef.Name}, node))
		require.Zero(f.t, autopilot.ParseSignal(controlNode))
		require.False(f.t, node.Spec.Unschedulable)
	}
}

// finishInPlace runs the rollout to its end and verifies that it has replaced no Machine.
func (f *fixture) finishInPlace() {
	f.t.Helper()
	f.step()
	f.until("the rollout ends", func() bool {
		return f.condition(controlplanev1.RollingOutCondition).Status == metav1.ConditionFalse
	})
	f.settled().requireAutopilotIdle()
	spec := f.controlPlane.Spec
	assert.NotContains(f.t, f.eventReasons(""), "MachineDeleted")
	assert.Equal(f.t, []clusterv1.StatusVersion{{Version: spec.Version, Replicas: *spec.Replicas}},
		f.controlPlane.Status.Versions)
	for _, machine := range f.machines() {
		config := get(f, machine.Name, &bootstrapv1.K0sControllerConfig{})
		assert.Equal(f.t, spec.Version, machine.Spec.Version)
		assert.Equal(f.t, spec.Version, config.Spec.Version)
		assert.Equal(f.t, spec.K0sConfigSpec.DownloadURL, config.Spec.DownloadURL)
		assert.NotContains(f.t, machine.Annotations, records.InPlace.Key)
	}
}

func TestInPlace_UsesPublishedChecksum(t *testing.T) {
	t.Parallel()
	f := newFixture(t, inPlace, replicas(3)).settled()
	f.reconciler.Checksums = autopilot.NewChecksums(http.NewFileTransportFS(fstest.MapFS{
		"k0sproject/k0s/releases/download/" + inPlaceRelease + "/sha256sums.txt": {
			Data: []byte(double.Checksum + " *k0s-" + inPlaceRelease + "-amd64\n"),
		},
	}), f.clock)
	expiry, before := f.controlPlane.CertificatesExpire(), len(f.events())
	f.change(func(c *controlplanev1.K0sControlPlane) { c.Spec.Version = inPlaceRelease })
	f.finishInPlace()
	assert.Equal(t, slices.Repeat([]string{"InPlaceUpdateStarted", "InPlaceUpdateCompleted", "MachineUpdated"}, 3),
		f.eventReasons("")[before:])
	assert.Greater(t, f.controlPlane.CertificatesExpire(), expiry)
	f.assertIdleAcrossRestart()
}

func TestInPlace_WaitsForCorrectChecksum(t *testing.T) {
	t.Parallel()
	f := newFixture(t, inPlace).settled()
	f.change(upgradeFromMirror(""))
	f.untilRolloutReports("a checksum is required")
	f.change(upgradeFromMirror(strings.Repeat("0", 64)))
	f.untilRolloutReports("checksum did not match")
	f.requireAutopilotIdle()
	assert.Equal(t, release, f.machines()[0].Spec.Version)
	f.change(upgradeFromMirror(double.Checksum))
	f.finishInPlace()
}

func TestInPlace_RecoversFromHungStage(t *testing.T) {
	t.Parallel()
	for stage, message := range map[autopilot.Stage]string{
		autopilot.Downloading:    "the download did not finish within 2 minutes",
		autopilot.Cordoning:      "PodDisruptionBudget",
		autopilot.ApplyingUpdate: "the binary swap was interrupted",
	} {
		t.Run(string(stage), func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, inPlace).settled()
			f.double.Pause(double.Autopilot(stage))
			f.change(upgradeFromMirror(double.Checksum))
			f.untilRolloutReports("stage " + string(stage))
			f.reconciler = f.newReconciler(env.Client)
			f.untilRolloutReports(message)
			f.requireAutopilotIdle()

			f.double.Resume(double.Autopilot(stage))
			machine := &f.machines()[0]
			f.untilRolloutReports("kubectl annotate machine " + machine.Name + " " + records.InPlace.Key + "-")
			env.Change(t, machine, func() { delete(machine.Annotations, records.InPlace.Key) })
			f.finishInPlace()
		})
	}
}

func TestInPlace_FollowsRevertedSpec(t *testing.T) {
	t.Parallel()
	for _, stage := range []autopilot.Stage{autopilot.Cordoning, autopilot.Restart} {
		t.Run(string(stage), func(t *testing.T) {
			t.Parallel()
			original := func(c *controlplanev1.K0sControlPlane) { c.Spec.Version = release }
			f := newFixture(t, inPlace, upgradeFromMirror(double.Checksum), original).settled()
			f.double.Pause(double.Autopilot(stage))
			f.change(upgradeFromMirror(double.Checksum))
			f.untilRolloutReports("stage " + string(stage))
			f.change(original)
			f.finishInPlace()
		})
	}
}

func TestInPlace_BlocksRevertAfterInterruptedSwap(t *testing.T) {
	t.Parallel()
	f := newFixture(t, inPlace).settled()
	f.double.Pause(double.Autopilot(autopilot.ApplyingUpdate))
	f.change(upgradeFromMirror(double.Checksum))
	f.untilRolloutReports("stage ApplyingUpdate")
	f.change(func(c *controlplanev1.K0sControlPlane) { c.Spec.Version = release })
	f.untilRolloutReports("may have left k0s " + inPlaceRelease)
	machine := &f.machines()[0]
	env.Change(t, machine, func() { delete(machine.Annotations, controlplanev1.UnconfirmedBinaryAnnotation) })
	f.finishInPlace()
}

func TestInPlace_WaitsForForeignPlan(t *testing.T) {
	t.Parallel()
	f := newFixture(t, inPlace).settled()
	foreign := k0scluster.Empty(k0scluster.PlanKind, autopilot.PlanName)
	require.NoError(t, f.workload.Create(t.Context(), foreign))
	f.change(upgradeFromMirror(double.Checksum))
	f.untilRolloutReports("another autopilot Plan exists")
	require.NoError(t, f.settled().workload.Delete(t.Context(), foreign))
	f.finishInPlace()
}

func TestInPlace_ChangesMirrorWithoutRestart(t *testing.T) {
	t.Parallel()
	f := newFixture(t, inPlace).settled()
	f.change(func(c *controlplanev1.K0sControlPlane) { c.Spec.K0sConfigSpec.DownloadURL = "https://example.com/k0s" })
	f.finishInPlace()
	assert.NotContains(t, f.eventReasons(""), "InPlaceUpdateStarted")
}

func TestInPlace_ReplacesMachineForOtherChanges(t *testing.T) {
	t.Parallel()
	f := newFixture(t, inPlace).settled()
	old := f.names()[0]
	f.change(func(c *controlplanev1.K0sControlPlane) {
		c.Spec.Version, c.Spec.K0sConfigSpec.PreK0sCommands = inPlaceRelease, []string{"true"}
	})
	f.untilRolloutReports("requires replacement because only version")
	f.until("the Machine is replaced", func() bool { return !slices.Contains(f.names(), old) })
	assert.NotContains(t, f.eventReasons(""), "InPlaceUpdateStarted")
}
