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
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/catalog"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

const (
	defaultCheckSeconds = 3600
	// checkRetryInterval applies after a failed check.
	checkRetryInterval = 5 * time.Minute
	// The claim, the credentials and Jobs are not watched.
	locationPollInterval, jobPollInterval = time.Minute, 10 * time.Second
)

// Decision is the result of one reconcile of the backup controller. Catalog must be stored before any other write.
type Decision struct {
	Catalog catalog.Catalog
	// CreateJob and DeleteJob may be nil. Cause appears in their Events.
	CreateJob, DeleteJob *batchv1.Job
	Cause                string
	// Events describe the changes to Catalog.
	Events []plan.Event
	// RequeueAfter is 0 if only a watch needs to trigger the next reconcile.
	RequeueAfter time.Duration
}

type decider struct {
	*state.Backups
	Decision

	settings controlplanev1.BackupSpec
}

// Decide advances the cluster's running Job or starts the next one: a scheduled backup, a requested backup, or a check
// of the destination, in that order. It returns an error if the running k0s revision is malformed.
func Decide(b *state.Backups) (Decision, error) {
	d := &decider{Backups: b, Decision: Decision{Catalog: catalog.Read(b.CatalogSecret)}}
	d.importResults()
	if b.Hosted == nil {
		return d.Decision, nil
	}
	d.settings = b.Hosted.ControlPlane.Spec.Backup
	// The result belongs to the destination with which the Job started, so collect it before the spec is considered.
	finished := d.Catalog.Run.ID != "" && d.collectResult()
	d.followSpec()
	switch {
	case finished:
	case d.Catalog.Run.ID == "" && d.Job != nil:
		d.DeleteJob, d.Cause = d.Job, "its run was aborted"
		d.requeue(jobPollInterval)
	case d.Catalog.Run.ID == "":
		d.Catalog.Aborted = ""
		d.startNext()
	case d.abortCause() != "":
		d.abortRun(d.abortCause())
	}
	if d.settings.Name() != "" {
		d.requeue(locationPollInterval)
	}
	if d.Catalog.Run.ID == "" {
		return d.Decision, nil
	}
	d.requeue(jobPollInterval)
	err := d.ensureJob()
	return d.Decision, err
}

func (d *decider) requeue(after time.Duration) {
	d.RequeueAfter = state.Sooner(d.RequeueAfter, max(0, after))
}

// importResults adds the results of requested backups that were restored or moved without the catalog.
func (d *decider) importResults() {
	for i := range d.Objects {
		entry, recorded := catalog.EntryOf(&d.Objects[i])
		if _, known := d.Catalog.Find(entry.Name); recorded && !known && !entry.Generated {
			d.put(entry)
		}
	}
}

// put adds or replaces an entry.
func (d *decider) put(entry catalog.Entry) {
	d.drop(func(e catalog.Entry) bool { return e.Name == entry.Name })
	d.Catalog.Entries = append(d.Catalog.Entries, entry)
	slices.SortStableFunc(d.Catalog.Entries, func(a, b catalog.Entry) int { return a.Time.Compare(b.Time.Time) })
}

func (d *decider) drop(match func(catalog.Entry) bool) {
	d.Catalog.Entries = slices.DeleteFunc(d.Catalog.Entries, match)
}

// followSpec records the current destination and schedule.
func (d *decider) followSpec() {
	c, now := &d.Catalog, metav1.NewTime(d.Now)
	c.Destination = catalog.Destination{Location: d.settings.Name(), Dir: d.Names.Snapshots(d.Hosted.Identity)}
	d.drop(func(e catalog.Entry) bool {
		return e.Generated && e.Destination != c.Destination && !hasObject(d.Backups, e.Name)
	})
	if c.Schedule.Cron != d.settings.Schedule {
		c.Schedule = catalog.Schedule{Cron: d.settings.Schedule, Since: now, Last: now}
	}
	// The UID triggers a check after a move or a restore, when the catalog may be outdated.
	fingerprint := hash(c.Destination, d.settings.SnapshotLocation, d.Hosted.ControlPlane.UID, d.locationProblem(),
		cmp.Or(d.Claim, &corev1.PersistentVolumeClaim{}).UID, cmp.Or(d.Credentials, &corev1.Secret{}).Data)
	if fingerprint != c.Check.Fingerprint {
		c.Check = catalog.Check{Fingerprint: fingerprint, Problem: d.locationProblem()}
	}
}

func hash(values ...any) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendln(nil, values...)))
}

// locationProblem explains why no Job could access the backup location, or returns "".
func (d *decider) locationProblem() string {
	switch claim, secret := d.settings.ClaimName, d.settings.Bucket.SecretName; {
	case claim != "" && d.Claim == nil:
		return "PersistentVolumeClaim " + claim + " does not exist; create it or change spec.backup.claimName"
	case claim != "" && !d.Claim.DeletionTimestamp.IsZero():
		return "PersistentVolumeClaim " + claim + " is being deleted; set spec.backup to another location"
	case secret != "" && secretProblem(d.Hosted, secret, d.Credentials) != "":
		return secretProblem(d.Hosted, secret, d.Credentials)
	case secret != "" && len(d.Credentials.Data[desired.KeyEncryption]) == 0:
		return "Secret " + secret + " has no " + desired.KeyEncryption + "; add the key of any existing snapshots, or a new one"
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
	case s.ScaledToZero() || s.IsMoveTarget():
		return "the control plane is hibernated or being moved"
	case !s.AnyMember(isServing):
		return "no etcd member is ready"
	case servingRevision(s).Name == "":
		return "the control plane pods have not been created"
	case hasRestrictedRevision(s):
		return "the pod template in Secret " + servingRevision(s).Name + " has privileges that the manager does not allow"
	}
	return ""
}

func isServing(m *state.Member) bool { return m.Enabled() && m.Ready() }

// nextBackup returns the backup that can start now, or the zero value. Missed scheduled times result in one backup.
func (d *decider) nextBackup() catalog.Run {
	if blocker(d.Hosted) != "" {
		return catalog.Run{}
	}
	if due := nextScheduled(d.settings.Schedule, d.Catalog.Schedule.Last); !due.IsZero() && !d.Now.Before(due) {
		return catalog.Run{Backup: d.generatedName(d.Now), Scheduled: true}
	}
	for i := range d.Objects {
		if _, done := d.Catalog.Find(d.Objects[i].Name); !done && !isGenerated(&d.Objects[i]) {
			return catalog.Run{Backup: d.Objects[i].Name}
		}
	}
	return catalog.Run{}
}

func (d *decider) generatedName(taken time.Time) string {
	return d.Names.Cluster + taken.UTC().Format("-20060102-150405")
}

func (d *decider) startNext() {
	c := &d.Catalog
	d.requeue(nextScheduled(d.settings.Schedule, c.Schedule.Last).Sub(d.Now))
	if d.settings.Name() == "" || d.locationProblem() != "" || !d.Hosted.Initialized() || d.Hosted.IsMoveSource() {
		return
	}
	interval := checkInterval(d.settings)
	if c.Check.Problem != "" {
		interval = min(interval, checkRetryInterval)
	}
	if run := d.nextBackup(); run.Backup != "" || d.Now.Sub(c.Check.Time.Time) >= interval {
		c.Runs++
		run.ID, run.Started, run.Inputs = fmt.Sprint(d.Now.Unix(), "-", c.Runs), metav1.NewTime(d.Now), d.inputs(run)
		c.Run = run
	}
}

func checkInterval(settings controlplanev1.BackupSpec) time.Duration {
	return time.Duration(cmp.Or(settings.CheckIntervalSeconds, defaultCheckSeconds)) * time.Second
}

func (d *decider) inputs(run catalog.Run) string {
	if run.Backup == "" {
		return hash(d.Catalog.Check.Fingerprint, d.Hosted.ControlPlane.Generation)
	}
	return hash(d.Catalog.Check.Fingerprint, desired.Retention(d.settings), servingRevision(d.Hosted).Name)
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
	case run.Backup == "" && d.nextBackup().Backup != "":
		return "a backup takes precedence over the check"
	case run.Backup != "" && (d.Job == nil || d.Hosted.ScaledToZero()):
		return blocker(d.Hosted)
	}
	return ""
}

// abortRun records the Job, because an unfinished Job has no TTL and could prune snapshots with outdated settings.
func (d *decider) abortRun(cause string) {
	d.Catalog.Aborted = d.Catalog.Run.ID
	d.endRun(cause)
}

func (d *decider) endRun(cause string) {
	d.Catalog.Run, d.DeleteJob, d.Cause = catalog.Run{}, d.Job, cause
}

func (d *decider) ensureJob() error {
	s, run := d.Hosted, d.Catalog.Run
	spec := desired.Backup{
		Names: d.Names, Settings: d.settings, Identity: s.Identity, Image: s.Provider.Image,
		Env: s.Provider.Env,
	}
	switch {
	case d.Job != nil:
	case run.Backup == "":
		d.CreateJob, d.Cause = spec.CheckJob(run.ID, s.ControlPlane.Spec.PodSettings), "checking the backup location"
	default:
		deployment, err := desired.Deployment(d.Names, 1, servingRevision(s))
		if err != nil {
			return err
		}
		spec.K0s, spec.Etcd = deployment.Spec.Template, s.MembersWhere(isServing)[0].StatefulSet.Spec.Template
		d.CreateJob, d.Cause = spec.Job(run.ID), "running K0smotronBackup "+run.Backup
	}
	return nil
}
