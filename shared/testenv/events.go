// SPDX-License-Identifier: Apache-2.0

package testenv

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Events returns the Events of an object as "<reason>: <message>", oldest first.
func Events(t testing.TB, reader client.Reader, object client.Object) []string {
	t.Helper()
	list := &corev1.EventList{}
	require.NoError(t, reader.List(t.Context(), list, client.InNamespace(object.GetNamespace())))
	var lines []string
	for _, event := range list.Items {
		if event.InvolvedObject.UID == object.GetUID() && event.InvolvedObject.Name == object.GetName() {
			lines = append(lines, event.Reason+": "+event.Message)
		}
	}
	return lines
}
