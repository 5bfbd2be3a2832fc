// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
)

const (
	// idleDuration is the wait before measuring memory. It covers the garbage collection that Go forces every two minutes.
	idleDuration = 130 * time.Second
	// In each round, every writer creates this many objects. Many rounds are needed because they vary by about 10%.
	rounds, writers, objects = 31, 4, 200

	// untunedPatches restores the Go runtime defaults for k0s and etcd, and etcd's default of one port for gRPC and HTTP.
	untunedPatches = `  patches:
  - target: {kind: Deployment, component: cluster}
    patch: {type: json, content: '[{"op": "remove", "path": "/spec/template/spec/containers/0/env"}]'}
  - target: {kind: StatefulSet, component: etcd}
    patch:
      type: strategic
      content: |
        spec: {template: {spec: {containers: [{name: etcd, env: [{name: GOGC, value: ""}, {name: GODEBUG, value: ""}]}]}}}
  - target: {kind: StatefulSet, component: etcd}
    patch:
      type: json
      content: |
        [{"op": "test", "path": "/spec/template/spec/containers/0/args/2", "value": "--listen-client-http-urls=https://127.0.0.1:2383"},
         {"op": "remove", "path": "/spec/template/spec/containers/0/args/2"}]
`
)

// density is the memory usage of a control plane and its throughput relative to an untuned one.
type density struct {
	// memory is keyed by process name.
	memory map[string]usage
	speed  float64
}

// usage is resident memory in MiB. Private memory is shared with no other process: it consists of the anonymous memory and
// the pages of the executables that k0s unpacks in each pod.
type usage struct{ anonymous, private float64 }

// density compares a default control plane with an untuned one. The load alternates between the two.
func (b *benchmark) density(ctx context.Context) (d density, err error) {
	const tuned, untuned = "bench-tuned", "bench-untuned"
	ctx, cancel := context.WithTimeout(ctx, idleDuration+2*runTimeout)
	defer cancel()
	remove := func(ctx context.Context) error { return errors.Join(b.remove(ctx, tuned), b.remove(ctx, untuned)) }
	defer func() { err = errors.Join(err, remove(context.WithoutCancel(ctx))) }()
	both := strings.ReplaceAll(manifest, "{name}", tuned) + "---\n" +
		strings.Replace(strings.ReplaceAll(manifest, "{name}", untuned), "spec:\n", "spec:\n"+untunedPatches, 1)
	if err := errors.Join(remove(ctx), mgmt.Apply(ctx, b.paths, both)); err != nil {
		return d, err
	}
	if _, err := mgmt.Kubectl(ctx, b.paths, "-n", namespace, "wait", "k0smotroncontrolplane", tuned, untuned,
		"--for=condition=Available", "--timeout=2m"); err != nil {
		return d, err
	}
	select {
	case <-ctx.Done():
	case <-time.After(idleDuration):
	}
	if d.memory, err = b.memory(ctx, tuned); err != nil {
		return d, err
	}
	speeds := make([]float64, rounds)
	for i := range speeds {
		tunedTime, tunedErr := b.load(ctx, tuned)
		untunedTime, untunedErr := b.load(ctx, untuned)
		if err := errors.Join(tunedErr, untunedErr); err != nil {
			return d, err
		}
		speeds[i] = untunedTime.Seconds() / tunedTime.Seconds()
	}
	slices.Sort(speeds)
	d.speed = speeds[rounds/2]
	return d, nil
}

// memory returns the memory usage of the processes in a cluster's pods, by process name.
func (b *benchmark) memory(ctx context.Context, name string) (map[string]usage, error) {
	pods, podsErr := b.pods(ctx, name)
	processes, err := procfs.AllProcs()
	if err := errors.Join(podsErr, err); err != nil {
		return nil, err
	}
	memory := map[string]usage{}
	for _, process := range processes {
		groups, _ := process.Cgroups() // The process may have exited.
		status, _ := process.NewStatus()
		if slices.ContainsFunc(
			pods,
			func(pod corev1.Pod) bool { return strings.Contains(fmt.Sprint(groups), string(pod.UID)) },
		) {
			pages, _ := process.ProcSMapsRollup()
			memory[status.Name] = usage{
				anonymous: memory[status.Name].anonymous + float64(status.RssAnon)/(1<<20),
				private:   memory[status.Name].private + float64(pages.PrivateClean+pages.PrivateDirty)/(1<<20),
			}
		}
	}
	if memory["kube-apiserver"].private == 0 {
		return nil, fmt.Errorf("no API server is among the processes of cluster %s: %v", name, memory)
	}
	return memory, nil
}

// load runs one round of writes and returns its duration.
func (b *benchmark) load(ctx context.Context, name string) (time.Duration, error) {
	content, err := b.kubeconfig(ctx, name)
	if err != nil {
		return 0, err
	}
	config, err := clientcmd.RESTConfigFromKubeConfig(content)
	if err != nil {
		return 0, fmt.Errorf("reading the kubeconfig: %w", err)
	}
	config.QPS = -1
	cluster, err := kubernetes.NewForConfig(config)
	if err != nil {
		return 0, fmt.Errorf("connecting to cluster %s: %w", name, err)
	}
	all, start := errgroup.Group{}, time.Now()
	all.SetLimit(writers)
	for range writers * objects {
		all.Go(func() error {
			object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "load-"}}
			_, err := cluster.CoreV1().ConfigMaps(namespace).Create(ctx, object, metav1.CreateOptions{})
			return err
		})
	}
	err = all.Wait()
	return time.Since(start), err
}

func (d density) print(out io.Writer) {
	fmt.Fprintln(out, "\nIdle memory in MiB\nanonymous  private")
	var total usage
	for _, program := range slices.Sorted(maps.Keys(d.memory)) {
		used := d.memory[program]
		fmt.Fprintf(out, "%9.0f %8.0f  %s\n", used.anonymous, used.private, program)
		total = usage{total.anonymous + used.anonymous, total.private + used.private}
	}
	fmt.Fprintf(out, "%9.0f %8.0f  total\n", total.anonymous, total.private)
	fmt.Fprintf(out, "Throughput is %.2f × the throughput with the Go and etcd defaults.\n", d.speed)
}
