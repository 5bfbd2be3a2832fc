// SPDX-License-Identifier: Apache-2.0

// Package tour shows a person what a cluster is made of once it runs, with the tools they would use themselves.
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

// HelloImage is what the pod runs; the lab puts it on its machines.
const HelloImage = "lab.k0smotron.io/hello:v1"

//go:embed hello.yaml
var hello string

// Tour goes through one cluster.
type Tour struct {
	// Paths are those of the lab.
	Paths layout.Paths
	// Out is where the person reads.
	Out io.Writer
	// Cluster and Namespace name the cluster.
	Cluster, Namespace string
}

// Kubeconfig is where the workload cluster's kubeconfig is put for the person.
func (t Tour) Kubeconfig() string { return filepath.Join(t.Paths.State, t.Cluster+".kubeconfig") }

// Run shows the cluster, runs a pod on it and checks that no pod is left behind.
func (t Tour) Run(ctx context.Context) error {
	for _, stop := range []func(context.Context) error{
		t.saveKubeconfig, t.nodes, t.runPod, t.pods,
	} {
		if err := stop(ctx); err != nil {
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

func (t Tour) nodes(ctx context.Context) error { return t.kubectl(ctx, "get", "nodes") }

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

// pods waits until all pods of the workload cluster are running. It does not wait until all are
// ready: k0s has the kubelet look at CoreDNS after 30 s for the first time.
func (t Tour) pods(ctx context.Context) error {
	return retry(ctx, 2*time.Minute, func(ctx context.Context) error {
		all, err := command.Output(ctx, t.Paths.Kubernetes("kubectl"), "--kubeconfig", t.Kubeconfig(), "get", "pods",
			"--all-namespaces", "-o", `jsonpath={range .items[*]}{.metadata.name}{" "}{.status.phase}`+
				`{" "}{.status.containerStatuses[*].started}{"\n"}{end}`)
		if err != nil {
			return err
		}
		return notRunning(all)
	})
}

// notRunning names the pods of which not all containers have started.
func notRunning(list string) error {
	var bad []string
	for line := range strings.Lines(list) {
		fields := strings.Fields(line)
		if len(fields) < 3 || fields[1] != "Running" || strings.Contains(line, "false") {
			bad = append(bad, strings.Join(fields, " "))
		}
	}
	if len(bad) > 0 {
		return fmt.Errorf("pods that do not run: %s", strings.Join(bad, ", "))
	}
	return nil
}

func retry(ctx context.Context, most time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, most)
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
