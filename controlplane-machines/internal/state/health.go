// SPDX-License-Identifier: Apache-2.0

package state

import (
	"fmt"
	"maps"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Controller health is derived from leases. k0s renews the lease k0s-ctrl-<node> every 5 seconds through its local API
// server and etcd member. A renewal therefore shows that all three are healthy and that the member is part of a
// quorum.
//
// A controller's clock may be wrong, so the renewal time is never compared with the manager's clock. Instead, the
// manager records when it observes a change of the lease.
const (
	// renewalLimit is the maximum age of the last renewal of a healthy controller. k0s's own renewal deadline is 15
	// seconds.
	renewalLimit = 30 * time.Second
	// gracePeriod is how long conditions keep reporting the last known health without a new observation.
	gracePeriod = 5 * time.Minute
	// restartGracePeriod replaces gracePeriod after a manager restart, when the age of the last observation is unknown.
	restartGracePeriod = time.Minute
	// orphanGracePeriod is how long a member without a Machine must be down to count as failed. It may be a manually
	// joined controller that is restarting.
	orphanGracePeriod = 5 * time.Minute
	// selfRemovalTimeout is how long a stopped controller may take to remove its own etcd member. It normally takes
	// seconds.
	selfRemovalTimeout = time.Minute
	// shortPollInterval applies while health is undetermined. It exceeds the renewal interval, so the next check sees a
	// renewal.
	shortPollInterval = 10 * time.Second
	// pollInterval is the normal interval between checks. It must be shorter than renewalLimit.
	pollInterval = 20 * time.Second
)

// History carries lease observations and reported health from one reconcile to the next. It is kept in memory only, so
// a restarted manager needs two reconciles to detect a renewal. Its size is bounded by the number of controllers.
type History struct {
	// lastReachable is when the workload cluster last responded. reachableSince is when its last outage ended.
	lastReachable, reachableSince time.Time
	leases                        map[string]leaseObservation
	reported                      map[string]healthResult
	digest                        desired.SpecDigest
	// orphans contains the time at which each EtcdMember was first observed without a Machine.
	orphans map[string]time.Time
	// controllers is the number of controllers. shrunkAt is when that number last decreased.
	controllers int
	shrunkAt    time.Time
}

// leaseObservation is a lease with the times, by the manager's clock, between which it last changed.
type leaseObservation struct {
	lease k0snode.Lease
	// since is when the current value was first observed.
	since time.Time
	// before is when the previous value was last observed. It is zero if no change has been observed.
	before time.Time
}

// health returns whether the lease is being renewed, or HealthUnknown if there are too few observations.
func (s leaseObservation) health(now time.Time) Health {
	switch {
	case !s.before.IsZero() && now.Sub(s.before) <= renewalLimit:
		return Healthy
	case now.Sub(s.since) > renewalLimit:
		return Unhealthy
	default:
		return HealthUnknown
	}
}

// healthResult is the evaluated health of one controller.
type healthResult struct {
	health  Health
	message string
	// pending is true if the next check may determine the health. Until then, the previous result is reported.
	pending bool
	// observedAt is when the health was determined. wasVoter is true if the controller was a voting member then.
	observedAt time.Time
	wasVoter   bool
}

// evaluator derives membership and health from one successful read of the workload cluster.
type evaluator struct {
	state   *State
	objects *k0snode.Objects
	members map[string]k0snode.EtcdMember
	nodes   map[string]k0snode.ControlNode
	leases  map[string]leaseObservation
	// shrunkAt is when the number of controllers last decreased.
	shrunkAt time.Time
}

// evaluateHealth sets the membership and health of every controller, and collects the orphaned members.
func (s *State) evaluateHealth(objects *k0snode.Objects, history History) History {
	if objects == nil {
		return s.evaluateUnreachable(history)
	}
	e := evaluator{
		state: s, objects: objects, members: map[string]k0snode.EtcdMember{}, nodes: map[string]k0snode.ControlNode{},
		leases: history.observeLeases(objects.Leases, s.Now),
	}
	for _, member := range objects.Members {
		e.members[member.Name] = member
	}
	for _, node := range objects.ControlNodes {
		e.nodes[node.Name] = node
	}
	s.Reachable, s.LastReachable, s.RequeueAfter = true, s.Now, pollInterval
	if s.ReachableSince = history.reachableSince; s.Now.Sub(history.lastReachable) > outageGracePeriod {
		s.ReachableSince = s.Now
	}
	count, _ := e.controllers()
	if e.shrunkAt = history.shrunkAt; count < history.controllers {
		e.shrunkAt = s.Now
	}
	next := History{
		controllers:    count,
		shrunkAt:       e.shrunkAt,
		lastReachable:  s.Now,
		reachableSince: s.ReachableSince,
		leases:         e.leases,
		reported:       map[string]healthResult{},
	}
	for i := range s.Machines {
		if m := &s.Machines[i]; !m.IsPartial() {
			next.reported[m.Name] = e.evaluateMachine(m, history)
		}
	}
	next.orphans = e.evaluateOrphans(history)
	if !s.Etcd.Managed && s.Now.Sub(e.shrunkAt) > renewalLimit {
		s.SurplusLeases, s.SurplusLeasesPending = e.countSurplusLeases()
	}
	return next
}

func (e *evaluator) evaluateMachine(m *Machine, history History) healthResult {
	member := e.members[m.Name]
	m.Membership = e.membership(m)
	m.Leave.Requested, m.Leave.Message, m.Leave.Graceful = member.Leave, member.Message, member.Invocation != ""
	lease, exists := e.leases[member.Lease]
	m.Leave.RemovingItself = member.Leave && exists && lease.lease.Holder == "" &&
		e.state.Now.Sub(lease.since) < selfRemovalTimeout
	m.Leave.Objects = e.objectNames(m.Name)
	if member.PeerAddress != "" {
		m.Address = member.PeerAddress
	}
	list := e.objects.List
	m.Leave.RequestedByAddress = list.RemoveAddress != "" && list.RemoveAddress == m.Address &&
		m.Created.Before(list.RequestedAt)
	if running, err := k0sversion.Parse(e.nodes[m.Name].Version); err == nil {
		m.Version = running
	} else if m.IsVoting() && m.Object != nil { // With --disable-components=autopilot there is no ControlNode.
		m.Version, _ = k0sversion.Parse(m.Object.Spec.Version)
	}
	m.Update.Signal, m.Update.Arch = e.nodes[m.Name].Signal, e.nodes[m.Name].Arch
	m.RenewsLease = e.leases[k0snode.LeasePrefix+m.Name].health(e.state.Now) == Healthy
	v := e.controllerHealth(m)
	m.Health = v.health
	if v.pending {
		e.state.RequeueAfter = shortPollInterval
		v = history.lastReported(m, e.state.Now).withGracePeriod(v, e.state.Now)
	} else {
		v.observedAt = e.state.Now
	}
	m.ReportedHealth, m.HealthMessage, v.wasVoter = v.health, v.message, m.Membership == Voting
	return v
}

func (e *evaluator) membership(m *Machine) Membership {
	member, known := e.members[m.Name]
	switch {
	case !e.state.Etcd.Managed:
		return e.membershipWithoutEtcd(m)
	case !known && m.HasLeft:
		return Left
	case !known && m.Bootstrap.Written:
		return Unregistered
	case !known:
		return NotMember
	case member.Joined == k0snode.JoinedTrue:
		return Voting
	case member.Joined == k0snode.JoinedFalse && !m.HasLeft && e.mayBeRunning(member):
		return Unknown
	case member.Joined == k0snode.JoinedFalse:
		return Left
	case m.Bootstrap.Written:
		return Unregistered // k0s creates the EtcdMember before it sets Joined, so only etcd can confirm the membership.
	default:
		return Unknown
	}
}

// mayBeRunning reports whether the lease contradicts an EtcdMember that claims to have left. A controller renews its
// lease through its own etcd member, so the claim is then forged or premature.
func (e *evaluator) mayBeRunning(member k0snode.EtcdMember) bool {
	health := e.leaseHealth(member).health
	return health == Healthy || health == HealthUnknown && !member.Leave
}

// membershipWithoutEtcd returns the equivalent of membership for external storage. A controller counts as Voting once
// it has a ControlNode or, if autopilot is disabled, once all controllers renew their leases.
func (e *evaluator) membershipWithoutEtcd(m *Machine) Membership {
	_, seen := e.nodes[m.Name]
	switch {
	case seen || m.WasMember:
		return Voting
	case !m.Bootstrap.Written:
		return NotMember
	case len(e.nodes) == 0 && e.aggregateHealth().health == Healthy:
		return Voting
	default:
		return Unregistered
	}
}

func (e *evaluator) controllerHealth(m *Machine) healthResult {
	switch {
	case !e.state.Etcd.Managed && !m.Bootstrap.Written:
		return healthResult{health: HealthUnknown, message: "The controller has not started yet"}
	case !e.state.Etcd.Managed:
		return e.aggregateHealth()
	}
	switch m.Membership {
	case Voting:
		return e.leaseHealth(e.members[m.Name])
	case Unregistered:
		return healthResult{health: HealthUnknown, message: "The controller is not an etcd member yet; it may be joining"}
	case Left:
		return healthResult{health: Unhealthy, message: "The controller has left etcd"}
	case NotMember:
		return healthResult{health: HealthUnknown, message: "The controller has not started yet"}
	default:
		return healthResult{health: HealthUnknown, message: "EtcdMember " + m.Name + " does not report whether it has joined"}
	}
}

// leaseHealth evaluates the lease that an EtcdMember refers to.
func (e *evaluator) leaseHealth(member k0snode.EtcdMember) healthResult {
	name := member.Lease
	seen, exists := e.leases[name]
	switch {
	case !exists:
		return healthResult{health: Unhealthy, message: fmt.Sprintf("k0s is not running: lease %s does not exist", name)}
	case seen.lease.Holder == "":
		return healthResult{health: Unhealthy, message: fmt.Sprintf("k0s has stopped and released its lease %s", name)}
	case member.Invocation != "" && seen.lease.Holder != member.Invocation:
		return healthResult{health: Unhealthy, message: fmt.Sprintf(
			"Lease %s is held by a different k0s process: k0s is restarting, or another machine has the same hostname", name)}
	}
	switch seen.health(e.state.Now) {
	case Healthy:
		return healthResult{health: Healthy}
	case Unhealthy:
		return healthResult{health: Unhealthy, message: fmt.Sprintf(
			"k0s has not renewed its lease %s since %s: k0s, its API server or its etcd member is unhealthy",
			name, formatTime(seen.since))}
	default:
		return healthResult{health: HealthUnknown, pending: true, message: "Waiting for lease " + name + " to be renewed"}
	}
}

// aggregateHealth evaluates all controllers together. With external storage there are no EtcdMembers to map leases to
// Machines, but each controller holds at most one lease. All controllers are healthy if there are as many renewed
// leases as controllers, and unhealthy if there are none. Otherwise their health is unknown.
func (e *evaluator) aggregateHealth() healthResult {
	machines, joining := e.controllers()
	renewed, undecided := 0, 0
	for _, seen := range e.leases {
		switch health := seen.health(e.state.Now); {
		case seen.lease.Holder == "":
		case health == Healthy:
			renewed++
		case health == HealthUnknown:
			undecided++
		}
	}
	switch {
	case e.state.Now.Sub(e.shrunkAt) <= renewalLimit:
		return healthResult{
			health:  HealthUnknown,
			pending: true,
			message: "Waiting for the lease of a deleted controller to expire",
		}
	case renewed >= machines:
		return healthResult{health: Healthy}
	case renewed+undecided == 0:
		return healthResult{health: Unhealthy, message: "No controller is renewing its lease"}
	case renewed+undecided >= machines:
		return healthResult{
			health: HealthUnknown, pending: true, message: "Waiting for the controller leases to be renewed",
		}
	case renewed+undecided >= machines-joining:
		return healthResult{
			health: HealthUnknown, pending: true,
			message: "Waiting for a joining controller to acquire its lease",
		}
	}
	return healthResult{health: HealthUnknown, message: fmt.Sprintf(
		"%d of %d controllers are renewing their lease; with external storage, k0s does not report which ones",
		renewed+undecided,
		machines,
	)}
}

// controllers returns the number of Machines that may be running a controller, and how many of them have not
// registered yet.
func (e *evaluator) controllers() (count, joining int) {
	for i := range e.state.Machines {
		m := &e.state.Machines[i]
		if !m.Bootstrap.Written {
			continue
		}
		count++
		if _, seen := e.nodes[m.Name]; !seen && !m.WasMember && len(e.nodes) > 0 {
			joining++
		}
	}
	return count, joining
}

// objectNames returns the names of the objects that k0s has created for a controller.
func (e *evaluator) objectNames(name string) K0sObjectNames {
	var r K0sObjectNames
	if _, exists := e.nodes[name]; exists {
		r.ControlNode = name
	}
	if member, exists := e.members[name]; exists {
		r.EtcdMember = name
		if _, exists := e.leases[member.Lease]; exists {
			r.Lease = member.Lease
		}
	}
	return r
}

// observeLeases compares the leases with the previous observations. A newly listed lease does not count as renewed: it
// may be a stale lease that was not read before.
func (m History) observeLeases(leases []k0snode.Lease, now time.Time) map[string]leaseObservation {
	observations := make(map[string]leaseObservation, len(leases))
	for _, lease := range leases {
		known, seen := m.leases[lease.Name]
		switch {
		case !seen:
			known = leaseObservation{lease: lease, since: now}
		case known.lease.Holder != lease.Holder || !known.lease.Renewed.Equal(lease.Renewed):
			known = leaseObservation{lease: lease, since: now, before: m.lastReachable}
		}
		observations[lease.Name] = known
	}
	return observations
}

// lastReported returns the previously reported health. After a manager restart it comes from the Machine's conditions.
func (m History) lastReported(machine *Machine, now time.Time) healthResult {
	if known, found := m.reported[machine.Name]; found {
		return known
	}
	return healthResult{health: machine.ReportedHealth, observedAt: now.Add(restartGracePeriod - gracePeriod)}
}

// withGracePeriod returns v while its grace period lasts, and latest afterward.
func (v healthResult) withGracePeriod(latest healthResult, now time.Time) healthResult {
	if v.health == "" || v.health == HealthUnknown || now.Sub(v.observedAt) > gracePeriod {
		latest.observedAt = v.observedAt
		return latest
	}
	return v
}

// evaluateUnreachable keeps reporting the last known health during the grace period. If the Machine of a voter has
// disappeared without leaving etcd, all health becomes unknown immediately, because quorum may be lost.
func (s *State) evaluateUnreachable(history History) History {
	s.LastReachable, s.RequeueAfter = history.lastReachable, pollInterval
	latest := healthResult{health: HealthUnknown, message: history.unreachableMessage()}
	lost := history.lostVoter(s)
	reported := maps.Clone(history.reported)
	if reported == nil {
		reported = map[string]healthResult{}
	}
	for i := range s.Machines {
		m := &s.Machines[i]
		if m.IsPartial() {
			continue
		}
		v := history.lastReported(m, s.Now)
		reported[m.Name] = v
		if lost {
			v = latest
		}
		v = v.withGracePeriod(latest, s.Now)
		m.Membership, m.Health, m.ReportedHealth, m.HealthMessage = m.recordedMembership(), HealthUnknown, v.health, v.message
	}
	history.reported = reported
	return history
}

// recordedMembership returns the membership of a Machine while the workload cluster is unreachable.
func (m *Machine) recordedMembership() Membership {
	switch {
	case m.HasLeft:
		return Left
	case m.WasMember:
		return Unknown
	case m.Bootstrap.Written:
		return Unregistered
	default:
		return NotMember
	}
}

// lostVoter reports whether the Machine of a voting member has disappeared without leaving etcd.
func (m History) lostVoter(s *State) bool {
	for name, v := range m.reported {
		if v.wasVoter && !s.exists(name) {
			return true
		}
	}
	return false
}

func (s *State) exists(name string) bool {
	m := s.Machine(name)
	return m != nil && !m.IsPartial()
}

func (m History) unreachableMessage() string {
	if m.lastReachable.IsZero() {
		return "The workload cluster has not been reachable yet"
	}
	return "The workload cluster has been unreachable since " + formatTime(m.lastReachable)
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }
