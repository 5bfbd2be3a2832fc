// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/k0smotron/k0smotron/e2e/demo/progress"
)

// intervalRange bounds the delay between polls. The delay grows with the duration of a poll, so that expensive polls do not
// starve the system under test on a small host.
type intervalRange struct{ shortest, longest time.Duration }

// Default bounds of the poll interval.
const minPollInterval, maxPollInterval = 250 * time.Millisecond, 4 * time.Second

// Kind returns the GroupVersionKind for a kind in [progress.Kinds] or the backup API. It fails the test otherwise.
func Kind(t *testing.T, name string) schema.GroupVersionKind {
	t.Helper()
	if name == BackupKind || name == RestoreKind {
		return Kind(t, "K0smotronControlPlane").GroupVersion().WithKind(name)
	}
	for _, kind := range progress.Kinds() {
		if kind.Kind == name {
			return kind.GroupVersionKind
		}
	}
	require.Failf(t, "unknown kind", "%s", name)
	return schema.GroupVersionKind{}
}

// Condition identifies a condition of an object and its expected status.
type Condition struct{ Kind, Name, Type, Status string }

// With returns a copy that expects a different status.
func (c Condition) With(status string) Condition {
	c.Status = status
	return c
}

// WaitForCondition waits until the condition has the expected status and returns the elapsed time.
func (c Cluster) WaitForCondition(t *testing.T, want Condition, timeout time.Duration) time.Duration {
	t.Helper()
	return c.WaitForMessage(t, want, "", timeout)
}

// CheckCondition returns an error if the condition does not currently have the expected status.
func (c Cluster) CheckCondition(t *testing.T, want Condition) error {
	t.Helper()
	current, _ := progress.Condition(c.Get(t, want.Kind, want.Name), want.Type)
	if current.Status != want.Status {
		return fmt.Errorf("%s/%s %s is %s (%s: %s), not %s",
			want.Kind, want.Name, want.Type, current.Status, current.Reason, current.Message, want.Status)
	}
	return nil
}

// WaitForMessage is like [Cluster.WaitForCondition], but also requires the condition's message to contain text.
func (c Cluster) WaitForMessage(t *testing.T, want Condition, text string, timeout time.Duration) time.Duration {
	t.Helper()
	var last progress.Status
	elapsed := poll(t, intervalRange{2 * minPollInterval, maxPollInterval}, timeout, func() error {
		last, _ = progress.Condition(c.Get(t, want.Kind, want.Name), want.Type)
		if last.Status != want.Status || !strings.Contains(last.Message, text) {
			return fmt.Errorf("%s/%s %s is %s (%s: %s), not %s %s",
				want.Kind, want.Name, want.Type, last.Status, last.Reason, last.Message, want.Status, text)
		}
		return nil
	})
	t.Logf("%s/%s %s=%s after %.1f s: %s %s",
		want.Kind, want.Name, want.Type, want.Status, elapsed.Seconds(), last.Reason, last.Message)
	return elapsed
}

// Eventually calls try until it succeeds and returns the elapsed time. On timeout, it fails the test with the last error.
// It can be used in cleanup functions.
func Eventually(t *testing.T, timeout time.Duration, try func() error) time.Duration {
	t.Helper()
	return poll(t, intervalRange{minPollInterval, maxPollInterval}, timeout, try)
}

// poll is like Eventually, with a custom interval.
func poll(t *testing.T, interval intervalRange, timeout time.Duration, try func() error) time.Duration {
	t.Helper()
	start := time.Now()
	for {
		attemptStart := time.Now()
		err := try()
		if err == nil {
			return time.Since(start)
		}
		left := timeout - time.Since(start)
		if left <= 0 {
			require.NoError(t, err, "timed out after %s", timeout)
		}
		// Poll one last time at the deadline.
		time.Sleep(min(left, max(interval.shortest, min(10*time.Since(attemptStart), interval.longest))))
	}
}
