// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcdclient"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/prober"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
)

// WorkloadClusters provides access to the API servers of hosted control planes.
//
//nolint:interfacebloat // The methods share one connection per cluster.
type WorkloadClusters interface {
	// Latest returns the most recent probe result without blocking, and uses target for future probes.
	Latest(target prober.Target) state.Probe
	// ApplyConfig applies the ClusterConfig and returns the new ConfigHash. It returns "" if k0s does not serve the
	// kind yet.
	ApplyConfig(ctx context.Context, target prober.Target, config *unstructured.Unstructured) (string, error)
	// ConfigStatus returns the status that k0s reports for the last applied ClusterConfig.
	ConfigStatus(ctx context.Context, target prober.Target) (clusterconfig.Status, error)
	// Nodes lists the Nodes of the workload cluster.
	Nodes(ctx context.Context, target prober.Target) ([]rollback.Node, error)
	// Connect returns a client, and a function that closes it and schedules a probe.
	Connect(target prober.Target) (client.Client, func(), error)
	// ProbeNow schedules an immediate probe.
	ProbeNow(controlPlane client.ObjectKey)
	// Forget stops probing a control plane.
	Forget(controlPlane client.ObjectKey)
}

// EtcdMembers provides access to a managed etcd.
type EtcdMembers interface {
	// Change performs one membership change. It fails without any change if etcd's member list differs from members.
	Change(ctx context.Context, access etcdclient.Access, members []etcd.Member, step plan.MemberChange) error
	// Purge removes old revisions and unencrypted CAs from all members.
	Purge(ctx context.Context, access etcdclient.Access) error
	// Record reads the cluster identity that a backup stored in etcd. Without one, it only detects the key prefix.
	Record(ctx context.Context, access etcdclient.Access) (*snapshots.Record, error)
}
