// SPDX-License-Identifier: Apache-2.0

// Package tour demonstrates a running workload cluster with kubectl.
package tour

import (
	"context"
	_ "embed"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// HelloImage is the image of the sample pod. The lab preloads it on its machines.
const HelloImage = "lab.k0smotron.io/hello:v1"

//go:embed hello.yaml
var hello string

// Tour demonstrates one cluster.
type Tour struct {
	// Paths locates the lab's files and binaries.
	Paths layout.Paths
	// Out receives the commands and their output.
	Out io.Writer
	// Cluster and Namespace name the cluster.
	Cluster, Namespace string
}

// Kubeconfig returns the path to which Run writes the workload cluster's kubeconfig.
func (t Tour) Kubeconfig() string { return filepath.Join(t.Paths.State, t.Cluster+".kubeconfig") }

// Run lists the Nodes, runs a sample pod and waits until all pods are running.
func (t Tour) Run(ctx context.Context) error {
	for _, step := range []func(context.Context) error{
		t.saveKubeconfig, t.showNodes, t.runPod, t.waitForPods,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (t Tour) saveKubeconfig(ctx context.Context) error {
	encoded, err := command.Output(ctx, t.Paths.Kubernetes("kubectl"), "--kubeconfig", t.Paths.Kubeconfig(),
		"--namespace", t.Namespace, "get", "secret", t.Cluster+"-kubeconfig", "-o", "jsonpath={.data.value}")
	if err != nil {
		return err
	}
	content, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return fmt.Errorf("decoding the kubeconfig of %s: %w", t.Cluster, err)
	}
	return os.WriteFile(t.Kubeconfig(), content, 0o600)
}

func (t Tour) showNodes(ctx context.Context) error { return t.kubectl(ctx, "get", "nodes") }

// runPod starts a pod, waits for it and shows its log, which comes through konnectivity.
func (t Tour) runPod(ctx context.Context) error {
	manifest := strings.ReplaceAll(hello, "{image}", HelloImage)
	kubectl := []string{"--kubeconfig", t.Kubeconfig()}
	err := command.RunWithStdin(
		ctx,
		strings.NewReader(manifest),
		t.Paths.Kubernetes("kubectl"),
		append(kubectl, "apply", "-f", "-")...)
	if err != nil {
		return err
	}
	if err := t.kubectl(ctx, "wait", "pod/hello", "--for=condition=Ready", "--timeout=2m"); err != nil {
		return err
	}
	// Logs are unavailable until the kubelet has its serving certificate.
	return retry(ctx, time.Minute, func(ctx context.Context) error { return t.kubectl(ctx, "logs", "pod/hello") })
}

// waitForPods waits until all pods in the workload cluster are running. It does not wait for readiness, because k0s delays
// the first CoreDNS readiness probe by 30 s.
func (t Tour) waitForPods(ctx context.Context) error {
	return retry(ctx, 2*time.Minute, func(ctx context.Context) error {
		all, err := command.Output(ctx, t.Paths.Kubernetes("kubectl"), "--kubeconfig", t.Kubeconfig(), "get", "pods",
			"--all-namespaces", "-o", `jsonpath={range .items[*]}{.metadata.name}{" "}{.status.phase}`+
				`{" "}{.status.containerStatuses[*].started}{"\n"}{end}`)
		if err != nil {
			return err
		}
		return checkRunning(all)
	})
}

// checkRunning returns an error that lists the pods with containers that have not started.
func checkRunning(list string) error {
	var bad []string
	for line := range strings.Lines(list) {
		fields := strings.Fields(line)
		if len(fields) < 3 || fields[1] != "Running" || strings.Contains(line, "false") {
			bad = append(bad, strings.Join(fields, " "))
		}
	}
	if len(bad) > 0 {
		return fmt.Errorf("pods are not running: %s", strings.Join(bad, ", "))
	}
	return nil
}

func retry(ctx context.Context, timeout time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(2 * time.Second):
		}
	}
}

// kubectl runs a command against the workload cluster. It prints the command and its output only if it succeeds.
func (t Tour) kubectl(ctx context.Context, args ...string) error {
	output, err := command.Output(ctx, t.Paths.Kubernetes("kubectl"), append(args, "--kubeconfig", t.Kubeconfig())...)
	if err == nil {
		fmt.Fprintf(t.Out, "$ kubectl %s\n%s", strings.Join(args, " "), output)
	}
	return err
}
