// SPDX-License-Identifier: Apache-2.0

// Package host simulates the management cluster components that envtest lacks: the load balancer, the Deployment and
// StatefulSet controllers, and the kubelet.
package host

import (
	"context"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// Host simulates the pods of one control plane. Pods become ready immediately unless CanStart returns false.
type Host struct {
	// Client reads and writes the management cluster.
	Client client.Client
	// Names identifies the control plane.
	Names desired.Names
	// Address is the IP that the load balancer assigns.
	Address string
	// CanStart is optional and reports whether a pod becomes ready. An etcd pod that does not reports an empty volume.
	CanStart func(pod *corev1.Pod) bool
}

// Sync runs each simulated component once. It performs no writes if everything is up to date.
func (h Host) Sync(ctx context.Context) error {
	return errors.Join(h.assignAddress(ctx), h.runDeployment(ctx), h.runStatefulSets(ctx))
}

func (h Host) assignAddress(ctx context.Context) error {
	service := &corev1.Service{}
	err := h.Client.Get(ctx, client.ObjectKey{Namespace: h.Names.Namespace, Name: h.Names.Service()}, service)
	if err != nil || len(service.Status.LoadBalancer.Ingress) > 0 {
		return client.IgnoreNotFound(err)
	}
	service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: h.Address}}
	return h.Client.Status().Update(ctx, service)
}

// runDeployment keeps at most one pod, with the Deployment's current revision.
func (h Host) runDeployment(ctx context.Context) error {
	deployment, pod := &appsv1.Deployment{}, &corev1.Pod{}
	key := client.ObjectKey{Namespace: h.Names.Namespace, Name: h.Names.Deployment()}
	if err := h.Client.Get(ctx, key, deployment); err != nil {
		return client.IgnoreNotFound(err)
	}
	replicas, template := min(1, *deployment.Spec.Replicas), deployment.Spec.Template
	err := h.Client.Get(ctx, key, pod)
	if err == nil && (replicas == 0 || desired.RevisionName(pod.Spec) != desired.RevisionName(template.Spec)) {
		err = h.Client.Delete(ctx, pod, client.GracePeriodSeconds(0))
	}
	if client.IgnoreNotFound(err) != nil {
		return err
	}
	ready, err := h.run(ctx, key.Name, replicas, template)
	if err != nil || deployment.Status.Replicas == replicas && deployment.Status.ReadyReplicas == ready {
		return err
	}
	deployment.Status = appsv1.DeploymentStatus{
		ObservedGeneration: deployment.Generation, Replicas: replicas, ReadyReplicas: ready, AvailableReplicas: ready,
		UpdatedReplicas: replicas,
	}
	return h.Client.Status().Update(ctx, deployment)
}

// runStatefulSets creates the pod and PVCs of each etcd StatefulSet.
func (h Host) runStatefulSets(ctx context.Context) error {
	sets := &appsv1.StatefulSetList{}
	if err := h.Client.List(ctx, sets, client.InNamespace(h.Names.Namespace),
		client.MatchingLabels(h.Names.Selector(desired.RoleEtcd))); err != nil {
		return fmt.Errorf("listing StatefulSets: %w", err)
	}
	for i := range sets.Items {
		if err := h.runStatefulSet(ctx, &sets.Items[i]); err != nil {
			return err
		}
	}
	return nil
}

func (h Host) runStatefulSet(ctx context.Context, set *appsv1.StatefulSet) error {
	pod, replicas, template := set.Name+"-0", *set.Spec.Replicas, set.Spec.Template.DeepCopy()
	for i := range set.Spec.VolumeClaimTemplates {
		claim := set.Spec.VolumeClaimTemplates[i].DeepCopy()
		volume := corev1.Volume{Name: claim.Name}
		claim.Namespace, claim.Name = set.Namespace, claim.Name+"-"+pod
		if replicas > set.Status.Replicas {
			if err := h.Client.Create(ctx, claim); err != nil && !apierrors.IsAlreadyExists(err) {
				return fmt.Errorf("creating PVC %s: %w", claim.Name, err)
			}
		}
		volume.PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name}
		template.Spec.Volumes = append(template.Spec.Volumes, volume)
	}
	ready, err := h.run(ctx, pod, replicas, *template)
	if err != nil || set.Status.Replicas == replicas && set.Status.ReadyReplicas == ready &&
		set.Status.ObservedGeneration == set.Generation {
		return err
	}
	set.Status = appsv1.StatefulSetStatus{
		ObservedGeneration: set.Generation, Replicas: replicas, ReadyReplicas: ready, AvailableReplicas: ready,
		UpdatedReplicas: replicas,
	}
	return h.Client.Status().Update(ctx, set)
}

// run creates or deletes a pod and returns the number of ready pods, 0 or 1.
func (h Host) run(ctx context.Context, name string, replicas int32, template corev1.PodTemplateSpec) (int32, error) {
	pod := &corev1.Pod{}
	err := h.Client.Get(ctx, client.ObjectKey{Namespace: h.Names.Namespace, Name: name}, pod)
	switch {
	case replicas == 0 && err == nil:
		return 0, h.Client.Delete(ctx, pod, client.GracePeriodSeconds(0))
	case replicas == 0:
		return 0, client.IgnoreNotFound(err)
	case apierrors.IsNotFound(err):
		pod.Namespace, pod.Name, pod.Labels, pod.Spec = h.Names.Namespace, name, template.Labels, template.Spec
		pod.Annotations = template.Annotations
		err = h.Client.Create(ctx, pod)
	}
	if err != nil {
		return 0, err
	}
	status, ready := corev1.ConditionTrue, int32(1)
	if h.CanStart != nil && !h.CanStart(pod) {
		status, ready = corev1.ConditionFalse, 0
	}
	if len(pod.Status.Conditions) > 0 && pod.Status.Conditions[0].Status == status {
		return ready, nil
	}
	pod.Status = corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: status}}}
	if ready == 0 && pod.Labels[contract.RoleLabel] == string(desired.RoleEtcd) {
		pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{
			Name: desired.ContainerCheckData, State: corev1.ContainerState{
				Terminated: &corev1.ContainerStateTerminated{ExitCode: etcd.ExitCodeNoData},
			},
		}}
	}
	return ready, h.Client.Status().Update(ctx, pod)
}
