// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

func TestWithEphemeralStorage_KeepsUserValues(t *testing.T) {
	t.Parallel()
	for _, user := range []corev1.ResourceRequirements{
		{Requests: corev1.ResourceList{corev1.ResourceEphemeralStorage: resource.MustParse("0")}},
		{Limits: corev1.ResourceList{corev1.ResourceEphemeralStorage: resource.MustParse("400Mi")}},
	} {
		assert.Equal(t, user, withEphemeralStorage(*user.DeepCopy()))
	}
}
