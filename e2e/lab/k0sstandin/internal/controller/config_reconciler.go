// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/k0smotron/k0smotron/e2e/lab/k0sstandin/internal/clusterconfig"
	"github.com/k0smotron/k0smotron/e2e/lab/k0sstandin/internal/pki"
	"github.com/k0smotron/k0smotron/e2e/lab/k0sstandin/internal/process"
)

var configResource = schema.GroupVersionResource{
	Group:    "k0s.k0sproject.io",
	Version:  "v1beta1",
	Resource: "clusterconfigs",
}

// configReconciler applies the cluster-wide configuration.
type configReconciler struct {
	*Controller
	*applier
	isLeader func() bool
	running  map[string]*process.Process
	args     map[string][]string
}

// runConfigReconciler applies a static configuration once. With dynamic configuration, it applies every change to the
// ClusterConfig kube-system/k0s.
func (c *Controller) runConfigReconciler(ctx, processCtx context.Context, isLeader func() bool) error {
	applier, err := c.newApplier()
	if err != nil {
		return err
	}
	r := &configReconciler{
		Controller: c, applier: applier, isLeader: isLeader,
		running: map[string]*process.Process{}, args: map[string][]string{},
	}
	if !c.DynamicConfig {
		reconcile := func() error { return r.reconcile(ctx, processCtx, c.Config.Spec) }
		r.retry(ctx, reconcile)
		for ctx.Err() == nil && !isLeader() {
			r.pause(ctx)
		}
		r.retry(ctx, reconcile) // Only the leader applies the add-ons.
		return nil
	}
	r.retry(ctx, func() error { return r.ensureConfigObject(ctx) })
	for ctx.Err() == nil {
		if err := r.watchConfig(ctx, processCtx); err != nil && ctx.Err() == nil {
			c.Log.Warn("Failed to watch or reconcile ClusterConfig", "error", err)
			r.pause(ctx)
		}
	}
	return nil
}

func (r *configReconciler) retry(ctx context.Context, work func() error) {
	for ctx.Err() == nil {
		err := work()
		if err == nil {
			return
		}
		r.Log.Warn("Retrying after error", "error", err)
		r.pause(ctx)
	}
}

func (*configReconciler) pause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(time.Second):
	}
}

// ensureConfigObject creates the ClusterConfig from the file. It never overwrites an existing object.
func (r *configReconciler) ensureConfigObject(ctx context.Context) error {
	if r.isLeader() {
		if err := r.apply(ctx, []*unstructured.Unstructured{clusterConfigCRD()}); err != nil {
			return err
		}
	}
	objects := r.applier.client.Resource(configResource).Namespace(clusterconfig.Namespace)
	_, err := objects.Get(ctx, clusterconfig.Name, metav1.GetOptions{})
	if !apierrors.IsNotFound(err) || !r.isLeader() {
		return err
	}
	spec := r.Config.ClusterWide()
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&spec)
	if err != nil {
		return fmt.Errorf("encoding cluster configuration: %w", err)
	}
	object := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": clusterconfig.APIVersion, "kind": clusterconfig.Kind, "spec": content,
		"metadata": map[string]any{"name": clusterconfig.Name, "namespace": clusterconfig.Namespace},
	}}
	_, err = objects.Create(ctx, object, metav1.CreateOptions{FieldManager: "k0s"})
	return err
}

func (r *configReconciler) watchConfig(ctx, processCtx context.Context) error {
	changes, err := r.applier.client.Resource(configResource).
		Namespace(clusterconfig.Namespace).
		Watch(ctx, metav1.ListOptions{
			FieldSelector: fields.OneTermEqualSelector("metadata.name", clusterconfig.Name).String(),
		})
	if err != nil {
		return fmt.Errorf("watching: %w", err)
	}
	defer changes.Stop()
	for change := range changes.ResultChan() {
		object, ok := change.Object.(*unstructured.Unstructured)
		if !ok || change.Type == watch.Deleted {
			continue
		}
		err := r.reconcileObject(ctx, processCtx, object)
		r.report(ctx, object, err)
		if err != nil {
			return fmt.Errorf("reconciling: %w", err)
		}
	}
	return nil
}

func (r *configReconciler) reconcileObject(ctx, processCtx context.Context, object *unstructured.Unstructured) error {
	spec, err := r.Config.Spec.WithClusterWide(object.Object["spec"])
	if err != nil {
		return err
	}
	return r.reconcile(ctx, processCtx, spec)
}

func (r *configReconciler) reconcile(ctx, processCtx context.Context, spec clusterconfig.Spec) error {
	values, err := valuesOf(spec)
	if err != nil {
		return err
	}
	err = errors.Join(
		r.restart(
			processCtx,
			"kube-scheduler",
			pki.UID(pki.UserScheduler),
			r.schedulerFlags(spec).args(spec.Scheduler.RawArgs...),
		),
		r.restart(
			processCtx,
			"kube-controller-manager",
			pki.UID(pki.UserAPIServer),
			r.controllerManagerFlags(spec).args(spec.ControllerManager.RawArgs...),
		),
	)
	if err != nil || !r.isLeader() {
		return err
	}
	for _, addon := range r.addons(spec) {
		objects, err := render(addon.name, values)
		if err != nil {
			return err
		}
		write := r.apply
		if !addon.enabled {
			write = r.remove
		}
		if err := write(ctx, objects); err != nil {
			return err
		}
	}
	return r.publishProfiles(ctx, spec, values)
}

// publishProfiles applies the worker profile ConfigMaps. Like k0s, it first waits for the API server's Endpoints.
func (r *configReconciler) publishProfiles(ctx context.Context, spec clusterconfig.Spec, v values) error {
	var servers []string
	err := process.WaitFor(ctx, readyTimeout, func(ctx context.Context) error {
		endpoints, err := r.Controller.client.CoreV1().
			Endpoints(metav1.NamespaceDefault).
			Get(ctx, "kubernetes", metav1.GetOptions{})
		if err != nil {
			return fmt.Errorf("reading endpoints of the API server: %w", err)
		}
		for _, subset := range endpoints.Subsets {
			for _, address := range subset.Addresses {
				servers = append(servers, net.JoinHostPort(address.IP, strconv.Itoa(int(subset.Ports[0].Port))))
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	profiles, err := r.profileObjects(spec, servers)
	if err != nil {
		return err
	}
	rbac, err := render("worker-config", v)
	if err != nil {
		return err
	}
	return r.apply(ctx, append(rbac, profiles...))
}

// restart starts or restarts a component, unless it is disabled or already running with args.
func (r *configReconciler) restart(ctx context.Context, name string, uid int, args []string) error {
	if !r.enabled(name) || slices.Equal(r.args[name], args) {
		return nil
	}
	if old := r.running[name]; old != nil {
		r.processes.Stop(old)
	}
	program, err := r.Controller.start(ctx, name, uid, args)
	if err != nil {
		return err
	}
	r.running[name], r.args[name] = program, args
	return nil
}
