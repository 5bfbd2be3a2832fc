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
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/planner"
)

const (
	scaleToZero = `{"spec":{"replicas":0}}`
	// k0sGracePeriod is in seconds. Upstream's pods ignore SIGTERM, so their own period would only add downtime. It must
	// not be 0, because the API server would then not wait for the kubelet to confirm that they have stopped.
	k0sGracePeriod = 2
)

func (m *Migration) stopK0s(ctx context.Context, c *planner.Cluster) error {
	if err := m.checkUpstreamStopped(ctx); err != nil {
		return err
	}
	return m.each(
		ctx,
		planner.Objects{c.Hosted.K0s},
		m.patch(scaleToZero),
		func(ctx context.Context, set planner.Object) error {
			pods, err := m.pods(ctx, set)
			for i := range pods {
				err = errors.Join(
					err,
					client.IgnoreNotFound(m.Client.Delete(ctx, &pods[i], client.GracePeriodSeconds(k0sGracePeriod))),
				)
			}
			return errors.Join(err, m.checkReady(ctx, set), m.checkStopped(ctx, set))
		},
	)
}

// checkK0sStopped detects API servers that were restarted while the migration was interrupted.
func (m *Migration) checkK0sStopped(ctx context.Context, c *planner.Cluster) error {
	live, err := m.get(ctx, c.Hosted.K0s)
	if err != nil {
		return err
	}
	if planner.Number(live, "spec", "replicas") != 0 ||
		c.HasEtcd() && live.GetGeneration() != m.progress.StoppedGeneration {
		return fmt.Errorf("%s was changed after it was stopped and may have accepted writes; run rollback",
			planner.Describe(live))
	}
	return nil
}

func (m *Migration) saveFinalSnapshot(ctx context.Context, c *planner.Cluster) error {
	if err := m.stopK0s(ctx, c); err != nil { // The user may have restarted k0s after a failed snapshot.
		return err
	}
	live, err := m.get(ctx, c.Hosted.K0s)
	if err != nil {
		return err
	}
	m.progress.StoppedGeneration = live.GetGeneration()
	_, err = m.snapshot(ctx, c, planner.FinalSnapshot)
	return err
}

func (m *Migration) stopEtcd(ctx context.Context, c *planner.Cluster) error {
	if err := m.checkK0sStopped(ctx, c); err != nil {
		return err
	}
	if err := m.each(ctx, planner.Objects{c.Hosted.Etcd}, m.patch(scaleToZero)); err != nil || c.Hosted.EtcdServer == nil {
		return err
	}
	return m.each(ctx, planner.Objects{c.Hosted.EtcdServer}, m.remove)
}

func (m *Migration) startHosted(ctx context.Context, c *planner.Cluster) error {
	if err := m.checkK0sStopped(ctx, c); err != nil {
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
