// SPDX-License-Identifier: Apache-2.0

package testenv

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Create creates objects, including their status.
func Create(ctx context.Context, c client.Client, objects ...client.Object) error {
	for _, object := range objects {
		if err := createOne(ctx, c, object); err != nil {
			return err
		}
	}
	return nil
}

func createOne(ctx context.Context, c client.Client, object client.Object) error {
	desired, ok := object.DeepCopyObject().(client.Object)
	if !ok {
		return fmt.Errorf("copying %T: the copy is not a client.Object", object)
	}
	if err := c.Create(ctx, object); err != nil {
		return fmt.Errorf("creating %T %s: %w", object, object.GetName(), err)
	}
	if !hasStatus(desired) {
		return nil
	}
	desired.SetUID(object.GetUID())
	desired.SetName(object.GetName())
	err := retry.RetryOnConflict(retry.DefaultBackoff, func() error { // A running manager may update the object first.
		if err := c.Get(ctx, client.ObjectKeyFromObject(desired), object); err != nil {
			return err
		}
		desired.SetResourceVersion(object.GetResourceVersion())
		return c.Status().Update(ctx, desired)
	})
	if apierrors.IsNotFound(err) {
		return nil // The kind has no status subresource, so Create wrote the status.
	}
	if err != nil {
		return fmt.Errorf("writing status of %T %s: %w", object, object.GetName(), err)
	}
	if err := c.Get(ctx, client.ObjectKeyFromObject(desired), object); err != nil {
		return fmt.Errorf("getting %T %s: %w", object, object.GetName(), err)
	}
	return nil
}

func hasStatus(object client.Object) bool {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
	if err != nil {
		return false
	}
	status, ok := fields["status"].(map[string]any)
	return ok && len(status) > 0
}

// AssertRejected asserts that err is an admission error that contains all of the substrings.
func AssertRejected(t testing.TB, err error, substrings ...string) {
	t.Helper()
	require.Error(t, err, "the object should be rejected")
	assert.True(t, apierrors.IsInvalid(err) || apierrors.IsForbidden(err) || apierrors.IsBadRequest(err), "%v", err)
	for _, substring := range substrings {
		assert.ErrorContains(t, err, substring)
	}
}
