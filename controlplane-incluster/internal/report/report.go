// SPDX-License-Identifier: Apache-2.0

// Package report computes the status of a hosted control plane from a snapshot and the executed plan. It performs no I/O
// and never uses the conditions of an earlier reconcile as input.
package report

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/datastore"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remotehost"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/record"
)

// input is the argument of every condition function.
type input struct {
	*state.State

	plan *plan.Plan
}

// Status writes the conditions and all other status fields to target, which must not be part of the snapshot.
func Status(target *controlplanev1.K0smotronControlPlane, s *state.State, p *plan.Plan) {
	if s.Cluster == nil || s.Cluster.Successor != "" {
		conditions.Set(target, controlplanev1.AvailableCondition, notReconciled(s))
		return
	}
	conditions.Set(target, controlplanev1.PausedCondition, paused(s))
	if len(s.Cluster.PauseCauses) > 0 {
		conditions.Set(target, controlplanev1.BackedUpCondition, backup.BackedUp(s))
		return
	}
	if s.CopyOf != "" {
		conditions.Set(target, controlplanev1.AvailableCondition, copied(s))
		return
	}
	if blocker, blocked := p.Blocked[controlplanev1.AvailableCondition]; blocked {
		conditions.Set(target, controlplanev1.AvailableCondition, blocker)
		return
	}
	if s.HostStatus() != state.HostReady {
		remotehost.SetConditions(target, s, p, deleting(input{State: s}))
		conditions.Set(target, controlplanev1.BackedUpCondition, backup.BackedUp(s))
		return
	}
	in := input{s, p}
	setFields(&target.Status, in)
	setVersions(&target.Status, s)
	conditions.Evaluate(
		target,
		in,
		rule(controlplanev1.CertificatesAvailableCondition, certificatesAvailable),
		rule(controlplanev1.EndpointReadyCondition, endpointReady),
		rejectedChange(rule(controlplanev1.ConfigurationAppliedCondition, configurationApplied)),
		rule(
			controlplanev1.EtcdClusterHealthyCondition,
			func(in input) conditions.Result { return datastore.For(in.State).Health(in.plan) },
		),
		rule(controlplanev1.ControlPlaneComponentsHealthyCondition, componentsHealthy),
		rule(controlplanev1.KonnectivityReachableCondition, konnectivityReachable),
		rule(controlplanev1.InitializedCondition, initialized),
		rule(
			controlplanev1.BackedUpCondition,
			func(in input) conditions.Result { return backup.BackedUp(in.State) },
		),
		rule(encryption.SecretsEncryptedCondition, secretsEncrypted),
		rule(controlplanev1.RollingOutCondition, rollingOut),
		rule(controlplanev1.ScalingUpCondition, scalingUp),
		rule(controlplanev1.ScalingDownCondition, scalingDown),
		rule(controlplanev1.DeletingCondition, deleting),
	)
	conditions.Set(target, controlplanev1.AvailableCondition, available(target, in))
}

// ObservationFailed reports on target that no snapshot could be read.
func ObservationFailed(target *controlplanev1.K0smotronControlPlane, err error) {
	result := conditions.FromError(err)
	if errors.Is(err, record.ErrUnreadable) {
		result = conditions.Unknown(record.UnreadableReason, "The control plane is left unchanged: "+err.Error())
	}
	conditions.Set(target, controlplanev1.AvailableCondition, result)
}

// rule gives precedence to a failed write, then to a move or hibernation, and then to a blocker in the plan.
func rule(conditionType string, evaluate func(input) conditions.Result) conditions.Rule[input] {
	needsPods := slices.Contains([]string{
		controlplanev1.EndpointReadyCondition,
		controlplanev1.EtcdClusterHealthyCondition,
		controlplanev1.ControlPlaneComponentsHealthyCondition,
	}, conditionType)
	return conditions.Rule[input]{Type: conditionType, Evaluate: func(in input) conditions.Result {
		blocker, blocked := in.plan.Blocked[conditionType]
		err := in.plan.Failed[conditionType]
		// A rejected change leaves the running pods serving, and ConfigurationApplied reports it.
		serving := needsPods && isRejection(err) && in.Initialized() && in.K0sReplicas() > 0 &&
			!blocked && evaluate(in).Status == metav1.ConditionTrue
		switch {
		case err != nil && !serving:
			return failure(err)
		case needsPods && in.IsMoveSource():
			return backup.MoveCondition(in.State)
		case needsPods && in.ScaledToZero():
			return conditions.False(
				controlplanev1.HibernatedReason,
				"Hibernated because spec.replicas is 0; all data is retained. "+
					"To resume, increase spec.replicas",
			)
		case blocked:
			return blocker
		}
		return evaluate(in)
	}}
}

func secretsEncrypted(in input) conditions.Result {
	workload := in.EncryptionProgress()
	workload.Failure = in.plan.RewriteFailure
	return in.plan.Encryption.Condition(workload)
}

func (in input) upToDatePods() int {
	updated, _ := in.K0s.PodsByRevision(cmp.Or(in.plan.Deployment, in.K0s.Deployment))
	return len(updated)
}

func setFields(status *controlplanev1.K0smotronControlPlaneStatus, in input) {
	ready := state.CountReady(in.K0s.Pods)
	status.Selector = labels.SelectorFromSet(in.Names().Selector(desired.RoleControlPlane)).String()
	//nolint:gosec // Pod counts cannot overflow.
	status.Replicas, status.UpToDateReplicas = new(int32(len(in.K0s.Pods))), new(int32(in.upToDatePods()))
	status.ReadyReplicas, status.AvailableReplicas = new(ready), new(ready)
	status.ExternalManagedControlPlane = new(true)
	status.Backup = backup.Status(in.State)
	if expiry := in.plan.CertificatesExpiry; !expiry.IsZero() {
		status.CertificatesExpiryDate = metav1.NewTime(expiry)
	}
	if in.Initialized() {
		status.Initialization.ControlPlaneInitialized = new(true)
		if in.Cluster != nil && in.Cluster.Standalone {
			status.Initialization.Provisioned = new(true)
		}
	}
}

// setVersions reports the versions of the ready pods in the notation of spec.version. If no pod is ready, it keeps the
// previous values, which are more accurate than the desired version.
func setVersions(status *controlplanev1.K0smotronControlPlaneStatus, s *state.State) {
	spec, err := k0sversion.Parse(s.ControlPlane.Spec.Version)
	if err != nil {
		return
	}
	replicas, parsed := map[string]int32{}, map[string]k0sversion.Version{}
	for _, version := range s.K0s.RunningVersions() {
		text := k0sversion.Reported(spec, version)
		replicas[text]++
		parsed[text] = version
	}
	if len(replicas) == 0 {
		return
	}
	status.Versions = nil
	for text, count := range replicas {
		status.Versions = append(status.Versions, clusterv1.StatusVersion{Version: text, Replicas: count})
	}
	slices.SortFunc(status.Versions, func(a, b clusterv1.StatusVersion) int {
		return cmp.Or(parsed[a.Version].Compare(parsed[b.Version]), strings.Compare(a.Version, b.Version))
	})
	status.Version = status.Versions[0].Version
}
