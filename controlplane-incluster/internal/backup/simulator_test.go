// SPDX-License-Identifier: Apache-2.0

package backup_test

import (
	"fmt"
	"maps"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
)

const (
	oldVersion, newVersion = "v1.35.7+k0s.0", "v1.36.3+k0s.2"
	oldSnapshot            = "tiger/20260101T000000Z-7-v1.35.db"
)

// dataset is one etcd cluster: the original, or the result of one restore Job.
type dataset struct {
	members map[int]*etcd.Member
	// minor is the highest Kubernetes minor version that has written to it.
	minor int
	// damaged data has no quorum.
	damaged, backedUp bool
}

// simulator models the pods, volumes and Jobs of one control plane. The shipped decisions of both controllers drive it.
type simulator struct {
	*states.Snapshot

	t       *testing.T
	backups runs.State
	slots   *queue.Queue
	volumes map[types.UID]*dataset
	// original existed before the request, and serving is the last dataset with a quorum. cached is the dataset that the
	// running API servers have read.
	original, serving, cached *dataset
	// restoreError and backupError make the Jobs fail.
	restoreError, backupError string
	// gitVersion is the spec.version that a GitOps tool applies as soon as admission permits it.
	gitVersion string
	// keys is nil unless the simulation rotates encryption keys.
	keys *keyState
	uids int
}

func newSimulator(t *testing.T, version string, members int) *simulator {
	t.Helper()
	s := &simulator{t: t, volumes: map[types.UID]*dataset{}, slots: queue.New(queue.DefaultLimit)}
	s.Snapshot = states.Available(t, fmt.Sprintf(
		"{version: %s, backup: {claimName: snapshots, keep: 1}, storage: {etcd: {replicas: %d}}}", version, members))
	require.NoError(t, s.slots.Load(func() ([]queue.Job, error) { return nil, nil }))
	s.backups = runs.State{Cluster: s.ClusterKey(), Claim: &corev1.PersistentVolumeClaim{}}
	s.original = &dataset{members: map[int]*etcd.Member{}, minor: s.RunningMinor()}
	s.serving, s.cached = s.original, s.original
	for _, m := range s.Etcd.Members {
		s.volumes[s.claimUID(m)], s.original.members[m.Ordinal] = s.original, m.Entry
	}
	return s
}

func (s *simulator) newUID() types.UID {
	s.uids++
	return types.UID(fmt.Sprint("uid-", s.uids))
}

func (s *simulator) claimUID(m *state.Member) types.UID {
	if m.Volume.Claim == nil {
		return ""
	}
	if m.Volume.Claim.UID == "" {
		m.Volume.Claim.UID, m.Volume.Claim.CreationTimestamp = s.newUID(), metav1.NewTime(s.Now)
	}
	return m.Volume.Claim.UID
}

// request creates a K0smotronRestore with the confirmation from its dry run, if that prints one.
func (s *simulator) request(name, snapshot, version string) controlplanev1.K0smotronRestoreSpec {
	object := controlplanev1.K0smotronRestore{}
	object.Name, object.Spec.Snapshot, object.Spec.Version = name, snapshot, version
	warnings := strings.Join(backup.PreviewRestore(s.State, &object), " ")
	object.Spec.Confirmation, s.gitVersion = regexp.MustCompile(`discard-\w+`).FindString(warnings), version
	s.create(name, object.Spec)
	return object.Spec
}

func (s *simulator) create(name string, spec controlplanev1.K0smotronRestoreSpec) {
	s.Backup.RestoreRequests = append(s.Backup.RestoreRequests, controlplanev1.K0smotronRestore{
		ObjectMeta: metav1.ObjectMeta{Name: name, UID: s.newUID(), CreationTimestamp: metav1.NewTime(s.Now)}, Spec: spec,
	})
}

func (s *simulator) result(name string) catalog.Restore {
	if i := slices.IndexFunc(s.Backup.Restores, func(r catalog.Restore) bool { return r.Name == name }); i >= 0 {
		return s.Backup.Restores[i]
	}
	return catalog.Restore{}
}

// run stops after limit writes, or when the control plane is idle. It reports whether the limit was reached.
func (s *simulator) run(limit int) bool {
	for rounds, idle := 0, 0; idle < 2 || s.backups.Job != nil; rounds++ {
		require.Less(s.t, rounds, 100, "the control plane never becomes idle: %+v", s.Backup.Restores)
		s.Wait(time.Second)
		if s.Backup.Restores.PermitsVersion(s.gitVersion) {
			s.SetSpec("version: " + s.gitVersion)
		}
		s.runRestoreJob()
		s.runK0s(s.runEtcd())
		writes := s.AdvanceUntil(limit)
		if limit -= writes; limit == 0 {
			return true
		}
		if s.runBackups() || writes > 0 || s.keys != nil && s.keys.rolling {
			idle = -1
		}
		idle++
	}
	return false
}

func (s *simulator) settle() { s.run(math.MaxInt) }

func (s *simulator) runRestoreJob() {
	restore, job := backup.RequestedRestore(s.State), s.Backup.RestoreJob
	switch {
	case job == nil || restore == nil || restore.Target == nil || job.Name != restore.JobName(s.State):
		s.Backup.RestoreJob = nil // Only the Job of the current request is observed.
	case s.restoreError != "":
		failJob(job)
		s.Backup.RestorePods = []corev1.Pod{finishedPod(job, 1, s.restoreError)}
	case job.Status.Succeeded == 0:
		require.Contains(s.t, job.Spec.Template.Spec.Containers[0].Args, "--revoke-tokens")
		name := s.Names().EtcdMember(restore.Target.Ordinal)
		entry := &etcd.Member{ID: 100, Name: name, PeerURL: etcd.URL(s.Names().EtcdMemberHost(name), etcd.PeerPort)}
		job.Status.Succeeded, s.volumes[s.claimUID(restore.Target)] = 1, &dataset{
			members: map[int]*etcd.Member{restore.Target.Ordinal: entry}, minor: snapshots.LabelOf(restore.From.Snapshot).Minor,
		}
	}
}

// runBackups reconciles the backups once, and finishes a new Job. It reports whether a Job was created or deleted.
func (s *simulator) runBackups() bool {
	b := &s.backups
	b.Now, b.ControlPlane, b.Stored = s.Now, backup.ControlPlane(s.State), s.Backup.Catalog
	b.Stored.Check.Time = metav1.NewTime(s.Now) // The location is not simulated.
	decision, err := runs.Decide(b, s.slots)
	require.NoError(s.t, err)
	s.slots.Update(decision.Slot, s.Now)
	existed, job := b.Job != nil, decision.CreateJob
	if s.Backup.Catalog, b.Job, b.Pods = decision.Catalog, job, nil; job == nil {
		return existed
	}
	_, label, _ := strings.Cut(regexp.MustCompile(`--label=[\w.-]*`).FindString(job.String()), "=")
	info := snapshots.Info{Name: snapshots.WithLabel("tiger/"+snapshots.Name(s.Now, 7), label)}
	switch active := s.Backup.Restores.Active(); {
	case decision.Catalog.Run.Backup == "":
		b.Pods = []corev1.Pod{finishedPod(job, 0, snapshots.ListingFormat().Encode(snapshots.Listing{}))}
	case s.backupError != "":
		failJob(job)
		b.Pods = []corev1.Pod{finishedPod(job, 1, s.backupError)}
	default:
		require.True(s.t, !active.Active() || strings.Contains(job.String(), "--pin="+active.Snapshot))
		b.Pods, s.serving.backedUp = []corev1.Pod{finishedPod(job, 0, snapshots.InfoFormat().Encode(info))}, true
	}
	return true
}

func failJob(job *batchv1.Job) {
	job.Status.Conditions = []batchv1.JobCondition{{Type: batchv1.JobFailed, Status: corev1.ConditionTrue}}
}

func finishedPod(job *batchv1.Job, code int32, message string) corev1.Pod {
	pod := corev1.Pod{Spec: job.Spec.Template.Spec, Status: corev1.PodStatus{Phase: corev1.PodSucceeded}}
	if pod.Labels = map[string]string{batchv1.JobNameLabel: job.Name}; code != 0 {
		pod.Status.Phase = corev1.PodFailed
	}
	exit := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code, Message: message}}
	pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: steps.ContainerSnapshot, State: exit}}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: pod.Spec.Containers[0].Name, State: exit}}
	return pod
}

// runPod starts or stops the pod of a member. A pod that terminates keeps running for one more round.
func (s *simulator) runPod(m *state.Member) {
	if m.Volume.Deleting && !m.Volume.Protected {
		m.Volume = state.Volume{}
	}
	required := m.StatefulSet != nil && *m.StatefulSet.Spec.Replicas > 0
	switch {
	case m.Pod != nil && m.Pod.DeletionTimestamp != nil:
		m.Pod = nil
	case m.Pod != nil && !required:
		m.Pod.DeletionTimestamp = new(metav1.NewTime(s.Now))
	case m.Pod == nil && required:
		m.Pod = &corev1.Pod{Spec: m.StatefulSet.Spec.Template.Spec}
		m.Pod.Name = s.Names().EtcdMember(m.Ordinal)
		s.SetReady(m.Pod, corev1.ConditionFalse)
	}
	if m.Entry != nil {
		s.serving.members[m.Ordinal] = m.Entry
	}
	if entry := s.serving.members[m.Ordinal]; m.Pod != nil && entry != nil && entry.Name == "" {
		s.AddVolume(m.Ordinal)
		entry.Name, s.volumes[s.claimUID(m)] = m.Pod.Name, s.serving
	}
}

// runEtcd checks the invariants of the data, and returns the dataset that has a quorum, or nil.
func (s *simulator) runEtcd() *dataset {
	running, originals := map[*dataset]bool{}, 0
	for _, m := range s.Etcd.Members {
		s.runPod(m)
		data := s.volumes[s.claimUID(m)]
		if m.Entry = nil; m.Pod != nil {
			require.NotNil(s.t, data, "member %d runs on an empty volume", m.Ordinal)
			running[data] = true
		}
		if data == s.original {
			originals++
		}
	}
	require.Len(s.t, s.original.members, originals, "a volume with the previous data was deleted")
	require.LessOrEqual(s.t, len(running), 1, "two copies are running")
	var live *dataset
	if all := slices.Collect(maps.Keys(running)); len(all) == 1 && s.hasQuorum(all[0]) {
		live = all[0]
		s.serve(live)
	}
	for _, m := range s.MembersWhere(func(m *state.Member) bool { return m.Ready() && m.Entry == nil }) {
		s.SetReady(m.Pod, corev1.ConditionFalse)
	}
	return live
}

func (s *simulator) hasQuorum(data *dataset) bool {
	margin := 0
	for ordinal, entry := range data.members {
		switch {
		case entry.Learner:
		case s.Member(ordinal).Pod != nil:
			margin++
		default:
			margin--
		}
	}
	return margin > 0 && !data.damaged
}

func (s *simulator) serve(data *dataset) {
	if data != s.serving {
		require.True(s.t, s.serving.backedUp || s.serving.damaged, "working data was replaced without a backup")
		require.NotSame(s.t, s.original, data, "the previous data returned")
	}
	s.serving = data
	for ordinal, entry := range data.members {
		m := s.Member(ordinal)
		if m.Entry = entry; m.Pod != nil && !entry.Learner {
			s.SetReady(m.Pod, corev1.ConditionTrue)
		}
	}
}

// runK0s checks the invariants of the API servers. live may be nil.
func (s *simulator) runK0s(live *dataset) {
	if s.Probe.StatusCode = 0; s.keys != nil {
		s.rollK0s()
		s.serveSecrets(live)
	} else if s.K0s.Pods = nil; s.K0s.Deployment != nil {
		s.RunK0s()
	}
	if len(s.K0s.Pods) == 0 {
		s.cached = nil
		return
	}
	if live == nil {
		s.SetReady(&s.K0s.Pods[0], corev1.ConditionFalse)
		return
	}
	require.True(s.t, s.cached == nil || s.cached == live || s.cached.damaged, "an API server outlived its data")
	version, err := desired.RenderedRelease(s.K0s.Pods[0].Spec)
	require.NoError(s.t, err)
	require.GreaterOrEqual(s.t, version.Minor(), live.minor, "the API server is older than its data")
	s.cached, live.minor, s.Probe.StatusCode = live, version.Minor(), http.StatusOK
}
