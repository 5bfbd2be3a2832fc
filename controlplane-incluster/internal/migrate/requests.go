// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/planner"
)

// reference returns an object that can receive a response, so that no request modifies the plan.
func reference(object planner.Object) planner.Object {
	return planner.KindOf(object).New(object.GetNamespace(), object.GetName())
}

func (m *Migration) get(ctx context.Context, object planner.Object) (planner.Object, error) {
	live := reference(object)
	return live, m.Client.Get(ctx, client.ObjectKeyFromObject(object), live)
}

// list skips the kinds that are not installed.
func (m *Migration) list(
	ctx context.Context,
	kinds []planner.Kind,
	options ...client.ListOption,
) (planner.Objects, error) {
	var objects planner.Objects
	for _, kind := range kinds {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind.GVK())
		if err := m.Client.List(ctx, list, options...); err != nil && !meta.IsNoMatchError(err) {
			return nil, fmt.Errorf("listing %s: %w", kind, err)
		}
		for i := range list.Items {
			objects = append(objects, &list.Items[i])
		}
	}
	return objects, nil
}

// patch returns an operation that sends a merge patch. It ignores an object that does not exist.
func (m *Migration) patch(text string) operation {
	return func(ctx context.Context, object planner.Object) error {
		patch := client.RawPatch(types.MergePatchType, []byte(text))
		return client.IgnoreNotFound(m.Client.Patch(ctx, reference(object), patch))
	}
}

// change writes changes. Other controllers also write the built-in kinds and Machines, so those are patched.
func (m *Migration) change(ctx context.Context, changes []planner.Change) error {
	for _, c := range changes {
		difference, err := client.MergeFrom(c.Before).Data(c.After)
		if err != nil {
			return err
		}
		do := m.patch(string(difference))
		if planner.IsUpstreamKind(c.After) {
			do = m.replace
		}
		if string(difference) == "{}" && !planner.IsUpstreamKind(c.After) {
			continue
		}
		if err := m.each(ctx, planner.Objects{c.After}, do); err != nil {
			return err
		}
	}
	return nil
}

// replace overwrites an existing object.
func (m *Migration) replace(ctx context.Context, object planner.Object) error {
	live, err := m.get(ctx, object)
	if err != nil {
		return err
	}
	next := object.DeepCopy()
	next.SetUID(live.GetUID())
	next.SetResourceVersion(live.GetResourceVersion())
	if !planner.IsUpstreamKind(object) {
		return m.Client.Update(ctx, next)
	}
	// Server-side apply fails if a field manager has a version that is no longer served.
	managers := live.GetManagedFields()
	for i := range managers {
		managers[i].APIVersion = live.GetAPIVersion()
	}
	next.SetManagedFields(managers)
	if err := m.Client.Update(ctx, next, client.FieldValidation(metav1.FieldValidationStrict)); err != nil {
		return err
	}
	if !reflect.DeepEqual(next.Object["status"], object.Object["status"]) {
		return errors.New("the API server still uses the previous CRD")
	}
	return nil
}

// put overwrites or creates an object.
func (m *Migration) put(ctx context.Context, object planner.Object) error {
	err := m.replace(ctx, object)
	if apierrors.IsNotFound(err) {
		return m.Client.Create(ctx, asNew(object))
	}
	return err
}

func asNew(object planner.Object) planner.Object {
	fresh := object.DeepCopy()
	fresh.SetUID("")
	fresh.SetResourceVersion("")
	delete(fresh.Object, "status")
	return fresh
}

// create creates an object, unless an earlier run has created it.
func (m *Migration) create(ctx context.Context, object client.Object) error {
	err := m.Client.Create(ctx, object, client.FieldValidation(metav1.FieldValidationStrict))
	if !apierrors.IsAlreadyExists(err) {
		return err
	}
	object.SetLabels(nil)
	if err := m.Client.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
		return err
	}
	if !createdByMigration(object) {
		return permanentError{fmt.Errorf("%w, and the migration needs its name; rename it", err)}
	}
	return nil
}

func createdByMigration(object client.Object) bool {
	return object.GetLabels()[planner.CreatedByLabel] == planner.Command
}

func (m *Migration) remove(ctx context.Context, object planner.Object) error {
	background := client.PropagationPolicy(metav1.DeletePropagationBackground)
	if err := m.Client.Delete(ctx, reference(object), background); !meta.IsNoMatchError(err) {
		return client.IgnoreNotFound(err)
	}
	return nil
}

// removeCreated deletes an object only if a migration has created it.
func (m *Migration) removeCreated(ctx context.Context, object planner.Object) error {
	live, err := m.get(ctx, object)
	if err != nil || !createdByMigration(live) {
		return client.IgnoreNotFound(err)
	}
	if err := m.remove(ctx, object); err != nil {
		return err
	}
	return m.removeFinalizers(ctx, object)
}

// removeFinalizers removes the finalizers of the stopped providers and of a paused Cluster.
func (m *Migration) removeFinalizers(ctx context.Context, object planner.Object) error {
	live, err := m.get(ctx, object)
	if err != nil {
		return client.IgnoreNotFound(err)
	}
	others := slices.DeleteFunc(live.GetFinalizers(), func(finalizer string) bool {
		return strings.Contains(finalizer, "k0smotron") || finalizer == clusterv1.ClusterFinalizer
	})
	if len(others) == len(live.GetFinalizers()) {
		return nil
	}
	live.SetFinalizers(others)
	return m.Client.Update(ctx, live)
}

func (m *Migration) checkDeleted(ctx context.Context, object planner.Object) error {
	if _, err := m.get(ctx, object); err != nil {
		return client.IgnoreNotFound(err)
	}
	return errors.New("it still exists")
}

// pods returns the pods of a Deployment or StatefulSet that may still run.
func (m *Migration) pods(ctx context.Context, workload planner.Object) ([]corev1.Pod, error) {
	selector, _, _ := unstructured.NestedStringMap(workload.Object, "spec", "selector", "matchLabels")
	pods := &corev1.PodList{}
	err := m.Client.List(ctx, pods, client.InNamespace(workload.GetNamespace()), client.MatchingLabels(selector))
	return slices.DeleteFunc(pods.Items, func(pod corev1.Pod) bool {
		return pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded ||
			!strings.HasPrefix(pod.Name, workload.GetName()[:min(len(workload.GetName()), generatedPrefixLimit)])
	}), err
}

// generatedPrefixLimit is the length to which the API server truncates the prefix of a generated name.
const generatedPrefixLimit = 58

// checkStopped returns an error while a workload has pods, other than those of upstream's SSH provider.
func (m *Migration) checkStopped(ctx context.Context, workload planner.Object) error {
	pods, err := m.pods(ctx, workload)
	for _, pod := range pods {
		if !slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool {
			return slices.Contains(c.Args, planner.InfrastructureOnly)
		}) {
			return fmt.Errorf("pod %s has not stopped", pod.Name)
		}
	}
	return err
}

// checkReady returns an error until a Deployment or StatefulSet has reached its spec.
func (m *Migration) checkReady(ctx context.Context, workload planner.Object) error {
	live, err := m.get(ctx, workload)
	if err != nil {
		return err
	}
	ready, replicas := planner.Number(live, "status", "readyReplicas"), planner.Number(live, "spec", "replicas")
	if planner.Number(live, "status", "observedGeneration") != live.GetGeneration() || ready != replicas ||
		planner.Number(live, "status", "replicas") != replicas {
		return fmt.Errorf("%d pods are ready instead of %d", ready, replicas)
	}
	return nil
}
