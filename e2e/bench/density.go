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
	// mostMemory is the anonymous memory of an idle control plane in MiB, which is what the next one on a node costs.
	mostMemory = 250
	// leastSpeed is how fast it is under load, beside one that is not tuned.
	leastSpeed = 0.9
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
	// memory is anonymous and in MiB, by program.
	memory map[string]float64
	speed  float64
}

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
func (b *benchmark) memory(ctx context.Context, name string) (map[string]float64, error) {
	pods, podsErr := b.pods(ctx, name)
	processes, err := procfs.AllProcs()
	if err := errors.Join(podsErr, err); err != nil {
		return nil, err
	}
	memory := map[string]float64{}
	for _, process := range processes {
		groups, _ := process.Cgroups() // One that has ended has none.
		status, _ := process.NewStatus()
		if slices.ContainsFunc(
			pods,
			func(pod corev1.Pod) bool { return strings.Contains(fmt.Sprint(groups), string(pod.UID)) },
		) {
			memory[status.Name] += float64(status.RssAnon) / (1 << 20)
		}
	}
	if memory["kube-apiserver"] == 0 {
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

// print tells the figures. The error names the limits that do not hold.
func (d density) print(out io.Writer) error {
	fmt.Fprintln(out, "\nMiB of anonymous memory, idle")
	sum := 0.0
	for _, program := range slices.Sorted(maps.Keys(d.memory)) {
		fmt.Fprintf(out, "%5.0f  %s\n", d.memory[program], program)
		sum += d.memory[program]
	}
	fmt.Fprintf(out, "%5.0f  in all; under load %.2f × as fast as with the defaults of Go and etcd\n", sum, d.speed)
	var problems []error
	if sum > mostMemory {
		problems = append(
			problems,
			fmt.Errorf("an idle control plane takes %.0f MiB, at most %d are allowed", sum, mostMemory),
		)
	}
	if d.speed < leastSpeed {
		problems = append(
			problems,
			fmt.Errorf("under load it is %.2f × as fast, at least %.2f × is wanted", d.speed, leastSpeed),
		)
	}
	return errors.Join(problems...)
}
