// SPDX-License-Identifier: Apache-2.0

package manager

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// CRD is a CustomResourceDefinition as a provider ships it.
type CRD struct {
	// Name is "<plural>.<group>".
	Name string
	// Versions lists the served versions.
	Versions []string
}

// recheckPeriod is the interval at which a failed ownership check is repeated.
const recheckPeriod = 30 * time.Second

// Ownership checks that the installed CRDs belong to this provider. Upstream k0smotron defines the same kinds, and two
// managers that reconcile one kind can destroy clusters.
type Ownership struct {
	reader   client.Reader
	provider Provider
	clock    clock.WithTicker
}

// NewOwnership returns the check for a provider. reader must be uncached, and its scheme must contain CRDs.
func NewOwnership(reader client.Reader, provider Provider, c clock.WithTicker) *Ownership {
	return &Ownership{reader: reader, provider: provider, clock: c}
}

// Check verifies that the provider's CRDs are installed, have its label and serve the expected versions. The error
// names each failing CRD and the fix.
func (o *Ownership) Check(ctx context.Context) error {
	errs := make([]error, 0, len(o.provider.CRDs))
	for _, crd := range o.provider.CRDs {
		errs = append(errs, o.checkOne(ctx, crd))
	}
	return errors.Join(errs...)
}

func (o *Ownership) checkOne(ctx context.Context, crd CRD) error {
	live := &apiextensionsv1.CustomResourceDefinition{}
	err := o.reader.Get(ctx, client.ObjectKey{Name: crd.Name}, live)
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("CRD %s is not installed: install provider %s", crd.Name, o.provider.Label)
	}
	if err != nil {
		return fmt.Errorf("getting CRD %s: %w", crd.Name, err)
	}
	if owner := live.Labels[clusterv1.ProviderNameLabel]; owner != o.provider.Label {
		return fmt.Errorf("CRD %s belongs to provider %q (label %s), but this manager belongs to provider %q; "+
			"remove one of the two providers", crd.Name, owner, clusterv1.ProviderNameLabel, o.provider.Label)
	}
	if served := servedVersions(live); !slices.Equal(served, slices.Sorted(slices.Values(crd.Versions))) {
		return fmt.Errorf("CRD %s serves %s, but this manager requires %s; install the CRDs of release %s", crd.Name,
			strings.Join(served, ", "), strings.Join(crd.Versions, ", "), version)
	}
	return nil
}

func servedVersions(crd *apiextensionsv1.CustomResourceDefinition) []string {
	var served []string
	for _, v := range crd.Spec.Versions {
		if v.Served {
			served = append(served, v.Name)
		}
	}
	slices.Sort(served)
	return served
}

// errOwnershipChanged stops a manager that started without controllers, so that it restarts with them.
var errOwnershipChanged = errors.New(
	"the CRDs now belong to this provider; exiting to restart with controllers enabled",
)

// standBy fails the readiness check with reason, and stops the manager once the ownership check succeeds.
func standBy(mgr ctrl.Manager, ownership *Ownership, reason error) error {
	err := mgr.AddReadyzCheck("ownership", func(*http.Request) error { return reason })
	if err != nil {
		return fmt.Errorf("adding ready check: %w", err)
	}
	if err := mgr.Add(ownershipPoller{ownership}); err != nil {
		return fmt.Errorf("adding ownership check: %w", err)
	}
	return nil
}

// ownershipPoller repeats a failed ownership check on every replica.
type ownershipPoller struct{ *Ownership }

// NeedLeaderElection implements manager.LeaderElectionRunnable.
func (ownershipPoller) NeedLeaderElection() bool { return false }

// Start returns errOwnershipChanged once the check succeeds.
func (o ownershipPoller) Start(ctx context.Context) error {
	ticker := o.clock.NewTicker(recheckPeriod)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C():
			if o.Check(ctx) == nil {
				return errOwnershipChanged
			}
		}
	}
}
