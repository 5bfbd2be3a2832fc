// SPDX-License-Identifier: Apache-2.0

package datastore

import (
	"fmt"
	"net"
	"strings"
	"time"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

func (e managedEtcd) Health(p *plan.Plan) conditions.Result {
	if active := e.Backup.Restores.Active(); e.StoppedForRollback() {
		return conditions.False(controlplanev1.RestoringReason, "K0smotronRestore "+active.Name+" is "+active.Cause)
	}
	if restore := backup.ActiveRestore(e.State); restore != nil {
		return restore.Condition(e.State)
	}
	problems := state.PodProblems(e.Etcd.Pods) + state.PodCreationProblem(e.Etcd.PodWarning)
	unhealthy := func(message string) conditions.Result {
		return conditions.False(controlplanev1.NotHealthyReason, message)
	}
	switch status, deleted := e.Probe.Etcd, e.lastDeletedClaim(); {
	case status.Alarm == etcddb.AlarmCorrupt:
		return unhealthy(
			"etcd has detected data corruption and rejects all requests; restore a snapshot, see " + docs.EtcdDataLost,
		)
	case status.Alarm == etcddb.AlarmNoSpace:
		return unhealthy("The etcd database is full and rejects all writes except deletions; " + e.freeSpaceAdvice() +
			". Writes then resume automatically")
	case len(e.desiredMembers()) == 0:
		return unhealthy("The cluster has had data, but none of its etcd volumes exists; restore the " +
			"PersistentVolumeClaims or a snapshot, see " + docs.EtcdVolumesMissing)
	case deleted != "":
		return unhealthy(
			"PersistentVolumeClaim " + deleted + " is being deleted. Its data is retained, but etcd cannot restart" +
				problems + "; see " + docs.EtcdVolumeDeleted,
		)
	case !e.Quorum().HasQuorum():
		return unhealthy(e.noQuorumMessage(p, problems) + e.snapshotAdvice())
	case status.FullPercent > 0:
		return conditions.True(controlplanev1.NearlyFullReason, fmt.Sprintf(
			"The etcd database is more than %d%% full and will reject writes at 100%%; %s",
			status.FullPercent,
			e.freeSpaceAdvice(),
		))
	}
	return e.faultTolerance(p, problems)
}

// faultTolerance describes an etcd that accepts writes. The condition is True, because Available depends on it.
func (e managedEtcd) faultTolerance(p *plan.Plan, problems string) conditions.Result {
	reason, messages := controlplanev1.HealthyReason, []string{}
	switch votes := e.Quorum(); {
	case votes.Healthy < votes.Voting:
		reason = controlplanev1.DegradedReason
		messages = append(messages, fmt.Sprintf("%d of %d etcd members are ready, and quorum requires %d",
			votes.Healthy, votes.Voting, votes.Needed()))
	case e.RetainedEtcdSize() == 1 && e.SpecReplicas() > 1:
		messages = append(messages, "etcd has one member, as before the hibernation; "+
			"set spec.storage.etcd.replicas to 3 to tolerate a failure")
	case votes.Voting > 1 && votes.Voting == e.replicas():
		if found, message := e.sharedFailureDomain(votes); found != "" {
			reason, messages = found, append(messages, message)
		}
	}
	if p.EtcdStep.Message != "" && (e.MembersListed() || len(p.EtcdStatefulSets) != e.replicas()) {
		messages = append(messages, p.EtcdStep.Message)
	} else if reason != controlplanev1.DegradedReason {
		problems = ""
	}
	return conditions.True(reason, strings.Join(messages, "; ")+problems)
}

// sharedFailureDomain reports a Node or zone that runs a majority of the voters. The results are empty if none does.
func (e managedEtcd) sharedFailureDomain(votes quorum.Votes) (reason, message string) {
	nodes, zones := map[string][]string{}, map[string][]string{}
	for _, m := range e.MembersWhere(func(m *state.Member) bool { return m.Ready() && e.mayVote(m, etcd.Step{}) }) {
		node, zone := m.Pod.Spec.NodeName, e.Etcd.Zones[m.Pod.Spec.NodeName]
		nodes[node], zones[zone] = append(nodes[node], m.Pod.Name), append(zones[zone], m.Pod.Name)
	}
	for _, domains := range []struct {
		kind, reason string
		pods         map[string][]string
	}{{"Node", controlplanev1.MajorityOnOneNodeReason, nodes}, {"Zone", controlplanev1.MajorityInOneZoneReason, zones}} {
		for name, pods := range domains.pods {
			if name != "" && len(pods) >= votes.Needed() {
				return domains.reason, fmt.Sprintf("%s %.253q runs %d of %d etcd members (%s), so its failure would stop "+
					"the API; see %s", domains.kind, name, len(pods), votes.Voting, strings.Join(pods, ", "), docs.EtcdRebalancing)
			}
		}
	}
	if node := e.Etcd.UnreadableNode; node != "" {
		return controlplanev1.HealthyReason, fmt.Sprintf("The zones of the members were not checked, because Node %.253q "+
			"cannot be read; on a remote host, grant the permission to get nodes", node)
	}
	return "", ""
}

// lastDeletedClaim returns the name of a deleted claim if no voting member has an intact one, and "" otherwise.
func (e managedEtcd) lastDeletedClaim() string {
	deleted := ""
	for _, m := range e.Etcd.Members {
		switch {
		case m.Volume.State == state.VolumeMissing, e.MembersListed() && (m.Entry == nil || m.Entry.Learner):
		case !m.Volume.Deleting:
			return ""
		case e.IsNew() && !e.NeedsStatefulSet(m): // The claim belongs to an earlier cluster with the same name.
		default:
			deleted = m.Volume.Claim.Name
		}
	}
	return deleted
}

func (e managedEtcd) noQuorumMessage(p *plan.Plan, problems string) string {
	waiting, votes := "Waiting for etcd to become ready"+problems, e.Quorum()
	switch {
	case !e.Initialized():
		return waiting
	case e.AnyMember((*state.Member).StoppedForRecovery),
		p.EtcdStep.Kind == etcd.Stop,
		p.EtcdStep.Kind == etcd.ForceNewCluster:
		return waiting + "; " + p.EtcdStep.Message
	case votes.Voting <= 1:
		return waiting
	case e.Annotation(controlplanev1.ReinitializeAnnotation) == e.Identity.Storage:
		return waiting + "; reinitializing an etcd with several members also requires the annotation " +
			controlplanev1.RecoverFromAnnotation + ", see " + docs.Reinitialize
	}
	message := fmt.Sprintf("etcd has no quorum (%d of %d members ready, %d required)%s",
		votes.Healthy, votes.Voting, votes.Needed(), problems)
	newest, _, _ := net.SplitHostPort(e.Probe.Etcd.Newest)
	hint := ""
	for _, pod := range e.Etcd.Pods {
		if newest != "" && newest == pod.Status.PodIP {
			hint = "; of the reachable members, " + pod.Name + " has the newest data"
		}
	}
	return message + hint + "; if the failed members cannot be recovered, see " + docs.EtcdQuorumLost
}

// snapshotAdvice names the last verified snapshot if a member is lost and no recovery is in progress.
func (e managedEtcd) snapshotAdvice() string {
	last := backup.Status(e.State).LastVerified
	lost := e.AnyMember(func(m *state.Member) bool { return m.LostReason() != "" })
	if !lost || last.Name == "" || e.AnyMember((*state.Member).StoppedForRecovery) {
		return ""
	}
	return " (as a last resort, see " + docs.EtcdDataLost + " to restore snapshot " + last.Name +
		", which discards all writes after " + last.Time.UTC().Format(time.RFC3339) + ")"
}

// freeSpaceAdvice only suggests a larger volume while the quota is below etcd's own limit.
func (e managedEtcd) freeSpaceAdvice() string {
	const deletion = "delete unneeded objects in the workload cluster"
	if claim := e.SmallestClaim(); claim != nil && etcd.Quota(*claim.Spec.Resources.Requests.Storage()) == etcd.MaxQuota {
		return deletion
	}
	return "increase spec.storage.etcd.persistence.size or " + deletion
}
