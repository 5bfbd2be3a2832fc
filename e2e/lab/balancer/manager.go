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

// Config configures a Manager.
type Config struct {
	// State is the directory that contains one file per load balancer.
	State string
	// Pool lists the addresses available to load balancers.
	Pool []netip.Addr
	// Listen opens a listener on an address from the pool.
	Listen func(ctx context.Context, addr netip.AddrPort) (net.Listener, error)
	// Interval is both the health check period and the dial timeout for backends.
	Interval time.Duration
}

// Manager creates, serves and removes load balancers. Its state is stored in files, so it survives restarts. Only one
// Manager may use a state directory at a time.
type Manager struct {
	config Config
	store  store
	mu     sync.Mutex
	// frontends contains the open ports by load balancer name.
	frontends map[string][]*frontend
}

// NewManager returns a Manager. It performs no I/O.
func NewManager(config Config) *Manager {
	return &Manager{config: config, store: store(config.State), frontends: map[string][]*frontend{}}
}

// Run resumes the stored load balancers, and closes all load balancers when ctx is canceled. A load balancer that fails
// to start is retried by the next Ensure call for it.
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
			klog.ErrorS(err, "Failed to resume load balancer", "name", r.Name)
		}
	}
	return nil
}

// Ensure creates or updates a load balancer. Its address never changes. Ensure returns machine.ErrInvalid,
// machine.ErrPoolExhausted or an I/O error.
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

// ensureRecord stores spec, allocating an address if the load balancer is new.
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

// serve opens the ports of a load balancer if necessary and updates its backends.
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
			return nil, fmt.Errorf("listening on %s for load balancer %s: %w", addr, r.Name, err)
		}
		// The frontend must outlive the request that created it.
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

// List returns the state of all load balancers, sorted by name.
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

// Remove deletes a load balancer and closes its connections. It succeeds if the load balancer does not exist.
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

func isClosed(err error) bool { return errors.Is(err, net.ErrClosed) }
