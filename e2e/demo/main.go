// SPDX-License-Identifier: Apache-2.0

// Command demo creates a management cluster on this host, installs the providers, and creates a k0s cluster with one
// worker. It prints its progress and how to access both clusters.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/demo/progress"
	"github.com/k0smotron/k0smotron/e2e/demo/tour"
	"github.com/k0smotron/k0smotron/e2e/lab/lifecycle"
	"github.com/k0smotron/k0smotron/e2e/lab/machines"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
)

const (
	namespace = "default"
	cluster   = "demo"
	// timeout limits the wait for the cluster, which usually takes less than a minute.
	timeout = 10 * time.Minute
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "\ndemo:", err)
		fmt.Fprintln(os.Stderr, "Run `make lab-status` to inspect the lab, or `make demo-clean` to remove it.")
		os.Exit(1)
	}
}

func run(ctx context.Context, out io.Writer) error {
	lab, err := lifecycle.New(out)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, "\n[1/3] Starting a management cluster with Cluster API and k0smotron")
	if err := lab.Up(ctx); err != nil {
		return err
	}
	fmt.Fprintln(out, "\n[2/3] Creating a k0s cluster from e2e/testdata/demo (seconds since kubectl apply)")
	if err := create(ctx, lab, out); err != nil {
		return err
	}
	fmt.Fprintln(out, "\n[3/3] Running a pod on the new cluster")
	guide := tour.Tour{Paths: lab.Paths, Out: out, Cluster: cluster, Namespace: namespace}
	if err := guide.Run(ctx); err != nil {
		return err
	}
	printSummary(out, lab, guide)
	return nil
}

// create applies the cluster manifests and prints each milestone until the cluster is available.
func create(ctx context.Context, lab *lifecycle.Lab, out io.Writer) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("the cluster was not ready within %s", timeout))
	defer cancel()
	manifests, err := machines.Manifests(lab.Paths, filepath.Join(lab.Paths.Repo, "e2e", "testdata", "demo"))
	if err != nil {
		return err
	}
	config, err := clientcmd.BuildConfigFromFlags("", lab.Paths.Kubeconfig())
	if err != nil {
		return fmt.Errorf("reading the kubeconfig of the management cluster: %w", err)
	}
	c, err := client.New(config, client.Options{})
	if err != nil {
		return fmt.Errorf("connecting to the management cluster: %w", err)
	}
	if err := mgmt.Apply(ctx, lab.Paths, manifests); err != nil {
		return err
	}
	printer := progress.New(io.Discard, clock.RealClock{})
	printer.Milestones = out
	return printer.Follow(ctx, c, namespace, progress.Goals())
}

func printSummary(out io.Writer, lab *lifecycle.Lab, guide tour.Tour) {
	fmt.Fprintf(out, `
The cluster is ready, with a hosted control plane and one worker.

  k0s:                 %s
  kubectl, clusterctl: export PATH=%s:$PATH
  Management cluster:  export KUBECONFIG=%s
  Workload cluster:    export KUBECONFIG=%s
  Clean up:            make demo-clean
`, lab.K0s().Origin, lab.Paths.ClientPath(), lab.Paths.Kubeconfig(), guide.Kubeconfig())
}
