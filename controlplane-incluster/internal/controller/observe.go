// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/datastore"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/endpoint"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/prober"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remote"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// observe reads the snapshot for one reconcile. It stops early if the control plane must not be reconciled.
func (r *scope) observe(
	ctx context.Context,
	controlPlane *controlplanev1.K0smotronControlPlane,
) (*state.State, error) {
	s := &state.State{Now: r.Clock.Now(), Provider: r.Provider, ControlPlane: controlPlane}
	capi := &clusterAdapter{cached: r.Client, live: r.Live}
	err := r.readOwner(ctx, s, capi)
	if err != nil || s.Cluster == nil || len(s.Cluster.PauseCauses) > 0 || s.Cluster.Successor != "" && !s.Deleting() {
		return s, err
	}
	key := client.ObjectKeyFromObject(controlPlane)
	err = r.readHost(ctx, s, func(kubeconfig []byte) (*remote.Host, error) {
		r.Hosts.Use(ctx, key, s.Cluster.Name, kubeconfig)
		return r.Hosts.Get(key)
	})
	if err != nil {
		return nil, err
	}
	if s.HostStatus() != state.HostReady {
		return s, r.readWithoutHost(ctx, s, capi)
	}
	if err := r.readChildren(ctx, s, capi); err != nil {
		return nil, err
	}
	if detectCopiedChildren(s); s.CopyOf != "" {
		return s, nil
	}
	// Failures of the remaining reads must not block the reconcile.
	capi.readInfrastructure(ctx, s)
	r.diagnoseStuckPods(ctx, s)
	r.readRestartTime(s)
	r.readProbe(ctx, s)
	r.readInventory(ctx, s, capi)
	return s, nil
}

// readOwner reads the Cluster, and the objects that are needed even if the control plane is not reconciled.
func (r *Reconciler) readOwner(ctx context.Context, s *state.State, capi *clusterAdapter) error {
	err := capi.readCluster(ctx, s)
	if err == nil && s.Cluster != nil {
		err = r.readCatalog(ctx, s)
	}
	if err == nil {
		err = r.readCopy(ctx, s)
	}
	return err
}

// readChildren reads the child objects and the objects that the spec references. A preview calls it with a proposed
// spec, so it must not record anything.
func (r *Reconciler) readChildren(ctx context.Context, s *state.State, capi *clusterAdapter) error {
	// Each function may depend on the results of the earlier ones.
	for _, read := range []func(context.Context, *state.State) error{
		capi.readWorkers, r.readIdentity, r.readRestoreRequests, r.readCertificates, r.readService, r.readDatastore,
		r.readK0s, r.readEncryption, r.readBackups,
		r.readSettings, r.readNetworkPolicies,
		r.readMonitoring,
		r.readDatabaseOwner, r.readAllVolumes, r.readHostCopies,
	} {
		if err := read(ctx, s); err != nil {
			return err
		}
	}
	r.readIngress(ctx, s)
	return s.CheckRecords()
}

func (r *Reconciler) readIdentity(ctx context.Context, s *state.State) (err error) {
	reader := r.Client
	if s.Deleting() {
		reader = r.Live // The deletion must not miss a Secret that was just created.
	}
	if s.IdentitySecret, err = findChild[corev1.Secret](ctx, s, s.Names().Identity(), reader, r.Live); err != nil {
		return err
	}
	s.Identity, err = desired.RecordedIdentity(s.ClusterMeta(), s.ControlPlane, s.IdentitySecret)
	return err
}

func (r *Reconciler) readCertificates(ctx context.Context, s *state.State) error {
	s.PairSecrets = map[pki.Purpose]*corev1.Secret{}
	for _, purpose := range pki.Purposes() {
		if purpose == pki.EtcdCA && !datastore.For(s).Requirements().ManagedEtcd {
			continue
		}
		// Fall back to the API server: user-provided Secrets are not cached, and a pair must never be generated twice.
		secret, err := find[corev1.Secret](ctx, named(s, purpose.SecretName(s.Cluster.Name)), r.Client, r.Live)
		if err != nil {
			return err
		}
		s.PairSecrets[purpose] = secret
	}
	secret, err := find[corev1.Secret](ctx, named(s, contract.KubeconfigName(s.Cluster.Name)), r.Client)
	if secret != nil {
		s.Kubeconfig = secret.Data[kubeconfig.SecretKey]
	}
	return err
}

func (r *Reconciler) readService(ctx context.Context, s *state.State) (err error) {
	if s.Service, err = findChild[corev1.Service](ctx, s, s.Names().Service(), r.Client); err != nil {
		return err
	}
	// Adding a load balancer port is too rare to justify caching Nodes.
	if len(endpoint.AddedLoadBalancerPorts(s.DesiredService(), s.Service)) > 0 {
		nodes := &metav1.PartialObjectMetadataList{}
		nodes.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NodeList"))
		if err := r.Live.List(ctx, nodes, client.HasLabels{"node-role.kubernetes.io/control-plane"}); err != nil {
			return fmt.Errorf("listing control plane nodes: %w", err)
		}
		s.ControlPlaneNodes = nodes.Items
	}
	if !usesNodeAddress(s.ControlPlane) {
		return nil
	}
	if err := r.Nodes.WatchNodes(); err != nil {
		return fmt.Errorf("watching nodes: %w", err)
	}
	nodes := &corev1.NodeList{}
	// A remote host can have more Nodes than the response size limit allows. That must not block maintenance.
	if err := r.Client.List(ctx, nodes); err != nil && (s.Host == nil || s.IsNew() && !s.Deleting()) {
		return fmt.Errorf("listing nodes: %w", err)
	}
	s.Nodes = nodes.Items
	return nil
}

func (r *Reconciler) readNetworkPolicies(ctx context.Context, s *state.State) error {
	if s.ControlPlane.Spec.Isolation.Mode != controlplanev1.IsolationNone {
		return nil
	}
	policies := &networkingv1.NetworkPolicyList{}
	err := listByRole(ctx, r.Client, s, desired.RoleIsolation, policies)
	s.NetworkPolicies = policies.Items
	return err
}

// readK0s falls back to the API server for missing objects, because a duplicate revision would cause a needless restart.
func (r *Reconciler) readK0s(ctx context.Context, s *state.State) (err error) {
	readers := []client.Reader{r.Client, r.Live}
	if s.IsMoveSource() {
		// A stale Deployment could match the snapshot of an earlier, canceled move.
		readers = readers[1:]
	}
	if s.K0s.Deployment, err = findChild[appsv1.Deployment](ctx, s, s.Names().Deployment(), readers...); err != nil {
		return err
	}
	pods, err := listPods(ctx, readers[0], s, desired.RoleControlPlane)
	if err != nil {
		return err
	}
	for _, pod := range pods {
		if pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded {
			s.K0s.LastTerminated = []corev1.Pod{pod}
		} else {
			s.K0s.Pods = append(s.K0s.Pods, pod)
		}
	}
	return r.readRevision(ctx, s)
}

func (r *Reconciler) readRevision(ctx context.Context, s *state.State) error {
	revisions := &corev1.SecretList{}
	err := listByRole(ctx, r.Client, s, desired.RoleRevision, revisions)
	if err != nil {
		return err
	}
	s.K0s.RevisionSecrets = revisions.Items
	var secret *corev1.Secret
	if deployment := s.K0s.Deployment; deployment != nil {
		name := desired.RevisionName(deployment.Spec.Template.Spec)
		// The Deployment must not be able to select the revision of another cluster, with that cluster's keys.
		secret, err = findChild[corev1.Secret](ctx, s, name, r.Client, r.Live)
	} else if len(revisions.Items) > 0 {
		secret = new(slices.MaxFunc(revisions.Items, func(a, b corev1.Secret) int {
			return a.CreationTimestamp.Compare(b.CreationTimestamp.Time)
		}))
	}
	if secret != nil {
		s.K0s.Revision, err = desired.ReadRevision(secret)
	}
	return err
}

// readProbe copies the latest probe result. It only contacts the workload cluster while a ClusterConfig is pending.
func (r *Reconciler) readProbe(ctx context.Context, s *state.State) {
	target := prober.TargetOf(s)
	target.DialEtcd = r.host.etcdDialer(s)
	if len(target.Kubeconfig) > 0 {
		s.Probe = r.Workloads.Latest(target)
	} else if len(target.Etcd) > 0 || s.Initialized() {
		s.Probe.Etcd = r.Workloads.Latest(target).Etcd
	}
	for _, entry := range slices.Backward(s.Probe.Etcd.Members) {
		memberFor(s, entry.PeerURL).Entry = &entry
	}
	if r.RecordQuorum != nil {
		r.RecordQuorum(target.ControlPlane, s.Quorum())
	}
	if !clusterconfig.Record.Get(s.ControlPlane).AwaitsStatus() || !s.Probe.OK() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if status, err := r.Workloads.ConfigStatus(ctx, target); err == nil {
		s.ConfigStatus = status
	}
}

// poll requests another reconcile for an input that has no watch.
func poll(s *state.State, after time.Duration) { s.PollAfter = state.Sooner(s.PollAfter, after) }

// named returns the key of an object in the control plane's namespace.
func named(s *state.State, name string) client.ObjectKey {
	return client.ObjectKey{Namespace: s.ControlPlane.Namespace, Name: name}
}

// find returns the object from the first reader that has it. It returns nil if none has it or on an error.
func find[T any, P interface {
	*T
	client.Object
}](ctx context.Context, key client.ObjectKey, readers ...client.Reader) (P, error) {
	for _, reader := range readers {
		object := P(new(T))
		if err := reader.Get(ctx, key, object); err == nil {
			return object, nil
		} else if !apierrors.IsNotFound(err) {
			return nil, fmt.Errorf("getting %s %s: %w", reflect.TypeFor[T]().Name(), key.Name, err)
		}
	}
	return nil, nil
}

func listByRole(
	ctx context.Context,
	reader client.Reader,
	s *state.State,
	role desired.Role,
	list client.ObjectList,
) error {
	selector := client.MatchingLabels(s.Names().Selector(role))
	if err := reader.List(ctx, list, client.InNamespace(s.ControlPlane.Namespace), selector); err != nil {
		return fmt.Errorf("listing %s objects: %w", role, err)
	}
	return nil
}

// listPods returns the pods of a role, oldest first.
func listPods(ctx context.Context, reader client.Reader, s *state.State, role desired.Role) ([]corev1.Pod, error) {
	pods := &corev1.PodList{}
	err := listByRole(ctx, reader, s, role, pods)
	slices.SortFunc(pods.Items, func(a, b corev1.Pod) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	return pods.Items, err
}
