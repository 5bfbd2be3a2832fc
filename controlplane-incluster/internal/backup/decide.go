// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup/jobs"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/schedule"
)

const (
	defaultCheckSeconds = 3600
	// The claim, the credentials and Jobs are not watched.
	locationPollInterval, jobPollInterval = time.Minute, 10 * time.Second
)

// Decision is the result of one reconcile of the backup controller. Catalog must be stored before any other write.
type Decision struct {
	Catalog catalog.Catalog
	// CreateJob and DeleteJob may be nil. Cause appears in their Events.
	CreateJob, DeleteJob *batchv1.Job
	Cause                string
	// Queued is true if the cluster is waiting in the queue. Otherwise, the caller updates the queue with Slot after
	// its writes.
	Queued bool
	Slot   queue.Job
	// Events describe the changes to Catalog.
	Events []plan.Event
	// RequeueAfter is 0 if only a watch needs to trigger the next reconcile.
	RequeueAfter time.Duration
}

type decider struct {
	*state.Backups
	Decision

	settings controlplanev1.BackupSpec
	slots    *queue.Queue
}

// Decide advances the cluster's running Job or starts the next one: a requested backup, a scheduled backup, or a check
// of the destination, in that order. Its only side effect is to acquire or wait for a slot. It returns an error if the
// running k0s revision is malformed.
func Decide(b *state.Backups, slots *queue.Queue) (_ Decision, err error) {
	d := &decider{Backups: b, Decision: Decision{Catalog: b.Stored}, slots: slots}
	d.Catalog.Entries, d.Catalog.Waiting = slices.Clone(b.Stored.Entries), ""
	for _, run := range []*catalog.Run{&d.Catalog.Run, &d.Catalog.Aborted} {
		// Users of the namespace can edit the catalog, and must not reserve a slot indefinitely.
		if limit := b.Now.Add(jobs.BackupTimeout); run.Deadline.After(limit) {
			run.Started, run.Deadline = metav1.NewTime(b.Now), metav1.NewTime(limit)
		}
	}
	for i := range b.Objects {
		d.Catalog.Import(&b.Objects[i])
	}
	if b.Hosted != nil {
		err = d.advance()
	}
	if d.Slot = d.heldSlot(); d.Slot.Deadline.After(d.Now) {
		d.requeue(jobPollInterval)
	}
	return d.Decision, err
}

func (d *decider) advance() error {
	d.settings = d.Hosted.ControlPlane.Spec.Backup
	// The result belongs to the destination with which the Job started, so collect it before the spec is considered.
	finished := d.Catalog.Run.ID != "" && d.collectResult()
	d.followSpec()
	switch {
	case finished:
	case d.Catalog.Run.ID == "" && d.Job != nil:
		d.DeleteJob, d.Cause = d.Job, "its run was aborted"
		d.requeue(jobPollInterval)
	case d.Catalog.Run.ID == "":
		d.Catalog.Aborted = catalog.Run{}
		d.startNext()
	case d.abortCause() != "":
		d.abortRun(d.abortCause())
	case d.Job == nil && !d.admit(d.Catalog.Run):
		d.Catalog.Run = catalog.Run{}
	}
	if d.settings.Name() != "" {
		d.requeue(locationPollInterval)
	}
	if d.Catalog.Run.ID == "" {
		return nil
	}
	d.requeue(jobPollInterval)
	return d.ensureJob()
}

func (d *decider) requeue(after time.Duration) {
	d.RequeueAfter = state.Sooner(d.RequeueAfter, max(0, after))
}

// followSpec records the current destination and schedule.
func (d *decider) followSpec() {
	if d.Catalog.Schedule.Cron != d.settings.Schedule {
		d.Catalog.Schedule = schedule.New(d.settings.Schedule, d.ClusterKey(), d.Now)
	}
	destination := catalog.Destination{Location: d.settings.Name(), Dir: d.Names.Snapshots(d.Hosted.Identity)}
	check := catalog.Check{Problem: locationProblem(d.Backups)}
	// The UID triggers a check after a move or a restore, when the catalog may be outdated.
	check.Fingerprint = hash(destination, d.settings.SnapshotLocation, d.Hosted.ControlPlane.UID, check.Problem,
		cmp.Or(d.Claim, &corev1.PersistentVolumeClaim{}).UID, cmp.Or(d.Credentials, &corev1.Secret{}).Data)
	d.Catalog.SetDestination(destination, check, func(name string) bool { return hasObject(d.Backups, name) })
}

func hash(values ...any) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendln(nil, values...)))
}

// locationProblem explains why no Job could access the backup location, or returns "".
func locationProblem(b *state.Backups) string {
	settings := b.Hosted.ControlPlane.Spec.Backup
	switch claim, secret := settings.ClaimName, settings.Bucket.SecretName; {
	case claim != "" && b.Claim == nil:
		return "PersistentVolumeClaim " + claim + " does not exist; create it or change spec.backup.claimName"
	case claim != "" && !b.Claim.DeletionTimestamp.IsZero():
		return "PersistentVolumeClaim " + claim + " is being deleted; set spec.backup to another location"
	case secret != "" && secretProblem(b.Hosted, secret, b.Credentials) != "":
		return secretProblem(b.Hosted, secret, b.Credentials)
	case secret != "" && len(b.Credentials.Data[jobs.KeyEncryption]) == 0:
		return "Secret " + secret + " has no " + jobs.KeyEncryption + "; add the key of any existing snapshots, or a new one"
	}
	return ""
}

// blocker explains why the control plane cannot be backed up now, or returns "". A rollout, an invalid spec or an
// unavailable API server is no reason to wait.
func blocker(s *state.State) string {
	switch {
	case s.ControlPlane.Spec.Backup.Name() == "":
		return "the control plane has no spec.backup"
	case len(s.Cluster.PauseCauses) > 0:
		return "reconciliation is paused"
	case s.HostStatus() != state.HostReady:
		return "the host cluster is unavailable"
	case !s.Initialized():
		return "the control plane is not initialized"
	case s.IsMoveSource():
		return "the control plane is stopped for a move"
	case s.IsMoveTarget():
		return "the control plane was moved here, and its data is not restored yet"
	case s.ScaledToZero():
		return "the control plane is hibernated (spec.replicas is 0)"
	case s.AnyMember(isRestoring):
		return "a snapshot is being restored"
	case !s.AnyMember(isServing):
		return "no etcd member is ready"
	case servingRevision(s).Name == "":
		return "the control plane pods have not been created"
	case hasRestrictedRevision(s):
		return "the pod template in Secret " + servingRevision(s).Name + " has privileges that the manager does not allow"
	}
	return ""
}

func isRestoring(m *state.Member) bool {
	return m.Volume.State == state.VolumeRestoring && !m.Volume.Deleting
}

func isServing(m *state.Member) bool { return m.Enabled() && m.Ready() }

// nextBackup returns the backup that can start now, or the zero value.
func (d *decider) nextBackup() catalog.Run {
	if run := d.dueBackup(); run.Backup != "" && blocker(d.Hosted) == "" {
		return run
	}
	return catalog.Run{}
}

func (d *decider) dueBackup() catalog.Run {
	for i := range d.Objects {
		if object := &d.Objects[i]; d.Catalog.Pending(object) && !isGenerated(object) {
			return catalog.Run{Backup: object.Name}
		}
	}
	if due := d.Catalog.Schedule.Due(); !due.IsZero() && !d.Now.Before(due) {
		return catalog.Run{Backup: catalog.GeneratedName(d.Names.Cluster, d.Now), Scheduled: true}
	}
	return catalog.Run{}
}

func (d *decider) startNext() {
	c := &d.Catalog
	d.requeue(c.Schedule.Due().Sub(d.Now))
	if d.settings.Name() == "" || locationProblem(d.Backups) != "" || !d.Hosted.Initialized() || d.Hosted.IsMoveSource() {
		return
	}
	run, timeout := d.nextBackup(), jobs.BackupTimeout
	if run.Backup == "" {
		if timeout = jobs.CheckTimeout; !c.CheckDue(checkInterval(d.settings), d.Now) {
			return
		}
	}
	run.ID, run.Inputs, run.Claim = fmt.Sprint(d.Now.Unix(), "-", c.Runs+1), d.inputs(run), d.exclusiveClaim()
	run.Started, run.Deadline = metav1.NewTime(d.Now), metav1.NewTime(d.Now.Add(timeout))
	if d.admit(run) {
		c.Run, c.Runs = run, c.Runs+1
	}
}

func checkInterval(settings controlplanev1.BackupSpec) time.Duration {
	return time.Duration(cmp.Or(settings.CheckIntervalSeconds, defaultCheckSeconds)) * time.Second
}

func (d *decider) inputs(run catalog.Run) string {
	if run.Backup == "" {
		return hash(d.Catalog.Check.Fingerprint, d.Hosted.ControlPlane.Generation)
	}
	return hash(
		d.Catalog.Check.Fingerprint,
		jobs.Retention(d.settings),
		servingRevision(d.Hosted).Name,
		settingsHash(d.Hosted),
	)
}

// servingRevision returns the Secret of the revision that the oldest ready pod runs, because a newer revision may be
// unable to start. Without a ready pod it uses the Deployment. The Secret is empty if neither is known.
func servingRevision(s *state.State) *corev1.Secret {
	var names []string
	for i := range s.K0s.Pods {
		if pod := &s.K0s.Pods[i]; state.PodReady(pod) {
			names = append(names, desired.RevisionName(pod.Spec))
		}
	}
	if s.K0s.Deployment != nil {
		names = append(names, desired.RevisionName(s.K0s.Deployment.Spec.Template.Spec))
	}
	for _, name := range names {
		if i := slices.IndexFunc(s.K0s.RevisionSecrets, func(r corev1.Secret) bool { return r.Name == name }); i >= 0 {
			return &s.K0s.RevisionSecrets[i]
		}
	}
	return &corev1.Secret{}
}

func hasRestrictedRevision(s *state.State) bool {
	revision, err := desired.ReadRevision(servingRevision(s))
	return err == nil && !s.AllowsTemplate(revision.Template)
}

// abortCause explains why the run must be abandoned, or returns "". An abandoned run has no result, so it starts again.
func (d *decider) abortCause() string {
	switch run := d.Catalog.Run; {
	case run.Inputs != d.inputs(run):
		return "the backup settings or the control plane changed"
	case slices.ContainsFunc(d.Pods, interrupted):
		return "a node restart interrupted its pod"
	case d.competingRestore() != "":
		return d.competingRestore()
	case run.Backup == "" && d.nextBackup().Backup != "":
		return "a backup takes precedence over the check"
	case run.Backup != "" && (d.Job == nil || d.Hosted.ScaledToZero() || d.Hosted.AnyMember(isRestoring)):
		return blocker(d.Hosted)
	}
	return ""
}

// abortRun records the Job, because an unfinished Job has no TTL and could prune snapshots with outdated settings.
func (d *decider) abortRun(cause string) {
	d.Catalog.Aborted = d.Catalog.Run
	d.endRun(cause)
}

func (d *decider) endRun(cause string) {
	d.Catalog.Run, d.DeleteJob, d.Cause = catalog.Run{}, d.Job, cause
}

func (d *decider) ensureJob() error {
	s, run := d.Hosted, d.Catalog.Run
	switch {
	case d.Job != nil:
	case run.Backup == "":
		d.CreateJob, d.Cause = checkJob(s, run.ID), "checking the backup location"
	default:
		deployment, err := desired.Deployment(d.Names, 1, servingRevision(s))
		if err != nil {
			return err
		}
		k0s, member := deployment.Spec.Template, desired.RenderedEtcd(s.MembersWhere(isServing)[0].StatefulSet)
		d.CreateJob, d.Cause = backupJob(s, run.ID, k0s, member), "running K0smotronBackup "+run.Backup
	}
	return nil
}
