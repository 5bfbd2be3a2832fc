// SPDX-License-Identifier: Apache-2.0

package inplace_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const unmarked = `{metadata: {annotations: {` + clusterv1.UpdateInProgressAnnotation + `: null}}}`

func TestReconcile_CompletesOnlyWithRunningVersion(t *testing.T) {
	t.Parallel()
	f := reach(t, autopilot.Completed)
	assert.Contains(t, f.after(0), "stage Completed")
	f.runKubelet(newVersion, corev1.ConditionFalse)
	assert.Contains(t, f.after(0), "stage Completed")
	f.runKubelet(newVersion, corev1.ConditionTrue)
	assert.Equal(t, "done", f.after(0))
	f.requireNoAttempt()
	recorded := &corev1.EventList{}
	require.NoError(t, f.management.List(t.Context(), recorded))
	assert.Len(t, recorded.Items, 2)

	f.patch("Machine", `{metadata: {labels: {`+clusterv1.MachineDeploymentUniqueLabel+`: next}}}`)
	assert.NotEqual(t, "done", f.progress(), "the result of the previous update")
}

func TestReconcile_DoesNotStart(t *testing.T) {
	t.Parallel()
	const plane = "K0smotronControlPlane"
	for name, test := range map[string]struct{ kind, patch, want string }{
		"NotMarked":   {"Machine", `{metadata: {annotations: null}}`, "waiting for the k0smotron extension"},
		"Paused":      {"Cluster", `{spec: {paused: true}}`, "waiting for the k0smotron extension"},
		"OptedOut":    {plane, `{spec: {workerUpdateStrategy: null}}`, "is not InPlace"},
		"Upgrading":   {plane, `{spec: {version: v1.36.4}}`, "waiting for the control plane"},
		"VersionSkew": {plane, `{spec: {version: v1.35.7}, status: {version: v1.35.7}}`, "upgrade the control plane"},
		"Cordoned":    {"Node", `{spec: {unschedulable: true}}`, "is cordoned"},
		"NoChecksum":  {"Node", `{metadata: {labels: {kubernetes.io/arch: arm64}}}`, "no checksum"},
		"OtherSignal": {"Node", `{metadata: {annotations: {` + autopilot.SignalAnnotation + `: x}}}`, "another autopilot Plan"},
		"FailedRead":  {"Cluster", `{spec: {controlPlaneRef: {name: b}}}`, "retrying after an error"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			f.patch(test.kind, test.patch)
			assert.Contains(t, f.after(time.Hour), test.want)
			assert.Zero(t, f.plan())
		})
	}
}

func TestReconcile_DeletesOnlyOrphanedWorkerPlans(t *testing.T) {
	t.Parallel()
	version, err := k0sversion.Parse(newVersion)
	require.NoError(t, err)
	for role, want := range map[autopilot.Role]string{
		"foreign": "did not create", autopilot.Controllers: "waiting for the update of b", autopilot.Workers: "stage Pending",
	} {
		f := newFixture(t)
		plan, err := autopilot.NewPlan("k0smotron-b", autopilot.Target{Role: role, Name: "b"},
			autopilot.Binary{Version: version, Arch: "amd64", URL: "http://m", SHA256: strings.Repeat("a", 64)})
		require.NoError(t, err)
		require.NoError(t, f.remote.Create(t.Context(), plan))
		assert.Contains(t, f.after(0), want)
		assert.Equal(t, role != autopilot.Workers, f.plan().ID == "k0smotron-b")
	}
}

func TestReconcile_RetriesFailuresBeforeDrain(t *testing.T) {
	t.Parallel()
	for stage, test := range map[autopilot.Stage]struct {
		after time.Duration
		want  string
	}{
		autopilot.Pending:        {3 * time.Minute, "systemctl restart k0sworker"},
		autopilot.Downloading:    {31 * time.Minute, "--download-timeout"},
		autopilot.FailedDownload: {0, "different checksum"},
	} {
		f := reach(t, stage)
		assert.Contains(t, f.after(test.after), test.want)
		f.requireNoAttempt()
		assert.Contains(t, f.after(time.Minute), test.want)
		assert.True(t, f.plan().Exists, stage)
	}
}

func TestReconcile_UsesCorrectedChecksumImmediately(t *testing.T) {
	t.Parallel()
	f := reach(t, autopilot.FailedDownload)
	f.patch("K0sWorkerConfigTemplate", inTemplate(mirror("b")))
	assert.NotContains(t, f.after(0), "checksum")
	assert.True(t, f.plan().Exists)
}

func TestReconcile_RevertCancelsBlockedDrain(t *testing.T) {
	t.Parallel()
	f := reach(t, autopilot.Cordoning)
	assert.Contains(t, f.after(6*time.Minute), "shop/db")
	f.patch("K0sWorkerConfigTemplate", inTemplate(`{downloadOptions: null}`))
	f.patch("MachineDeployment", inTemplate(`{version: `+oldVersion+`}`))
	assert.Contains(t, f.after(0), "installing k0s "+oldVersion)
	assert.False(t, f.node().Spec.Unschedulable)
	f.signal(autopilot.Completed)
	assert.Equal(t, "done", f.after(0))
}

func TestReconcile_OtherBuildRequiresChecksum(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.runKubelet(newVersion, corev1.ConditionTrue)
	f.patch("K0sWorkerConfigTemplate", inTemplate(`{downloadOptions: null}`))
	f.after(0)
	f.signal(autopilot.FailedDownload)
	f.after(0)
	assert.Contains(t, f.after(time.Hour), "a checksum is required")
	f.requireNoAttempt()
}

func TestReconcile_FixedURLRequiresBuild(t *testing.T) {
	t.Parallel()
	for correction, want := range map[string]string{
		`{k0sBuild: 2}`: ".2", `{k0sBuild: 0}`: ".0", `{version: ` + newVersion + `.1}`: ".1",
	} {
		f := newFixture(t)
		f.patch("K0sWorkerConfigTemplate", inTemplate(`{downloadURL: "http://m/k0s"}`))
		assert.Contains(t, f.after(0), "set k0sBuild")
		f.requireNoAttempt()
		f.patch("K0sWorkerConfigTemplate", inTemplate(correction))
		assert.Contains(t, f.after(0), "installing k0s "+newVersion+want)
	}
}

func TestReconcile_RevertToFixedURLDownloadsNothing(t *testing.T) {
	t.Parallel()
	for stage, want := range map[autopilot.Stage]string{
		autopilot.Completed: "done", autopilot.FailedDownload: "set k0sBuild",
	} {
		f := newFixture(t)
		f.patch("K0sWorkerConfigTemplate", inTemplate(`{downloadURL: "http://m/k0s"}`))
		f.patch("MachineDeployment", inTemplate(`{version: `+oldVersion+`}`))
		f.after(0)
		plan := f.plan().Object()
		require.NoError(t, f.remote.Get(t.Context(), client.ObjectKeyFromObject(plan), plan))
		assert.Contains(t, fmt.Sprint(plan), "http://k0s.invalid/")
		f.signal(stage)
		assert.Contains(t, f.after(0), want)
		f.requireNoAttempt()
	}
}

func TestReconcile_UpdatesWhenRevertIsUndone(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.patch("MachineDeployment", inTemplate(`{version: `+oldVersion+`}`))
	f.after(0)
	f.signal(autopilot.Completed)
	require.Equal(t, "done", f.after(0))
	f.patch("Machine", unmarked)
	f.after(0)
	f.requireNoAttempt()

	f.patch("MachineDeployment", inTemplate(`{version: `+newVersion+`}`))
	assert.Contains(t, f.after(0), "installing k0s "+newVersion)
	f.signal(autopilot.Completed)
	f.runKubelet(newVersion, corev1.ConditionTrue)
	assert.Contains(t, f.after(0), "waiting for the k0smotron extension", "the record is removed")
	f.requireNoAttempt()
}

func TestReconcile_UncordonsUnmarkedMachine(t *testing.T) {
	t.Parallel()
	f := reach(t, autopilot.Cordoning)
	f.patch("Machine", unmarked)
	f.after(0)
	f.requireNoAttempt()
	assert.False(t, f.node().Spec.Unschedulable)
}

func TestReconcile_RevertDoesNotForgetSwappedBinary(t *testing.T) {
	t.Parallel()
	f := reach(t, autopilot.ApplyingUpdate)
	plan := f.plan()
	f.patch("MachineDeployment", inTemplate(`{version: `+oldVersion+`}`))
	f.after(time.Hour)
	assert.Equal(t, plan, f.plan())
	assert.Contains(t, f.node().Annotations[autopilot.SignalAnnotation], "Downloading")
}

func TestReconcile_DoesNotAbortAfterSwap(t *testing.T) {
	t.Parallel()
	f := reach(t, autopilot.Cordoning)
	plan := f.plan()
	f.patch("MachineDeployment", inTemplate(`{version: `+oldVersion+`}`))
	f.reconcile()
	f.signal(autopilot.Restart) // k0s proceeds between the decision to abort and the abort.
	f.after(0)
	f.runKubelet(oldVersion, corev1.ConditionUnknown)
	assert.Contains(t, f.after(6*time.Minute), "delete the Machine")
	assert.Equal(t, plan, f.plan())

	f.runKubelet(oldVersion, corev1.ConditionTrue) // An operator restores the binary.
	assert.Contains(t, f.after(0), "installing k0s "+oldVersion)
	assert.False(t, f.node().Spec.Unschedulable)
}

func TestReconcile_ResumesInterruptedSwapWithoutRecord(t *testing.T) {
	t.Parallel()
	f := reach(t, autopilot.ApplyingUpdate)
	f.patch("Machine", `{metadata: {annotations: {k0smotron.io/in-place-update: null}}}`)
	f.after(2 * time.Minute)
	assert.Contains(t, f.node().Annotations[autopilot.SignalAnnotation], "Downloading")
}

func TestReconcile_RemovesPlanOfDeletedMachine(t *testing.T) {
	t.Parallel()
	f := reach(t, autopilot.Restart)
	require.NoError(t, f.management.Delete(t.Context(), f.objects["Machine"]))
	f.after(0)
	f.requireNoAttempt()
}

func TestReconcile_IgnoresSignalThatMovesBackward(t *testing.T) {
	t.Parallel()
	f := reach(t, autopilot.Restart)
	f.after(0)
	plan := f.plan()
	f.signal(autopilot.FailedDownload)
	assert.Contains(t, f.after(6*time.Minute), "has not confirmed")
	assert.Equal(t, plan, f.plan())
}

func TestReconcile_LeavesOtherRecordsUnchanged(t *testing.T) {
	t.Parallel()
	for kind, test := range map[string]struct{ stored, want string }{
		"K0sWorkerConfig":     {`{"v":2}`, "upgrade the provider"},
		"K0sControllerConfig": {`{"v":1,"id":"k0smotron-1"}`, "waiting for"},
	} {
		f, machine := newFixture(t), &clusterv1.Machine{}
		f.patch("Machine", fmt.Sprintf(`{metadata: {annotations: {%s: %q}}, spec: {bootstrap: {configRef: {kind: %s}}}}`,
			autopilot.ProgressAnnotation, test.stored, kind))
		assert.Contains(t, f.after(0), test.want)
		f.requireNoAttempt()
		require.NoError(t, f.management.Get(t.Context(), key, machine))
		assert.Equal(t, test.stored, machine.Annotations[autopilot.ProgressAnnotation])
	}
}

func TestRBAC_IsMinimal(t *testing.T) {
	t.Parallel()
	testenv.CheckPermissions(t, testenv.Role(t, "../../config/in-place/rbac.yaml"), "configmaps", "k0scontrollerconfigs")
}
