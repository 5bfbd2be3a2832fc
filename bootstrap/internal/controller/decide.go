// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// step is what a pass writes besides the status: one thing at most.
type step string

const (
	stay        step = ""
	takeLock    step = "take the init lock"
	dropLock    step = "drop the init lock"
	recordToken step = "record a join token"
	forgetToken step = "forget a join token that machines may still join with"
	makeData    step = "make the bootstrap data"
	keepToken   step = "keep the join token valid"
	revokeToken step = "revoke the join token"
)

// poolTokenTTL is how long the machines of a MachinePool can join with the same bootstrap data. After half of it there is
// new data, so what the infrastructure provider has read last is good for another day.
const poolTokenTTL = 48 * time.Hour

// decision is the one step, and all that keeps the machine from booting or joining.
type decision struct {
	step     step
	blockers []blocker
}

// blocker says under which condition a problem is reported. The error is a [conditions.WaitError] where something has to
// happen outside.
type blocker struct {
	condition string
	err       error
}

// Conditions that blockers belong to.
const (
	dataCondition         = bootstrapv1.DataSecretAvailableCondition
	certificatesCondition = bootstrapv1.CertificatesAvailableCondition
	joinableCondition     = bootstrapv1.ControlPlaneJoinableCondition
)

// createsOrDeletes tells whether the step does so in the management cluster.
func (d decision) createsOrDeletes() bool { return d.step != stay && d.step != keepToken }

// isIntent tells whether the step only prepares the next pass, which what it writes begins.
func (d decision) isIntent() bool {
	return slices.Contains([]step{takeLock, dropLock, recordToken, forgetToken}, d.step)
}

// failure joins the problems that are ours: reads that failed. The pass is tried again with growing delay.
func (d decision) failure() error {
	var failures []error
	for _, b := range d.blockers {
		if _, waits := errors.AsType[*conditions.WaitError](b.err); !waits {
			failures = append(failures, b.err)
		}
	}
	return errors.Join(failures...)
}

// again is when what is awaited has to be looked for, because no event tells; 0 means never.
func (d decision) again() time.Duration {
	var soonest time.Duration
	for _, b := range d.blockers {
		if wait, waits := errors.AsType[*conditions.WaitError](b.err); waits && wait.After > 0 &&
			(soonest == 0 || wait.After < soonest) {
			soonest = wait.After
		}
	}
	return soonest
}

// decide says what happens to a config.
func decide(s *state) decision {
	switch {
	case s.pausedBy() != "":
		return decision{}
	case s.cluster.value == nil:
		return decision{blockers: []blocker{*prerequisite(s)}}
	case s.isOver():
		d := revocation(s)
		d.blockers = append(d.blockers, arrives(s)...)
		return d
	case s.hasCurrentData() && !s.tokenEnds():
		return upkeep(s)
	}
	if blockers := blockersOf(s); len(blockers) > 0 {
		d := decision{blockers: blockers}
		if s.hasDataOfPool() && s.workload.err == nil {
			d.step = keepToken // Machines go on booting with the data that there is.
		}
		return d
	}
	return creation(s)
}

// revocation makes the token of a machine that has joined, or never will, worthless. When the workload cluster cannot be
// reached, it is tried again until the token has expired by itself.
func revocation(s *state) decision {
	token := s.token.value
	if token == nil || s.workload.err != nil && !s.now.Before(token.Expires) {
		return decision{}
	}
	if s.workload.err != nil {
		return decision{blockers: []blocker{{err: s.workload.err}}}
	}
	return decision{step: revokeToken}
}

// upkeep keeps the token in the bootstrap data valid, whatever else is wrong.
func upkeep(s *state) decision {
	d := decision{}
	if err := certificatesKnown(s); err != nil {
		d.blockers = append(d.blockers, blocker{certificatesCondition, err})
	}
	if s.owner.value.isPool() {
		if err := renderable(s); err != nil {
			d.blockers = append(d.blockers, blocker{dataCondition, err})
		}
	}
	d.blockers = append(d.blockers, arrives(s)...)
	switch {
	case !s.needsToken():
	case s.token.err != nil:
		d.blockers = append(d.blockers, blocker{joinableCondition, s.token.err})
	case s.token.value == nil:
		// The machine boots with the token of its bootstrap data; another one is of no use to it.
		d.blockers = append(d.blockers, blocker{joinableCondition, conditions.Waiting(bootstrapv1.JoinTokenMissingReason,
			"the join token in the bootstrap data cannot be kept valid, because its record is gone: "+
				"if the machine does not join, delete the Machine", 0)})
	case s.workload.err != nil:
		d.blockers = append(d.blockers, blocker{joinableCondition, s.workload.err})
	default:
		d.step = keepToken
	}
	return d
}

// creation is the way to bootstrap data once nothing is missing.
func creation(s *state) decision {
	if s.isFirst() && !s.holdsLock() {
		if s.lock.value == nil {
			return decision{step: takeLock}
		}
		return decision{step: dropLock}
	}
	if s.needsToken() && s.token.value == nil {
		return decision{step: recordToken}
	}
	if s.tokenEnds() {
		return decision{step: forgetToken}
	}
	return decision{step: makeData}
}

// prerequisite is what has to be there before anything else can be looked at; nil when all is.
func prerequisite(s *state) *blocker {
	switch {
	case s.owner.err != nil:
		return &blocker{dataCondition, s.owner.err}
	case s.cluster.err != nil:
		return &blocker{dataCondition, s.cluster.err}
	case !contract.InfrastructureProvisioned(s.cluster.value):
		return &blocker{dataCondition, conditions.Waiting(contract.WaitingForInfrastructure,
			"waiting for the infrastructure of Cluster "+s.cluster.value.Name+" to be provisioned", 0)}
	case s.controller != nil && !s.cluster.value.Spec.ControlPlaneEndpoint.IsValid():
		return &blocker{joinableCondition, conditions.Waiting(contract.WaitingForInfrastructure,
			"waiting for spec.controlPlaneEndpoint of Cluster "+s.cluster.value.Name, 0)}
	case s.worker != nil && !contract.ControlPlaneInitialized(s.cluster.value):
		return &blocker{joinableCondition, notInitialized(s)}
	}
	return nil
}

func notInitialized(s *state) error {
	return conditions.Waiting(contract.WaitingForControlPlane,
		"waiting for the control plane of Cluster "+s.cluster.value.Name+" to be initialized", 0)
}

// blockersOf are all reasons for which no bootstrap data is made.
func blockersOf(s *state) []blocker {
	if missing := prerequisite(s); missing != nil {
		return []blocker{*missing}
	}
	var blockers []blocker
	for _, check := range []struct {
		condition string
		passes    func(*state) error
	}{
		{dataCondition, secretNameFree},
		{dataCondition, firstDataNotLost},
		{certificatesCondition, certificatesKnown},
		{dataCondition, renderable},
		{joinableCondition, mayCreateCluster},
		{joinableCondition, memberHealthy},
		{joinableCondition, tokenPossible},
		{joinableCondition, settingsKnown},
	} {
		if err := check.passes(s); err != nil {
			blockers = append(blockers, blocker{check.condition, err})
		}
	}
	return blockers
}

// secretNameFree also refuses the data of a former config of the same name: the token in it is worthless.
func secretNameFree(s *state) error {
	if s.secret.err != nil || s.secret.value == nil || s.hasData() {
		return s.secret.err
	}
	return conditions.Waiting(bootstrapv1.SecretNameConflictReason, fmt.Sprintf(
		"Secret %s exists, but does not belong to this config: delete it or give the %s another name",
		s.secret.value.Name, s.owner.value.kind), 0)
}

// firstDataNotLost holds for every machine that has not been told its bootstrap data yet.
func firstDataNotLost(s *state) error {
	if !s.isFirst() || !s.lacksPromisedData() {
		return nil
	}
	return conditions.Waiting(bootstrapv1.DataSecretMissingReason, fmt.Sprintf(
		"Secret %s is gone, and the bootstrap data of a first controller is not made again, because a machine that boots "+
			"with it creates a cluster: if the machine has not become a controller, delete the Machine",
		s.owner.value.dataSecret), 0)
}

// lacksPromisedData tells whether the owner waits to boot with a Secret that is gone.
func (s *state) lacksPromisedData() bool {
	return s.owner.value.dataSecret != "" && s.secret.err == nil && s.secret.value == nil
}

// certificatesKnown wants to know by which CA the node recognises its control plane. Nothing is ever made here: the
// control-plane provider does.
func certificatesKnown(s *state) error {
	if prerequisite(s) != nil {
		return nil
	}
	if s.worker != nil {
		if s.join.err != nil {
			return s.join.err
		}
		return conditions.Failure(contract.InvalidJoinInfo, checkCA(s.join.value.CA))
	}
	if missing, waits := errors.AsType[*pki.MissingError](s.pairs.err); waits {
		return conditions.Waiting(contract.WaitingForControlPlane,
			"waiting for Secret "+missing.Secret+", which the control-plane provider makes before the first controller", 0)
	}
	if _, invalid := errors.AsType[*pki.InvalidError](s.pairs.err); invalid {
		return conditions.Failure(bootstrapv1.CertificatesInvalidReason, s.pairs.err)
	}
	return s.pairs.err
}

// checkCA spares a machine that could never join. The text that a control plane published is not repeated.
func checkCA(bundle []byte) error {
	block, _ := pem.Decode(bytes.TrimSpace(bundle))
	if block == nil {
		return errors.New("the CA of the control plane is no PEM certificate")
	}
	if _, err := x509.ParseCertificate(block.Bytes); err != nil {
		return fmt.Errorf("the CA of the control plane cannot be read: %w", err)
	}
	return nil
}

// longestToken is more than any encoded join token has.
const longestToken = 4096

// renderable tries to make the bootstrap data before there is a lock or a token.
func renderable(s *state) error {
	if s.inputs.err != nil {
		return s.inputs.err
	}
	if certificatesKnown(s) != nil {
		return nil //nolint:nilerr // They are part of the data.
	}
	joinToken := ""
	if s.needsToken() {
		joinToken = strings.Repeat("x", longestToken)
	}
	_, err := s.render(joinToken)
	return err
}

// mayCreateCluster lets one machine alone create the cluster.
func mayCreateCluster(s *state) error {
	switch lock := s.lock.value; {
	case !s.isFirst():
		return nil
	case contract.ControlPlaneInitialized(s.cluster.value):
		return conditions.Waiting(bootstrapv1.AlreadyInitializedReason,
			"the control plane of Cluster "+s.cluster.value.Name+" has been initialized before, and a first controller "+
				"would create an empty cluster beside it: delete the Machine", 0)
	case s.lock.err != nil:
		return s.lock.err
	case lock == nil || s.holdsLock():
		return nil
	case lock.Data[contract.InitLockMachineKey] == "":
		return conditions.Waiting(bootstrapv1.InitLockHeldReason, fmt.Sprintf(
			"ConfigMap %s lets one machine create the cluster, but names none: delete it if no controller has ever run",
			lock.Name), 0)
	case s.holder.err != nil:
		return s.holder.err
	case s.holder.value != nil && s.holder.value.UID != s.owner.value.GetUID():
		// By the name: after a restore from a backup all UIDs are new, and the machine is still there. Only the config's own
		// Machine is known not to be the one that took the lock.
		return conditions.Waiting(bootstrapv1.InitLockHeldReason, fmt.Sprintf(
			"Machine %s creates the cluster (ConfigMap %s): delete this Machine, or that one if it cannot become a controller",
			s.holder.value.Name, lock.Name), 0)
	}
	return nil // Its holder is gone without ever having initialized the control plane.
}

// memberHealthy wants a controller through which another one joins.
func memberHealthy(s *state) error {
	if s.controller == nil || s.isFirst() {
		return nil
	}
	if s.others.err != nil {
		return s.others.err
	}
	if len(s.others.value) == 0 && !s.needsToken() {
		return nil // The state lies outside of the controllers: one that finds no other takes it up again.
	}
	if !contract.ControlPlaneInitialized(s.cluster.value) {
		return notInitialized(s)
	}
	needed := healthOf(s.document.value)
	if memberToJoin(s.others.value, needed) == nil {
		return conditions.Waiting(bootstrapv1.WaitingForHealthyControllerReason, awaited(s.others.value, needed), 0)
	}
	return nil
}

func tokenPossible(s *state) error {
	if !s.needsToken() || !contract.ControlPlaneInitialized(s.cluster.value) {
		return nil
	}
	return errors.Join(s.token.err, s.workload.err)
}

func (s *state) needsToken() bool {
	return s.worker != nil || s.controller != nil && bootstrapdata.NeedsToken(s.controller.Role, s.document.value)
}

// tokenEnds tells whether the token of a MachinePool is to be replaced by a new one. That of a Machine is extended.
func (s *state) tokenEnds() bool {
	return s.owner.value.isPool() && s.token.value != nil && s.token.value.Expires.Sub(s.now) <= poolTokenTTL/2
}

func (s *state) holdsLock() bool {
	return s.lock.value != nil && s.lock.value.Data[contract.InitLockMachineUIDKey] == string(s.owner.value.GetUID())
}

// hasData tells whether the Secret is the config's. One that names a former config of the same kind and name is, if the
// owner boots with it: all of them are restored from a backup.
func (s *state) hasData() bool {
	secret := s.secret.value
	if secret == nil {
		return false
	}
	controller := metav1.GetControllerOf(secret)
	if controller != nil && controller.UID == s.object.GetUID() {
		return true
	}
	restored := controller == nil || controller.Name == s.object.GetName() && controller.Kind == string(s.kind()) &&
		schema.FromAPIVersionAndKind(controller.APIVersion, "").Group == bootstrapv1.GroupVersion.Group
	return restored && s.owner.value.dataSecret == secret.Name
}

// hasDataOfPool tells whether machines of a MachinePool can boot with the token that is recorded.
func (s *state) hasDataOfPool() bool {
	return s.owner.value.isPool() && s.hasData() && s.token.value != nil &&
		s.secret.value.Annotations[tokenAnnotation] == s.token.value.Token.ID
}

// hasCurrentData tells whether nothing is left to be made. The data of a MachinePool follows its config, so that machines that
// come later boot with what is asked for then; what cannot be rendered now changes nothing.
func (s *state) hasCurrentData() bool {
	if !s.hasData() || !s.owner.value.isPool() {
		return s.hasData()
	}
	if !s.hasDataOfPool() {
		return false
	}
	if prerequisite(s) != nil || certificatesKnown(s) != nil || s.inputs.err != nil {
		return true
	}
	wanted, err := s.userData()
	return err != nil || bytes.Equal(wanted, s.secret.value.Data["value"])
}
