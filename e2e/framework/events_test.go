// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestCheckNewEvents_IgnoresEarlierEvents(t *testing.T) {
	t.Parallel()
	events := []corev1.Event{
		{ObjectMeta: metav1.ObjectMeta{Name: "a.1"}, Reason: "Created"},
		{ObjectMeta: metav1.ObjectMeta{Name: "a.2"}, Reason: "Deleted"},
		{ObjectMeta: metav1.ObjectMeta{Name: "a.3"}, Reason: "Created"},
	}
	reasons := []string{"Created", "Deleted"}
	assert.NoError(t, checkNewEvents(events[:1], events, reasons))
	assert.ErrorContains(t, checkNewEvents(events[:1], events[:2], reasons), "missing Event reasons [Created]")
}
