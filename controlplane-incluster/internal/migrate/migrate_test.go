// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/planner"
	"github.com/k0smotron/k0smotron/shared/record"
	"github.com/k0smotron/k0smotron/shared/testenv/exhaustive"
)

// The numbers of steps in testdata/plan.txt.
const (
	numberConvert  = 5
	numberSnapshot = 9
	numberStart    = 11
	numberOfSteps  = 17
)

type writerFunc func([]byte)

func (f writerFunc) Write(text []byte) (int, error) {
	f(text)
	return len(text), nil
}

type subcommand func(context.Context, *Migration) error

func (s *simulator) apply(ctx context.Context, m *Migration) error { return m.Apply(ctx, s.components) }

func rollBack(ctx context.Context, m *Migration) error {
	return m.Rollback(ctx, []string{"default/hosted"})
}

func (s *simulator) run(command subcommand) error {
	return command(s.t.Context(), s.command(io.Discard))
}

// killAfter stops the command after a step. A canceled command neither sends requests nor records progress.
func (s *simulator) killAfter(number int, command subcommand) (finished bool) {
	ctx, kill := context.WithCancel(s.t.Context())
	defer kill()
	err := command(ctx, s.command(writerFunc(func(line []byte) {
		if bytes.HasPrefix(line, fmt.Appendf(nil, "[%d/", number+1)) {
			kill()
		}
	})))
	if err != nil {
		require.ErrorIs(s.t, err, context.Canceled)
	}
	return err == nil
}

// killAtEachStep kills the command after the first write of each step, before it records the step, and after that.
func (s *simulator) killAtEachStep(command subcommand) (steps int) {
	for finished := false; !finished; {
		steps++
		ctx, kill := context.WithCancel(s.t.Context())
		s.afterWrite = kill
		err := command(ctx, s.command(writerFunc(func(line []byte) {
			if bytes.HasPrefix(line, fmt.Appendf(nil, "[%d/", steps+1)) {
				kill()
			}
		})))
		if s.afterWrite = nil; err != nil {
			require.ErrorIs(s.t, err, context.Canceled)
		}
		unfinished, err := read(s.dir, progressFormat)
		s.killAfter(steps, command)
		if err == nil {
			require.NoError(s.t, write(s.dir, progressFormat, unfinished))
		}
		finished = s.killAfter(steps, command)
	}
	return steps
}

// The subtests share one API server, and each must be able to roll back to the original objects.
func TestMigration(t *testing.T) {
	t.Parallel()
	s := newSimulator(t)
	original := s.state()
	subtest := func(name string, run func(t *testing.T)) {
		require.True(t, t.Run(name, func(t *testing.T) {
			s.t, s.dir, s.writes = t, t.TempDir(), 0
			run(t)
			require.NoError(t, s.run(rollBack))
			require.Empty(t, cmp.Diff(original, s.state()))
		}))
	}
	subtest("PlanAndBlockedApplyWriteNothing", s.testBlocked)
	subtest("FailedSnapshotChangesNothing", func(t *testing.T) {
		t.Helper()
		s.failSnapshots = true
		assert.ErrorContains(t, s.run(s.apply), "disk full")
		s.failSnapshots = false
		assert.Empty(t, cmp.Diff(original, s.state()))
	})
	subtest("ResumesAfterEachStep", s.testResume)
	subtest("KeepsChangesAfterTheBackup", s.testChangedObject)
	subtest("RepeatsOutdatedSnapshotOfSkippedCluster", s.testRestartedCluster)
	subtest("DetectsEarlyStart", s.testEarlyStart)
	for number := range numberOfSteps {
		if exhaustive.Enabled() || number == numberConvert || number == numberStart-1 {
			subtest(fmt.Sprint("RollsBackAfterStep", number), func(t *testing.T) {
				t.Helper()
				s.killAfter(number, s.apply)
				if err := s.command(io.Discard).Rollback(t.Context(), nil); number < numberStart {
					require.NoError(t, err)
				} else {
					require.ErrorContains(t, err, "--discard-writes")
				}
			})
		}
	}
	t.Run("KeepsNewVolumesWithoutTheOldOnes", s.testDeletedVolume)
}

// The simulator fails the test if the provider starts too early, or from a snapshot that lacks writes.
func (s *simulator) testRestartedCluster(t *testing.T) {
	t.Helper()
	s.killAfter(numberSnapshot, s.apply)
	s.patch(planner.CAPICluster.New(namespace, "hosted"), `{"spec":{"paused":null}}`)
	s.patch(planner.StatefulSet.New(namespace, "kmc-hosted"), `{"spec":{"replicas":1}}`)
	s.react()

	var out bytes.Buffer
	m := s.command(&out)
	m.Skip = []string{"hosted"}
	require.ErrorContains(t, s.apply(t.Context(), m), "must list some of the clusters")
	m.Skip = []string{"default/hosted"}
	require.NoError(t, s.apply(t.Context(), m))
	assert.NotNil(t, s.find(planner.Pod, "kmc-hosted-0"))
	assert.NotContains(t, out.String(), "The migration is complete")

	m.Skip = nil
	require.NoError(t, s.apply(t.Context(), m))
	assert.Contains(t, out.String(), "the snapshot is repeated")
	assert.Contains(t, out.String(), "- kmc-hosted-lb.default.svc.cluster.local\n  service:\n    name: kmc-hosted-lb\n")
}

func (s *simulator) testEarlyStart(t *testing.T) {
	t.Helper()
	s.killAfter(numberSnapshot, s.apply)
	assert.Len(t, s.list(planner.Secret).OwnedBy(s.find(planner.CAPICluster, "hosted")), 5, "keys and kubeconfig")
	require.NoError(t, s.admin.remove(t.Context(), planner.Secret.New(namespace, "hosted-etcd-server")))
	s.runProvider(s.find(planner.HostedControlPlane, "hosted"))
	assert.ErrorContains(t, s.run(s.apply), "unpaused too early")
	assert.ErrorContains(t, s.command(io.Discard).Rollback(t.Context(), nil), "--discard-writes=default/hosted")
}

// testDeletedVolume must run last, because it cannot roll back.
func (s *simulator) testDeletedVolume(t *testing.T) {
	t.Helper()
	s.t, s.dir = t, t.TempDir()
	require.NoError(t, s.run(s.apply))
	s.killAfter(1, rollBack)
	s.writes = 0
	require.NoError(t, s.admin.remove(t.Context(), planner.Claim.New(namespace, "etcd-data-kmc-hosted-etcd-1")))
	for range 2 { // The claim is terminating at first.
		assert.ErrorContains(t, s.run(rollBack), "etcd-data-kmc-hosted-etcd-1: it was deleted")
		s.react()
	}
	s.patch(planner.Secret.New(namespace, "standalone-kine-datasource"),
		`{"stringData":{"K0SMOTRON_KINE_DATASOURCE_URL":"postgres://other/standalone"}}`)
	assert.ErrorContains(t, s.run(rollBack), "its database URL has changed")
	assert.Zero(t, s.writes)
}

func (s *simulator) testBlocked(t *testing.T) {
	t.Helper()
	require.NoError(t, s.command(t.Output()).Plan(t.Context(), s.components))
	cluster := planner.CAPICluster.New(namespace, "machines")
	s.patch(cluster, `{"spec":{"paused":true}}`)
	assert.ErrorIs(t, s.run(s.apply), ErrBlocked)
	s.patch(cluster, `{"spec":{"paused":null}}`)

	file := filepath.Join(s.dir, progressFormat.Key)
	require.NoError(t, write(s.dir, progressFormat, progress{ManagementCluster: "other"}))
	assert.ErrorContains(t, s.run(s.apply), "another management cluster")
	require.NoError(t, os.WriteFile(file, []byte(`{"v":2}`), 0o600))
	assert.ErrorIs(t, s.run(s.apply), record.ErrNewer)
	require.NoError(t, os.Remove(file))

	lock, err := s.command(io.Discard).lock()
	require.NoError(t, err)
	defer lock.Close()
	assert.ErrorContains(t, s.run(s.apply), "another process")
	assert.Zero(t, s.writes)
}

func (s *simulator) testChangedObject(t *testing.T) {
	t.Helper()
	s.killAfter(1, s.apply)
	config := planner.WorkerConfig.New(namespace, "worker")
	s.patch(config, `{"spec":{"workingDir":"/a"}}`)
	assert.ErrorContains(t, s.run(s.apply), "K0sWorkerConfig default/worker was changed")
	require.NoError(t, s.run(rollBack))
	assert.Equal(t, "/a", planner.Text(s.find(planner.WorkerConfig, "worker"), "spec", "workingDir"))
	s.patch(config, `{"spec":{"workingDir":null}}`)
}

func (s *simulator) testResume(t *testing.T) {
	t.Helper()
	kinds := append(planner.UpstreamKinds(), planner.Machine, planner.Service, planner.Secret, planner.Claim)
	before := s.list(kinds...)
	require.Equal(t, numberOfSteps, s.killAtEachStep(s.apply))
	after := s.list(kinds...)
	for _, object := range before.Where(func(o planner.Object) bool { return o.GetName() != "hosted-etcd-server" }) {
		assert.Equal(t, object.GetUID(), after.Like(object).GetUID(), planner.Describe(object))
	}
	for _, source := range after.Of(planner.UpstreamCluster) {
		assert.Empty(t, after.OwnedBy(source), "deleting upstream's CRD would delete these objects")
		assert.Empty(t, source.GetFinalizers())
	}
	for _, set := range s.list(planner.StatefulSet) {
		assert.Zero(t, planner.Number(set, "spec", "replicas"))
		assert.Equal(t, "Retain", planner.Text(set, "spec", "persistentVolumeClaimRetentionPolicy", "whenDeleted"))
	}
	assert.Equal(
		t,
		"controlplane.cluster.x-k8s.io/v1beta2",
		after.Of(planner.Machine)[0].GetOwnerReferences()[0].APIVersion,
	)
	assert.Equal(t, "worker", planner.Text(after.Of(planner.WorkerConfig)[0], "status", "dataSecretName"))
	assert.Empty(t, planner.Text(s.find(planner.HostedControlPlane, "hosted"), "spec", "restoreFrom", "snapshot"))
	info, err := os.Stat(filepath.Join(s.dir, backupFormat.Key))
	require.NoError(t, err)
	assert.EqualValues(t, 0o600, info.Mode())

	s.writes = 0
	require.NoError(t, s.run(s.apply))
	assert.ErrorContains(t, s.command(io.Discard).Rollback(t.Context(), nil), "--discard-writes=default/hosted")
	assert.Zero(t, s.writes)

	s.killAtEachStep(rollBack)
	assert.ErrorContains(t, s.run(s.apply), "contains a rollback")
}
