// SPDX-License-Identifier: Apache-2.0

// Package shard divides hosted control planes among several managers. It performs no I/O.
//
// The label cluster.x-k8s.io/watch-filter requests a shard, and status.shard names the shard that holds the control
// plane. The holder hands it over between two reconciles, so two managers never change the same etcd cluster. A control
// plane is taken from its holder only if that shard has no leader.
package shard

import (
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

// Default is the name of the shard for all control planes that request no other shard.
const Default = ""

// maxClockSkew is the tolerated difference between the clocks of two managers.
const maxClockSkew = time.Minute

// Shard is the share of one manager. The zero value contains every control plane.
type Shard struct {
	// Name is the manager's --watch-filter.
	Name string
	// All lists the shards other than [Default].
	All []string
}

// Step is a manager's next step for one control plane.
type Step string

const (
	// Manage reconciles the control plane.
	Manage Step = "Manage"
	// HandOver sets status.shard to [Shard.Requested].
	HandOver Step = "HandOver"
	// Claim waits for the handover, or sets status.shard if the holder has no leader.
	Claim Step = "Claim"
	// Ignore leaves the control plane to other managers.
	Ignore Step = "Ignore"
)

// Next selects the next step.
func (s Shard) Next(controlPlane *controlplanev1.K0smotronControlPlane) Step {
	switch holds, requested := controlPlane.Status.Shard == s.Name, s.Requested(controlPlane) == s.Name; {
	case holds && requested:
		return Manage
	case holds:
		return HandOver
	case requested:
		return Claim
	}
	return Ignore
}

// Requested returns the shard that the object's label selects. An unknown value selects [Default], so that a typo does
// not leave a cluster unmanaged.
func (s Shard) Requested(object metav1.Object) string {
	if label := object.GetLabels()[clusterv1.WatchLabel]; label == s.Name || slices.Contains(s.All, label) {
		return label
	}
	return Default
}

// ReleasesOrphans reports whether this manager removes the finalizers of objects whose Cluster no longer exists. Such
// objects belong to no shard.
func (s Shard) ReleasesOrphans() bool { return s.Name == Default || len(s.All) == 0 }

// Validate returns an error for inconsistent flags.
func (s Shard) Validate() error {
	for i, name := range s.All {
		if len(validation.IsDNS1123Label(name)) > 0 || slices.Contains(s.All[:i], name) {
			return fmt.Errorf("--shards: %q must be unique and consist of lowercase letters, digits and dashes", name)
		}
	}
	if s.Name != Default && len(s.All) > 0 && !slices.Contains(s.All, s.Name) {
		return fmt.Errorf("--watch-filter=%s is not a shard; add it to --shards of every manager", s.Name)
	}
	return nil
}

// LeaseName returns the name of a shard's leader election Lease, given that of the default shard.
func LeaseName(defaultLease, name string) string {
	switch {
	case name == Default:
		return defaultLease
	case len(validation.IsDNS1123Label(name)) > 0: // A label value can contain capitals and underscores.
		name = hex.EncodeToString([]byte(name))
	}
	return defaultLease + "-shard-" + name
}

// HasLeader reports whether a manager may still hold the Lease, which is nil if it does not exist.
func HasLeader(lease *coordinationv1.Lease, now time.Time) bool {
	if lease == nil || ptr.Deref(lease.Spec.HolderIdentity, "") == "" || lease.Spec.RenewTime == nil {
		return false
	}
	return now.Sub(lease.Spec.RenewTime.Time) <
		time.Duration(ptr.Deref(lease.Spec.LeaseDurationSeconds, 0))*time.Second+maxClockSkew
}
