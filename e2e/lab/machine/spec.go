// SPDX-License-Identifier: Apache-2.0

package machine

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
)

var (
	// ErrNotFound means that no machine has this name.
	ErrNotFound = errors.New("no such machine")
	// ErrNameInUse means that a machine with this name has a different owner.
	ErrNameInUse = errors.New("name is in use by a machine with a different owner")
	// ErrInvalid means that a request failed validation.
	ErrInvalid = errors.New("invalid request")
)

// Spec is the desired state of a machine.
type Spec struct {
	// Name is the hostname, and must be a DNS label. The network namespace is named k0slab-<name>.
	Name string `json:"name"`
	// Owner identifies the creator. Ensure rejects requests for the same name from other owners.
	Owner string `json:"owner,omitempty"`
	// UserData is passed to cloud-init.
	UserData []byte `json:"userData,omitempty"`
	// ControlPlane puts the etcd data directory on a tmpfs. Like a disk, the tmpfs survives a power cut and is deleted
	// with the machine.
	ControlPlane bool `json:"controlPlane,omitempty"`
	// IsolatedInterface adds a first network interface that no other machine can reach.
	IsolatedInterface bool `json:"isolatedInterface,omitempty"`
}

// State is the observed state of a machine.
type State struct {
	Name    string     `json:"name"`
	Owner   string     `json:"owner,omitempty"`
	Address netip.Addr `json:"address"`
	// IsolatedAddress is the address of the isolated interface, if there is one.
	IsolatedAddress netip.Addr `json:"isolatedAddress,omitzero"`
	// Running is false after Stop, PowerCut or a shutdown from inside the machine.
	Running bool `json:"running"`
}

// record is the stored form of a machine. It is written before any other resource is created.
type record struct {
	Name    string     `json:"name"`
	Owner   string     `json:"owner,omitempty"`
	Address netip.Addr `json:"address"`
	// IsolatedAddress is the address of the isolated interface, if there is one.
	IsolatedAddress netip.Addr `json:"isolatedAddress,omitzero"`
	// ControlPlane is copied from the Spec.
	ControlPlane bool `json:"controlPlane,omitempty"`
	// Complete is true once the machine has been started. Until then, Ensure resumes creating it.
	Complete bool `json:"complete"`
}

var dnsLabel = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)

func (s Spec) validate() error {
	if !dnsLabel.MatchString(s.Name) {
		return fmt.Errorf("%w: name %q is not a DNS label of at most 63 characters", ErrInvalid, s.Name)
	}
	if len(s.UserData) == 0 {
		return fmt.Errorf("%w: %s has no user data", ErrInvalid, s.Name)
	}
	return nil
}
