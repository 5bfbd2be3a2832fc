// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package gitops

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fluxcd/pkg/ssa"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

const (
	background = metav1.DeletePropagationBackground
	foreground = metav1.DeletePropagationForeground
	orphan     = metav1.DeletePropagationOrphan

	// availableTimeout is how long a cluster may take to become available after a commit.
	availableTimeout = 8 * time.Minute
	// observationPeriod is how long the controllers are given to react to a commit that must have no effect.
	observationPeriod = 10 * time.Second
)

// A hosted control plane accepts every deletion, and its successor continues with the same data and CAs.
func TestHosted(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.Parallel(t, 6*time.Minute)
	(&scenario{cluster: lab.Prepare(t, "flux-hosted"), kind: "K0smotronControlPlane"}).run(t)
}

// A control plane on Machines cannot be deleted while its Cluster references it, and keeps its Machines when renamed.
func TestMachines(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 6*time.Minute)
	(&scenario{cluster: lab.PrepareOnMachines(t, "flux-machines"), kind: "K0sControlPlane", protected: true}).run(t)
}

// scenario commits mistakes and their reverts to a cluster with one worker and a continuous writer.
type scenario struct {
	cluster framework.Cluster
	kind    string
	// protected is true if the provider rejects the deletion of a control plane that its Cluster references.
	protected bool

	flux   *kustomization
	writer *framework.Writer
	// original is the fingerprint of the cluster after its creation.
	original map[string]string
}

func (s *scenario) run(t *testing.T) {
	s.flux = newKustomization(s.cluster.Name)
	s.sync(t, s.cluster.Manifests(t), background)
	s.cluster.WaitForAvailable(t, availableTimeout)
	s.writer, s.original = s.cluster.StartWriter(t), s.fingerprint(t)

	step := func(name string, run func(*testing.T)) {
		s.cluster.Step(t, name, func(t *testing.T, _ framework.Cluster) { run(t) })
	}
	step("UnchangedCommit", s.unchangedCommit)
	step("ForceInvalidCommit", func(t *testing.T) { s.force(t, `{spec: {replicas: -1}}`) })
	// A downgrade is invalid as an update, but valid for a new object.
	step("ForceDowngrade", func(t *testing.T) { s.force(t, `{spec: {version: v1.35.5+k0s.0, image: null}}`) })
	for _, policy := range []metav1.DeletionPropagation{background, foreground, orphan} {
		step("Prune"+string(policy), func(t *testing.T) { s.prune(t, policy) })
	}
	step("RenameAndRevert", s.renameAndRevert)
	step("UnchangedCommitAfterRevert", s.unchangedCommit)
	s.writer.Stop(t)
	step("PruneEverything", s.pruneEverything)
}

func (s *scenario) unchangedCommit(t *testing.T) {
	before := s.cluster.WaitForNoWrites(t, 40*time.Second, availableTimeout).Versions()
	commit := s.cluster.Manifests(t)
	// The webhook adds the missing prefix, which must not count as drift.
	version := lab.Kubectl(t, "get", s.kind, s.cluster.Name, "-o=jsonpath={.spec.version}")
	defaulted := s.cluster.Manifests(t, framework.Patch(s.kind, `{spec: {version: `+version[1:]+`}}`))
	for _, manifests := range []string{commit, commit, defaulted, defaulted, commit} {
		applied := s.sync(t, manifests, background)
		require.NotEmpty(t, applied.Entries)
		for _, entry := range applied.Entries {
			assert.Equal(t, ssa.UnchangedAction, entry.Action, entry.Subject)
		}
	}
	time.Sleep(observationPeriod)
	assert.Empty(t, framework.ChangedKeys(before, lab.Objects(t).ForCluster(s.cluster.Name).Versions()))
}

// force commits a change that is rejected as an update, so that Flux deletes the control plane, and then reverts it.
func (s *scenario) force(t *testing.T, patch string) {
	s.deleteAndRevert(t, s.cluster.Manifests(t, framework.Patch(s.kind, patch)), background)
}

func (s *scenario) prune(t *testing.T, policy metav1.DeletionPropagation) {
	s.deleteAndRevert(t, s.cluster.Manifests(t, framework.Remove(s.kind)), policy)
}

// deleteAndRevert reconciles a commit that makes Flux delete the control plane, and then the original commit.
func (s *scenario) deleteAndRevert(t *testing.T, commit string, policy metav1.DeletionPropagation) {
	uid := s.controlPlaneUID(t, s.cluster.Name)
	_, err := s.flux.reconcile(t.Context(), commit, policy)
	t.Logf("result of the reconciliation: %v", err)
	if s.protected {
		require.ErrorContains(t, err, "delete")
		require.ErrorContains(t, err, "denied the request")
		require.Equal(t, uid, s.controlPlaneUID(t, s.cluster.Name))
	} else {
		s.waitForDeletion(t, s.cluster.Name, uid)
		time.Sleep(observationPeriod)
	}
	s.sync(t, s.cluster.Manifests(t), background)
	s.verify(t, s.cluster.Name)
}

func (s *scenario) renameAndRevert(t *testing.T) {
	renamed := s.cluster.Name + "-renamed"
	uid := s.controlPlaneUID(t, s.cluster.Name)
	s.sync(t, s.cluster.Manifests(t,
		framework.Patch(s.kind, `{metadata: {name: `+renamed+`}}`),
		framework.Patch("Cluster", `{spec: {controlPlaneRef: {name: `+renamed+`}}}`),
	), foreground)
	s.waitForDeletion(t, s.cluster.Name, uid)
	s.verify(t, renamed)

	uid = s.controlPlaneUID(t, renamed)
	s.sync(t, s.cluster.Manifests(t), background)
	s.waitForDeletion(t, renamed, uid)
	s.verify(t, s.cluster.Name)
}

// pruneEverything removes the cluster from Git. Flux deletes all of its objects in one reconciliation.
func (s *scenario) pruneEverything(t *testing.T) {
	s.sync(t, "", background)
	framework.Eventually(t, availableTimeout, func() error {
		if left := lab.Objects(t).ForCluster(s.cluster.Name); len(left) > 0 {
			return fmt.Errorf("remaining kinds: %s", strings.Join(left.Kinds(), ", "))
		}
		return nil
	})
}

// sync reconciles a commit until it succeeds, as Flux does.
func (s *scenario) sync(t *testing.T, commit string, policy metav1.DeletionPropagation) (applied *ssa.ChangeSet) {
	t.Helper()
	framework.Eventually(t, reconcileTimeout, func() (err error) {
		if applied, err = s.flux.reconcile(t.Context(), commit, policy); err != nil {
			t.Logf("retrying: %v", err)
		}
		return err
	})
	return applied
}

// verify waits until the named control plane serves the cluster, and checks that the cluster is still the original.
func (s *scenario) verify(t *testing.T, name string) {
	t.Helper()
	available := framework.Condition{Kind: s.kind, Name: name, Type: "Available", Status: "True"}
	s.cluster.WaitForCondition(t, available, availableTimeout)
	s.cluster.WaitForAvailable(t, availableTimeout)
	t.Logf("longest write outage: %s", s.writer.LongestOutage(t, availableTimeout))
	require.Equal(t, s.original, s.fingerprint(t))
}

// fingerprint returns the hashes of the cluster's CAs, its endpoint, and the UID and state of each Machine.
func (s *scenario) fingerprint(t *testing.T) map[string]string {
	t.Helper()
	result := map[string]string{
		"endpoint": lab.Kubectl(t, "get", "cluster", s.cluster.Name, "-o=jsonpath={.spec.controlPlaneEndpoint}"),
	}
	for _, purpose := range []string{"ca", "etcd", "proxy", "sa"} {
		data := lab.Kubectl(t, "get", "secret", s.cluster.Name+"-"+purpose, "-o=jsonpath={.data}")
		result[purpose] = fmt.Sprintf("%x", sha256.Sum256([]byte(data)))
	}
	for _, machine := range s.cluster.List(t, "Machine") {
		result[machine.GetName()] = fmt.Sprint(machine.GetUID(), " deleting: ", machine.GetDeletionTimestamp() != nil)
	}
	return result
}

// controlPlaneUID returns an empty string if the control plane does not exist.
func (s *scenario) controlPlaneUID(t *testing.T, name string) string {
	t.Helper()
	return lab.Kubectl(t, "get", s.kind, name, "--ignore-not-found", "-o=jsonpath={.metadata.uid}")
}

func (s *scenario) waitForDeletion(t *testing.T, name, uid string) {
	t.Helper()
	framework.Eventually(t, reconcileTimeout, func() error {
		if s.controlPlaneUID(t, name) == uid {
			return fmt.Errorf("%s %s still exists", s.kind, name)
		}
		return nil
	})
}
