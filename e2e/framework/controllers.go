// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/e2e/demo/progress"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
)

const controlPlaneKind = "K0sControlPlane"

// RequireRealK0s skips the test if the lab uses the k0s stand-in, which cannot form a multi-member etcd cluster.
func (l *Lab) RequireRealK0s(t *testing.T) {
	t.Helper()
	if l.K0s().StandIn {
		t.Skipf("skipped: the k0s stand-in supports only one controller; set %s to a real k0s binary", k0s.BinaryEnvVar)
	}
}

// Controllers returns the control plane Machines.
func (c Cluster) Controllers(t *testing.T) []unstructured.Unstructured {
	t.Helper()
	return slices.DeleteFunc(c.List(t, "Machine"), func(candidate unstructured.Unstructured) bool {
		_, isControlPlane := candidate.GetLabels()[clusterv1.MachineControlPlaneLabel]
		return !isControlPlane
	})
}

// ControllerNames returns the sorted names of the control plane Machines.
func (c Cluster) ControllerNames(t *testing.T) []string {
	t.Helper()
	return names(c.Controllers(t))
}

func names(objects []unstructured.Unstructured) []string {
	found := make([]string, 0, len(objects))
	for i := range objects {
		found = append(found, objects[i].GetName())
	}
	slices.Sort(found)
	return found
}

// PatchControlPlane applies a JSON merge patch to the K0sControlPlane.
func (c Cluster) PatchControlPlane(t *testing.T, patch string) {
	t.Helper()
	c.lab.Kubectl(t, "patch", "k0scontrolplane", c.Name, "--type=merge", "--patch", patch)
}

// Scale sets the K0sControlPlane's spec.replicas.
func (c Cluster) Scale(t *testing.T, replicas int) {
	t.Helper()
	c.PatchControlPlane(t, fmt.Sprintf(`{"spec":{"replicas":%d}}`, replicas))
}

// StartRollout triggers the replacement of all controllers by switching to a copy of the infrastructure template, named
// template. The Cluster adopts the copy, so it needs no cleanup.
func (c Cluster) StartRollout(t *testing.T, template string) {
	t.Helper()
	c.Copy(t, "labmachinetemplate", c.Name+"-controllers", template, `{}`)
	c.SetTemplate(t, template)
}

// Template returns the name of the K0sControlPlane's infrastructure template.
func (c Cluster) Template(t *testing.T) string {
	t.Helper()
	return c.lab.Kubectl(t, "get", "k0scontrolplane", c.Name, "-o",
		"jsonpath={.spec.machineTemplate.spec.infrastructureRef.name}")
}

// SetTemplate switches the K0sControlPlane to another infrastructure template.
func (c Cluster) SetTemplate(t *testing.T, template string) {
	t.Helper()
	c.PatchControlPlane(t, `{"spec":{"machineTemplate":{"spec":{"infrastructureRef":{"name":"`+template+`"}}}}}`)
}

// Exec runs a command as root on a machine and returns its output. On failure, the error includes stderr.
func (l *Lab) Exec(t *testing.T, name string, args ...string) (string, error) {
	t.Helper()
	return machine.NewHost(machine.DefaultConfig(l.Paths)).Exec(t.Context(), name, args...)
}

// WaitForStable waits until the control plane has the given number of controllers and all of them are up to date,
// healthy and etcd members. It returns the elapsed time.
func (c Cluster) WaitForStable(t *testing.T, replicas int, timeout time.Duration) time.Duration {
	t.Helper()
	return c.waitForStable(t, replicas, timeout, func(machines []string) error {
		members, err := c.members(t)
		if err == nil && !slices.Equal(members, machines) {
			err = fmt.Errorf("etcd members are %v, Machines are %v", members, machines)
		}
		return err
	})
}

// WaitForStableExternalStorage is like [Cluster.WaitForStable], but skips the etcd membership check.
func (c Cluster) WaitForStableExternalStorage(t *testing.T, replicas int, timeout time.Duration) time.Duration {
	t.Helper()
	return c.waitForStable(t, replicas, timeout, func([]string) error { return nil })
}

// waitForStable waits until the control plane is stable and checkNames accepts the sorted names of its Machines.
func (c Cluster) waitForStable(
	t *testing.T, replicas int, timeout time.Duration, checkNames func(controllers []string) error,
) time.Duration {
	t.Helper()
	elapsed := poll(t, intervalRange{2 * time.Second, maxPollInterval}, timeout, func() error {
		if err := checkStableStatus(c.Get(t, controlPlaneKind, c.Name), int64(replicas)); err != nil {
			return err
		}
		controllers := c.Controllers(t)
		if len(controllers) != replicas {
			return fmt.Errorf("found %d control plane Machines, want %d", len(controllers), replicas)
		}
		for i := range controllers {
			if controllers[i].GetDeletionTimestamp() != nil { // The control plane's status can lag behind a deletion.
				return fmt.Errorf("machine %s is being deleted", controllers[i].GetName())
			}
		}
		return checkNames(names(controllers))
	})
	t.Logf("%s has %d controllers after %.0f s", c.Name, replicas, elapsed.Seconds())
	return elapsed
}

// checkStableStatus returns an error unless the status is current and reports a healthy, fully rolled out control plane.
func checkStableStatus(controlPlane *unstructured.Unstructured, replicas int64) error {
	observed, _, _ := unstructured.NestedInt64(controlPlane.Object, "status", "observedGeneration")
	if generation := controlPlane.GetGeneration(); observed != generation {
		return fmt.Errorf("observedGeneration is %d, not %d", observed, generation)
	}
	var errs []error
	for _, field := range []string{"replicas", "readyReplicas", "availableReplicas", "upToDateReplicas"} {
		if count, _, _ := unstructured.NestedInt64(controlPlane.Object, "status", field); count != replicas {
			errs = append(errs, fmt.Errorf("%s is %d, not %d", field, count, replicas))
		}
	}
	for _, want := range [][2]string{
		{"Available", "True"},
		{"EtcdClusterHealthy", "True"},
		{"ControlPlaneComponentsHealthy", "True"},
		{"ScalingUp", "False"},
		{"ScalingDown", "False"},
		{"RollingOut", "False"},
	} {
		if status, _ := progress.Condition(controlPlane, want[0]); status.Status != want[1] {
			errs = append(errs, fmt.Errorf("%s is %s, not %s: %s", want[0], status.Status, want[1], status.Message))
		}
	}
	return errors.Join(errs...)
}

// Signal sends a signal to a process on a machine. After SIGSTOP, the process is resumed when the test ends.
func (l *Lab) Signal(t *testing.T, name string, signal machine.Signal) {
	t.Helper()
	count, err := l.Agent.Signal(t.Context(), name, signal)
	require.NoError(t, err)
	t.Logf("sent SIG%s to %d %s processes on %s", signal.Name, count, signal.Process, name)
	if signal.Name == "STOP" {
		resume := signal
		resume.Name = "CONT"
		t.Cleanup(func() {
			_, err := l.Agent.Signal(context.WithoutCancel(t.Context()), name, resume)
			if !errors.Is(err, machine.ErrNotFound) { // The process or its machine may no longer exist.
				require.NoError(t, err)
			}
		})
	}
}

// WaitForCleanup waits until all objects of a deleted cluster are gone, including its templates. It then asserts that
// none of the cluster's machines or load balancers remain.
func (c Cluster) WaitForCleanup(t *testing.T) {
	t.Helper()
	Eventually(t, 2*time.Minute, func() error {
		if left := ChangedKeys(nil, c.lab.Objects(t).ForCluster(c.Name).Versions()); len(left) > 0 {
			return fmt.Errorf("remaining objects: %s", strings.Join(left, ", "))
		}
		return nil
	})
	states, err := c.lab.Agent.List(t.Context())
	require.NoError(t, err)
	for _, state := range states {
		require.False(t, namedAfter(state.Name, c.Name), "machine %s was not deleted", state.Name)
	}
	balancers, err := c.lab.Agent.ListBalancers(t.Context())
	require.NoError(t, err)
	for _, balancer := range balancers {
		require.NotEqual(t, Namespace+"."+c.Name, balancer.Name, "the load balancer was not deleted")
	}
}
