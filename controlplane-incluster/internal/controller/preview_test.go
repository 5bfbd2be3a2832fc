// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/webhook"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv/previews"
	"github.com/k0smotron/k0smotron/shared/testenv/secretstore"
)

func TestPreview_MatchesControllerForEveryField(t *testing.T) {
	t.Parallel()
	spec := reflect.TypeFor[controlplanev1.K0smotronControlPlaneSpec]()
	for name, sequence := range previews.Load(t, "testdata/previews.yaml", spec) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newPreviewFixture(t, string(sequence.Start))
			previews.Subject[*controlplanev1.K0smotronControlPlane]{
				Client: env.Client, Preview: f.reconciler.Preview, Converge: f.observeEffects, Now: f.clock.Now,
				Current: func() *controlplanev1.K0smotronControlPlane { return f.controlPlane.DeepCopy() },
				Admit: func(before, after *controlplanev1.K0smotronControlPlane) error {
					_, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, after)
					return err
				},
			}.Run(t, sequence.Steps)
		})
	}
}

// previewFixture is a running control plane whose pods and volumes follow every change.
type previewFixture struct {
	*fixture

	etcd *fakeMembers
}

// newPreviewFixture also creates the Secrets and ConfigMaps that testdata/previews.yaml references.
func newPreviewFixture(t *testing.T, spec string) previewFixture {
	t.Helper()
	f := previewFixture{fixture: newFixture(t, specYAML(t, spec))}
	authority := newPair(t, pki.EtcdCA, f.clock.Now())
	ca, err := pki.ParseCA(authority)
	require.NoError(t, err)
	for _, name := range []string{"a", "b"} {
		pair, err := f.reconciler.Issuer.Issue(ca, pki.EtcdClient())
		require.NoError(t, err)
		f.source(desired.KindConfigMap, name, "a.yaml", "# "+name)
		f.source(desired.KindSecret, name, "a.yaml", "# "+name)
		env.Create(t, &corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "datastore-" + name},
			Data: map[string][]byte{
				"ca.crt": authority.Cert, "tls.crt": pair.Cert, "tls.key": pair.Key,
				controlplanev1.KineDataSourceKey: []byte(f.databaseURL() + "?application_name=" + name),
			},
		})
	}
	f.reconciler.MetricsClientsFile = t.TempDir() + "/tls.crt"
	require.NoError(t, os.WriteFile(f.reconciler.MetricsClientsFile, authority.Cert, 0o600))
	if kind := f.controlPlane.Spec.Storage.Type; kind == "" || kind == controlplanev1.StorageTypeEtcd {
		f.available().volume(true)
		f.etcd = f.members()
	} else {
		f.bringUpWithoutEtcd()
	}
	f.observeEffects()
	return f
}

// converge reconciles and simulates the management cluster until the workloads stop changing.
func (f previewFixture) converge() {
	f.t.Helper()
	progress := func() string {
		text := fmt.Sprint(f.deployment().Generation)
		for _, set := range f.etcdSets() {
			text += fmt.Sprint(set.Name, set.Generation, len(f.etcd.steps))
		}
		budget := &policyv1.PodDisruptionBudget{}
		key := client.ObjectKey{Namespace: f.namespace, Name: f.names().Etcd()}
		require.NoError(f.t, client.IgnoreNotFound(env.Client.Get(f.t.Context(), key, budget)))
		return text + budget.ResourceVersion
	}
	for last, quiet, attempts := progress(), 0, 0; quiet < 2; attempts++ {
		require.Less(f.t, attempts, 100, "the workloads never settle")
		f.passCanary()
		f.step(10 * time.Second)
		if quiet++; progress() != last {
			last, quiet = progress(), 0
			f.runDeployment(*f.deployment().Spec.Replicas)
			if f.etcd != nil {
				f.runMembers(f.etcd)
			}
		}
		f.expandVolumes()
	}
}

func (f previewFixture) expandVolumes() {
	f.t.Helper()
	claims := &corev1.PersistentVolumeClaimList{}
	require.NoError(f.t, env.Client.List(f.t.Context(), claims, inNamespace(f.fixture)))
	for _, claim := range claims.Items {
		if desired.EtcdVolumeResizing(&claim) {
			env.ChangeStatus(f.t, &claim, func() { claim.Status.Capacity = claim.Spec.Resources.Requests })
		}
	}
}

// observeEffects completes a rollout, and compares the stored workloads with those that ran before.
func (f previewFixture) observeEffects() (effects []string, messages string) {
	f.t.Helper()
	before, setsBefore := f.deployment().Spec, f.etcdSets()
	rewrites, generation := &secretstore.Recorder{}, f.deployment().Generation
	f.reconciler.Rewrites = rewrites
	f.converge()
	after, sets := f.deployment().Spec, f.etcdSets()
	add := func(observed bool, format string, args ...any) {
		if observed {
			effects = append(effects, fmt.Sprintf(format, args...))
		}
	}
	from, to := *before.Replicas, *after.Replicas
	add(from > 0 && to == 0, "stops the control plane; the API will be unavailable until it resumes")
	add(from != to && to > 0, "scales the API server replicas from %d to %d", from, to)
	rolled := from > 0 && to > 0 && !reflect.DeepEqual(before.Template, after.Template)
	overlap := after.Strategy.RollingUpdate != nil && after.Strategy.RollingUpdate.MaxUnavailable.IntVal < to
	add(rolled && overlap, "restarts the API server without downtime")
	add(rolled && !overlap, "restarts the API server; the API will be unavailable briefly")
	add(f.deployment().Generation > generation+1, "restarts the API server again to activate the encryption key")
	add(rewrites.Last.ID != "", "then rewrites all Secrets %s", rewrites.Last.Description())
	add(len(setsBefore) != len(sets), "scales the etcd members from %d to %d", len(setsBefore), len(sets))
	if len(sets) > 0 {
		_, previous := desired.EtcdImages(&setsBefore[0])
		_, image := desired.EtcdImages(&sets[0])
		add(strings.Contains(previous, "3.6.") && strings.Contains(image, "3.7."),
			"upgrades etcd to %s; this cannot be reverted", image)
	}
	restarted := 0
	for _, set := range sets {
		if slices.ContainsFunc(setsBefore, func(old appsv1.StatefulSet) bool {
			return old.UID == set.UID && !reflect.DeepEqual(old.Spec.Template, set.Spec.Template)
		}) {
			restarted++
		}
	}
	assert.Contains(f.t, []int{0, min(len(sets), len(setsBefore))}, restarted, "etcd members with a new template")
	add(restarted > 0 && len(sets) == 1, "restarts the only etcd member; the API will be unavailable briefly")
	add(restarted > 0 && len(sets) > 1, "restarts the etcd members one at a time without downtime")
	return effects, fmt.Sprint(f.controlPlane.Status.Conditions)
}

// preview returns the preview of a change without applying it.
func (f *fixture) preview(change func(*controlplanev1.K0smotronControlPlane)) []string {
	f.t.Helper()
	before, probes, proposed := f.versions(), f.workload.probeReads, f.controlPlane.DeepCopy()
	change(proposed)
	lines, err := f.reconciler.Preview(f.t.Context(), f.controlPlane, proposed)
	require.NoError(f.t, err)
	assert.Equal(f.t, before, f.versions())
	assert.Equal(f.t, probes, f.workload.probeReads, "a proposed spec must not reach the prober")
	return lines
}

func TestPreview_IncludesDeferredProviderUpdate(t *testing.T) {
	t.Parallel()
	for _, members := range []string{"1", "3"} {
		f := newPreviewFixture(t, "storage: {etcd: {replicas: "+members+"}}")
		f.reconciler.Provider.Image += "-next"
		assert.Equal(t, []string{"applied without a restart"}, f.preview(specYAML(t, "backup: {claimName: a}")))
		force := specYAML(t, "rollout: {after: "+f.clock.Now().Format(time.RFC3339)+"}")
		lines := f.preview(force)
		f.change(force)
		observed, _ := f.observeEffects()
		assert.Len(t, lines, 2)
		assert.Equal(t, observed, lines)
	}
}

func TestPreview_ReportsPause(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	env.Change(t, f.cluster, func() { f.cluster.Spec.Paused = new(true) })
	assert.Equal(t, []string{
		"restarts the API server without downtime", "takes effect after the pause ends: Cluster spec.paused is set to true",
	}, f.preview(specYAML(t, "version: v1.36.4")))
}

func TestRollout_RevertsMinorUpgradeOnlyWhileOldPodIsReady(t *testing.T) {
	t.Parallel()
	previous, next := specYAML(t, "version: v1.35.7"), specYAML(t, "version: v1.36.3")
	f := newFixture(t, previous).available()
	original := f.revision().Name
	f.change(next)
	f.reconcile()
	f.runPod("upgraded", corev1.ConditionTrue)
	f.reconcile()
	assert.Equal(t, "v1.35.7", f.controlPlane.Status.Version)
	assert.Equal(t, []string{"removes the pods of another revision; the API server keeps running"}, f.preview(previous))
	f.change(previous)
	f.reconcile()
	assert.Equal(t, original, f.revision().Name)

	// The status still lists the old version, so admission would accept this revert.
	f.change(next)
	f.reconcile()
	f.removePod(f.podName())
	f.change(previous)
	f.reconcile()
	assert.NotEqual(t, original, f.revision().Name)
	assert.Contains(t, f.configurationProblem(), "must be v1.36")
}
