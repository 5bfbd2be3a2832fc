// SPDX-License-Identifier: Apache-2.0

// Package report tells people and other programs how a control plane on Machines is: its status, and the conditions of its
// Machines. It reads and writes nothing.
package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Problem is what is wrong with something that Machines are made from, and what to do about it. The zero value: nothing is.
type Problem struct{ Reason, Message string }

// IsZero tells that nothing is wrong.
func (p Problem) IsZero() bool { return p == Problem{} }

// Pass is what a pass has seen, and what it has come to. All conditions and counters follow from it, and from nothing else.
type Pass struct {
	// Facts are the control plane, whose status is filled, and its Cluster.
	desired.Facts
	// Unserved is why nothing is done for the control plane at all.
	Unserved Problem
	// Paused are the reasons why nothing may be touched.
	Paused []string
	// Bootstrap, Endpoint, Template, Certificates and Configuration are problems with what Machines are made from.
	Bootstrap, Endpoint, Template, Certificates, Configuration Problem
	// OtherEndpoint tells that the Cluster names another one than it was initialised with. All goes on with the old one.
	OtherEndpoint Problem
	// Unreachable is why a client that comes now gets nothing through the endpoint; empty while it does.
	Unreachable string
	// CertificatesLives is how long the certificates of k0s live on Machines where that may not be what the spec says.
	CertificatesLives map[string]time.Duration
	// Pairs are the certificates that the cluster runs with.
	Pairs map[pki.Purpose]pki.Pair
	// State is the picture that the pass was decided from; nil when what exists could not be read.
	State *state.State
	// Agents are the konnectivity agents, Opinion is what k0s says about the cluster-wide configuration.
	Agents  Agents
	Opinion clusterconfig.Status
	// Awaited is what the first start still waits for.
	Awaited string
	// Action is what the pass has decided; the zero value when it has not come so far.
	Action decide.Action
	// Failure is the error that ended the pass; empty when there was none.
	Failure string
}

// Status fills the status of the control plane: counters, versions, selector, and all conditions. Of one that is paused all
// but Paused stays as it is.
func (p Pass) Status() {
	if p.Cluster != nil {
		p.tell(controlplanev1.PausedCondition, p.paused())
	}
	switch {
	case len(p.Paused) > 0:
		return
	case !p.Unserved.IsZero():
		p.tell(controlplanev1.AvailableCondition, no(p.Unserved))
		return
	case p.State == nil:
		if p.Failure != "" {
			p.tell(controlplanev1.AvailableCondition, unsure(controlplanev1.InternalErrorReason, p.Failure))
		}
		return
	}
	p.counters()
	p.versions()
	p.ControlPlane.Status.LastRemediation, _ = state.LastRemediation(p.ControlPlane)
	if end := p.firstEnd(); !end.IsZero() {
		p.ControlPlane.Status.CertificatesExpiryDate = metav1.NewTime(end)
	}
	for _, judge := range judges() {
		p.tell(judge.condition, judge.of(p))
	}
}

// machines are those that exist, also those that are being deleted.
func (p Pass) machines() []*state.Machine {
	machines := make([]*state.Machine, 0, len(p.State.Machines))
	for i := range p.State.Machines {
		if m := &p.State.Machines[i]; !m.HalfMade() {
			machines = append(machines, m)
		}
	}
	return machines
}

// counters count Machines by our own conditions. All are there, as 0 where nothing is counted.
func (p Pass) counters() {
	var all, ready, available, upToDate int32
	for _, m := range p.machines() {
		all++
		if works(p.State, m) {
			ready++
			if !m.IsDeleting() {
				available++
			}
		}
		if !m.IsOutdated() && m.OutdatedError == nil {
			upToDate++
		}
	}
	status := &p.ControlPlane.Status
	status.Selector = desired.Selector(p.Facts)
	status.Replicas, status.ReadyReplicas = new(all), new(ready)
	status.AvailableReplicas, status.UpToDateReplicas = new(available), new(upToDate)
}

// versions tell what runs, in the form in which the user wrote the version. While nothing is known, the last report stands:
// what ran last is nearer to the truth than what is wished.
func (p Pass) versions() {
	spec, err := k0sversion.Parse(p.ControlPlane.Spec.Version)
	if err != nil {
		return
	}
	counts, running := map[string]int32{}, map[string]k0sversion.Version{}
	for _, m := range p.machines() {
		if !m.Version.IsZero() {
			text := k0sversion.Reported(spec, m.Version)
			counts[text]++
			running[text] = m.Version
		}
	}
	if len(counts) == 0 {
		return
	}
	status := &p.ControlPlane.Status
	status.Versions = nil
	for text, count := range counts {
		status.Versions = append(status.Versions, clusterv1.StatusVersion{Version: text, Replicas: count})
	}
	slices.SortFunc(status.Versions, func(a, b clusterv1.StatusVersion) int {
		return cmp.Or(running[a.Version].Compare(running[b.Version]), strings.Compare(a.Version, b.Version))
	})
	status.Version = status.Versions[0].Version
}

func (p Pass) tell(conditionType string, v verdict) {
	switch v.status {
	case metav1.ConditionTrue:
		conditions.Set(p.ControlPlane, conditionType, conditions.True(v.reason, v.message))
	case metav1.ConditionFalse:
		conditions.Set(p.ControlPlane, conditionType, conditions.False(v.reason, v.message))
	case metav1.ConditionUnknown:
		conditions.Set(p.ControlPlane, conditionType, conditions.Unknown(v.reason, v.message))
	}
}

func (p Pass) works(m *state.Machine) bool { return works(p.State, m) }

func outdated(machines []*state.Machine) []string {
	var lines []string
	for _, m := range machines {
		if m.IsOutdated() {
			lines = append(lines, "Machine "+m.Name+": "+strings.Join(m.Outdated, "; "))
		}
	}
	return lines
}

func (p Pass) wanted() int {
	if p.State.Deletion.Requested {
		return 0
	}
	return p.State.Replicas
}

func (p Pass) withNext(head string) string {
	next := p.next()
	if next == "" {
		return head
	}
	return head + "\nNext:\n" + next
}

const failedMessage = "the last attempt has failed, and is repeated: "

// next says what happens next, and how far the Machines that leave have come.
func (p Pass) next() string {
	var parts []string
	leaver := p.State.Machine(p.Action.Machine)
	if p.Action.Kind != "" && p.Action.Kind != decide.Nothing && (leaver == nil || !leaver.IsDeleting()) {
		parts = append(parts, p.Action.Message)
	}
	if p.Failure != "" {
		parts = append(parts, failedMessage+p.Failure)
	}
	if p.Action.Reason != decide.ReasonObstacles {
		for _, obstacle := range p.State.Obstacles {
			parts = append(parts, "no Machine is made or replaced: "+obstacle)
		}
	}
	return list(append(parts, p.leaving()...))
}

// leaving is what is done next about each Machine that leaves.
func (p Pass) leaving() []string {
	var steps []string
	for _, m := range p.machines() {
		if m.IsDeleting() {
			steps = append(steps, "Machine "+m.Name+": "+decide.Leave(p.State, m).Message)
		}
	}
	return steps
}

// Agents are the konnectivity agents of the workers. The zero value: nobody has looked.
type Agents struct {
	// Known tells that somebody has looked.
	Known bool
	// Off tells that k0s runs no konnectivity server: controllers reach nodes directly.
	Off bool
	// NodeSince is when a Node was created, one of them; zero when there is none.
	NodeSince time.Time
	// Connected tells that an agent works.
	Connected bool
	// Address is where workers look for the controllers.
	Address string
}

// ending is a certificate in use, by what people know it by, and its end.
type ending struct {
	name string
	at   time.Time
}

// authorities are the CAs.
func (p Pass) authorities() []ending {
	var all []ending
	for _, purpose := range pki.Purposes() {
		pair, exists := p.Pairs[purpose]
		if !exists || !purpose.IsCA() {
			continue
		}
		if certificate, err := pki.ParseCertificate(pair.Cert); err == nil { // It was checked when it was read.
			name := fmt.Sprintf("%s (%s)", purpose.SecretName(p.Cluster.Name), certificate.NotAfter.UTC().Format(time.DateOnly))
			all = append(all, ending{name, certificate.NotAfter})
		}
	}
	return all
}

// olderThanTheirCA are the Machines that were made before a CA was renewed with the same key.
func (p Pass) olderThanTheirCA() []string {
	var names []string
	for _, m := range p.machines() {
		if slices.ContainsFunc(slices.Collect(maps.Values(p.Pairs)), func(pair pki.Pair) bool {
			ca, err := pki.ParseCertificate(pair.Cert)
			return err == nil && ca.NotBefore.After(m.Created)
		}) {
			names = append(names, m.Name)
		}
	}
	return names
}

// leaves are the certificates that k0s issues on controllers. It renews them only when it starts, which nobody sees from
// outside: counted is from the creation of the Machine, so a date may be too early, and never too late.
func (p Pass) leaves() []ending {
	var all []ending
	for _, m := range p.machines() {
		all = append(all, ending{m.Name, m.Created.Add(cmp.Or(p.CertificatesLives[m.Name], p.State.CertificatesLife))})
	}
	return all
}

// firstEnd is when the first certificate in use expires.
func (p Pass) firstEnd() time.Time {
	var first time.Time
	for _, certificate := range append(p.authorities(), p.leaves()...) {
		if first.IsZero() || certificate.at.Before(first) {
			first = certificate.at
		}
	}
	return first
}
