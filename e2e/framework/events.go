// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// ExpectEvents is called before an operation on the cluster's control plane, which has the given kind. Call verify after
// the operation: it waits until the control plane has a new Event for each reason, and logs the output of kubectl describe.
func (c Cluster) ExpectEvents(t *testing.T, kind string, reasons ...string) (verify func()) {
	t.Helper()
	selector := client.MatchingFields{"involvedObject.uid": string(c.Get(t, kind, c.Name).GetUID())}
	list := func() []corev1.Event {
		events := &corev1.EventList{}
		require.NoError(t, c.lab.Client.List(t.Context(), events, client.InNamespace(Namespace), selector))
		return events.Items
	}
	before := list()
	return func() {
		t.Helper()
		// Deferred so that the output is also logged if an Event is missing.
		defer func() {
			output, err := c.lab.kubectl(t.Context(), "describe", kind, c.Name)
			logSection(t, "kubectl describe "+kind+" "+c.Name, output, err)
		}()
		Eventually(t, time.Minute, func() error { return checkNewEvents(before, list(), reasons) })
	}
}

// checkNewEvents returns an error unless each reason occurs in an Event that is in after but not in before.
func checkNewEvents(before, after []corev1.Event, reasons []string) error {
	var found []string
	for _, event := range after {
		if !slices.ContainsFunc(before, func(old corev1.Event) bool { return old.Name == event.Name }) {
			found = append(found, event.Reason)
		}
	}
	if missing := difference(found, reasons); len(missing) > 0 {
		return fmt.Errorf("missing Event reasons %v; the new Events have the reasons %v", missing, found)
	}
	return nil
}
