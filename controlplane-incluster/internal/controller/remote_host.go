// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcdclient"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remote"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remotehost"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// This file redirects a reconcile to a remote host. The permissions for the host are in config/remote-host/role.yaml.

// hostRetryInterval applies while a host cannot be used. A new connection triggers a reconcile sooner.
const hostRetryInterval = 30 * time.Second

// errHostUnavailable means that the status does not describe the current generation, because the host cannot be used.
var errHostUnavailable = errors.New("the host cluster cannot be used")

// WatchedOnHost returns the kinds that are cached for a remote host.
func WatchedOnHost() []client.Object {
	kinds := []client.Object{&corev1.ConfigMap{}}
	for _, kind := range childKinds() {
		if kind.tracking != untracked {
			kinds = append(kinds, kind.object)
		}
	}
	return kinds
}

// hostKinds returns the kinds that are read and written on a remote host instead of the management cluster.
func hostKinds() []string {
	kinds := []string{"Event", "Node", "PersistentVolume"}
	for _, kind := range childKinds() {
		if !kind.management {
			kinds = append(kinds,
				cmp.Or(kind.object.GetObjectKind().GroupVersionKind().Kind, reflect.TypeOf(kind.object).Elem().Name()))
		}
	}
	return kinds
}

// hostClients provides access to the remote host of one control plane.
type hostClients struct {
	*remote.Host

	router remote.Router
}

// Tail implements [LogReader].
func (h *hostClients) Tail(ctx context.Context, pod client.ObjectKey, container string) (string, error) {
	return h.Log(ctx, pod, container, tailLines)
}

// WatchNodes implements [NodeWatcher]. The Nodes of a host are read without a cache.
func (*hostClients) WatchNodes() error { return nil }

// has reports whether an object belongs to the remote host. h may be nil.
func (h *hostClients) has(object client.Object) bool { return h != nil && h.router.OnHost(object) }

// etcdDialer returns a Dialer that forwards through the host's API server, or nil if h is nil.
func (h *hostClients) etcdDialer(s *state.State) etcdclient.Dialer {
	if h == nil {
		return nil
	}
	pods := map[string]client.ObjectKey{}
	for i := range s.Etcd.Pods {
		pods[s.Etcd.Pods[i].Status.PodIP] = named(s, s.Etcd.Pods[i].Name)
	}
	return func(ctx context.Context, _, address string) (net.Conn, error) {
		ip, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		return h.DialPod(ctx, pods[ip], port)
	}
}

// scope is a complete copy of the Reconciler for one reconcile or preview, which uses no other Reconciler. Only a scope
// can be redirected to a remote host.
type scope struct{ Reconciler }

func (r *Reconciler) newScope() *scope { return &scope{*r} }

// useHost sends all further requests for the kinds in hostKinds to the host.
func (r *scope) useHost(host *remote.Host) {
	route := func(management client.Reader, target client.Client) remote.Router {
		return remote.Router{Client: r.Management, Reader: management, Host: target, Kinds: hostKinds()}
	}
	r.host = &hostClients{Host: host, router: route(r.Management, host.Cached)}
	r.Client, r.Live = route(r.Client, host.Cached), route(r.Live, host.Live)
	r.Applier, r.Logs, r.Nodes = r.Applier.WithClient(r.host.router), r.host, r.host
}

// limitWorkers calls reconcile. For a remote control plane, it sets a deadline, or requeues if too many workers are
// occupied by remote hosts.
func (r *Reconciler) limitWorkers(
	ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane,
	reconcile func(context.Context, *controlplanev1.K0smotronControlPlane) (ctrl.Result, error),
) (ctrl.Result, error) {
	if !controlPlane.Spec.RemoteHostCluster.IsSet() {
		return reconcile(ctx, controlPlane)
	}
	release := r.Hosts.Acquire(controlPlane.Namespace)
	if release == nil {
		return ctrl.Result{RequeueAfter: wait.Jitter(time.Second/2, 1)}, nil
	}
	defer release()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return reconcile(ctx, controlPlane)
}

func (e *executor) executeOnHost(ctx context.Context, action plan.Action) error {
	onHost := *e
	onHost.writer = e.Applier.WithClient(e.host.Cached).WithObserver(e.onChange)
	onHost.action, onHost.kinds = action, []childKind{{object: &corev1.Secret{}}, {object: &corev1.ConfigMap{}}}
	var err error
	switch typed := action.(type) {
	case plan.CreateHostOwner:
		err = createHostOwner(ctx, onHost.writer, typed.Owner)
	case plan.AdoptHostOwner:
		adopted := typed.Live.DeepCopy()
		adopted.Data = typed.Owner.Data
		err = onHost.writer.PatchData(ctx, typed.Live, adopted)
		onHost.changed = adopted.ResourceVersion != typed.Live.ResourceVersion
	case plan.SetClusterOwner:
		err = onHost.writer.Disown(ctx, e.state.Host.Owner, e.writable(typed.Object))
	default:
		err = onHost.executeAction(ctx)
	}
	e.changed = e.changed || onHost.changed
	return err
}

// createHostOwner also creates the namespace if it is missing and the kubeconfig permits it.
func createHostOwner(ctx context.Context, writer *apply.Applier, owner *corev1.ConfigMap) error {
	if err := writer.Create(ctx, nil, owner); !apierrors.IsNotFound(err) {
		return err
	}
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: owner.Namespace}}
	if err := writer.Create(ctx, nil, namespace); err != nil {
		return fmt.Errorf("namespace %s does not exist; create it: %w", owner.Namespace, err)
	}
	return writer.Create(ctx, nil, owner)
}

// cleanUpHost deletes the objects of a Cluster that was deleted without a control plane. It ignores an access Secret
// that was copied or moved, because the cluster is then still running.
func (r *Reconciler) cleanUpHost(ctx context.Context, access *corev1.Secret) error {
	skip := slices.ContainsFunc([]string{controlplanev1.AbandonHostAnnotation, contract.DeleteForMoveAnnotation},
		func(key string) bool { return metav1.HasAnnotation(access.ObjectMeta, key) })
	if skip {
		return nil
	}
	recorded, err := remotehost.ReadRecord(access)
	if err != nil || recorded.SecretUID != string(access.UID) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, workload.DefaultTimeout)
	defer cancel()
	host, err := r.Hosts.Connect(access.Data[kubeconfig.SecretKey])
	if err != nil {
		return err
	}
	defer host.Close()
	owner, err := find[corev1.ConfigMap](ctx, client.ObjectKeyFromObject(access), host.Live)
	if owner == nil || owner.Data[state.KeyHostCluster] != recorded.ClusterUID {
		return err
	}
	writer := r.Applier.WithClient(host.Live).WithObserver(r.Events.Observer(access, "its Cluster was deleted"))
	selector := desired.Names{Cluster: access.Labels[clusterv1.ClusterNameLabel]}.Selector(desired.RoleEtcd)
	claims := &corev1.PersistentVolumeClaimList{}
	err = host.Live.List(ctx, claims, client.InNamespace(access.Namespace), client.MatchingLabels(selector))
	for i := range claims.Items {
		err = cmp.Or(err, writer.RemoveFinalizer(ctx, &claims.Items[i], contract.DataFinalizer))
		if err == nil && recorded.DeleteVolumes {
			err = writer.Delete(ctx, &claims.Items[i])
		}
	}
	if err != nil {
		return err
	}
	return errors.Join(writer.RemoveFinalizer(ctx, owner, contract.DataFinalizer), writer.Delete(ctx, owner))
}
