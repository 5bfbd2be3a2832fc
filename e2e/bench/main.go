// SPDX-License-Identifier: Apache-2.0

// Command bench compares the startup time of a hosted control plane with that of standalone k0s on the same host.
//
// The standalone time runs from the exec of k0s to the first 200 from /readyz. Standalone k0s uses the hosted control
// plane's flags and configuration, but has its own addresses and manages its own etcd on the same disk. The hosted time
// runs from the creation of the Cluster to the first 200 from /readyz through the control plane endpoint.
//
// The command also reports the manager's API requests, the time of each startup stage, idle memory usage and write
// throughput.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/lifecycle"
)

// runTimeout limits a single measurement. pollInterval determines its precision.
const (
	runTimeout   = 5 * time.Minute
	pollInterval = 50 * time.Millisecond
)

func main() {
	runs := flag.Int("runs", 3, "number of measurements from which the median is computed")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := bench(ctx, os.Stdout, *runs)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func bench(ctx context.Context, out io.Writer, runs int) error {
	if runs < 1 {
		return fmt.Errorf("want at least one run, got %d", runs)
	}
	lab, err := lifecycle.New(out)
	if err != nil {
		return err
	}
	if err := lab.Up(ctx); err != nil {
		return err
	}
	b, err := newBenchmark(lab.Paths, lab.K0s(), out)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "\nMeasuring %s\n", b.binary.Origin)
	results, err := b.measure(ctx, runs)
	if err != nil {
		return err
	}
	exceeded := report{runs: results, limits: limitsFor(b.binary)}.print(out)
	if b.binary.StandIn {
		return exceeded
	}
	costs, err := b.density(ctx)
	if err == nil {
		costs.print(out)
	}
	return errors.Join(exceeded, err)
}

type benchmark struct {
	out    io.Writer
	paths  layout.Paths
	binary k0s.Binary
	// client accesses the management cluster. Polling with kubectl would use enough CPU to distort the measurement.
	client kubernetes.Interface
}

func newBenchmark(paths layout.Paths, binary k0s.Binary, out io.Writer) (*benchmark, error) {
	config, err := clientcmd.BuildConfigFromFlags("", paths.Kubeconfig())
	if err != nil {
		return nil, fmt.Errorf("reading the kubeconfig of the management cluster: %w", err)
	}
	config.QPS, config.Burst = 100, 100
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("connecting to the management cluster: %w", err)
	}
	return &benchmark{out: out, paths: paths, binary: binary, client: client}, nil
}

// limitsFor returns the limits for a k0s binary. The stand-in starts different processes, so it has no ratio limit.
func limitsFor(binary k0s.Binary) limits {
	l := limits{ratio: maxRatio, writes: maxWrites, reads: maxReads}
	if filepath.Base(binary.Path) == "k0sstandin" {
		l.ratio = 0
	}
	return l
}

// result is one pair of standalone and hosted measurements.
type result struct {
	name       string
	standalone time.Duration
	hosted     hostedResult
}

// measure alternates between hosted and standalone runs, so that background load affects both equally. The first result
// is an additional run that warms the page cache.
func (b *benchmark) measure(ctx context.Context, runs int) ([]result, error) {
	var results []result
	for number := range runs + 1 {
		r := result{name: fmt.Sprintf("run %d", number)}
		if number == 0 {
			r.name = "warm-up"
		}
		var err error
		if r.hosted, err = b.hosted(ctx, fmt.Sprintf("bench-%d", number)); err != nil {
			return nil, fmt.Errorf("hosted control plane, %s: %w", r.name, err)
		}
		if r.standalone, err = b.standalone(ctx, number, r.hosted.invocation); err != nil {
			return nil, fmt.Errorf("standalone k0s, %s: %w", r.name, err)
		}
		fmt.Fprintf(
			b.out,
			"%-8s standalone %5.1f s  hosted %5.1f s\n",
			r.name,
			r.standalone.Seconds(),
			r.hosted.elapsed.Seconds(),
		)
		results = append(results, r)
	}
	return results, nil
}
