// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/prober"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// nodeListTimeout covers all pages.
const nodeListTimeout = 10 * time.Second

// readInventory omits the Nodes if no API server is ready, so that a failed upgrade can still be rolled back.
func (r *Reconciler) readInventory(ctx context.Context, s *state.State, capi *clusterAdapter) {
	if !backup.NeedsWorkers(s) {
		return
	}
	if s.Backup.WorkersErr = readMachines(ctx, capi.live, s); s.Backup.WorkersErr != nil || !s.K0s.Ready() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, nodeListTimeout)
	defer cancel()
	s.Backup.Workers.Nodes, s.Backup.WorkersErr = r.Workloads.Nodes(ctx, prober.TargetOf(s))
}

// readMachines needs the API server, because the cache contains only the metadata of Machines.
func readMachines(ctx context.Context, live client.Reader, s *state.State) error {
	machines := &clusterv1.MachineList{}
	if err := live.List(ctx, machines, client.InNamespace(s.ControlPlane.Namespace),
		client.MatchingLabels(contract.ClusterLabels(s.Cluster.Name))); err != nil {
		return fmt.Errorf("listing Machines: %w", err)
	}
	s.Backup.Workers.Machines = machines.Items
	return nil
}

// PreviewRestore describes what a new K0smotronRestore would do, like [Reconciler.Preview].
func (r *Reconciler) PreviewRestore(ctx context.Context, object *controlplanev1.K0smotronRestore) ([]string, error) {
	requests := r.forRestore(ctx, object)
	missing := errors.New("Cluster " + object.Spec.ClusterName + " does not exist or has no hosted control plane")
	if len(requests) == 0 {
		return nil, missing
	}
	controlPlane, err := find[controlplanev1.K0smotronControlPlane](ctx, requests[0].NamespacedName, r.Client)
	if controlPlane == nil {
		return nil, cmp.Or(err, missing)
	}
	s, err := r.newScope().observeForPreview(ctx, controlPlane)
	if err == nil {
		err = readMachines(ctx, r.Live, s)
	}
	if err != nil {
		return nil, err
	}
	return backup.PreviewRestore(s, object), nil
}
