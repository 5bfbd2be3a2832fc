// SPDX-License-Identifier: Apache-2.0

// Command bench compares the startup time of a hosted control plane with that of standalone k0s on the same host.
//
// The standalone time runs from the exec of k0s to the first 200 from /readyz. Standalone k0s uses the hosted control
// plane's flags and configuration, but has its own addresses and manages its own etcd on the same disk. The hosted time
// runs from the creation of the Cluster to the first 200 from /readyz through the control plane endpoint.
//
// The command also reports the manager's API requests and the time of each startup stage.
//
// With -memory, it instead compares the CPU time and memory usage of garbage collection settings under load. As in the
// scenarios, ATTACH=1 uses the running lab without updating it, and KEEP=1 retains the cluster for the next run.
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
	"strings"
	"syscall"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/lifecycle"
)

// runTimeout targets a single measurement. pollInterval determines its precision.
const (
	runTimeout   = 5 * time.Minute
	pollInterval = 50 * time.Millisecond
)

func main() {
	runs := flag.Int("runs", 3, "number of measurements from which the median is computed")
	var memory memoryOptions
	flag.Func("memory", "comma-separated profiles: default, a GOGC value, or a memory limit", func(value string) error {
		memory.profiles = strings.Split(value, ",")
		return nil
	})
	flag.IntVar(&memory.objects, "objects", 50_000, "number of objects in the cluster, with -memory")
	flag.IntVar(&memory.requests, "requests", 20_000, "number of requests per profile, with -memory")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := bench(ctx, os.Stdout, *runs, memory)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func bench(ctx context.Context, out io.Writer, runs int, memory memoryOptions) error {
	if min(runs, memory.objects, memory.requests) < 1 {
		return errors.New("-runs, -objects and -requests must be at least 1")
	}
	lab, err := lifecycle.New(out)
	if err != nil {
		return err
	}
	prepare := lab.Up
	if os.Getenv("ATTACH") != "" {
		prepare = lab.Attach
	}
	if err := prepare(ctx); err != nil {
		return err
	}
	b, err := newBenchmark(lab.Paths, lab.K0s(), out)
	if err != nil {
		return err
	}
	if len(memory.profiles) > 0 {
		return b.memory(ctx, memory)
	}
	fmt.Fprintf(out, "\nMeasuring %s\n", b.binary.Origin)
	results, err := b.measure(ctx, runs)
	if err != nil {
		return err
	}
	return report{runs: results, targets: targetsFor(b.binary)}.print(out)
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

// targetsFor returns the targets for a k0s binary. The stand-in starts different processes, so it has no ratio target.
func targetsFor(binary k0s.Binary) targets {
	l := targets{ratio: maxRatio, writes: maxWrites, reads: maxReads}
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
