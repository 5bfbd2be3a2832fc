// SPDX-License-Identifier: Apache-2.0

package double

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// state is the lifecycle state of a simulated controller.
type state string

const (
	// booting means that k0s has not started or is waiting to join.
	booting state = "booting"
	// joining means that the member was added to etcd but has not started.
	joining state = "joining"
	// running means that the controller is healthy.
	running state = "working"
	// down means that the processes are stopped, killed or frozen.
	down state = "down"
	// left means that the controller has left etcd.
	left state = "left"
)

// controller simulates k0s on one machine.
type controller struct {
	name, host, address string
	// starts counts the k0s starts. Each start has its own invocation ID.
	starts  int
	release k0sversion.Version
	since   time.Time
	state   state
	// first initializes the cluster, worker runs a kubelet, and member runs etcd.
	first, worker, member bool
	// checksum is the checksum in the last autopilot Plan for this controller.
	checksum string
	// learners is etcd's learner limit.
	learners int
	// registered is true once the current process has created its objects. joined is true once any process has.
	registered, joined bool
}

func (c *controller) lease() string      { return "k0s-ctrl-" + c.host }
func (c *controller) providerID() string { return "test:///" + c.name }
func (c *controller) invocation() string { return fmt.Sprintf("%s-run-%d", c.host, c.starts) }
func (c *controller) isRunning() bool    { return c.state == running && c.registered }

// boot creates the simulated controller for a Machine.
func (d *Double) boot(machine *clusterv1.Machine, config *bootstrapv1.K0sControllerConfig) (*controller, error) {
	document, err := k0sconfig.Parse(config.Spec.K0s.Raw)
	if err != nil {
		return nil, fmt.Errorf("reading the configuration of %s: %w", config.Name, err)
	}
	release, err := k0sversion.Parse(cmp.Or(config.Spec.Version, machine.Spec.Version))
	if err != nil {
		return nil, fmt.Errorf("reading the version of %s: %w", machine.Name, err)
	}
	d.hostCount++
	booted := &controller{
		name: machine.Name, release: release, state: booting, starts: 1, since: d.options.Clock.Now(),
		host: fmt.Sprintf("host-%d", d.hostCount), address: fmt.Sprintf("10.0.0.%d", 10+d.hostCount),
		first: config.Spec.Role == bootstrapv1.ControllerRoleFirst, worker: config.Spec.RunsWorker(),
		member: k0sconfig.ManagesEtcd(document), learners: maxLearners(document),
	}
	d.controllers[machine.Name] = booted
	return booted, nil
}

// maxLearners returns the configured learner limit, or etcd's default of one.
func maxLearners(document map[string]any) int {
	text, _, _ := unstructured.NestedString(document, "spec", "storage", "etcd", "extraArgs", "max-learners")
	limit, err := strconv.Atoi(text)
	if err != nil {
		return 1
	}
	return limit
}

// run advances every controller, and then the leader.
func (d *Double) run(ctx context.Context) error {
	for _, name := range slices.Sorted(maps.Keys(d.controllers)) {
		if err := d.stepController(ctx, d.controllers[name]); err != nil {
			return fmt.Errorf("running k0s on %s: %w", name, err)
		}
	}
	return errors.Join(d.renewComponents(ctx), d.stepLeader(ctx), d.stepAutopilot(ctx))
}

func (d *Double) stepController(ctx context.Context, c *controller) error {
	switch c.state {
	case booting:
		return d.start(ctx, c)
	case joining:
		return d.startMember(ctx, c)
	case running:
		return d.heartbeat(ctx, c)
	default:
		return nil
	}
}

// start initializes the cluster or sends a join request.
func (d *Double) start(ctx context.Context, c *controller) error {
	switch {
	case d.paused[Joining] || d.options.Clock.Now().Sub(c.since) < d.options.JoinDelay:
		return nil
	case c.first && d.initialized:
		d.violate("%s is about to create a second cluster", c.name)
		c.state = down
		return nil
	case c.first || !c.member:
		return d.startStandalone(ctx, c)
	case !d.serving() || d.etcd.learners() >= c.learners:
		return nil
	}
	d.etcd.add(c.name, c.address).learner = true
	c.state = joining
	if d.joinerDies {
		d.joinerDies, c.state = false, down
	}
	return nil
}

// startStandalone starts a controller that does not join etcd: the first one, or any with external storage.
func (d *Double) startStandalone(ctx context.Context, c *controller) error {
	if c.member && d.etcd.members[c.name] == nil {
		d.etcd.add(c.name, c.address)
	}
	c.state, d.initialized = running, true
	return d.register(ctx, c)
}

// startMember starts and promotes the etcd member, and registers the controller.
func (d *Double) startMember(ctx context.Context, c *controller) error {
	m := d.etcd.members[c.name]
	if m == nil { // It was removed meanwhile.
		c.state = left
		return nil
	}
	m.learner, c.state = false, running
	return d.register(ctx, c)
}

// heartbeat renews the lease, or leaves etcd if the leader has requested a shutdown.
func (d *Double) heartbeat(ctx context.Context, c *controller) error {
	if !c.registered {
		return d.register(ctx, c)
	}
	if c.member && !d.hasQuorum() {
		return nil
	}
	requested, err := d.shutdownRequested(ctx, c)
	if err != nil {
		return err
	}
	if requested {
		return d.leave(ctx, c)
	}
	return d.renew(ctx, c.lease(), c.invocation())
}

// powerOffMissing powers off the machines whose Machines were force-deleted.
func (d *Double) powerOffMissing(machines []*clusterv1.Machine) {
	for name := range d.controllers {
		if !slices.ContainsFunc(machines, func(m *clusterv1.Machine) bool { return m.Name == name }) {
			d.powerOff(name)
		}
	}
}

// powerOff terminates a machine without removing its etcd member.
func (d *Double) powerOff(name string) {
	watch := d.watchQuorum()
	delete(d.controllers, name)
	watch("machine " + name + " was terminated")
}

// watchQuorum returns a function to call after an operation. It records a violation if the operation broke quorum.
func (d *Double) watchQuorum() func(done string) {
	had := d.hasQuorum()
	return func(done string) {
		if had && !d.clusterDeleting && !d.hasQuorum() {
			d.violate("%s, and etcd has lost its quorum: voters are %v", done, d.etcd.voters())
		}
	}
}

func (d *Double) violate(format string, args ...any) {
	d.violations = append(d.violations, fmt.Sprintf(format, args...))
}
