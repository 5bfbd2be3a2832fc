// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	k0smotronv1 "github.com/k0smotron/k0smotron/bootstrap/api/k0smotron/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/decide"
	"github.com/k0smotron/k0smotron/bootstrap/internal/desired"
	"github.com/k0smotron/k0smotron/bootstrap/internal/report"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// TokenRequestReconciler reconciles JoinTokenRequests.
type TokenRequestReconciler struct {
	// Client and Live read the management cluster, with and without a cache.
	Client, Live client.Reader
	// Applier writes to the management cluster.
	Applier *apply.Applier
	// Recorder records Events on requests.
	Recorder *events.Recorder
	// Workload provides clients for workload clusters.
	Workload workload.Clusters
	// FieldOwner is the field owner for writes to workload clusters.
	FieldOwner string
	// Clock provides the current time.
	Clock clock.PassiveClock
	// Random is the source of tokens: crypto/rand.Reader.
	Random io.Reader
	// WatchFilter limits the controller to requests with this value of the label cluster.x-k8s.io/watch-filter.
	WatchFilter string
}

// requestScope contains the state, the decision and the workload cluster client of one reconcile.
type requestScope struct {
	*state.TokenRequest

	action   decide.RequestAction
	blocker  error
	workload client.Client
}

// The OwnerReferencesPermissionEnforcement admission plugin requires the delete verb to add an owner to a request.
//
// +kubebuilder:rbac:groups=k0smotron.io,resources=jointokenrequests,verbs=get;list;watch;patch;delete
// +kubebuilder:rbac:groups=k0smotron.io,resources=jointokenrequests/status,verbs=patch
// +kubebuilder:rbac:groups=k0smotron.io,resources=jointokenrequests/finalizers,verbs=update

// SetupWithManager registers the controller. It watches requests, their Secrets and Clusters, and workload connections.
func (r *TokenRequestReconciler) SetupWithManager(
	mgr ctrl.Manager, connections *workload.Cache, options controller.Options,
) error {
	finalizersChanged := predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		return !slices.Equal(e.ObjectOld.GetFinalizers(), e.ObjectNew.GetFinalizers())
	}}
	err := ctrl.NewControllerManagedBy(mgr).
		For(&k0smotronv1.JoinTokenRequest{}, builder.WithPredicates(predicate.Or(
			predicate.GenerationChangedPredicate{}, predicate.AnnotationChangedPredicate{}, metadataChanged(), finalizersChanged,
		))).
		WatchesRawSource(manager.Watch(mgr.GetCache(), &corev1.Secret{}, r.requestsOfSecret)).
		Watches(&clusterv1.Cluster{}, handler.EnqueueRequestsFromMapFunc(r.requestsOf),
			builder.WithPredicates(clusterChanged())).
		WatchesRawSource(connections.Source(r.requestsOf)).
		WithOptions(options).
		Complete(r)
	if err != nil {
		return fmt.Errorf("setting up the JoinTokenRequest controller: %w", err)
	}
	return nil
}

// requestsOfSecret maps a Secret by its name, because restored Secrets have no owner.
func (r *TokenRequestReconciler) requestsOfSecret(ctx context.Context, secret manager.Header) []ctrl.Request {
	key := client.ObjectKey{Namespace: secret.GetNamespace(), Name: secret.GetName()}
	requests := []ctrl.Request{{NamespacedName: key}}
	cluster := metav1.ObjectMeta{Namespace: secret.GetNamespace(), Name: secret.GetLabels()[clusterv1.ClusterNameLabel]}
	if secret.GetName() == contract.JoinInfoName(cluster.Name) {
		return append(requests, r.requestsOf(ctx, &clusterv1.Cluster{ObjectMeta: cluster})...)
	}
	return requests
}

func (r *TokenRequestReconciler) requestsOf(ctx context.Context, cluster client.Object) []ctrl.Request {
	list := &k0smotronv1.JoinTokenRequestList{}
	if err := r.Client.List(ctx, list, client.InNamespace(cluster.GetNamespace())); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to list JoinTokenRequests", "namespace", cluster.GetNamespace())
	}
	var requests []ctrl.Request
	for i := range list.Items {
		if item := &list.Items[i]; item.Spec.ClusterName == cluster.GetName() {
			requests = append(requests, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(item)})
		}
	}
	return requests
}

// Reconcile performs the next step for one JoinTokenRequest.
func (r *TokenRequestReconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	object, err := getIfExists(ctx, r.Client, request.NamespacedName, &k0smotronv1.JoinTokenRequest{})
	if object == nil || !contract.IsWatched(object, r.WatchFilter) {
		return ctrl.Result{}, err
	}
	s := r.observeAndDecide(ctx, r.Client, object)
	if s.action != decide.KeepRequest && (s.action != decide.PublishToken || !s.HasSecret()) {
		// A stale cache could issue a second token or skip a revocation, and the cache omits unrelated Secrets.
		if object, err = getIfExists(ctx, r.Live, request.NamespacedName, &k0smotronv1.JoinTokenRequest{}); object == nil {
			return ctrl.Result{}, err
		}
		s = r.observeAndDecide(ctx, r.Live, object)
	}
	return reconciliation.Run(ctx, r.Applier, object, func(ctx context.Context) (time.Duration, error) {
		err := cmp.Or(r.apply(ctx, s), s.blocker)
		if !apierrors.IsConflict(err) {
			report.SetRequestStatus(s.TokenRequest, err)
		}
		after := decide.RequestRequeueAfter(s.TokenRequest)
		if wait, waiting := errors.AsType[*conditions.WaitError](err); waiting {
			return decide.Earliest(after, wait.After), nil
		}
		return after, err
	})
}

func (r *TokenRequestReconciler) observeAndDecide(
	ctx context.Context, reader client.Reader, request *k0smotronv1.JoinTokenRequest,
) requestScope {
	s := requestScope{TokenRequest: &state.TokenRequest{Request: request, Now: r.Clock.Now()}}
	cluster := client.ObjectKey{Namespace: request.Namespace, Name: request.Spec.ClusterName}
	s.Cluster = state.Observe(getIfExists(ctx, reader, cluster, &clusterv1.Cluster{}))
	s.Secret = state.Observe(getIfExists(ctx, reader, client.ObjectKeyFromObject(request), &corev1.Secret{}))
	if s.Cluster.Value != nil && s.PausedBy() == "" && (s.Deleting() || !s.Expired()) {
		s.JoinInfo = state.Observe(contract.GetJoinInfo(ctx, reader, s.Cluster.Value))
		s.workload, s.BootstrapSecret.Err = r.Workload.Live(ctx, cluster)
	}
	if id := s.Issuance().ID; id != "" && s.workload != nil {
		key := client.ObjectKey{Namespace: jointoken.Namespace, Name: jointoken.Token{ID: id}.SecretName()}
		s.BootstrapSecret = state.Observe(getIfExists(ctx, s.workload, key, &corev1.Secret{}))
	}
	s.action, s.blocker = decide.NextForRequest(s.TokenRequest)
	return s
}

func (r *TokenRequestReconciler) apply(ctx context.Context, s requestScope) error {
	if err := r.repairMetadata(ctx, s); err != nil {
		return err
	}
	switch s.action {
	case decide.KeepRequest:
	case decide.ReserveTokenID:
		token, err := jointoken.New(r.Random)
		if err != nil {
			return err
		}
		return r.record(ctx, s, state.Issuance{ID: token.ID})
	case decide.IssueToken:
		return r.issue(ctx, s)
	case decide.PublishToken:
		return r.publish(ctx, s)
	case decide.FinalizeRequest:
		return r.finalize(ctx, s)
	}
	return nil
}

// repairMetadata sets the metadata that a restore or `kubectl replace` removes. The owner references let clusterctl and
// the garbage collector move and delete the request and its Secret with the Cluster.
func (r *TokenRequestReconciler) repairMetadata(ctx context.Context, s requestScope) error {
	moved := metav1.HasAnnotation(s.Request.ObjectMeta, contract.DeleteForMoveAnnotation)
	if s.Cluster.Value == nil || !s.Cluster.Value.DeletionTimestamp.IsZero() || moved || s.Deleting() ||
		s.CheckRecords() != nil {
		return nil //nolint:nilerr // The Ready condition reports an unreadable record.
	}
	// A paused request also needs its finalizer, or deleting the request would leave the token valid.
	if issuance := s.Issuance(); issuance.ID != "" {
		if err := r.record(ctx, s, issuance); err != nil {
			return err
		}
	}
	if s.PausedBy() != "" {
		return nil
	}
	if err := r.Applier.AddOwner(ctx, s.Cluster.Value, s.Request); err != nil || !s.HasSecret() {
		return err
	}
	return r.Applier.Adopt(ctx, s.Request, s.Secret.Value)
}

func (r *TokenRequestReconciler) record(ctx context.Context, s requestScope, issuance state.Issuance) error {
	return r.Applier.Edit(ctx, s.Request, func() {
		controllerutil.AddFinalizer(s.Request, k0smotronv1.RevocationFinalizer)
		metav1.SetMetaDataAnnotation(&s.Request.ObjectMeta, contract.IssuanceAnnotation, s.Annotation(issuance))
	})
}

func (r *TokenRequestReconciler) issue(ctx context.Context, s requestScope) error {
	if s.BootstrapSecret.Value == nil {
		token, err := jointoken.New(r.Random)
		if err != nil {
			return err
		}
		secret, err := desired.BootstrapSecret(s.TokenRequest, token.Secret)
		if err != nil {
			return err
		}
		if err := apply.New(s.workload, r.FieldOwner).Create(ctx, nil, secret); err != nil {
			return fmt.Errorf("writing the token to the workload cluster: %w", err)
		}
		s.BootstrapSecret.Value = secret
	}
	active, id := s.ActiveToken(), s.Issuance().ID
	if active == nil {
		return fmt.Errorf("the workload cluster has another token with the ID %s; create another JoinTokenRequest", id)
	}
	if err := r.record(ctx, s, state.Issuance{ID: id, Expires: active.Expires}); err != nil {
		return err
	}
	r.Recorder.Normal(ctx, s.Request, eventJoinTokenActivated,
		fmt.Sprintf("Activated join token %s so that workers can join Cluster %s until %s",
			id, s.Request.Spec.ClusterName, active.Expires.UTC().Format(time.RFC3339)), "tokenID", id)
	return r.publish(ctx, s)
}

func (r *TokenRequestReconciler) publish(ctx context.Context, s requestScope) error {
	secret, err := desired.TokenSecret(s.TokenRequest, s.ActiveToken().Token)
	if err != nil {
		return err
	}
	if old := s.Secret.Value; s.HasSecret() && ptr.Deref(old.Immutable, false) &&
		!slices.Equal(old.Data[k0smotronv1.TokenKey], secret.Data[k0smotronv1.TokenKey]) {
		observer := r.Recorder.Observer(s.Request, "it is immutable and does not contain the join token")
		if err := r.Applier.WithObserver(observer).Delete(ctx, old); err != nil {
			return err
		}
	}
	applier := r.Applier.WithObserver(r.Recorder.Observer(s.Request, "contains join token "+s.Issuance().ID))
	if err := applier.Apply(ctx, s.Request, secret); err != nil {
		return err
	}
	s.Secret.Value = secret
	return nil
}

func (r *TokenRequestReconciler) finalize(ctx context.Context, s requestScope) error {
	const cause = "the JoinTokenRequest was deleted"
	id := s.Issuance().ID
	if s.OwnsBootstrapSecret() {
		err := apply.New(s.workload, r.FieldOwner).Delete(ctx, s.BootstrapSecret.Value)
		if err == nil {
			r.Recorder.Normal(ctx, s.Request, eventJoinTokenRevoked, "Revoked join token "+id+": "+cause, "tokenID", id)
		} else if s.MustRevoke() {
			return decide.RevocationPending(conditions.FromError(err).Message)
		}
	}
	// An orphaned Secret would pass the revoked token on to the next request with this name.
	if s.HasSecret() {
		if err := r.Applier.WithObserver(r.Recorder.Observer(s.Request, cause)).Delete(ctx, s.Secret.Value); err != nil {
			return err
		}
	}
	return r.Applier.RemoveFinalizer(ctx, s.Request, k0smotronv1.RevocationFinalizer)
}
