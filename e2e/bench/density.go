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
	// idle is how long it is left alone. Go collects garbage every two minutes at least.
	idle = 130 * time.Second
	// The load is rounds times that many writers, who make that many objects each. One round differs from the next by a tenth.
	rounds, writers, objects = 31, 4, 200

	// lavish gives k0s and etcd the defaults of Go back, and etcd its own: one port for gRPC and HTTP.
	lavish = `  patches:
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

// density is what a control plane costs, and what saving memory costs.
type density struct {
	// memory is keyed by process name.
	memory map[string]usage
	speed  float64
}

// usage is resident memory in MiB. Private memory is shared with no other process: it consists of the anonymous memory and
// the pages of the executables that k0s unpacks in each pod.
type usage struct{ anonymous, private float64 }

// density measures a control plane as it comes, and a lavish one beside it. Under load they take turns.
func (b *benchmark) density(ctx context.Context) (d density, err error) {
	const usual, other = "bench-usual", "bench-lavish"
	ctx, cancel := context.WithTimeout(ctx, idle+2*patience)
	defer cancel()
	remove := func(ctx context.Context) error { return errors.Join(b.remove(ctx, usual), b.remove(ctx, other)) }
	defer func() { err = errors.Join(err, remove(context.WithoutCancel(ctx))) }()
	both := strings.ReplaceAll(manifest, "{name}", usual) + "---\n" +
		strings.Replace(strings.ReplaceAll(manifest, "{name}", other), "spec:\n", "spec:\n"+lavish, 1)
	if err := errors.Join(remove(ctx), mgmt.Apply(ctx, b.paths, both)); err != nil {
		return d, err
	}
	if _, err := mgmt.Kubectl(ctx, b.paths, "-n", namespace, "wait", "k0smotroncontrolplane", usual, other,
		"--for=condition=Available", "--timeout=2m"); err != nil {
		return d, err
	}
	select {
	case <-ctx.Done():
	case <-time.After(idle):
	}
	if d.memory, err = b.memory(ctx, usual); err != nil {
		return d, err
	}
	speeds := make([]float64, rounds)
	for i := range speeds {
		ours, oursErr := b.load(ctx, usual)
		theirs, theirsErr := b.load(ctx, other)
		if err := errors.Join(oursErr, theirsErr); err != nil {
			return d, err
		}
		speeds[i] = theirs.Seconds() / ours.Seconds()
	}
	slices.Sort(speeds)
	d.speed = speeds[rounds/2]
	return d, nil
}

// memory is that of all processes in the pods of a cluster.
func (b *benchmark) memory(ctx context.Context, name string) (map[string]usage, error) {
	pods, podsErr := b.pods(ctx, name)
	processes, err := procfs.AllProcs()
	if err := errors.Join(podsErr, err); err != nil {
		return nil, err
	}
	memory := map[string]usage{}
	for _, process := range processes {
		groups, _ := process.Cgroups() // One that has ended has none.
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

// load is how long one round takes.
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
	all, begun := errgroup.Group{}, time.Now()
	all.SetLimit(writers)
	for range writers * objects {
		all.Go(func() error {
			object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "load-"}}
			_, err := cluster.CoreV1().ConfigMaps(namespace).Create(ctx, object, metav1.CreateOptions{})
			return err
		})
	}
	err = all.Wait()
	return time.Since(begun), err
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
	fmt.Fprintf(out, "Throughput is %.2f × that with the defaults of Go and etcd.\n", d.speed)
}
