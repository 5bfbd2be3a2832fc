// SPDX-License-Identifier: Apache-2.0

package clusterconfig

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/limits"
)

func TestWithoutCoOwner_LimitsForgedFields(t *testing.T) {
	t.Parallel()
	coOwned := func(fields string) ([]metav1.ManagedFieldsEntry, error) {
		return withoutCoOwner([]metav1.ManagedFieldsEntry{
			{Manager: k0sManager, Operation: metav1.ManagedFieldsOperationUpdate, FieldsV1: metav1.NewFieldsV1(fields)},
			{Manager: "owner", Operation: metav1.ManagedFieldsOperationApply, FieldsV1: metav1.NewFieldsV1(fields)},
		}, "owner")
	}
	_, err := coOwned(`{"f:` + strings.Repeat("a", 256<<10) + `":{}}`)
	require.ErrorIs(t, err, limits.ErrTooLarge)

	entries, err := coOwned(strings.Repeat(`{".":{},"f:a":`, 1000) + "{}" + strings.Repeat("}", 1000))
	require.NoError(t, err)
	assert.Equal(t, 1000-64, strings.Count(string(entries[0].FieldsV1.GetRawBytes()), "f:a"))
}
