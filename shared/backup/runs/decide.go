// SPDX-License-Identifier: Apache-2.0

package runs

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/schedule"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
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
	Events []Event
	// RequeueAfter is 0 if only a watch needs to trigger the next reconcile.
	RequeueAfter time.Duration
}

type decider struct {
	*State
	Decision

	settings backupv1.BackupSpec
	slots    *queue.Queue
}

// Decide advances the cluster's running Job or starts the next one: a required, requested or scheduled backup, or a check
// of the destination, in that order. Its only side effect is to acquire or wait for a slot. It returns an error if the
// Job cannot be built.
func Decide(b *State, slots *queue.Queue) (_ Decision, err error) {
	d := &decider{State: b, Decision: Decision{Catalog: b.Stored}, slots: slots}
	d.Catalog.Entries, d.Catalog.Waiting = slices.Clone(b.Stored.Entries), ""
	for _, run := range []*catalog.Run{&d.Catalog.Run, &d.Catalog.Aborted} {
		// Users of the namespace can edit the catalog, and must not reserve a slot indefinitely.
		if limit := b.Now.Add(steps.BackupTimeout); run.Deadline.After(limit) {
			run.Started, run.Deadline = metav1.NewTime(b.Now), metav1.NewTime(limit)
		}
	}
	for _, object := range b.Objects {
		d.Catalog.Import(object)
	}
	if b.ControlPlane != nil {
		err = d.advance()
	}
	if d.Slot = d.heldSlot(); d.Slot.Deadline.After(d.Now) {
		d.requeue(jobPollInterval)
	}
	return d.Decision, err
}

func (d *decider) advance() error {
	d.settings = d.ControlPlane.Settings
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
	d.RequeueAfter = sooner(d.RequeueAfter, after)
}

// followSpec records the current destination and schedule.
func (d *decider) followSpec() {
	if d.Catalog.Schedule.Cron != d.settings.Schedule {
		d.Catalog.Schedule = schedule.New(d.settings.Schedule, d.Cluster, d.Now)
	}
	destination := catalog.Destination{Location: d.settings.Name(), Dir: d.ControlPlane.Dir}
	check := catalog.Check{Problem: locationProblem(d.State)}
	// The UID triggers a check after a move or a restore, when the catalog may be outdated.
	check.Fingerprint = hash(destination, d.settings.SnapshotLocation, d.ControlPlane.Object.GetUID(), check.Problem,
		cmp.Or(d.Claim, &corev1.PersistentVolumeClaim{}).UID, cmp.Or(d.Credentials, &corev1.Secret{}).Data)
	d.Catalog.SetDestination(destination, check, func(name string) bool { return hasObject(d.State, name) })
}

func hash(values ...any) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendln(nil, values...)))
}

// locationProblem explains why no Job could access the backup location, or returns "".
func locationProblem(b *State) string {
	settings := b.ControlPlane.Settings
	switch claim, secret := settings.ClaimName, settings.AgeSecretName(); {
	case claim != "" && b.Claim == nil:
		return "PersistentVolumeClaim " + claim + " does not exist; create it or change spec.backup.claimName"
	case claim != "" && !b.Claim.DeletionTimestamp.IsZero():
		return "PersistentVolumeClaim " + claim + " is being deleted; set spec.backup to another location"
	case secret != "" && SecretProblem(secret, b.Credentials, b.ControlPlane.AllowTokens) != "":
		return SecretProblem(secret, b.Credentials, b.ControlPlane.AllowTokens)
	case secret != "" && len(b.Credentials.Data[steps.KeyEncryption]) == 0:
		return "Secret " + secret + " has no " + steps.KeyEncryption + "; add the key of any existing snapshots, or a new one"
	}
	return ""
}

// nextBackup returns the backup that can start now, or the zero value.
func (d *decider) nextBackup() catalog.Run {
	if run := d.dueBackup(); run.Backup != "" && d.ControlPlane.Blocker == "" {
		run.Label.Minor = d.ControlPlane.Minor
		return run
	}
	return catalog.Run{}
}

func (d *decider) dueBackup() catalog.Run {
	if required := d.ControlPlane.Required; d.Catalog.RequiredDue(required, d.Now) {
		name := catalog.GeneratedName(d.Cluster.Name+"-before-"+string(required.Purpose), d.Now)
		return catalog.Run{Backup: name, Label: snapshots.Label{Purpose: required.Purpose}}
	}
	for _, object := range d.Objects {
		if d.Catalog.Pending(object) && !isGenerated(object) {
			return catalog.Run{Backup: object.GetName()}
		}
	}
	if due := d.Catalog.Schedule.Due(); !due.IsZero() && !d.Now.Before(due) {
		return catalog.Run{Backup: catalog.GeneratedName(d.Cluster.Name, d.Now), Scheduled: true}
	}
	return catalog.Run{}
}

func (d *decider) startNext() {
	c := &d.Catalog
	d.requeue(c.Schedule.Due().Sub(d.Now))
	if d.settings.Name() == "" || locationProblem(d.State) != "" || d.ControlPlane.Idle {
		return
	}
	run, timeout := d.nextBackup(), steps.BackupTimeout
	if run.Backup == "" {
		if timeout = steps.CheckTimeout; !c.CheckDue(checkInterval(d.settings), d.Now) {
			return
		}
	}
	run.ID, run.Inputs, run.Claim = fmt.Sprint(d.Now.Unix(), "-", c.Runs+1), d.inputs(run), d.exclusiveClaim()
	run.Started, run.Deadline = metav1.NewTime(d.Now), metav1.NewTime(d.Now.Add(timeout))
	if d.admit(run) {
		c.Run, c.Runs = run, c.Runs+1
	}
}

func checkInterval(settings backupv1.BackupSpec) time.Duration {
	return time.Duration(cmp.Or(settings.CheckIntervalSeconds, defaultCheckSeconds)) * time.Second
}

func (d *decider) inputs(run catalog.Run) string {
	if run.Backup == "" {
		return hash(d.Catalog.Check.Fingerprint, d.ControlPlane.Object.GetGeneration())
	}
	return hash(
		d.Catalog.Check.Fingerprint,
		d.retention(),
		d.ControlPlane.Minor,
		d.ControlPlane.Inputs,
	)
}

func (d *decider) retention() snapshots.Retention {
	retention := steps.Retention(d.settings)
	retention.Pinned = d.ControlPlane.Pinned
	return retention
}

// abortCause explains why the run must be abandoned, or returns "". An abandoned run has no result, so it starts again.
func (d *decider) abortCause() string {
	switch run := d.Catalog.Run; {
	case run.Inputs != d.inputs(run), run.Backup != "" && run.Problem != "" && run.Revision != d.ControlPlane.Revision:
		return "the backup settings, the pending restores or the control plane changed"
	case slices.ContainsFunc(d.Pods, steps.Interrupted):
		return "a node restart interrupted its pod"
	case d.exceedsShare():
		return "another namespace needs its slot; the backup will run again"
	case d.competingRestore() != "":
		return d.competingRestore()
	case run.Backup == "" && d.nextBackup().Backup != "":
		return "a backup takes precedence over the check"
	case run.Backup != "" && (d.Job == nil || d.ControlPlane.Interrupts):
		return d.ControlPlane.Blocker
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

func (d *decider) ensureJob() (err error) {
	if d.Job != nil {
		return nil
	}
	run := &d.Catalog.Run
	if d.Cause = "checking the backup location"; run.Backup != "" {
		d.Cause, run.Revision = "running "+d.Kind+" "+run.Backup, d.ControlPlane.Revision
	}
	if d.CreateJob, err = d.ControlPlane.Job(*run); err == nil {
		steps.SetRunArgs(&d.CreateJob.Spec.Template.Spec, run.Label, d.ControlPlane.Pinned)
	}
	return err
}

// sooner returns the shorter of the positive delays, or 0.
func sooner(a, b time.Duration) time.Duration {
	if a <= 0 || b <= 0 {
		return max(0, a, b)
	}
	return min(a, b)
}

// SecretProblem explains why no Job may mount a bucket Secret, or returns "". secret is nil if it does not exist.
func SecretProblem(name string, secret *corev1.Secret, allowTokens bool) string {
	switch {
	case secret == nil:
		return "Secret " + name + " does not exist; create it with the credentials and the key of any existing snapshots"
	case secret.Type == corev1.SecretTypeServiceAccountToken && !allowTokens:
		return "Secret " + name + " contains a ServiceAccount token; set bucket.secretName to another Secret"
	}
	return ""
}
