// SPDX-License-Identifier: Apache-2.0

package machine

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/host"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
)

// shutdownTimeout limits a graceful shutdown.
const shutdownTimeout = 90 * time.Second

// Host creates, starts, stops and destroys machines. Its state is stored in files, so it survives restarts. Only one
// Host may modify a state directory at a time.
type Host struct {
	config    Config
	processes process.Set
	// mu serializes all changes to machines.
	mu sync.Mutex
}

// NewHost returns a Host. It performs no I/O.
func NewHost(config Config) *Host {
	return &Host{config: config, processes: process.Set{PIDs: config.Run, Logs: config.Logs}}
}

// Ensure creates and boots a machine. An existing machine is not modified, even if it is stopped. Ensure returns
// ErrInvalid, ErrNameInUse, ErrPoolExhausted or an I/O error.
func (h *Host) Ensure(ctx context.Context, spec Spec) (State, error) {
	if err := spec.validate(); err != nil {
		return State{}, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	r, err := h.ensureRecord(spec)
	if err != nil || r.Complete {
		return h.state(r), err
	}
	if err := h.prepareDisk(ctx, r, spec.UserData); err != nil {
		return State{}, fmt.Errorf("preparing machine %s: %w", r.Name, err)
	}
	if err := h.launch(ctx, r); err != nil {
		return State{}, fmt.Errorf("starting machine %s: %w", r.Name, err)
	}
	r.Complete = true
	return h.state(r), h.save(r)
}

// ensureRecord returns the record of a machine, creating it with a free address if necessary.
func (h *Host) ensureRecord(spec Spec) (record, error) {
	r, err := h.load(spec.Name)
	if err == nil && r.Owner != spec.Owner {
		return record{}, fmt.Errorf("%w: %s belongs to %s", ErrNameInUse, r.Name, r.Owner)
	}
	if !errors.Is(err, ErrNotFound) {
		return r, err
	}
	all, err := h.records()
	if err != nil {
		return record{}, err
	}
	taken := make([]netip.Addr, 0, len(all))
	for _, other := range all {
		taken = append(taken, other.Address)
	}
	address, err := h.config.Pool.Free(taken)
	if err != nil {
		return record{}, err
	}
	r = record{Name: spec.Name, Owner: spec.Owner, Address: address, ControlPlane: spec.ControlPlane}
	if spec.IsolatedInterface {
		r.IsolatedAddress = netip.AddrFrom4([4]byte{198, 51, 100, lastOctet(address)})
	}
	return r, h.save(r)
}

// prepareDisk creates the machine's directories, image archives and machine-specific files.
func (h *Host) prepareDisk(ctx context.Context, r record, userData []byte) error {
	for _, dir := range []string{"upper", "work", "k0s/images"} {
		if err := os.MkdirAll(h.path(r.Name, dir), 0o755); err != nil {
			return fmt.Errorf("creating a directory: %w", err)
		}
	}
	for _, archive := range h.config.Images {
		target := h.path(r.Name, "k0s/images", filepath.Base(archive))
		if err := command.Run(ctx, "cp", "--reflink=auto", archive, target); err != nil {
			return err
		}
	}
	return writeFiles(h.path(r.Name, "upper"), machineFiles(h.config, r, userData))
}

// Get returns the state of a machine, or ErrNotFound.
func (h *Host) Get(name string) (State, error) {
	r, err := h.load(name)
	if err != nil {
		return State{}, err
	}
	return h.state(r), nil
}

// List returns the state of all machines, sorted by name.
func (h *Host) List() ([]State, error) {
	all, err := h.records()
	if err != nil {
		return nil, err
	}
	states := make([]State, 0, len(all))
	for _, r := range all {
		states = append(states, h.state(r))
	}
	return states, nil
}

// Start boots a stopped machine from its existing disk.
func (h *Host) Start(ctx context.Context, name string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	r, err := h.load(name)
	if err != nil || h.state(r).Running {
		return err
	}
	return h.launch(ctx, r)
}

// Stop shuts a machine down gracefully, and kills it after shutdownTimeout.
func (h *Host) Stop(ctx context.Context, name string) error {
	return h.stopAndCleanUp(ctx, name, func() error { return h.processes.Stop(ctx, name, shutdownTimeout) })
}

// PowerCut simulates a power failure by killing all processes of a machine immediately.
func (h *Host) PowerCut(ctx context.Context, name string) error {
	return h.stopAndCleanUp(ctx, name, func() error { return h.kill(ctx, name) })
}

// Destroy kills a machine and removes its disk. It succeeds if the machine does not exist.
func (h *Host) Destroy(ctx context.Context, name string) error {
	err := h.PowerCut(ctx, name)
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := host.RemoveTmpfs(h.path(name, etcdDir)); err != nil {
		return fmt.Errorf("removing machine %s: %w", name, err)
	}
	// Delete the record last so that an interrupted Destroy can be retried.
	for _, dir := range []string{"upper", "work", "k0s", etcdDir, ""} {
		if err := os.RemoveAll(h.path(name, dir)); err != nil {
			return fmt.Errorf("removing machine %s: %w", name, err)
		}
	}
	return nil
}

func (h *Host) stopAndCleanUp(ctx context.Context, name string, stop func() error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	r, err := h.load(name)
	if err != nil {
		return err
	}
	if err := stop(); err != nil {
		return err
	}
	if err := h.cleanUp(ctx, r); err != nil {
		return fmt.Errorf("cleaning up after machine %s: %w", name, err)
	}
	return nil
}

// kill kills systemd-nspawn, which takes down the machine's init process, and then any processes left in the machine's
// cgroups.
func (h *Host) kill(ctx context.Context, name string) error {
	if pid, running := h.processes.PID(name); running {
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("cutting the power of machine %s: %w", name, err)
		}
	}
	if err := h.processes.Stop(ctx, name, time.Second); err != nil {
		return err
	}
	return killGroup(ctx, filepath.Join(cgroupParent, name))
}

func (h *Host) state(r record) State {
	_, running := h.processes.PID(r.Name)
	return State{Name: r.Name, Owner: r.Owner, Address: r.Address, IsolatedAddress: r.IsolatedAddress, Running: running}
}
