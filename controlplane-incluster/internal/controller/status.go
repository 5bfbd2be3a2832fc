// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/quorum"
)

// verdict is what a condition says.
type verdict struct {
	status          metav1.ConditionStatus
	reason, message string
}

func yes(reason, message string) verdict { return verdict{metav1.ConditionTrue, reason, message} }

func no(reason, message string) verdict { return verdict{metav1.ConditionFalse, reason, message} }

func unsure(reason, message string) verdict { return verdict{metav1.ConditionUnknown, reason, message} }

// judge computes one condition from what was seen and what came of the plan.
type judge struct {
	condition string
	of        func(s *state, p *plan) verdict
	// summed means that Available needs it.
	summed bool
}

// judges are all conditions but the summary, in the order in which the summary lists them. Each is set here and nowhere else.
// A failed write of its part comes first, then a blocker: what the decide functions have found in the way and put into the plan
// with plan.block. What is only one part's business stands there: service.go has EndpointReady.
func judges() []judge {
	return []judge{
		{controlplanev1.CertificatesAvailableCondition, certificatesAvailable, true},
		{controlplanev1.EndpointReadyCondition, endpointReady, true},
		{controlplanev1.ConfigurationAppliedCondition, configurationApplied, true},
		{controlplanev1.EtcdClusterHealthyCondition, etcdHealthy, true},
		{controlplanev1.ControlPlaneComponentsHealthyCondition, componentsHealthy, true},
		{controlplanev1.InitializedCondition, initialized, true},
		{controlplanev1.BackedUpCondition, backedUp, false},
		{controlplanev1.RollingOutCondition, rollingOut, false},
		{controlplanev1.ScalingUpCondition, scalingUp, false},
		{controlplanev1.ScalingDownCondition, scalingDown, false},
		{controlplanev1.DeletingCondition, deleting, false},
	}
}

// report fills the status. It is a function of the pass alone: conditions are never read back.
func report(s *state, p *plan) {
	target := s.controlPlane
	if s.cluster == nil || s.successor != "" {
		set(target, controlplanev1.AvailableCondition, no(controlplanev1.WaitingReason, s.awaited))
		return
	}
	set(target, controlplanev1.PausedCondition, paused(s))
	if len(s.paused) > 0 {
		return
	}
	reportCounters(s, p)
	reportBackup(s)
	if !s.identity.IsZero() {
		target.Status.Initialization.ControlPlaneInitialized = new(true)
	}
	for _, judge := range judges() {
		set(target, judge.condition, verdictOf(judge, s, p))
	}
	summarise(s)
}

// isStarting tells that the status has said that this spec is on its way up, and that it still is.
func isStarting(s *state, p *plan, err error) bool {
	if err != nil {
		return errors.Is(err, apply.ErrLimit)
	}
	status := s.controlPlane.Status
	_, awaited := p.blocked[controlplanev1.InitializedCondition]
	return s.young > 0 && awaited && status.Replicas != nil && status.ObservedGeneration == s.controlPlane.Generation
}

func verdictOf(judge judge, s *state, p *plan) verdict {
	if err := p.failed[judge.condition]; err != nil {
		return unsure(controlplanev1.InternalErrorReason, conditions.Stable(err.Error()))
	}
	if s.leaves() && slices.Contains(awakeConditions(), judge.condition) {
		return moving(s)
	}
	if s.hibernates && slices.Contains(awakeConditions(), judge.condition) {
		return no(
			controlplanev1.HibernatedReason,
			"spec.replicas is 0, so nothing runs, and everything is kept; set it to 1 or more to "+
				"have the control plane back within seconds",
		)
	}
	if why, blocked := p.blocked[judge.condition]; blocked {
		return no(why.reason, why.message)
	}
	return judge.of(s, p)
}

// awakeConditions are those that say nothing of a control plane that hibernates.
func awakeConditions() []string {
	return []string{
		controlplanev1.EndpointReadyCondition, controlplanev1.EtcdClusterHealthyCondition,
		controlplanev1.ControlPlaneComponentsHealthyCondition,
	}
}

func set(target conditions.Setter, condition string, v verdict) {
	switch v.status {
	case "": // There is nothing to tell.
		target.SetConditions(
			slices.DeleteFunc(target.GetConditions(), func(c metav1.Condition) bool { return c.Type == condition }),
		)
	case metav1.ConditionTrue:
		conditions.Set(target, condition, conditions.True(v.reason, v.message))
	case metav1.ConditionFalse:
		conditions.Set(target, condition, conditions.False(v.reason, v.message))
	default:
		conditions.Set(target, condition, conditions.Unknown(v.reason, v.message))
	}
}

// reportUnread tells that the management cluster could not be read, so that nothing is known.
func reportUnread(controlPlane *controlplanev1.K0smotronControlPlane, err error) {
	set(
		controlPlane,
		controlplanev1.AvailableCondition,
		unsure(controlplanev1.InternalErrorReason, conditions.Stable(err.Error())),
	)
}

// summarise sets Available. The configuration counts only until the cluster is up: a change that is refused later leaves a
// control plane that works.
func summarise(s *state) {
	if !s.controlPlane.DeletionTimestamp.IsZero() {
		set(s.controlPlane, controlplanev1.AvailableCondition,
			no(controlplanev1.NotAvailableReason, "the control plane is being deleted"))
		return
	}
	parts := make([]string, 0, len(judges()))
	for _, judge := range judges() {
		late := judge.condition == controlplanev1.ConfigurationAppliedCondition && s.controlPlane.Initialized()
		if judge.summed && !late {
			parts = append(parts, judge.condition)
		}
	}
	conditions.Set(s.controlPlane, controlplanev1.AvailableCondition, conditions.Summary(s.controlPlane, controlplanev1.AvailableReason, parts...))
}

func paused(s *state) verdict {
	if len(s.paused) == 0 {
		return no(clusterv1.NotPausedReason, "")
	}
	message := strings.Join(s.paused, ", ")
	if _, held := s.controlPlane.Annotations[contract.BlockMoveAnnotation]; held {
		message += "; if clusterctl move has done that: the move has to be announced first, see \"Move to another management " +
			"cluster\" in the documentation; set spec.paused of the Cluster back to false"
	}
	return yes(clusterv1.PausedReason, message)
}

func certificatesAvailable(*state, *plan) verdict { return yes(controlplanev1.AvailableReason, "") }

func configurationApplied(s *state, p *plan) verdict {
	if p.config == nil {
		return unsure(controlplanev1.ReconciliationUnknownReason, "waiting for the control plane to start")
	}
	fingerprint, err := p.fingerprint(s)
	switch {
	case err == nil && s.controlPlane.Annotations[contract.AppliedConfigAnnotation] == clusterconfig.MarkReconciled(fingerprint):
		return yes(controlplanev1.ReconciledReason, "")
	case s.opinion.Outcome == clusterconfig.OutcomeRejected:
		return no(controlplanev1.NotReconciledReason,
			"k0s refuses the cluster-wide part of spec.k0sConfig: "+s.opinion.Message)
	}
	return unsure(controlplanev1.ReconciliationUnknownReason, "waiting for k0s to take the configuration")
}

func etcdHealthy(s *state, p *plan) verdict {
	switch {
	case s.restore != nil:
		return restoring(s)
	case !s.ownsEtcd() && len(s.readyPods()) > 0 && s.answer.Stopped != "":
		return unsure(
			controlplanev1.ReconciliationUnknownReason,
			s.answer.Stopped+" cannot renew its lease although the API server "+
				"answers: is the database full, or can it only be read?",
		)
	case !s.ownsEtcd() && len(s.readyPods()) > 0:
		return yes(controlplanev1.HealthyReason, "") // The API server is ready only while it reaches the database.
	case !s.ownsEtcd():
		return unsure(controlplanev1.ReconciliationUnknownReason,
			"the API server, which tells about the database, is not ready")
	case s.answer.Etcd.Alarm == etcd.AlarmCorrupt:
		return no(controlplanev1.NotHealthyReason, "etcd has found its data damaged and serves nothing: restore a snapshot, "+
			"see \"When the data is gone\" in the documentation of storage")
	case s.answer.Etcd.Alarm == etcd.AlarmNoSpace:
		return no(
			controlplanev1.NotHealthyReason,
			"the database is full, and etcd takes nothing but deletions: "+wayToRoom(s)+
				"; it takes writes again some seconds later",
		)
	case s.deletedClaim() != "" && s.young == 0:
		return no(
			controlplanev1.NotHealthyReason,
			"PersistentVolumeClaim "+s.deletedClaim()+" is being deleted: its data are kept, but etcd cannot start again; see "+
				"\"When the claim was deleted\" in the documentation of storage"+podReasons(s.etcdPods)+s.etcdRefused,
		)
	case !votes(s, p).HasQuorum():
		return no(
			controlplanev1.NotHealthyReason,
			"waiting for etcd to become ready"+podReasons(s.etcdPods)+s.etcdRefused+wayWithout(s, p)+lastResort(s),
		)
	case s.answer.Etcd.FullPercent > 0:
		return yes(controlplanev1.NearlyFullReason, fmt.Sprintf(
			"more than %d %% of the database is in use, and when it is full, etcd takes no writes: ", s.answer.Etcd.FullPercent)+
			wayToRoom(s))
	case p.members.Message != "" && (len(s.answer.Etcd.Members) > 0 || len(p.etcd) != s.etcdMembers()):
		return yes(controlplanev1.HealthyReason, p.members.Message+podReasons(s.etcdPods)+s.etcdRefused)
	}
	return yes(controlplanev1.HealthyReason, "")
}

// wayWithout tells what to do when most members of etcd never come back.
func wayWithout(s *state, p *plan) string {
	held := slices.ContainsFunc(s.seats, (*seat).isHeld)
	switch {
	case s.identity.IsZero():
		return ""
	case held, slices.Contains([]etcd.Kind{etcd.Stop, etcd.ForceNewCluster}, p.members.Kind):
		return "; " + p.members.Message
	case votes(s, p).Voting <= 1:
		return ""
	}
	if s.controlPlane.Annotations[contract.ReinitializeAnnotation] == s.identity.Storage {
		return "; a new start of several members needs the annotation " + contract.RecoverFromAnnotation + " as well, see \"A new " +
			"start\" in the documentation of storage"
	}
	newest := ""
	for i := range s.etcdPods {
		if host, _, _ := net.SplitHostPort(s.answer.Etcd.Newest); host != "" && host == s.etcdPods[i].Status.PodIP {
			newest = ", and of those that answer " + s.etcdPods[i].Name + " has the newest data"
		}
	}
	return "; most members must work" + newest + ". Are the others lost for good? See \"When most members are gone\" in the " +
		"documentation of storage"
}

// lastResort names the snapshot from which the data of a member can be had that are gone.
func lastResort(s *state) string {
	last := s.controlPlane.Status.Backup.LastVerified
	lost := slices.ContainsFunc(s.seats, func(one *seat) bool { return one.lost() != "" })
	if !lost || last.Name == "" || slices.ContainsFunc(s.seats, (*seat).isHeld) {
		return ""
	}
	return "; if nothing brings the data back, there is snapshot " + last.Name + ", without what was written after " +
		last.Time.UTC().Format(time.RFC3339) + ": see the documentation of backups"
}

// votes counts the members of etcd that vote, and those whose pods are ready. Until etcd has listed them, all that run count.
func votes(s *state, p *plan) quorum.Votes {
	counted := quorum.Votes{}
	for _, set := range p.etcd {
		listed := s.member(s.seat(set.Name))
		if len(s.answer.Etcd.Members) > 0 && (listed == nil || listed.Learner) {
			continue
		}
		if len(s.answer.Etcd.Members) == 0 && ptr.Deref(set.Spec.Replicas, 1) == 0 {
			continue // It was given up.
		}
		counted.Voting++
		if set.Status.ReadyReplicas > 0 {
			counted.Healthy++
		}
	}
	return counted
}

// wayToRoom is what helps a database that is full. A larger volume does so until etcd's own limit.
func wayToRoom(s *state) string {
	const deletion = "delete objects that the cluster does not need"
	claim := s.smallestClaim()
	if claim != nil && etcd.Quota(claim.Spec.Resources.Requests[corev1.ResourceStorage]) == etcd.MaxQuota {
		return deletion
	}
	return "raise spec.storage.etcd.persistence.size, or " + deletion
}

func componentsHealthy(s *state, p *plan) verdict {
	if stopped := s.answer.Stopped; stopped != "" && len(s.readyPods()) > 0 {
		return no(
			controlplanev1.NotHealthyReason,
			stopped+": not running; the log of the container k0s says why, and a wrong "+
				"flag in spec.k0sConfig can be taken back",
		)
	}
	switch ready := countReady(s.pods); {
	case ready > 0 && s.answer.Awaited && !s.identity.IsZero():
		return no(controlplanev1.WaitingReason, "waiting for the endpoint to lead to the pod that has become ready")
	case ready >= s.replicas():
		return yes(controlplanev1.HealthyReason, "")
	case ready > 0:
		return yes(controlplanev1.HealthyReason, fmt.Sprintf("%d of %d control plane pods are ready", ready, s.replicas())+
			podReasons(slices.Concat(s.pods, s.ended))+refusal(p.deployment))
	}
	return no(controlplanev1.NotHealthyReason,
		"waiting for a control plane pod to become ready"+podReasons(slices.Concat(s.pods, s.ended))+refusal(p.deployment))
}

func initialized(s *state, p *plan) verdict {
	switch {
	case !s.identity.IsZero():
		return yes(controlplanev1.InitializedReason, "")
	case len(p.failed) > 0:
		return no(controlplanev1.NotInitializedReason, "waiting for a write that has failed: another condition names it")
	}
	return no(controlplanev1.NotInitializedReason, "it is deleted before its API server has answered")
}

// rollingOut also tells why a new pod does not take over: until then the old one serves.
func rollingOut(s *state, p *plan) verdict {
	var rolling []string
	if fresh, stale := s.byRevision(p.deployment); len(stale) > 0 {
		rolling = append(rolling, "k0s"+podReasons(slices.Concat(fresh, s.ended))+refusal(p.deployment))
	}
	for _, set := range p.etcd {
		if desired.EtcdRollingOut(set) {
			rolling = append(rolling, etcdChange(set)+podReasons(s.etcdPods))
		}
	}
	for _, one := range s.seats {
		if one.claim != nil && desired.EtcdVolumeResizing(one.claim) {
			rolling = append(rolling, "a larger volume of etcd"+growthProblem(one.claim))
		}
	}
	if p.canary != nil {
		rolling = append(rolling, "etcd, which is tried beside the one that works"+podReasons(s.canaryPods)+refusal(p.canary))
	}
	if len(rolling) > 0 {
		return yes(controlplanev1.RollingOutReason, "rolling out what the spec asks for: "+strings.Join(rolling, "; "))
	}
	var waiting []string
	if !s.turn.IsZero() {
		waiting = append(
			waiting,
			"control planes restart one after the other, this one at "+s.turn.UTC().Format(time.RFC3339),
		)
	}
	if len(p.pending) > 0 {
		waiting = append(waiting, "this release of the provider renders "+strings.Join(p.pending, ", ")+
			" in another way; what runs stays as it is until the spec changes or spec.rollout.after has passed")
	}
	if len(p.etcd) > 0 {
		if _, runs := desired.EtcdImages(p.etcd[0]); etcd.MinorsAhead(runs, etcd.Image) > 0 {
			waiting = append(waiting, "new clusters get another minor of etcd, "+etcd.Image+"; "+runs+
				" stays until spec.storage.etcd.image names it or spec.rollout.after has passed")
		}
	}
	return no(controlplanev1.NotRollingOutReason, strings.Join(waiting, "; "))
}

// etcdChange tells when more than the settings of etcd changes: a step to another minor cannot be taken back.
func etcdChange(set *appsv1.StatefulSet) string {
	served, next := desired.EtcdImages(set)
	if etcd.MinorsAhead(served, next) == 0 {
		return "etcd"
	}
	return "etcd, from " + served + " to " + next
}

// growthProblem is why a volume does not get larger.
func growthProblem(claim *corev1.PersistentVolumeClaim) string {
	for _, c := range claim.Status.Conditions {
		failed := c.Type == corev1.PersistentVolumeClaimControllerResizeError ||
			c.Type == corev1.PersistentVolumeClaimNodeResizeError
		if failed && c.Status == corev1.ConditionTrue {
			return ": " + conditions.Stable(c.Message)
		}
	}
	return ""
}

func scalingUp(s *state, _ *plan) verdict {
	if exist := *s.controlPlane.Status.Replicas; exist < s.replicas() {
		return yes(controlplanev1.ScalingUpReason, fmt.Sprintf("%d of %d control plane pods exist", exist, s.replicas()))
	}
	return no(controlplanev1.NotScalingUpReason, "")
}

// scalingDown leaves out the one pod more that exists during a rollout.
func scalingDown(s *state, _ *plan) verdict {
	if exist := *s.controlPlane.Status.UpToDateReplicas; exist > s.replicas() {
		return yes(
			controlplanev1.ScalingDownReason,
			fmt.Sprintf("%d control plane pods exist, %d are wanted", exist, s.replicas()),
		)
	}
	return no(controlplanev1.NotScalingDownReason, "")
}

func deleting(s *state, _ *plan) verdict {
	switch {
	case s.controlPlane.DeletionTimestamp.IsZero():
		return no(controlplanev1.NotDeletingReason, "")
	case s.workers.names != "":
		return yes(controlplanev1.WaitingForWorkersDeletionReason, "waiting for "+s.workers.kind+
			"s to be deleted, which need the API server until then: "+s.workers.names)
	}
	return yes(controlplanev1.DeletionCompletedReason, "")
}

// reportCounters counts pods as they are. A pod is available as soon as it is ready.
func reportCounters(s *state, p *plan) {
	fresh, _ := s.byRevision(cmp.Or(p.deployment, s.deployment))
	status, ready := &s.controlPlane.Status, countReady(s.pods)
	status.Selector = labels.SelectorFromSet(s.names().Selector(desired.RoleControlPlane)).String()
	status.Replicas = new(int32(len(s.pods)))        //nolint:gosec // Far from 2^31.
	status.UpToDateReplicas = new(int32(len(fresh))) //nolint:gosec // As above.
	status.ReadyReplicas, status.AvailableReplicas = new(ready), new(ready)
	status.ExternalManagedControlPlane = new(true)
	if !p.expiry.IsZero() {
		status.CertificatesExpiryDate = metav1.NewTime(p.expiry)
	}
	reportVersions(s)
}

// reportVersions tells what runs, in the form in which the user wrote the version. While nothing is ready, the last report
// stands: what ran last is nearer to the truth than what is wanted.
func reportVersions(s *state) {
	spec, err := k0sversion.Parse(s.controlPlane.Spec.Version)
	if err != nil {
		return
	}
	running := map[string]int32{}
	versions := map[string]k0sversion.Version{}
	for i := range s.pods {
		version, err := desired.RunningRelease(&s.pods[i])
		if err != nil || !podReady(&s.pods[i]) {
			continue
		}
		text := k0sversion.Reported(spec, version)
		running[text]++
		versions[text] = version
	}
	if len(running) == 0 {
		return
	}
	status := &s.controlPlane.Status
	status.Versions = nil
	for text, replicas := range running {
		status.Versions = append(status.Versions, clusterv1.StatusVersion{Version: text, Replicas: replicas})
	}
	slices.SortFunc(status.Versions, func(a, b clusterv1.StatusVersion) int {
		return cmp.Or(versions[a.Version].Compare(versions[b.Version]), strings.Compare(a.Version, b.Version))
	})
	status.Version = status.Versions[0].Version
}
