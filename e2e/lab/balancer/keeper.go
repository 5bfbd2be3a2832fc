// SPDX-License-Identifier: Apache-2.0

package balancer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"k8s.io/klog/v2"
)

// Config says where balancers are remembered and how they reach the network.
type Config struct {
	// State is a directory that holds one file per balancer.
	State string
	// Pool is where they get their addresses from.
	Pool []netip.Addr
	// Listen opens a port of an address of the pool.
	Listen func(ctx context.Context, addr netip.AddrPort) (net.Listener, error)
	// Interval is how often a back end is tried, and how long it may take to accept a connection.
	Interval time.Duration
}

// Keeper makes, serves and removes balancers. All it knows is in files, so a new Keeper takes over from an old one; two
// at the same time are one too many.
type Manager struct {
	config Config
	store  store
	mu     sync.Mutex
	// fronts are the open ports of each balancer.
	frontends map[string][]*frontend
}

// NewKeeper keeps balancers as config says. It touches nothing.
func NewManager(config Config) *Manager {
	return &Manager{config: config, store: store(config.State), frontends: map[string][]*frontend{}}
}

// Run serves all balancers that are remembered, and those that come, until ctx ends. One that cannot be served is tried
// again when it is asked for.
func (m *Manager) Run(ctx context.Context) error {
	if err := m.resume(ctx); err != nil {
		return err
	}
	<-ctx.Done()
	m.mu.Lock()
	defer m.mu.Unlock()
	for balancer := range m.frontends {
		m.closeFrontends(balancer)
	}
	return nil
}

func (m *Manager) resume(ctx context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	all, err := m.store.records()
	if err != nil {
		return err
	}
	for _, r := range all {
		if err := m.serve(ctx, r); err != nil {
			klog.ErrorS(err, "A load balancer is not served", "name", r.Name)
		}
	}
	return nil
}

// Ensure makes a balancer unless it exists, and gives it these back ends. Its address never changes. The error is
// ErrInvalid or ErrPoolExhausted of package machine, or what the host said.
func (m *Manager) Ensure(ctx context.Context, spec Spec) (State, error) {
	if err := spec.validate(); err != nil {
		return State{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	r, err := m.ensureRecord(spec)
	if err != nil {
		return State{}, err
	}
	if err := m.serve(ctx, r); err != nil {
		return State{}, err
	}
	return m.state(r), nil
}

// claim finds the record of a balancer, or makes one with a free address, and writes down what is wished.
func (m *Manager) ensureRecord(spec Spec) (record, error) {
	if r, err := m.store.load(spec.Name); err == nil {
		return m.update(r, spec)
	}
	address, err := m.store.freeAddress(m.config.Pool)
	if err != nil {
		return record{}, err
	}
	r := record{Spec: spec, Address: address}
	return r, m.store.save(r)
}

func (m *Manager) update(r record, spec Spec) (record, error) {
	samePorts := slices.Equal(r.Ports, spec.Ports)
	if samePorts && slices.Equal(r.Backends, spec.Backends) {
		return r, nil
	}
	if !samePorts {
		m.closeFrontends(spec.Name)
	}
	updated := record{Spec: spec, Address: r.Address}
	return updated, m.store.save(updated)
}

// serve opens the ports of a balancer unless they are open, and passes on to its back ends what comes.
func (m *Manager) serve(ctx context.Context, r record) error {
	if m.frontends[r.Name] == nil {
		frontends, err := m.open(ctx, r)
		if err != nil {
			return err
		}
		m.frontends[r.Name] = frontends
	}
	for _, f := range m.frontends[r.Name] {
		f.setBackends(r.Backends)
	}
	return nil
}

func (m *Manager) open(ctx context.Context, r record) ([]*frontend, error) {
	var frontends []*frontend
	for _, port := range r.Ports {
		addr := netip.AddrPortFrom(r.Address, port)
		listener, err := m.config.Listen(ctx, addr)
		if err != nil {
			for _, f := range frontends {
				f.close()
			}
			return nil, fmt.Errorf("opening %s of load balancer %s: %w", addr, r.Name, err)
		}
		// It outlives the request that it is made for.
		frontends = append(frontends, newFrontend(context.WithoutCancel(ctx), listener, port, m.config.Interval))
	}
	return frontends, nil
}

func (m *Manager) closeFrontends(balancer string) {
	for _, f := range m.frontends[balancer] {
		f.close()
	}
	delete(m.frontends, balancer)
}

// List returns the state of all balancers, by name.
func (m *Manager) List() ([]State, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	all, err := m.store.records()
	if err != nil {
		return nil, err
	}
	states := make([]State, 0, len(all))
	for _, r := range all {
		states = append(states, m.state(r))
	}
	return states, nil
}

// Remove ends a balancer with all its connections. One that does not exist is no error.
func (m *Manager) Remove(balancer string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closeFrontends(balancer)
	return m.store.remove(balancer)
}

func (m *Manager) state(r record) State {
	state := State{Name: r.Name, Address: r.Address}
	for _, f := range m.frontends[r.Name] {
		state.Backends = append(state.Backends, f.state()...)
	}
	return state
}

// isClosed says whether an error only tells that somebody has closed what was used.
func isClosed(err error) bool { return errors.Is(err, net.ErrClosed) }
