// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/podusage"
)

const (
	memoryCluster = "bench-memory"
	// profileEnvVar identifies the pods of a profile, and causes a rollout even if two profiles are equivalent.
	profileEnvVar = "BENCH_PROFILE"
	// settleDuration is the time for the new pod to acquire the leases and fill its caches.
	settleDuration = time.Minute
	sampleInterval = 2 * time.Second
)

// memoryOptions configures the memory benchmark.
type memoryOptions struct {
	// profiles are the settings to compare. See profilePatch.
	profiles          []string
	objects, requests int
}

// profilePatch returns the control plane patch for a profile. A profile is "default", a GOGC value for k0s and etcd, or
// a memory limit for the k0s container, such as "2Gi".
func profilePatch(profile string) string {
	env, resources := fmt.Sprintf("{name: %s, value: '%s'}", profileEnvVar, profile), "null"
	if _, err := strconv.Atoi(profile); err == nil {
		env += fmt.Sprintf(", {name: GOGC, value: '%s'}", profile)
	} else if profile != "default" {
		resources = fmt.Sprintf("{requests: {cpu: 200m}, limits: {memory: %s}}", profile)
	}
	const patch = `{target: {kind: %s, component: %s}, patch: {type: strategic,
  content: "spec: {template: {spec: {containers: [{name: %s, env: [%s]}]}}}"}}`
	return fmt.Sprintf("spec: {resources: %s, patches: [%s, %s]}", resources,
		fmt.Sprintf(patch, "Deployment", "cluster", "k0s", env), fmt.Sprintf(patch, "StatefulSet", "etcd", "etcd", env))
}

// memory fills one control plane with objects, restarts it with each profile, and measures a fixed number of requests. It
// reports CPU time, which depends less on other activity on the host than elapsed time does.
func (b *benchmark) memory(ctx context.Context, options memoryOptions) (err error) {
	if os.Getenv("KEEP") == "" {
		defer func() { err = errors.Join(err, b.remove(context.WithoutCancel(ctx), memoryCluster)) }()
	}
	if err := b.ensureMemoryCluster(ctx); err != nil {
		return err
	}
	generator, err := b.newLoad(ctx, options)
	if err != nil {
		return err
	}
	if err := generator.populate(ctx); err != nil {
		return err
	}
	fmt.Fprintf(b.out, "\n%d objects, %d requests; anonymous memory in MiB\n", options.objects, options.requests)
	fmt.Fprintln(b.out, "profile  process          startup CPU s  CPU ms/request  idle memory  peak memory")
	for _, profile := range options.profiles {
		if err := b.measureProfile(ctx, profile, generator); err != nil {
			return fmt.Errorf("profile %s: %w", profile, err)
		}
	}
	return nil
}

// ensureMemoryCluster creates the cluster, unless a previous run has retained it.
func (b *benchmark) ensureMemoryCluster(ctx context.Context) error {
	if pods, err := b.pods(ctx, memoryCluster); err != nil || len(pods) > 0 {
		return err
	}
	if err := mgmt.Apply(ctx, b.paths, strings.ReplaceAll(manifest, "{name}", memoryCluster)); err != nil {
		return err
	}
	return b.rollOut(ctx, "400") // A high GOGC shortens the creation of the objects.
}

// rollOut applies a profile and waits until the k0s pod and the etcd pod use it and have settled.
func (b *benchmark) rollOut(ctx context.Context, profile string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*runTimeout)
	defer cancel()
	if _, err := mgmt.Kubectl(ctx, b.paths, "-n", namespace, "patch", "k0smotroncontrolplane", memoryCluster,
		"--type=merge", "-p", profilePatch(profile)); err != nil {
		return err
	}
	pending := func(pod corev1.Pod) bool {
		return pod.Status.Phase != corev1.PodRunning ||
			!slices.Contains(pod.Spec.Containers[0].Env, corev1.EnvVar{Name: profileEnvVar, Value: profile}) ||
			slices.ContainsFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return !s.Ready })
	}
	for changed := time.Now(); time.Since(changed) < settleDuration; time.Sleep(sampleInterval) {
		pods, err := b.pods(ctx, memoryCluster)
		if err != nil {
			return fmt.Errorf("waiting for the rollout: %w", err)
		}
		if len(pods) != 2 || slices.ContainsFunc(pods, pending) {
			changed = time.Now()
		}
	}
	return nil
}

func (b *benchmark) measureProfile(ctx context.Context, profile string, load load) error {
	if err := b.rollOut(ctx, profile); err != nil {
		return err
	}
	pods, err := b.pods(ctx, memoryCluster)
	if err != nil {
		return err
	}
	samples, err := sampleDuring(pods, func() error { return load.run(ctx) })
	if err != nil {
		return err
	}
	first, last := samples[0], samples[len(samples)-1]
	if !slices.EqualFunc(first, last, func(a, b podusage.Process) bool { return a.PID == b.PID }) {
		return errors.New("a process restarted under load; rerun with KEEP=1 and check for an OOM kill or a lost lease")
	}
	row := func(title string, names ...string) {
		before, peak := podusage.Total(first, names...), 0.0
		for _, sample := range samples {
			peak = max(peak, podusage.Total(sample, names...).Anonymous)
		}
		perRequest := (podusage.Total(last, names...).CPU - before.CPU) * 1000 / float64(load.requests)
		fmt.Fprintf(b.out, "%-8s %-16s %13.1f %15.2f %12.0f %12.0f\n",
			profile, title, before.CPU, perRequest, before.Anonymous, peak)
	}
	for _, name := range []string{"kube-apiserver", "kube-controller", "kube-scheduler", "k0s", "etcd"} {
		row(name, name)
	}
	row("total")
	return nil
}

// sampleDuring measures the processes of the pods before, during and after work.
func sampleDuring(pods []corev1.Pod, work func() error) ([][]podusage.Process, error) {
	var samples [][]podusage.Process
	var failed error
	sample := func() {
		processes, err := podusage.Processes(pods...)
		samples, failed = append(samples, processes), errors.Join(failed, err)
	}
	sample()
	done := make(chan error)
	go func() { done <- work() }()
	for {
		select {
		case err := <-done:
			sample()
			return samples, errors.Join(failed, err)
		case <-time.After(sampleInterval):
			sample()
		}
	}
}
