// SPDX-License-Identifier: Apache-2.0

package mgmt

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
)

const pollInterval = 250 * time.Millisecond

func processSet(p layout.Paths) process.Set { return process.Set{PIDs: p.Run, Logs: p.Logs()} }

// Start starts the given processes, or restarts them if their specs or input files have changed.
func Start(ctx context.Context, p layout.Paths, specs ...process.Spec) error {
	for _, spec := range specs {
		if _, err := processSet(p).Ensure(ctx, spec); err != nil {
			return err
		}
	}
	return nil
}

// WaitAPIServer waits until the API server is ready.
func WaitAPIServer(ctx context.Context, p layout.Paths) error {
	return Wait(ctx, p, "kube-apiserver", func() error {
		_, err := Kubectl(ctx, p, "get", "--raw", "/readyz")
		return err
	})
}

// WaitContainerd waits until containerd responds.
func WaitContainerd(ctx context.Context, p layout.Paths) error {
	return Wait(ctx, p, "containerd", func() error {
		if _, err := os.Stat(p.ContainerdSocket()); err != nil {
			return err
		}
		return command.Run(ctx, "ctr", "--address", p.ContainerdSocket(), "version")
	})
}

// WaitNode waits until the Node is Ready and the default ServiceAccount, which pods require, exists.
func WaitNode(ctx context.Context, p layout.Paths) error {
	return Wait(ctx, p, "kubelet", func() error {
		output, err := Kubectl(ctx, p, "get", "node", layout.NodeName,
			"-o", `jsonpath={.status.conditions[?(@.type=="Ready")].status} {.status.conditions[?(@.type=="Ready")].message}`)
		if err != nil {
			return err
		}
		if !strings.HasPrefix(output, "True") {
			return fmt.Errorf("node %s is not ready: %s", layout.NodeName, output)
		}
		_, err = Kubectl(ctx, p, "get", "serviceaccount", "-n", "default", "default")
		return err
	})
}

// WaitDeployment waits until a Deployment is available.
func WaitDeployment(ctx context.Context, p layout.Paths, namespace, name string) error {
	_, err := Kubectl(ctx, p, "rollout", "status", "deployment", "-n", namespace, name, "--timeout=3m")
	return err
}

// Wait polls until ready succeeds, the named process exits, or two minutes have passed. The error includes the last
// failure and the path of the log.
func Wait(ctx context.Context, p layout.Paths, program string, ready func() error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for {
		err := ready()
		if err == nil {
			return nil
		}
		if _, running := processSet(p).PID(program); !running {
			return fmt.Errorf("%s exited before becoming ready; see %s", program, processSet(p).LogFile(program))
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s (log %s): %w", program, processSet(p).LogFile(program), err)
		case <-time.After(pollInterval):
		}
	}
}

// Kubectl runs kubectl as the administrator and returns its output.
func Kubectl(ctx context.Context, p layout.Paths, args ...string) (string, error) {
	return command.Output(ctx, p.Kubernetes("kubectl"), append([]string{"--kubeconfig=" + p.Kubeconfig()}, args...)...)
}

// webhookUnavailable matches API server errors for a webhook that is unreachable or not yet trusted.
var webhookUnavailable = regexp.MustCompile(`failed calling webhook|conversion webhook for .* failed`)

// Apply applies manifests with server-side apply. It retries for two minutes while a webhook is unavailable, because
// the Service endpoints and CA bundle take time to propagate after a manager starts.
func Apply(ctx context.Context, p layout.Paths, manifests string) error {
	for deadline := time.Now().Add(2 * time.Minute); ; {
		err := command.RunWithStdin(
			ctx,
			strings.NewReader(manifests),
			p.Kubernetes("kubectl"),
			"--kubeconfig="+p.Kubeconfig(),
			"apply",
			"--server-side",
			"--force-conflicts",
			"--field-manager=k0smotron-lab",
			"-f",
			"-",
		)
		if err == nil || !webhookUnavailable.MatchString(err.Error()) || time.Now().After(deadline) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(pollInterval):
		}
	}
}
