// SPDX-License-Identifier: Apache-2.0

// Package records defines the state that the provider stores on a K0sControlPlane and its Machines, apart from the
// identity of the cluster. Unlike the status, it survives moves and restores. This package performs no I/O.
//
// A record has several fields, so every write must fail if the object has changed since the record was read.
package records

import (
	"cmp"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/record"
)

// KonnectivityDefaultAnnotation is the default of spec.konnectivity, which the admission webhook sets at creation and
// restores on every update. It is not part of [ControlPlane], because it appears in every exported manifest, and
// reapplying such a manifest must not revert that record.
const KonnectivityDefaultAnnotation = "k0smotron.io/konnectivity-default"

const scalingAnnotation = "k0smotron.io/scaling"

// The stored formats.
var (
	ControlPlane = record.Format[Scaling]{Key: scalingAnnotation, Version: 1}
	Machine      = record.Format[Controller]{Key: contract.ControllerAnnotation, Version: 1}
	InPlace      = record.Format[Update]{Key: autopilot.ProgressAnnotation, Version: 1}
)

// Scaling is the record on a K0sControlPlane.
type Scaling struct {
	// NextMachine is written before that Machine is created, so that a retry cannot create a second Machine.
	NextMachine string `json:"nextMachine,omitempty"`
	// LastRemediation is written before the unhealthy Machine is deleted.
	LastRemediation Remediation `json:"lastRemediation,omitzero"`
}

// Remediation describes the replacement of an unhealthy Machine. The zero value means that there was none.
type Remediation struct {
	Machine string    `json:"machine"`
	Time    time.Time `json:"time"`
	// Retries is the number of consecutive remediations before this one.
	Retries int32 `json:"retries,omitempty"`
}

// Controller is the record on every control plane Machine.
type Controller struct {
	contract.Member

	// CreatedAt is the original creation time, because clusterctl move resets creationTimestamp.
	CreatedAt time.Time `json:"createdAt,omitzero"`
	// UpdatedAt is the start of the last successful in-place update, which renewed the k0s certificates.
	UpdatedAt time.Time `json:"updatedAt,omitzero"`
	// Replacements is the number of consecutive remediations that led to this Machine.
	Replacements int32 `json:"replacements,omitempty"`
	// InputsHash identifies the settings that trigger a rollout.
	InputsHash string `json:"inputsHash,omitempty"`
	// ContentHashes identifies the Secret and ConfigMap content that the machine received.
	ContentHashes string `json:"contentHashes,omitempty"`
	// TokenRevokedAt is set if the Machine is deleted before it has joined. It starts a grace period for a join that is
	// already in progress.
	TokenRevokedAt time.Time `json:"tokenRevokedAt,omitzero"`
}

// CreationTime returns the original creation time of the record's Machine, or zero if the Machine does not exist yet.
func (c Controller) CreationTime(machine *clusterv1.Machine) time.Time {
	if c.CreatedAt.IsZero() || machine.CreationTimestamp.Time.Before(c.CreatedAt) {
		return machine.CreationTimestamp.Time
	}
	return c.CreatedAt
}

// StartTime returns the earliest time at which k0s can have issued the current certificates of the record's Machine.
func (c Controller) StartTime(machine *clusterv1.Machine) time.Time {
	return cmp.Or(c.UpdatedAt, c.CreationTime(machine))
}

// Update is the record of an in-place update. It is written before the Plan is created, and remains until the Machine
// runs the desired release, because until then spec.version of the Machine may be wrong.
type Update struct {
	autopilot.Progress

	// Version is the release that the Plan installs.
	Version k0sversion.Version `json:"version"`
	// Started is when the attempt started. It is zero if the record was reconstructed from a signal.
	Started time.Time `json:"started,omitzero"`
	// NodeWasReady is true if the Node was ready before the update, and must therefore be ready after it.
	NodeWasReady bool `json:"nodeWasReady,omitempty"`
	// Halted disables automatic retries for the target.
	Halted bool `json:"halted,omitempty"`
}

// Check returns an error if any record is unreadable.
func Check(controlPlane metav1.Object, machines []*clusterv1.Machine) error {
	err := cmp.Or(ControlPlane.Check(controlPlane), record.IgnoreMalformed(clusterconfig.Record.Check(controlPlane)))
	for _, machine := range machines {
		err = cmp.Or(err, Machine.Check(machine), InPlace.Check(machine))
	}
	return err
}

// EditMachine changes the record on a Machine in memory.
func EditMachine(machine *clusterv1.Machine, change func(*Controller)) {
	edit(Machine, machine, change)
}

// SetNextMachine reserves a Machine name on a control plane. An empty name removes the reservation.
func SetNextMachine(controlPlane metav1.Object, name string) {
	edit(ControlPlane, controlPlane, func(s *Scaling) { s.NextMachine = name })
}

// SetRemediation stores the last remediation on a control plane.
func SetRemediation(controlPlane metav1.Object, last Remediation) {
	last.Time = Timestamp(last.Time)
	edit(ControlPlane, controlPlane, func(s *Scaling) { s.LastRemediation = last })
}

// CopyRemediation copies the last remediation, if any, so that the retry limit survives a rename of the control plane.
func CopyRemediation(from, to metav1.Object) {
	if last := ControlPlane.Get(from).LastRemediation; last.Machine != "" {
		SetRemediation(to, last)
	}
}

// Timestamp returns a time with the zone and precision of the Kubernetes API.
func Timestamp(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }

// edit removes a record that has become empty, and leaves an unreadable record unchanged.
func edit[T comparable](format record.Format[T], object metav1.Object, change func(*T)) {
	value, err := format.Read(object)
	if err != nil {
		return
	}
	change(&value)
	format.Set(object, value)
	var empty T
	if value == empty {
		delete(object.GetAnnotations(), format.Key)
	}
}
