// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/restore"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
)

// maxBackupAge limits the writes that a rollback may lose.
const maxBackupAge = 16 * 60

// restores simulates the objects, Jobs and bucket that a restore involves, and what its user has agreed to.
type restores struct {
	secret   *corev1.Secret
	requests []controlplanev1.K0sRestore
	// versions are all earlier states of the Secret, and manifests are all requests that the user has put in Git.
	versions  []*corev1.Secret
	manifests []controlplanev1.K0sRestore

	// jobs contains the creation times of the Jobs, and copies the prepared snapshots, by Machine name.
	jobs                 map[string]int
	copies               map[string]bool
	damaged, backupFails bool
	backups              catalog.Catalog
	backupAt             int

	// confirmed contains the mode in which the user has agreed to the deletion of each Machine.
	confirmed map[string]controlplanev1.RestoreMode
	// started counts the controllers that have started from a snapshot.
	started int
}

func (sim *simulator) enableRestores() {
	sim.restores = &restores{
		jobs:      map[string]int{},
		copies:    map[string]bool{},
		confirmed: map[string]controlplanev1.RestoreMode{},
		backupAt:  never,
	}
	sim.recreateRestoreSecret(nil)
	sim.updateSpec("backup", func(spec *controlplanev1.K0sControlPlaneSpec) {
		spec.Backup.Bucket.URL = "s3://backups"
		if sim.members == 0 {
			spec.RestoreFrom.Snapshot = "a.db"
		}
	})
	sim.syncCache()
}

func (sim *simulator) recreateRestoreSecret(data map[string][]byte) {
	secret := restore.Secret(client.ObjectKeyFromObject(sim.cluster))
	secret.UID, secret.Data = types.UID(sim.newName()), data
	sim.restores.secret = secret
}

func (r *restores) record() restore.Record {
	stored, err := restore.Read(r.secret)
	if err != nil {
		panic(err)
	}
	return stored
}

func (sim *simulator) restoreInput(s *state.State) restore.Input {
	r := sim.restores
	in := restore.Input{
		Params: desired.Params{Cluster: sim.cluster, ControlPlane: sim.cp}, Record: r.record(), State: s,
		Requests: r.requests, Backups: r.backups,
	}
	for _, n := range sim.nodes {
		if n.infra != nil {
			in.Infrastructure = append(in.Infrastructure, n.name)
		}
	}
	created, exists := r.jobs[in.Current.Machine]
	switch in.Job.Exists = exists; {
	case !exists || sim.now < created+2*tick:
	case r.damaged:
		in.Job.Failed, in.Job.Problem = true, "the snapshot is damaged"
	default:
		in.Job.Report.URL, r.copies[in.Current.Machine] = "url", true
	}
	return in
}

// reconcileRestore reports whether the restore ends the reconcile.
func (sim *simulator) reconcileRestore(
	s *state.State,
	workload *k0snode.Objects,
	before state.History,
	writes *writer,
) bool {
	if sim.restores == nil {
		return false
	}
	defer sim.takeBackup()
	if next := restore.Decide(sim.restoreInput(s)); !next.Mutates() {
		sim.log("restore: %s", next.Message)
		return next.Kind == restore.Wait
	}
	r, in := sim.restores, sim.restoreInput(sim.liveState(workload, before))
	in.NewMachine, in.NewKey = sim.newName(), "key"
	switch next := restore.Decide(in); next.Kind {
	case restore.CleanUp:
		writes.write(func() { delete(r.jobs, in.Current.Machine) }, "deletes the Job")
		writes.write(func() { delete(r.copies, in.Current.Machine) }, "deletes the copy")
		fallthrough
	case restore.Store:
		writes.write(func() {
			r.versions, r.secret = append(r.versions, r.secret), r.secret.DeepCopy()
			r.secret.Data = next.Record.Data()
		}, "records phase %q: %s", next.Record.Current.Phase, next.Message)
	case restore.CreateJob:
		writes.write(func() { r.jobs[in.Current.Machine] = sim.now }, "creates the Job")
	case restore.Execute:
		sim.execute(next.Action, writes)
	case restore.Fence:
		sim.fence(in.Current, writes)
	case restore.Wait, restore.Proceed:
	}
	return true
}

// takeBackup simulates the backup controller.
func (sim *simulator) takeBackup() {
	r, now := sim.restores, metav1.NewTime(at(sim.now))
	required := r.record().Current.RequiredBackup()
	if !r.backups.RequiredDue(required, now.Time) || !sim.reachable() {
		return
	}
	entry := catalog.Entry{
		Name:     sim.newName(),
		Time:     now,
		Finished: now,
		Label:    snapshots.Label{Purpose: required.Purpose},
	}
	if r.backupFails {
		entry.Failure = "the bucket is full"
	} else {
		entry.Snapshot, entry.Result, r.backupAt = entry.Name, catalog.SnapshotVerifiedReason, sim.now
	}
	r.backups.Entries = append(r.backups.Entries, entry)
}

func (sim *simulator) fence(op restore.Operation, writes *writer) {
	old := slices.DeleteFunc(
		slices.Clone(sim.nodes),
		func(n *node) bool { return n.machine == nil || !slices.Contains(op.Old, n.name) },
	)
	for _, n := range old {
		writes.write(func() { sim.deleteMachine(n) }, "deletes Machine %s", n.name)
	}
	for _, n := range old {
		writes.write(func() {
			sim.checkFence(n, op)
			n.fenced, n.released = true, sim.now
			n.change(restore.Release)
		}, "releases Machine %s", n.name)
	}
}

// checkFence verifies that the disk of a controller may be destroyed.
func (sim *simulator) checkFence(n *node, op restore.Operation) {
	switch r := sim.restores; {
	case r.confirmed[n.name] == "":
		sim.violate("%s is fenced without a confirmation", n.name)
	case !r.copies[op.Machine]:
		sim.violate("%s is fenced without a usable snapshot", n.name)
	case r.confirmed[n.name] == controlplanev1.RestoreModeControllersLost:
		if sim.reachable() {
			sim.violate("%s is fenced without a backup although the cluster responds", n.name)
		}
	case r.backupAt == never || sim.serves() && sim.now-r.backupAt > maxBackupAge:
		sim.violate("%s is fenced without a recent backup", n.name)
	}
}

func (n *node) isRestoring() bool {
	return n.config != nil && n.config.Spec.Role == bootstrapv1.ControllerRoleRestoring
}

// permits simulates the check of the bootstrap provider.
func (r *restores) permits(n *node) bool {
	download, _ := staged.DownloadFormat().Decode(string(r.secret.Data[staged.DownloadFormat().Key]))
	return download.Machine == n.name
}

// startFromSnapshot omits the script's own check for a running cluster, so that the decisions must be safe without it.
func (sim *simulator) startFromSnapshot(n *node) {
	r := sim.restores
	if !r.copies[n.name] {
		return
	}
	for _, other := range sim.nodes {
		if other != n && other.consumed != never && !other.gone {
			sim.violate("%s starts a second copy of the cluster while %s exists", n.name, other.name)
		}
		other.peer, other.member, other.controlNode, other.renewed = nil, nil, false, never
	}
	if r.started++; sim.initialized && r.started > len(r.manifests) && sim.members > 0 {
		sim.violate("a confirmation was used twice")
	}
	n.joinRequestedAt, n.votedSince, n.peer = sim.now, sim.now, &peer{node: n, voter: true, started: true}
	sim.etcd, sim.list = etcd{simulator: sim, members: []*peer{n.peer}}, k0snode.MemberList{}
	if sim.keys != nil {
		sim.keys.store.Data = sim.keys.snapshots[len(sim.keys.snapshots)/2]
	}
	sim.changed("%s starts from the snapshot", n.name)
}

// requestRestore simulates a user who copies the confirmation from a dry run.
func (sim *simulator) requestRestore(mode controlplanev1.RestoreMode) {
	r := sim.restores
	request := controlplanev1.K0sRestore{Spec: controlplanev1.K0sRestoreSpec{Snapshot: "a.db", Mode: mode}}
	request.Name = fmt.Sprint("request-", len(r.manifests))
	warnings := strings.Join(sim.restoreInput(sim.liveState(nil, state.History{})).Preview(&request), "\n")
	if _, request.Spec.Confirmation, _ = strings.Cut(
		warnings,
		"set spec.confirmation to ",
	); request.Spec.Confirmation == "" {
		return
	}
	for _, n := range sim.nodes {
		if strings.Contains(warnings, n.name+",") || strings.Contains(warnings, n.name+")") {
			r.confirmed[n.name] = mode
		}
	}
	r.manifests = append(r.manifests, request)
	sim.createRequest(request)
}

func (sim *simulator) createRequest(request controlplanev1.K0sRestore) {
	request.UID, request.CreationTimestamp = types.UID(sim.newName()), metav1.NewTime(at(sim.now))
	sim.restores.requests = append(sim.restores.requests, request)
	sim.changed("K0sRestore %s with mode %s is created", request.Name, request.Spec.Mode)
}

// reapplyRequests deletes all requests and creates them again from their manifests.
func (sim *simulator) reapplyRequests() {
	sim.restores.requests = nil
	for _, manifest := range sim.restores.manifests {
		sim.createRequest(manifest)
	}
}
