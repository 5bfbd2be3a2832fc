// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// WithLive returns a copy of the Applier that uses live to check the ownership of objects that are missing from its
// client's cache. An Applier whose cache is restricted by labels requires it.
func (a *Applier) WithLive(live client.Reader) *Applier {
	checked := *a
	checked.live = live
	return &checked
}

// checkOwnership returns an error if applying want would overwrite an unrelated object. existing is the cached object,
// or nil.
func (a *Applier) checkOwnership(
	ctx context.Context,
	want *unstructured.Unstructured,
	existing client.Object,
) (err error) {
	if existing == nil && a.live != nil {
		existing, err = a.read(ctx, a.live, want)
	}
	if existing == nil || a.mayOverwrite(existing, want) {
		return err
	}
	return conditions.NameInUse(want.GetKind(), want.GetName())
}

// mayOverwrite falls back to labels, because restored and orphaned objects have no owner references.
func (a *Applier) mayOverwrite(existing, want client.Object) bool {
	current, next := metav1.GetControllerOf(existing), metav1.GetControllerOf(want)
	have, need := existing.GetLabels(), want.GetLabels()
	sameCluster := have[clusterv1.ClusterNameLabel] == need[clusterv1.ClusterNameLabel]
	switch {
	case next == nil: // The caller only contributes fields to the object.
		return sameCluster || have[clusterv1.ClusterNameLabel] == "" || need[clusterv1.ClusterNameLabel] == "" ||
			want.GetUID() != ""
	case current != nil && current.UID == next.UID:
		return true
	case current != nil && (current.Kind != next.Kind || groupOf(*current) != groupOf(*next)):
		return false
	case need[clusterv1.ClusterNameLabel] == "":
		return a.HasApplied(existing)
	}
	return sameCluster && have[contract.RoleLabel] == need[contract.RoleLabel]
}

// dropRestoreManager removes the field manager that restored a child object, which it recognizes by its ownership of the
// cluster name label. That manager shares every field, so a later apply could not remove any of them.
func (a *Applier) dropRestoreManager(ctx context.Context, applied *unstructured.Unstructured) error {
	all := applied.GetManagedFields()
	kept := slices.DeleteFunc(slices.Clone(all), func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Manager != a.fieldOwner && entry.Operation == metav1.ManagedFieldsOperationUpdate &&
			entry.FieldsV1 != nil && bytes.Contains(entry.FieldsV1.GetRawBytes(), []byte(`"f:`+clusterv1.ClusterNameLabel+`"`))
	})
	if len(kept) == len(all) {
		return nil
	}
	before := applied.DeepCopy()
	applied.SetManagedFields(kept)
	// A conflict with a status update would not be retried, because the next apply is skipped.
	if err := a.client.Patch(ctx, applied, client.MergeFrom(before), client.FieldOwner(a.fieldOwner)); err != nil {
		return fmt.Errorf("updating the field managers of %s: %w", describe(applied), err)
	}
	return nil
}
