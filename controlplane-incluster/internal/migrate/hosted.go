// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/planner"
	"github.com/k0smotron/k0smotron/shared/contract"
)

const (
	scaleToZero = `{"spec":{"replicas":0}}`
	// k0sGracePeriod is in seconds. Upstream's pods ignore SIGTERM, so their own period would only add a delay. It must
	// not be 0, because the API server would then not wait for the kubelet to confirm that they have stopped.
	k0sGracePeriod = 2
)

// stopK0s deletes the pods before their StatefulSet does, because a kubelet does not shorten a running grace period.
func (m *Migration) stopK0s(ctx context.Context, c *planner.Cluster) error {
	if err := errors.Join(m.checkUpstreamStopped(ctx), m.checkProviderWaits(ctx, c)); err != nil {
		return err
	}
	return m.each(ctx, planner.Objects{c.Hosted.K0s}, m.deletePods, m.patch(scaleToZero), m.checkReady, m.checkStopped)
}

func (m *Migration) deletePods(ctx context.Context, set planner.Object) error {
	pods, err := m.pods(ctx, set)
	gracePeriod := client.GracePeriodSeconds(k0sGracePeriod)
	for i := range pods {
		err = errors.Join(err, client.IgnoreNotFound(m.Client.Delete(ctx, &pods[i], gracePeriod)))
	}
	return err
}

// providerStarted reports whether the provider has created volumes or k0s pods for a cluster.
func (m *Migration) providerStarted(ctx context.Context, c *planner.Cluster) (bool, error) {
	children, err := m.list(ctx, []planner.Kind{planner.Claim, planner.Deployment}, client.InNamespace(c.Namespace),
		client.MatchingLabels(contract.ClusterLabels(c.Name)), client.HasLabels{contract.RoleLabel})
	return len(children) > 0, err
}

// checkProviderWaits detects a new control plane that did not wait for the final snapshot.
func (m *Migration) checkProviderWaits(ctx context.Context, c *planner.Cluster) error {
	return m.until(ctx, func() error {
		early, err := m.providerStarted(ctx, c)
		if early {
			return permanentError{fmt.Errorf("the new control plane of %s was unpaused too early; run rollback", c)}
		}
		return err
	})
}

// stopAgain stops API servers that were restarted while the migration was interrupted, and saves their writes.
func (m *Migration) stopAgain(ctx context.Context, c *planner.Cluster) error {
	live, err := m.get(ctx, c.Hosted.K0s)
	switch {
	case err != nil:
		return err
	case !c.HasEtcd() && planner.Number(live, "spec", "replicas") != 0:
		return m.stopK0s(ctx, c)
	case !c.HasEtcd():
		return m.each(ctx, planner.Objects{live}, m.checkStopped)
	case live.GetGeneration() == m.progress.StoppedGenerations[c.String()]:
		return nil
	}
	m.printf("      %s may have accepted writes, so the snapshot is repeated", planner.Describe(live))
	if err := m.stopK0s(ctx, c); err != nil {
		return err
	}
	if err := m.each(ctx, c.Hosted.Claims, m.checkOldData); err != nil {
		return err
	}
	if err := m.each(ctx, c.Hosted.EtcdServer, m.put); err != nil {
		return err
	}
	scaleUp := m.patch(fmt.Sprintf(`{"spec":{"replicas":%d}}`, len(c.Hosted.Claims)))
	if err := m.each(ctx, planner.Objects{c.Hosted.Etcd}, scaleUp, m.checkReady); err != nil {
		return err
	}
	if err := m.saveFinalSnapshot(ctx, c); err != nil {
		return err
	}
	if err := m.stopEtcd(ctx, c); err != nil {
		return err
	}
	if err := m.record(ctx, stepStart(c), started); err != nil { // Stores the new generation.
		return err
	}
	return m.stopAgain(ctx, c)
}

func (m *Migration) saveFinalSnapshot(ctx context.Context, c *planner.Cluster) error {
	if err := m.stopK0s(ctx, c); err != nil { // The user may have restarted k0s after a failed snapshot.
		return err
	}
	live, err := m.get(ctx, c.Hosted.K0s)
	if err != nil {
		return err
	}
	if m.progress.StoppedGenerations == nil {
		m.progress.StoppedGenerations = map[string]int64{}
	}
	m.progress.StoppedGenerations[c.String()] = live.GetGeneration()
	_, err = m.snapshot(ctx, c, planner.FinalSnapshot)
	return err
}

func (m *Migration) stopEtcd(ctx context.Context, c *planner.Cluster) error {
	if err := m.checkProviderWaits(ctx, c); err != nil {
		return err
	}
	if err := m.each(ctx, planner.Objects{c.Hosted.Etcd}, m.patch(scaleToZero)); err != nil {
		return err
	}
	return m.each(ctx, c.Hosted.EtcdServer, m.remove)
}

func (m *Migration) startHosted(ctx context.Context, c *planner.Cluster) error {
	if err := m.stopAgain(ctx, c); err != nil {
		return err
	}
	unpause := m.patch(`{"metadata":{"annotations":{"` + clusterv1.PausedAnnotation + `":null}}}`)
	if err := m.each(ctx, planner.Objects{c.ControlPlane}, unpause); err != nil {
		return err
	}
	return m.setPaused("null", c)(ctx)
}

// snapshot saves a snapshot and returns its size in bytes. It never uses the result of an interrupted run.
func (m *Migration) snapshot(ctx context.Context, c *planner.Cluster, file string) (size int64, _ error) {
	job := c.SnapshotJob(file)
	err := m.each(ctx, planner.Objects{planner.Job.New(job.Namespace, job.Name)},
		m.removeCreated, m.checkDeleted, m.checkJobStopped,
		func(ctx context.Context, _ planner.Object) error { return m.create(ctx, c.SnapshotClaim()) },
		func(ctx context.Context, _ planner.Object) error { return m.create(ctx, job) },
		func(ctx context.Context, _ planner.Object) (err error) {
			size, err = m.snapshotResult(ctx, job)
			return err
		},
		m.removeCreated)
	return size, err
}

func (m *Migration) checkJobStopped(ctx context.Context, job planner.Object) error {
	workload := job.DeepCopy()
	planner.Set(workload, job.GetName(), "spec", "selector", "matchLabels", batchv1.JobNameLabel)
	return m.checkStopped(ctx, workload)
}

// snapshotResult reads the status of the container, because an injected sidecar can keep the Job from completing.
func (m *Migration) snapshotResult(ctx context.Context, job *batchv1.Job) (int64, error) {
	pods := &corev1.PodList{}
	err := m.Client.List(ctx, pods, client.InNamespace(job.Namespace),
		client.MatchingLabels{batchv1.ControllerUidLabel: string(job.UID)})
	if err != nil {
		return 0, err
	}
	failures := int32(0)
	err = fmt.Errorf("no pod has finished; run kubectl events -n %s", job.Namespace)
	for _, pod := range pods.Items {
		for _, container := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			switch exit := container.State.Terminated; {
			case exit == nil:
			case exit.ExitCode != 0:
				failures++
				err = fmt.Errorf("container %s of pod %s failed: %q", container.Name, pod.Name, strings.TrimSpace(exit.Message))
			case container.Name == planner.StatusContainer:
				return m.snapshotSize(ctx, &pod)
			}
		}
	}
	if failures > *job.Spec.BackoffLimit {
		err = permanentError{err}
	}
	return 0, err
}

func (m *Migration) snapshotSize(ctx context.Context, pod *corev1.Pod) (int64, error) {
	output, err := m.Logs(ctx, pod, planner.StatusContainer)
	if err != nil {
		return 0, err
	}
	for line := range bytes.Lines(output) {
		var status struct {
			TotalSize int64 `json:"totalSize"`
		}
		if json.Unmarshal(line, &status) == nil && status.TotalSize > 0 {
			return status.TotalSize, nil
		}
	}
	return 0, fmt.Errorf("pod %s did not print the status of the snapshot", pod.Name)
}
