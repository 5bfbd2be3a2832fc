// SPDX-License-Identifier: Apache-2.0

package autopilot_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
)

const command = `{"planId":"k0smotron-1","created":"2026-01-01T00:00:00Z",` +
	`"command":{"id":0,"k0supdate":{"url":"https://mirror/a\u0026b","version":"v1.36.3+k0s.2","sha256":"aa"}}`

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func encode(stage autopilot.Stage, at time.Time) string {
	return command + `,"status":{"status":"` + string(stage) + `","timestamp":"` + at.Format(time.RFC3339) + `"}}`
}

// setStage changes the signal as k0s does.
func setStage(t *testing.T, cluster client.Client, object client.Object, stage autopilot.Stage) {
	t.Helper()
	object.SetAnnotations(labels.Merge(object.GetAnnotations(),
		labels.Set{autopilot.SignalAnnotation: encode(stage, start), autopilot.SignalVersionAnnotation: "v2"}))
	require.NoError(t, cluster.Update(t.Context(), object))
}

func TestParseSignal(t *testing.T) {
	for data, want := range map[string]struct {
		stage             autopilot.Stage
		active, abortable bool
	}{
		"":                              {"", false, true},
		command + "}":                   {autopilot.Pending, true, true},
		encode("Cordoning", start):      {autopilot.Cordoning, true, true},
		encode("FailedDownload", start): {autopilot.FailedDownload, false, true},
		encode("ApplyingUpdate", start): {autopilot.ApplyingUpdate, true, false},
		encode("Completed", start):      {autopilot.Completed, false, false},
		encode("run this", start):       {autopilot.Unknown, true, false},
		"[":                             {autopilot.Unknown, true, false},
	} {
		object := &metav1.ObjectMeta{Annotations: map[string]string{autopilot.SignalAnnotation: data}}
		stage := autopilot.ParseSignal(object).Stage
		assert.Equal(t, want.stage, stage, data)
		assert.Equal(t, want.active, stage.Active(), data)
		assert.Equal(t, want.abortable, stage.Abortable(), data)
	}
}

func TestClear_RemovesOnlyOwnUnchangedSignal(t *testing.T) {
	for _, role := range []autopilot.Role{autopilot.Controllers, autopilot.Workers} {
		ctx, cluster, object := t.Context(), k0scluster.InMemory(), autopilot.Target{Role: role, Name: "a"}.Object()
		applier := apply.New(cluster, "test")
		require.NoError(t, cluster.Create(ctx, object))
		setStage(t, cluster, object, autopilot.Cordoning)
		require.NoError(t, autopilot.Clear(ctx, applier, object, "other"))
		assert.True(t, autopilot.ParseSignal(object).Owned())

		stale := object.DeepCopyObject().(client.Object)
		setStage(t, cluster, object, autopilot.ApplyingUpdate)
		assert.True(t, apierrors.IsConflict(autopilot.Clear(ctx, applier, stale, planID)))

		require.NoError(t, autopilot.Clear(ctx, applier, object, planID))
		require.NoError(t, cluster.Get(ctx, client.ObjectKeyFromObject(object), object))
		assert.Empty(t, object.GetAnnotations())
	}
}

func TestResume_RepeatsInterruptedUpdate(t *testing.T) {
	cluster, node := k0scluster.InMemory(), worker.Object()
	require.NoError(t, cluster.Create(t.Context(), node))
	for i, step := range []struct {
		stage, reported autopilot.Stage
		after           time.Duration
		repeated        bool
	}{
		{autopilot.FailedDownload, autopilot.FailedDownload, time.Hour, false},
		{autopilot.ApplyingUpdate, autopilot.ApplyingUpdate, time.Second, false},
		{autopilot.ApplyingUpdate, autopilot.ApplyingUpdate, time.Hour, true},
		{autopilot.FailedDownload, autopilot.ApplyingUpdate, time.Hour, true},
		{autopilot.Cordoning, autopilot.ApplyingUpdate, time.Hour, false},
		{autopilot.Restart, autopilot.Restart, time.Hour, true},
		{autopilot.Restart, autopilot.Restart, time.Hour, false},
		{autopilot.Completed, autopilot.Completed, time.Hour, false},
	} {
		setStage(t, cluster, node, step.stage)
		now, want := start.Add(step.after), encode(step.stage, start)
		if step.repeated {
			want = encode(autopilot.Downloading, now)
		}
		require.NoError(t, autopilot.Resume(t.Context(), apply.New(cluster, "test"), node, planID, now))
		require.NoError(t, cluster.Get(t.Context(), client.ObjectKeyFromObject(node), node))
		assert.Equal(t, want, node.GetAnnotations()[autopilot.SignalAnnotation], "step %d", i)
		assert.Equal(t, step.reported, autopilot.ParseSignal(node).Stage, "step %d", i)
	}
}
