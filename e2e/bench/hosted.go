// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/e2e/audit"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
)

const (
	namespace = "default"
	manager   = "k0smotron-controlplane-incluster"
)

//go:embed cluster.yaml
var manifest string

// hostedResult contains the measurements for one hosted control plane.
type hostedResult struct {
	elapsed       time.Duration
	writes, reads int
	stages        []stage
	invocation    invocation
}

// hosted creates a cluster without machines, measures it and removes it.
func (b *benchmark) hosted(ctx context.Context, name string) (hostedResult, error) {
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	if err := b.remove(ctx, name); err != nil { // Clean up after an interrupted run.
		return hostedResult{}, err
	}
	result, err := b.create(ctx, name)
	if err != nil {
		b.printPodLogs(context.WithoutCancel(ctx), name)
		return result, err
	}
	return result, b.remove(ctx, name)
}

func (b *benchmark) create(ctx context.Context, name string) (hostedResult, error) {
	start := time.Now()
	if err := mgmt.Apply(ctx, b.paths, strings.ReplaceAll(manifest, "{name}", name)); err != nil {
		return hostedResult{}, err
	}
	endpoint := &endpoint{kubeconfig: func(ctx context.Context) ([]byte, error) { return b.kubeconfig(ctx, name) }}
	if err := endpoint.wait(ctx); err != nil {
		return hostedResult{}, err
	}
	trace := startupTrace{name: name, ready: time.Now()}
	if _, err := mgmt.Kubectl(ctx, b.paths, "-n", namespace, "wait", "k0smotroncontrolplane/"+name,
		"--for=condition=Available", "--timeout=2m"); err != nil {
		return hostedResult{}, err
	}
	var err error
	// Read the audit log last, so that parsing it does not compete with the control plane for CPU.
	if trace.requests, err = audit.ReadFile(b.paths.AuditLog(), audit.Window{From: start, To: time.Now()}); err != nil {
		return hostedResult{}, err
	}
	if trace.pods, err = b.pods(ctx, name); err != nil {
		return hostedResult{}, err
	}
	if trace.logs, err = b.logHeads(ctx, trace.pods); err != nil {
		return hostedResult{}, err
	}
	return b.summarize(ctx, trace)
}

func (b *benchmark) summarize(ctx context.Context, trace startupTrace) (hostedResult, error) {
	accepted, err := trace.accepted()
	if err != nil {
		return hostedResult{}, err
	}
	// The manager names all child objects after the cluster.
	requests := audit.ForObject(trace.name, audit.ByServiceAccountNamespace(manager, trace.requests))
	result := hostedResult{
		elapsed: trace.ready.Sub(accepted), writes: len(audit.Writes(requests)), reads: len(audit.Reads(requests)),
	}
	result.stages = trace.stages(accepted)
	pod := trace.controlPlane()
	secret, err := b.client.CoreV1().Secrets(namespace).Get(ctx, filesSecretName(pod), metav1.GetOptions{})
	if err != nil {
		return hostedResult{}, fmt.Errorf("reading the configuration of k0s: %w", err)
	}
	result.invocation, err = invocationOf(secret.Data, pod)
	return result, err
}

// kubeconfig returns the cluster's kubeconfig, which exists before the API server is ready.
func (b *benchmark) kubeconfig(ctx context.Context, name string) ([]byte, error) {
	secret, err := b.client.CoreV1().Secrets(namespace).Get(ctx, name+"-kubeconfig", metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("reading the kubeconfig: %w", err)
	}
	return secret.Data["value"], nil
}

func (b *benchmark) pods(ctx context.Context, name string) ([]corev1.Pod, error) {
	list, err := b.client.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{
		LabelSelector: "cluster.x-k8s.io/cluster-name=" + name,
	})
	if err != nil {
		return nil, fmt.Errorf("listing the pods of cluster %s: %w", name, err)
	}
	return list.Items, nil
}

// logHeads returns the first KiB of each container's log, with timestamps.
func (b *benchmark) logHeads(ctx context.Context, pods []corev1.Pod) (map[string]string, error) {
	logs := map[string]string{}
	for _, pod := range pods {
		for _, container := range pod.Spec.Containers {
			options := &corev1.PodLogOptions{Container: container.Name, Timestamps: true, LimitBytes: new(int64(1 << 10))}
			log, err := b.log(ctx, pod.Name, options)
			if err != nil {
				return nil, err
			}
			logs[pod.Name+"/"+container.Name] = log
		}
	}
	return logs, nil
}

func (b *benchmark) log(ctx context.Context, pod string, options *corev1.PodLogOptions) (string, error) {
	content, err := b.client.CoreV1().Pods(namespace).GetLogs(pod, options).DoRaw(ctx)
	if err != nil {
		return "", fmt.Errorf("reading the log of pod %s: %w", pod, err)
	}
	return string(content), nil
}

// remove deletes a cluster and waits for its pods to terminate, so that they do not affect the next measurement.
func (b *benchmark) remove(ctx context.Context, name string) error {
	// Deleting the Cluster normally deletes the other objects. They remain only if the Cluster was never created.
	for _, kinds := range []string{"cluster", "k0smotroncontrolplane,labcluster"} {
		if _, err := mgmt.Kubectl(ctx, b.paths, "-n", namespace, "delete", kinds, name, "--ignore-not-found",
			"--timeout=2m"); err != nil {
			return err
		}
	}
	return retry(ctx, func(ctx context.Context) error {
		pods, err := b.pods(ctx, name)
		if err == nil && len(pods) > 0 {
			err = fmt.Errorf("pod %s has not terminated", pods[0].Name)
		}
		return err
	})
}

// printPodLogs prints the phase and last log lines of each pod of a control plane.
func (b *benchmark) printPodLogs(ctx context.Context, name string) {
	pods, err := b.pods(ctx, name)
	if err != nil {
		fmt.Fprintln(b.out, err)
		return
	}
	for _, pod := range pods {
		fmt.Fprintf(b.out, "\npod %s is %s; the end of its log:\n", pod.Name, pod.Status.Phase)
		options := &corev1.PodLogOptions{Container: pod.Spec.Containers[0].Name, TailLines: new(int64(lastLines))}
		log, err := b.log(ctx, pod.Name, options)
		if err != nil {
			log = err.Error() + "\n"
		}
		fmt.Fprint(b.out, log)
	}
}

// retry calls try until it succeeds. If ctx is done first, the returned error includes the last error from try.
func retry(ctx context.Context, try func(context.Context) error) error {
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), err)
		case <-time.After(pollInterval):
		}
	}
}
