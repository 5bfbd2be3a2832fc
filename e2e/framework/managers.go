// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
)

// Each manager is identified by its namespace, which is named after the provider.
const (
	BootstrapManager    = "k0smotron-bootstrap"
	ControlPlaneManager = "k0smotron-controlplane-incluster"
	MachinesManager     = "k0smotron-controlplane-machines"
)

const (
	// namespaceFile is the path of the ServiceAccount namespace file, relative to /proc/<pid>.
	namespaceFile = "root/var/run/secrets/kubernetes.io/serviceaccount/namespace"
	// managerPods selects the pods of a manager in its namespace.
	managerPods = "control-plane=controller-manager"
	// argumentsAnnotation stores a manager's original arguments while a scenario overrides them.
	argumentsAnnotation = "lab.k0smotron.io/arguments"
	// managerTimeout is the time allowed for a manager to start and become the leader.
	managerTimeout = 3 * time.Minute
)

// deployment returns the name of a manager's Deployment.
func deployment(manager string) string { return manager + "-controller-manager" }

// installedManagers returns the k0smotron managers that are installed in the lab.
func (l *Lab) installedManagers(ctx context.Context) ([]string, error) {
	namespaces, err := l.kubectl(ctx, "get", "namespaces", "-o", "jsonpath={.items[*].metadata.name}")
	if err != nil {
		return nil, err
	}
	found := []string{BootstrapManager, ControlPlaneManager, MachinesManager}
	return slices.DeleteFunc(found, func(manager string) bool {
		return !slices.Contains(strings.Fields(namespaces), manager)
	}), nil
}

// KillManager sends SIGKILL to a manager's processes. The kubelet restarts the container after a second. To skip the 15 s
// Lease expiry, KillManager deletes the Lease; in a [LongRun] it waits for the new process to acquire the Lease instead.
func (l *Lab) KillManager(t *testing.T, manager string) {
	t.Helper()
	Eventually(t, managerTimeout, func() error {
		processes, err := l.processesOf(t.Context(), manager)
		if err != nil {
			return err
		}
		if len(processes) == 0 {
			return fmt.Errorf("%s has no running process", manager)
		}
		for _, pid := range processes {
			require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
		}
		t.Logf("killed %s", manager)
		return nil
	})
	if !LongRun() {
		l.Kubectl(t, "delete", "leases", "--namespace", manager, "--all")
		return
	}
	holder := func() string {
		return l.Kubectl(t, "get", "leases", "--namespace", manager, "-o", "jsonpath={.items[*].spec.holderIdentity}")
	}
	killed := holder()
	Eventually(t, managerTimeout, func() error {
		if holder() == killed {
			return fmt.Errorf("the killed process still holds the Lease of %s", manager)
		}
		return nil
	})
}

// StopManager scales a manager to zero until start is called or the test ends.
func (l *Lab) StopManager(t *testing.T, manager string) (start func()) {
	t.Helper()
	scale := func(replicas string) {
		l.Kubectl(t, "scale", "deployment", "--namespace", manager, deployment(manager), "--replicas="+replicas)
	}
	start = func() {
		scale("1")
		l.WaitForLeader(t, manager)
	}
	t.Cleanup(start)
	scale("0")
	l.Kubectl(t, "wait", "pods", "--namespace", manager, "--selector", managerPods, "--for=delete", "--timeout=1m")
	return start
}

// processesOf returns the processes of the pods in a namespace. It skips the pods of other clusters on the same host.
func (l *Lab) processesOf(ctx context.Context, namespace string) ([]int, error) {
	root := &corev1.ConfigMap{}
	if err := l.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: "kube-root-ca.crt"}, root); err != nil {
		return nil, err
	}
	files, err := filepath.Glob("/proc/[0-9]*/" + namespaceFile)
	if err != nil {
		return nil, err
	}
	var processes []int
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil || strings.TrimSpace(string(content)) != namespace {
			continue // Another pod, or a process that has just exited.
		}
		if ca, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "ca.crt")); string(ca) != root.Data["ca.crt"] {
			continue
		}
		pid, err := strconv.Atoi(strings.Split(file, "/")[2])
		if err != nil {
			return nil, err
		}
		processes = append(processes, pid)
	}
	return processes, nil
}

// WaitForLeader waits until a manager is rolled out and holds its Lease, and returns the name of its pod.
func (l *Lab) WaitForLeader(t *testing.T, manager string) string {
	t.Helper()
	l.Kubectl(t, "rollout", "status", "deployment", "--namespace", manager, deployment(manager), "--timeout=3m")
	var pod string
	Eventually(t, managerTimeout, func() error {
		pods := strings.Fields(l.Kubectl(t, "get", "pods", "--namespace", manager, "--selector", managerPods,
			"-o", "jsonpath={.items[*].metadata.name}"))
		holder := l.Kubectl(t, "get", "leases", "--namespace", manager, "-o", "jsonpath={.items[*].spec.holderIdentity}")
		if len(pods) != 1 || !strings.HasPrefix(holder, pods[0]+"_") {
			return fmt.Errorf("pods of %s are %v, its lease is held by %q", manager, pods, holder)
		}
		pod = pods[0]
		return nil
	})
	return pod
}

// RestartManagersWithArgs restarts managers with additional arguments and waits until each has reconciled every object.
// The original arguments are restored when the test ends.
func (l *Lab) RestartManagersWithArgs(t *testing.T, arguments map[string][]string) {
	t.Helper()
	t.Cleanup(func() {
		if t.Failed() { // Restoring the arguments replaces the pods and discards their logs.
			l.managerLogs(t)
		}
		var restoring errgroup.Group
		for manager := range arguments {
			restoring.Go(func() error { return l.restoreManager(context.WithoutCancel(t.Context()), manager) })
		}
		require.NoError(t, restoring.Wait())
		for manager := range arguments {
			l.WaitForLeader(t, manager)
		}
	})
	for manager, extraArgs := range arguments {
		const path = `jsonpath={.spec.template.spec.containers[?(@.name=="manager")].args}`
		var before []string
		recorded := l.Kubectl(t, "get", "deployment", "--namespace", manager, deployment(manager), "-o", path)
		require.NoError(t, json.Unmarshal([]byte(recorded), &before), recorded)
		// Serve metrics without TLS, so that waitForInitialReconcile can read them through the API server's pod proxy.
		after := slices.Concat(before, []string{"--insecure-diagnostics=true"}, extraArgs)
		require.NoError(t, l.setArguments(t.Context(), manager, after, recorded))
	}
	for manager := range arguments {
		l.waitForInitialReconcile(t, manager)
	}
}

// waitForInitialReconcile waits until a newly started manager has reconciled every object.
func (l *Lab) waitForInitialReconcile(t *testing.T, manager string) {
	t.Helper()
	pod := l.WaitForLeader(t, manager)
	Eventually(t, managerTimeout, func() error {
		metrics, err := l.kubectl(t.Context(), "get", "--raw",
			"/api/v1/namespaces/"+manager+"/pods/http:"+pod+":8443/proxy/metrics")
		if err != nil {
			return err
		}
		log, err := l.kubectl(t.Context(), "logs", "--namespace", manager, pod, "--container=manager")
		if err != nil {
			return err
		}
		return checkReconciled(metrics, log)
	})
}

// restoreManager restores a manager's original arguments if a scenario changed them.
func (l *Lab) restoreManager(ctx context.Context, manager string) error {
	recorded, err := l.kubectl(ctx, "get", "deployment", "--namespace", manager, deployment(manager), "-o",
		"jsonpath={.metadata.annotations."+strings.ReplaceAll(argumentsAnnotation, ".", `\.`)+"}")
	if err != nil || recorded == "" {
		return err
	}
	var arguments []string
	if err := json.Unmarshal([]byte(recorded), &arguments); err != nil {
		return fmt.Errorf("reading the arguments of %s: %w", manager, err)
	}
	if err := l.setArguments(ctx, manager, arguments, nil); err != nil {
		return err
	}
	return mgmt.WaitDeployment(ctx, l.Paths, manager, deployment(manager))
}

// setArguments sets a manager's arguments and stores original in argumentsAnnotation. A nil original removes the annotation.
func (l *Lab) setArguments(ctx context.Context, manager string, arguments []string, original any) error {
	container := map[string]any{"name": "manager", "args": arguments}
	template := map[string]any{"spec": map[string]any{"containers": []any{container}}}
	patch, err := json.Marshal(map[string]any{
		"metadata": map[string]any{"annotations": map[string]any{argumentsAnnotation: original}},
		"spec":     map[string]any{"template": template},
	})
	if err != nil {
		return fmt.Errorf("changing %s: %w", manager, err)
	}
	_, err = l.kubectl(ctx, "patch", "deployment", "--namespace", manager, deployment(manager),
		"--type=strategic", "--patch", string(patch))
	return err
}
