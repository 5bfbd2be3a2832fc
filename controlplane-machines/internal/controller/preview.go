// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"reflect"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/encryption"
)

// Preview describes what the controller would do after an update. It writes nothing, does not contact the workload
// cluster, and also works in a manager that is not the leader.
func (r *Reconciler) Preview(ctx context.Context, before, after *controlplanev1.K0sControlPlane) ([]string, error) {
	// A proposed spec must neither reach the memory of the real reconciler nor start an informer.
	reader := &Reconciler{Client: r.Live, Live: r.Live, Watcher: NoWatches{}}
	o := &observation{Input: report.Input{Params: desired.Params{ControlPlane: after.DeepCopy()}}, now: r.Clock.Now()}
	switch err := reader.readOwnership(ctx, o); {
	case err != nil:
		return nil, err
	case o.deleting():
		return nil, errors.New("the control plane is being deleted")
	case o.mode != decide.Manage:
		return nil, errors.New(cmp.Or(o.Ownership.Message, "the control plane does not manage its Cluster yet"))
	}
	if err := cmp.Or(reader.readBackups(ctx, o), reader.readInputs(ctx, o)); err != nil {
		return nil, err
	}
	r.decideEncryption(o)
	o.Encryption.Write = encryption.Keep // The keys are stored before any Machine is replaced.
	o.assumeReleases = true
	o.buildState(r.JoinTimeout)
	o.findMissingChecksums()
	summary := decide.Preview(o.State, func(m *state.Machine) []string { return o.outdatedFields(before, m) })
	summary.Actions = append(summary.Actions, o.Encryption.Preview("replaces every Machine again")...)
	summary.PauseCauses, summary.RolloutAfter = o.Paused, after.Spec.Rollout.After.Time
	return summary.Warnings(o.now), nil
}

// outdatedFields returns the spec fields that make a Machine outdated after an update.
func (o *observation) outdatedFields(before *controlplanev1.K0sControlPlane, m *state.Machine) []string {
	// One hash covers both fields.
	onlyKonnectivity := before.Spec.Konnectivity != o.ControlPlane.Spec.Konnectivity &&
		reflect.DeepEqual(before.Spec.K0sConfigSpec, o.ControlPlane.Spec.K0sConfigSpec)
	var fields []string
	comparison := desired.Compare(o.Params, o.now, desired.SpecDigest{})
	for _, difference := range comparison.Differences(m.Object, byName(o.infrastructure, m.Name)) {
		if onlyKonnectivity && difference.Field == "k0sConfigSpec" {
			difference.Field = "konnectivity"
		}
		fields = append(fields, difference.Field)
	}
	config := byName(o.configs, m.Name)
	if config != nil && o.Encryption.Outdated(encryption.Setup(config.Spec.SecretsEncryption)) != "" {
		fields = append(fields, "secretsEncryption")
	}
	switch {
	case len(fields) > 0:
		return fields
	case m.Update.Attempted:
		return []string{"version"}
	default:
		return []string{"k0sConfigSpec"} // The Machine has no hash, and its config differs.
	}
}

// findMissingChecksums takes the architectures from the Machines instead of the workload cluster.
func (o *observation) findMissingChecksums() {
	spec := &o.ControlPlane.Spec.K0sConfigSpec
	for i := range o.State.Machines {
		m := &o.State.Machines[i]
		if !m.InPlace {
			continue
		}
		var err error
		if len(spec.DownloadOptions.Checksums) == 0 {
			_, err = spec.BinaryChecksum("") // The result is the same for every architecture.
		}
		if node := m.Object.Status.NodeInfo; node != nil && node.Architecture != "" {
			_, err = spec.BinaryChecksum(node.Architecture)
		}
		if err != nil {
			m.Update.Checksum.Problem = err.Error()
		}
	}
}

// NoWatches is a Watcher for a Reconciler that no manager runs.
type NoWatches struct{}

// WatchConfigs does nothing.
func (NoWatches) WatchConfigs() error { return nil }

// WatchInfrastructure does nothing.
func (NoWatches) WatchInfrastructure(context.Context, *unstructured.Unstructured) error { return nil }

// WatchWorkload does nothing.
func (NoWatches) WatchWorkload(context.Context, client.ObjectKey, *unstructured.Unstructured) error {
	return nil
}
