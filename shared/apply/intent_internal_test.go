// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

// If the annotation changed, a provider upgrade would rewrite every child object.
func TestIntent_AnnotationIsStable(t *testing.T) {
	t.Parallel()
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Data: map[string]string{"b": "c"}}
	want, err := New(fake.NewFakeClient(), "owner").intent(nil, object)
	require.NoError(t, err)
	assert.Equal(t, map[string]string{
		"applied.k0smotron.io/owner": "9447fbd438af0ae736dfcb73e1fac7d6218bad721eaf1e1a5f40b11e11a2c077",
	}, want.GetAnnotations())
}
