// SPDX-License-Identifier: Apache-2.0

package clusterconfig

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/k0smotron/k0smotron/shared/limits"
)

// k0sManager is the field manager of k0s: the name of its binary.
const k0sManager = "k0s"

// The admin of the workload cluster can write managedFields, and operations on field sets take quadratic time.
// maxFieldsSize is in bytes, and maxFieldsDepth is the nesting limit of a k0s configuration.
const maxFieldsSize, maxFieldsDepth = 256 << 10, 64

// takeSoleOwnership removes k0s as a co-owner of the fields that FieldOwner has applied. k0s creates the object from
// its configuration file, which contains some of the same values, and never writes it again. While k0s co-owns a field,
// omitting the field from an apply does not remove it. Ownership of all other fields is unchanged.
func (a Access) takeSoleOwnership(ctx context.Context, config *unstructured.Unstructured) error {
	live := &unstructured.Unstructured{}
	live.SetGroupVersionKind(config.GroupVersionKind())
	if err := a.Client.Get(ctx, client.ObjectKeyFromObject(config), live); err != nil {
		return client.IgnoreNotFound(err)
	}
	entries, err := withoutCoOwner(live.GetManagedFields(), a.FieldOwner)
	if err != nil || entries == nil {
		return err
	}
	patch, err := json.Marshal([]map[string]any{
		{"op": "replace", "path": "/metadata/managedFields", "value": entries},
		// Fail with a conflict if the object has changed since it was read.
		{"op": "replace", "path": "/metadata/resourceVersion", "value": live.GetResourceVersion()},
	})
	if err != nil {
		return fmt.Errorf("encoding managedFields: %w", err)
	}
	//nolint:forbidigo // managedFields cannot be changed with server-side apply.
	return a.Client.Patch(ctx, live, client.RawPatch(types.JSONPatchType, patch))
}

// withoutCoOwner returns entries with owner's fields removed from the k0s entry, or nil if the two share no fields.
func withoutCoOwner(entries []metav1.ManagedFieldsEntry, owner string) ([]metav1.ManagedFieldsEntry, error) {
	applied, err := fieldsOf(entries, owner, metav1.ManagedFieldsOperationApply)
	if err != nil {
		return nil, err
	}
	k0sFields, err := fieldsOf(entries, k0sManager, metav1.ManagedFieldsOperationUpdate)
	if err != nil || k0sFields.Leaves().Intersection(applied).Empty() {
		return nil, err
	}
	rest, err := subtractFields(k0sFields, applied).ToJSON()
	if err != nil {
		return nil, fmt.Errorf("encoding the fields of %s: %w", k0sManager, err)
	}
	result := slices.Clone(entries)
	index := slices.IndexFunc(result, matchEntry(k0sManager, metav1.ManagedFieldsOperationUpdate))
	result[index].FieldsV1 = metav1.NewFieldsV1(string(rest))
	return result, nil
}

// matchEntry matches the entry for a manager and operation. The entry is unique because ClusterConfig has one version
// and no status subresource.
func matchEntry(manager string, operation metav1.ManagedFieldsOperationType) func(metav1.ManagedFieldsEntry) bool {
	return func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Manager == manager && entry.Operation == operation
	}
}

// subtractFields removes applied from k0sFields, starting at the leaves. k0s must keep a parent that still has
// children. Otherwise, omitting the parent from an apply would delete those children.
func subtractFields(k0sFields, applied *fieldpath.Set) *fieldpath.Set {
	for range maxFieldsDepth {
		shared := k0sFields.Leaves().Intersection(applied)
		if shared.Empty() {
			break
		}
		k0sFields = k0sFields.Difference(shared)
	}
	return k0sFields
}

// fieldsOf returns the fields that a manager owns, or an empty set if the manager has no entry.
func fieldsOf(
	entries []metav1.ManagedFieldsEntry, manager string, operation metav1.ManagedFieldsOperationType,
) (*fieldpath.Set, error) {
	fields := &fieldpath.Set{}
	index := slices.IndexFunc(entries, matchEntry(manager, operation))
	if index < 0 || entries[index].FieldsV1 == nil {
		return fields, nil
	}
	raw := entries[index].FieldsV1.GetRawBytes()
	if len(raw) > maxFieldsSize {
		return nil, fmt.Errorf("%w: remove the entry of %s from metadata.managedFields", limits.ErrTooLarge, manager)
	}
	if err := fields.FromJSON(bytes.NewReader(raw)); err != nil {
		return nil, fmt.Errorf("reading the fields of %s: %w", manager, err)
	}
	return fields, nil
}
