// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remote"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

// Preview describes what the controller would do after an update. It writes nothing, uses no probe results, and also
// works in a manager that is not the leader.
func (r *Reconciler) Preview(ctx context.Context, _, after *controlplanev1.K0smotronControlPlane) ([]string, error) {
	s, err := r.newScope().observeForPreview(ctx, after)
	if err != nil {
		return nil, err
	}
	paused := s.Cluster.PauseCauses
	s.Cluster.PauseCauses = nil
	summary, err := decide.Preview(s, r.Issuer)
	summary.PauseCauses = paused
	return summary.Warnings(s.Now), err
}

func (r *scope) observeForPreview(
	ctx context.Context, after *controlplanev1.K0smotronControlPlane,
) (*state.State, error) {
	s := &state.State{Now: r.Clock.Now(), Provider: r.Provider, ControlPlane: after.DeepCopy()}
	capi := &clusterAdapter{cached: r.Client, live: r.Live}
	switch err := r.readOwner(ctx, s, capi); {
	case err != nil:
		return nil, err
	case s.Cluster == nil || s.Cluster.Successor != "" || s.CopyOf != "" || s.Deleting():
		return nil, errors.New("the control plane does not manage a cluster; see its Available condition")
	}
	var host *remote.Host
	err := r.readHost(ctx, s, func(kubeconfig []byte) (_ *remote.Host, err error) {
		host, err = r.Hosts.Connect(kubeconfig)
		return host, err
	})
	if host != nil {
		defer host.Close()
	}
	if err != nil || s.HostStatus() != state.HostReady {
		return nil, cmp.Or(err, errHostUnavailable)
	}
	if err := r.readChildren(ctx, s, capi); err != nil {
		return nil, err
	}
	if !s.Initialized() {
		return nil, errors.New("the control plane is not initialized yet")
	}
	return s, nil
}
