// SPDX-License-Identifier: Apache-2.0

package double

import (
	"context"
	"slices"
)

// Kill simulates a power failure. The lease is no longer renewed.
func (d *Double) Kill(machine string) { d.set(machine, down) }

// Freeze suspends all processes on a machine until Thaw is called.
func (d *Double) Freeze(machine string) { d.set(machine, down) }

// Thaw resumes a frozen machine with the same k0s invocation.
func (d *Double) Thaw(machine string) { d.set(machine, running) }

// Stop shuts down k0s cleanly. The controller releases its lease and remains a member.
func (d *Double) Stop(ctx context.Context, machine string) error {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	c := d.controllers[machine]
	if c == nil || c.state != running {
		return nil
	}
	if err := d.renew(ctx, c.lease(), ""); err != nil {
		return err
	}
	c.state = down
	return nil
}

// Restart restarts k0s with a new invocation. A machine that failed while joining remains down, because etcd rejects
// its duplicate address.
func (d *Double) Restart(machine string) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	c := d.controllers[machine]
	if c == nil || c.state == left {
		return
	}
	switch {
	case c.joined:
		c.state = running
	case d.etcd.members[machine] == nil:
		c.state = booting
	}
	c.starts++
	c.registered = false
}

func (d *Double) set(machine string, to state) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if c := d.controllers[machine]; c != nil && c.state != left && (c.joined || to == down) {
		c.state = to
	}
}

// NextJoinerDies makes the next joining controller fail after it is added to etcd, leaving a learner without an
// EtcdMember.
func (d *Double) NextJoinerDies() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.joinerDies = true
}

// Pause stops a component until Resume is called.
func (d *Double) Pause(part Component) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.paused[part] = true
}

// Resume restarts a paused component.
func (d *Double) Resume(part Component) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	delete(d.paused, part)
}

// Disconnect makes the workload cluster unreachable while it keeps running.
func (d *Double) Disconnect() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.disconnected = true
}

// Connect reverts Disconnect.
func (d *Double) Connect() {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.disconnected = false
}

// RemoveMember simulates the manual removal of an etcd member, which stops its controller.
func (d *Double) RemoveMember(machine string) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	delete(d.etcd.members, machine)
	if c := d.controllers[machine]; c != nil {
		c.state = left
	}
}

// Reachable reports whether the management cluster can reach the workload API server.
func (d *Double) Reachable() bool {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return !d.disconnected && d.serving()
}

// serving reports whether any API server is healthy.
func (d *Double) serving() bool {
	names := d.runningNames()
	return slices.ContainsFunc(names, func(name string) bool { return !d.controllers[name].member || d.hasQuorum() })
}

// Voters returns the sorted names of the voting etcd members.
func (d *Double) Voters() []string {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return d.etcd.voters()
}

// Learners returns the number of etcd learners.
func (d *Double) Learners() int {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return d.etcd.learners()
}

// Violations returns the safety violations caused by creating, terminating or removing a machine. Injected faults and
// the deletion of the Cluster cause none.
func (d *Double) Violations() []string {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return slices.Clone(d.violations)
}
