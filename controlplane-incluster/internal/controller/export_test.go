// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"

	"k8s.io/utils/dump"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/report"
	"github.com/k0smotron/k0smotron/shared/apply"
)

// DryRun runs all phases of a reconcile with writes that have no effect, and returns the encoded snapshot from before
// and after them.
func (r *Reconciler) DryRun(
	ctx context.Context,
	c client.Client,
	controlPlane *controlplanev1.K0smotronControlPlane,
) (before, after string, err error) {
	s, err := r.newScope().observe(ctx, controlPlane.DeepCopy())
	if err != nil {
		return "", "", err
	}
	before = dump.ForHash(s)
	r.Applier = apply.New(client.NewDryRunClient(c), "dry-run")
	target, p := controlPlane.DeepCopy(), decide.Decide(s, r.Issuer)
	if err := r.apply(ctx, target, s, p); err != nil && !errors.Is(err, errReconcileAgain) {
		return "", "", err
	}
	report.Status(target, s, p)
	return before, dump.ForHash(s), nil
}
