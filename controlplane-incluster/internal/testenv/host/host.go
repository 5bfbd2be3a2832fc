// SPDX-License-Identifier: Apache-2.0

// Package host stands in for what runs pods in a management cluster and is in no test environment: the load balancer, the
// controllers of Deployments and StatefulSets, and the kubelet.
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

// Host runs the pods of one control plane. Every pod is ready at once, unless Starts says otherwise.
type Host struct {
	// Client reads and writes the management cluster.
	Client client.Client
	// Names are those of the control plane.
	Names desired.Names
	// Address is what the load balancer gives.
	Address string
	// Starts tells whether a pod finds what it needs. One of etcd that does not has no data. Optional.
	CanStart func(pod *corev1.Pod) bool
}

// Turn lets everybody do what is to be done. It writes nothing when that is nothing.
func (h Host) Sync(ctx context.Context) error {
	return errors.Join(h.giveAddress(ctx), h.runDeployment(ctx), h.runStatefulSets(ctx))
}

func (h Host) giveAddress(ctx context.Context) error {
	service := &corev1.Service{}
	err := h.Client.Get(ctx, client.ObjectKey{Namespace: h.Names.Namespace, Name: h.Names.Service()}, service)
	if err != nil || len(service.Status.LoadBalancer.Ingress) > 0 {
		return client.IgnoreNotFound(err)
	}
	service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: h.Address}}
	return h.Client.Status().Update(ctx, service)
}

// runDeployment lets one pod run what the Deployment names, and no other.
func (h Host) runDeployment(ctx context.Context) error {
	deployment, pod := &appsv1.Deployment{}, &corev1.Pod{}
	key := client.ObjectKey{Namespace: h.Names.Namespace, Name: h.Names.Deployment()}
	if err := h.Client.Get(ctx, key, deployment); err != nil {
		return client.IgnoreNotFound(err)
	}
	wanted, template := min(1, *deployment.Spec.Replicas), deployment.Spec.Template
	err := h.Client.Get(ctx, key, pod)
	if err == nil && (wanted == 0 || desired.RevisionName(pod.Spec) != desired.RevisionName(template.Spec)) {
		err = h.Client.Delete(ctx, pod, client.GracePeriodSeconds(0))
	}
	if client.IgnoreNotFound(err) != nil {
		return err
	}
	ready, err := h.run(ctx, key.Name, wanted, template)
	if err != nil || deployment.Status.Replicas == wanted && deployment.Status.ReadyReplicas == ready {
		return err
	}
	deployment.Status = appsv1.DeploymentStatus{
		ObservedGeneration: deployment.Generation, Replicas: wanted, ReadyReplicas: ready, AvailableReplicas: ready,
		UpdatedReplicas: wanted,
	}
	return h.Client.Status().Update(ctx, deployment)
}

// runStatefulSets gives each its only pod, with its volumes.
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
	pod, wanted, template := set.Name+"-0", *set.Spec.Replicas, set.Spec.Template.DeepCopy()
	for i := range set.Spec.VolumeClaimTemplates {
		claim := set.Spec.VolumeClaimTemplates[i].DeepCopy()
		volume := corev1.Volume{Name: claim.Name}
		claim.Namespace, claim.Name = set.Namespace, claim.Name+"-"+pod
		if wanted > set.Status.Replicas {
			if err := h.Client.Create(ctx, claim); err != nil && !apierrors.IsAlreadyExists(err) {
				return fmt.Errorf("making volume %s: %w", claim.Name, err)
			}
		}
		volume.PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name}
		template.Spec.Volumes = append(template.Spec.Volumes, volume)
	}
	ready, err := h.run(ctx, pod, wanted, *template)
	if err != nil || set.Status.Replicas == wanted && set.Status.ReadyReplicas == ready &&
		set.Status.ObservedGeneration == set.Generation {
		return err
	}
	set.Status = appsv1.StatefulSetStatus{
		ObservedGeneration: set.Generation, Replicas: wanted, ReadyReplicas: ready, AvailableReplicas: ready,
		UpdatedReplicas: wanted,
	}
	return h.Client.Status().Update(ctx, set)
}

// run makes a pod or ends it, and tells how many are ready.
func (h Host) run(ctx context.Context, name string, wanted int32, template corev1.PodTemplateSpec) (int32, error) {
	pod := &corev1.Pod{}
	err := h.Client.Get(ctx, client.ObjectKey{Namespace: h.Names.Namespace, Name: name}, pod)
	switch {
	case wanted == 0 && err == nil:
		return 0, h.Client.Delete(ctx, pod, client.GracePeriodSeconds(0))
	case wanted == 0:
		return 0, client.IgnoreNotFound(err)
	case apierrors.IsNotFound(err):
		pod.Namespace, pod.Name, pod.Labels, pod.Spec = h.Names.Namespace, name, template.Labels, template.Spec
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
