// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/desired"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// workerProfilePollInterval is the polling interval for a missing worker profile, whose ConfigMap is not watched.
const workerProfilePollInterval = 30 * time.Second

// conflictPollInterval is the polling interval for a conflicting object, which is not watched if it has no labels.
const conflictPollInterval = 30 * time.Second

// preflight returns all blockers that prevent the creation of bootstrap data.
func preflight(s *state.State) []Blocker {
	blockers := checkPrerequisites(s)
	if len(blockers) > 0 {
		return blockers
	}
	for _, check := range []struct {
		condition string
		run       func(*state.State) error
	}{
		{dataCondition, checkSecretName},
		{dataCondition, checkFirstControllerData},
		{certificatesCondition, checkCertificates},
		{dataCondition, checkUserData},
		{joinableCondition, checkInitLock},
		{joinableCondition, checkJoinTarget},
		{joinableCondition, checkTokenAccess},
		{joinableCondition, checkWorkerProfile},
	} {
		if err := check.run(s); err != nil {
			blockers = append(blockers, Blocker{check.condition, err})
		}
	}
	return blockers
}

// PrerequisitesMet reports whether the owner and the Cluster are ready for the other preflight checks to run.
func PrerequisitesMet(s *state.State) bool { return len(checkPrerequisites(s)) == 0 }

// checkPrerequisites returns a blocker for the first unmet prerequisite.
func checkPrerequisites(s *state.State) []Blocker {
	switch cluster := s.Cluster.Value; {
	case s.Owner.Err != nil:
		return []Blocker{{dataCondition, s.Owner.Err}}
	case s.Cluster.Err != nil:
		return []Blocker{{dataCondition, s.Cluster.Err}}
	case !contract.InfrastructureProvisioned(cluster):
		return []Blocker{{dataCondition, conditions.Waiting(contract.WaitingForInfrastructure,
			"waiting for the infrastructure of Cluster "+cluster.Name+" to be provisioned", 0)}}
	case s.Controller != nil && !cluster.Spec.ControlPlaneEndpoint.IsValid():
		return []Blocker{{joinableCondition, conditions.Waiting(contract.WaitingForInfrastructure,
			"waiting for spec.controlPlaneEndpoint of Cluster "+cluster.Name+" to be set", 0)}}
	case s.Worker != nil && !contract.ControlPlaneInitialized(cluster):
		return []Blocker{{joinableCondition, notInitialized(s)}}
	}
	return nil
}

func notInitialized(s *state.State) error {
	return conditions.Waiting(contract.WaitingForControlPlane,
		"waiting for the control plane of Cluster "+s.Cluster.Value.Name+" to be initialized", 0)
}

// checkSecretName fails if another Secret has the config's name. This includes the Secret of a deleted config with the same
// name, whose token is no longer valid.
func checkSecretName(s *state.State) error {
	if s.Secret.Err != nil || s.Secret.Value == nil || s.HasData() {
		return s.Secret.Err
	}
	return NameConflict(s, s.Secret.Value.Name)
}

// NameConflict returns the error for an unrelated Secret that has a name that the config needs.
func NameConflict(s *state.State, secret string) error {
	return conditions.Waiting(bootstrapv1.SecretNameConflictReason, fmt.Sprintf(
		"Secret %s exists but is not owned by this config; use another name for the config of %s, or delete the Secret "+
			"if it is unused", secret, s.Owner.Value), conflictPollInterval)
}

// checkFirstControllerData prevents the deleted bootstrap data of a first controller from being recreated.
func checkFirstControllerData(s *state.State) error {
	if !s.IsFirstController() || !s.DataSecretDeleted() {
		return nil
	}
	return conditions.Waiting(bootstrapv1.DataSecretMissingReason, fmt.Sprintf(
		"Secret %s was deleted and is not recreated, because booting a first controller twice would create a second cluster; "+
			"if k0s never started on the machine, delete the Machine",
		s.Owner.Value.DataSecretName,
	), 0)
}

// checkCertificates verifies the certificates that the control plane provider publishes. This provider never creates them.
func checkCertificates(s *state.State) error {
	if !PrerequisitesMet(s) {
		return nil
	}
	if s.Worker != nil {
		if s.JoinInfo.Err != nil {
			return s.JoinInfo.Err
		}
		return conditions.Failure(contract.InvalidJoinInfo, checkCA(s.JoinInfo.Value.CA))
	}
	if missing, ok := errors.AsType[*pki.MissingError](s.Certificates.Err); ok {
		return conditions.Waiting(contract.WaitingForControlPlane,
			"waiting for Secret "+missing.Secret+", which the control plane provider creates", 0)
	}
	if _, ok := errors.AsType[*pki.InvalidError](s.Certificates.Err); ok {
		return conditions.Failure(bootstrapv1.CertificatesInvalidReason, s.Certificates.Err)
	}
	return s.Certificates.Err
}

// checkCA verifies that the bundle starts with a certificate. Errors omit the bundle, which is read from a Secret.
func checkCA(bundle []byte) error {
	block, _ := pem.Decode(bytes.TrimSpace(bundle))
	if block == nil {
		return errors.New("the control plane CA is not a PEM certificate")
	}
	if _, err := x509.ParseCertificate(block.Bytes); err != nil {
		return fmt.Errorf("cannot parse the control plane CA: %w", err)
	}
	return nil
}

// checkUserData verifies that the spec's references resolve and that the user data can be rendered.
func checkUserData(s *state.State) error {
	if s.Inputs.Err != nil {
		return s.Inputs.Err
	}
	if checkCertificates(s) != nil {
		return nil //nolint:nilerr // Rendering requires the certificates, and their error has its own condition.
	}
	return desired.ValidateUserData(s)
}

// checkInitLock ensures that only one Machine creates the cluster.
func checkInitLock(s *state.State) error {
	switch lock, holder := s.InitLock.Value, s.InitLockHolder.Value; {
	case !s.IsFirstController():
		return nil
	case contract.ControlPlaneInitialized(s.Cluster.Value):
		return conditions.Waiting(bootstrapv1.AlreadyInitializedReason,
			"the control plane of Cluster "+s.Cluster.Value.Name+" is already initialized, and a controller with role First "+
				"would create a second, empty cluster; delete the Machine", 0)
	case s.InitLock.Err != nil:
		return s.InitLock.Err
	case lock == nil || s.HoldsInitLock():
		return nil
	case lock.Data[state.InitLockMachineKey] == "":
		return conditions.Waiting(bootstrapv1.InitLockHeldReason, fmt.Sprintf(
			"the init lock (ConfigMap %s) has no holder; delete the ConfigMap if no controller has ever run and no "+
				"application uses it", lock.Name), conflictPollInterval)
	case s.InitLockHolder.Err != nil:
		return s.InitLockHolder.Err
	case holder != nil && holder.UID != s.Owner.Value.GetUID():
		// Match the holder by name, because a restore from a backup changes its UID while the machine keeps running. The
		// exception is this config's own Machine, which has no bootstrap data and so cannot have created the cluster.
		return conditions.Waiting(bootstrapv1.InitLockHeldReason, fmt.Sprintf(
			"Machine %s holds the init lock (ConfigMap %s) and is creating the cluster; "+
				"delete this Machine, or delete the lock holder if its bootstrap has failed", holder.Name, lock.Name), 0)
	}
	return nil // The lock is stale: its holder was deleted before the control plane was initialized.
}

// checkJoinTarget requires a healthy controller that a joining controller can join through.
func checkJoinTarget(s *state.State) error {
	switch {
	case s.Controller == nil || s.IsFirstController() || s.IsRestoringController():
		return nil
	case s.Peers.Err != nil:
		return s.Peers.Err
	case len(s.Peers.Value) == 0 && !s.NeedsToken():
		return nil // With an external datastore, a controller can start without peers.
	case !contract.ControlPlaneInitialized(s.Cluster.Value):
		return notInitialized(s)
	case s.JoinTarget() != nil:
		return nil
	}
	causes := make([]string, 0, len(s.Peers.Value))
	for i := range s.Peers.Value {
		causes = append(causes, describePeer(s, &s.Peers.Value[i]))
	}
	return conditions.Waiting(bootstrapv1.WaitingForHealthyControllerReason,
		"waiting for a healthy controller that this machine can join: "+
			cmp.Or(strings.Join(causes, "; "), "the Cluster has no other control plane Machines"), 0)
}

// describePeer explains why a peer cannot be the join target.
func describePeer(s *state.State, peer *clusterv1.Machine) string {
	if !peer.DeletionTimestamp.IsZero() {
		return "Machine " + peer.Name + " is being deleted"
	}
	unhealthy := s.UnhealthyConditions(peer)
	for i, conditionType := range unhealthy {
		status := metav1.ConditionUnknown
		if condition := conditions.Get(peer, conditionType); condition != nil {
			status = condition.Status
		}
		unhealthy[i] = conditionType + "=" + string(status)
	}
	return "Machine " + peer.Name + " has " + strings.Join(unhealthy, ", ")
}

// checkTokenAccess requires that the token record is readable and the workload cluster is connected.
func checkTokenAccess(s *state.State) error {
	if !s.NeedsToken() || !contract.ControlPlaneInitialized(s.Cluster.Value) {
		return nil
	}
	return errors.Join(s.Token.Err, s.WorkloadErr)
}

// checkWorkerProfile requires a ConfigMap for the worker's profile and minor version, without which the worker cannot start.
// The check is skipped if there are no such ConfigMaps, because k0s is still starting or the control plane is not k0s.
func checkWorkerProfile(s *state.State) error {
	available := s.WorkerConfigMaps
	if s.Worker == nil || available.Err != nil || len(available.Value) == 0 {
		return available.Err
	}
	version, err := bootstrapdata.ResolveVersion(s.Version, s.Owner.Value.Version, *s.Install)
	if err != nil || version.IsZero() {
		return nil //nolint:nilerr // checkUserData reports the error.
	}
	profile, minor := bootstrapdata.WorkerProfile(*s.Worker), "1."+strconv.Itoa(version.Minor())
	if slices.Contains(available.Value, "worker-config-"+profile+"-"+minor) {
		return nil
	}
	return conditions.Waiting(bootstrapv1.WorkerProfileNotFoundReason, fmt.Sprintf(
		"the control plane has no worker profile %s for k0s v%s (available: %s); "+
			"use the control plane's minor version and a profile from spec.workerProfiles of the k0s configuration",
		profile, minor, limits.Line(strings.Join(available.Value, ", "))), workerProfilePollInterval)
}
