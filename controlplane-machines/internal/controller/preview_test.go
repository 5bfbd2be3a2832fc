// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/testenv/double"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/webhook"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/previews"
	"github.com/k0smotron/k0smotron/shared/testenv/secretstore"
)

func TestPreview_MatchesControllerForEveryField(t *testing.T) {
	t.Parallel()
	for name, sequence := range previews.Load(t, "testdata/previews.yaml",
		reflect.TypeFor[controlplanev1.K0sControlPlaneSpec](), reflect.TypeFor[bootstrapv1.K0sConfigSpec]()) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, func(c *controlplanev1.K0sControlPlane) {
				require.NoError(t, yaml.UnmarshalStrict(sequence.Start, &c.Spec))
			})
			database := "postgres://database/" + f.namespace
			env.Create(t, testenv.InfraMachineTemplate(f.namespace, "large", map[string]any{"size": "l"}), &corev1.Secret{
				ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "source"},
				StringData: map[string]string{"a": database, "b": database + "?sslmode=require"},
			})
			f.reconciler.Events = nil
			f.settled()
			previewer := f.newReconciler(env.WithRole(t, testenv.Role(t, managerRole)).Client)
			previews.Subject[*controlplanev1.K0sControlPlane]{
				Client: env.Client, Preview: previewer.Preview, Converge: f.observeEffects,
				Current: func() *controlplanev1.K0sControlPlane { return f.controlPlane.DeepCopy() },
				Admit: func(before, after *controlplanev1.K0sControlPlane) error {
					_, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, after)
					return err
				},
				Now: func() time.Time {
					time.Sleep(time.Second) // The API server sets creation timestamps from the real clock, in whole seconds.
					return time.Now()
				},
			}.Run(t, sequence.Steps)
		})
	}
}

// runningReleases returns the k0s release that each Machine's controller reports.
func (f *fixture) runningReleases() map[string]string {
	f.t.Helper()
	releases := map[string]string{}
	for _, name := range f.names() {
		node := k0snode.ControlNodeObject(name)
		require.NoError(f.t, f.workload.Get(f.t.Context(), client.ObjectKeyFromObject(node), node))
		releases[name], _, _ = unstructured.NestedString(node.Object, "status", "k0sVersion")
	}
	return releases
}

var blockedRollout = regexp.MustCompile(`Cannot (create or replace Machines|update Machine)`)

// observeEffects completes a rollout, and compares the controllers with those that ran before.
func (f *fixture) observeEffects() (effects []string, messages string) {
	f.t.Helper()
	before, seen, rewrites := f.runningReleases(), sets.New(f.names()...), &secretstore.Recorder{}
	f.reconciler.Rewrites = rewrites
	f.step()
	f.until("the rollout ends or is blocked", func() bool {
		messages += f.conditions()
		seen.Insert(f.names()...)
		if strings.Contains(f.conditions(), "Rolling out API servers") {
			return false
		}
		status, want := f.controlPlane.Status, f.controlPlane.DesiredReplicas()
		return *status.Replicas == want && *status.AvailableReplicas == want &&
			(*status.UpToDateReplicas == want || blockedRollout.MatchString(f.conditions()))
	})
	after := f.runningReleases()
	kept, updated := 0, 0
	for name, running := range after {
		if previous, found := before[name]; found {
			if kept++; previous != running {
				updated++
			}
		}
	}
	add := func(format string, count int) {
		if count > 0 {
			effects = append(effects, strings.Replace(fmt.Sprintf(format, count), " 1 Machines", " 1 Machine", 1))
		}
	}
	add("removes %d Machines", len(before)-len(after))
	add("adds %d Machines", len(after)-len(before))
	add("replaces %d Machines", min(len(before), len(after))-kept)
	add("updates %d Machines in place", updated)
	if len(seen) > len(before)+len(after) {
		effects = append(effects, "replaces every Machine again to activate the encryption key")
	}
	if rewrites.Last.ID != "" {
		effects = append(effects, "then rewrites all Secrets "+rewrites.Last.Description())
	}
	if updated > 0 && len(after) == 1 {
		effects = append(effects, "restarts the only controller; the API will be unavailable briefly")
	}
	return effects, messages
}

func TestPreview_ReportsPauseAndLeavesNoTrace(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	before, proposed := f.versions(), f.controlPlane.DeepCopy()
	rollOutExisting(proposed)
	proposed.Generation++
	metav1.SetMetaDataAnnotation(&proposed.ObjectMeta, "cluster.x-k8s.io/paused", "")
	lines, err := f.reconciler.Preview(t.Context(), f.controlPlane, proposed)
	require.NoError(t, err)
	assert.Equal(t, []string{
		"replaces 1 Machine (k0sConfigSpec)",
		"takes effect after the pause ends: this object has the annotation cluster.x-k8s.io/paused",
	}, lines)
	assert.Equal(t, before, f.versions())

	// Another change now gets the generation that the dry run had.
	f.change(func(c *controlplanev1.K0sControlPlane) { c.Spec.Remediation.MaxRetry = new(int32(1)) })
	effects, _ := f.observeEffects()
	assert.Empty(t, effects)
}

func TestPreview_RevertOfStalledInPlaceUpgrade(t *testing.T) {
	t.Parallel()
	for stage, want := range map[autopilot.Stage]string{
		autopilot.Downloading: "applied without a restart", autopilot.Restart: "replaces 1 Machine (version)",
	} {
		t.Run(string(stage), func(t *testing.T) {
			t.Parallel()
			original := func(c *controlplanev1.K0sControlPlane) { c.Spec.Version = "v1.35.7+k0s.0" }
			f := newFixture(t, inPlace, replicas(3), upgradeFromMirror(double.Checksum), original).settled()
			f.double.Pause(double.Autopilot(stage))
			f.change(upgradeFromMirror(double.Checksum))
			f.untilRolloutReports("stage " + string(stage))
			proposed := f.controlPlane.DeepCopy()
			original(proposed)
			lines, err := f.reconciler.Preview(t.Context(), f.controlPlane, proposed)
			require.NoError(t, err)
			assert.Equal(t, want, lines[0])

			f.change(original)
			effects, _ := f.observeEffects()
			assert.Equal(t, strings.TrimSuffix(want, " (version)"),
				cmp.Or(strings.Join(effects, ", "), "applied without a restart"))
		})
	}
}
