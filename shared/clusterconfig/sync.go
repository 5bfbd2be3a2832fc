// SPDX-License-Identifier: Apache-2.0

package clusterconfig

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"time"

	"github.com/k0smotron/k0smotron/shared/record"
)

// PollInterval is the interval between checks while k0s reconciles a configuration.
const PollInterval = 2 * time.Second

// pollTimeout limits the polling. k0s normally responds within seconds.
const pollTimeout = 2 * time.Minute

// NeverApplied is the live hash of a ClusterConfig that is missing or has no fields of the provider.
const NeverApplied = "none"

const appliedAnnotation = "k0smotron.io/applied-cluster-config"

// Record is stored on a control plane, because k0s's Events expire after an hour and a move discards the status.
var Record = record.Format[Applied]{Key: appliedAnnotation, Version: 1}

// Applied identifies the configuration that was last applied.
type Applied struct {
	// Desired is the result of [DesiredHash].
	Desired string `json:"desired"`
	// Live is the result of [Access.LiveHash] after the apply.
	Live string `json:"live"`
	// Reconciled is true once k0s has accepted the configuration.
	Reconciled bool `json:"reconciled,omitempty"`
}

// AwaitsStatus reports whether [Next] requires k0s's status.
func (a Applied) AwaitsStatus() bool { return a.Desired != "" && !a.Reconciled }

// Observation contains the inputs of [Next].
type Observation struct {
	// Applied is the stored record.
	Applied Applied
	// Desired and Live are the current hashes. If Live is empty, it is assumed to be unchanged.
	Desired, Live string
	// Status is zero if it was not read.
	Status Status
	// Now is the time of the reconcile.
	Now time.Time
}

// Step is the next step of the synchronization.
type Step string

const (
	// Done means that the desired configuration is in effect.
	Done Step = "Done"
	// Update applies a new configuration, and records its hashes.
	Update Step = "Update"
	// Repair is like Update, for a ClusterConfig that was modified or deleted in the workload cluster.
	Repair Step = "Repair"
	// Confirm sets [Applied.Reconciled].
	Confirm Step = "Confirm"
	// Poll reads the status again after [PollInterval].
	Poll Step = "Poll"
	// Wait means that k0s has rejected the configuration or is not responding.
	Wait Step = "Wait"
)

// Next selects the next step for a control plane of either provider. It performs no I/O.
func Next(o Observation) Step {
	switch {
	case o.Applied.Desired != o.Desired:
		return Update
	case o.Live != "" && o.Live != o.Applied.Live:
		return Repair
	case o.Applied.Reconciled:
		return Done
	case o.Status.Outcome == OutcomeReconciled:
		return Confirm
	case o.Status == Status{}, o.Status.Outcome == OutcomeUnknown && o.Now.Sub(o.Status.Applied).Abs() < pollTimeout:
		return Poll
	}
	return Wait
}

// DesiredHash identifies a configuration for the cluster with the given kube-system UID. A reinitialized cluster and a
// record that was copied from another cluster therefore cause an [Update].
func DesiredHash(config map[string]any, clusterUID string) (string, error) {
	return hash(config, clusterUID)
}

func hash(values ...any) (string, error) {
	encoded, err := json.Marshal(values)
	if err != nil {
		return "", fmt.Errorf("hashing the cluster-wide configuration: %w", err)
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(encoded)), nil
}
