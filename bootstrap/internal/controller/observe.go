// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/controller/filesource"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// state is all that a pass knows. What was not looked at, because something before it is missing, is empty.
type state struct {
	wish

	now    time.Time
	object Config
	// joinTimeout is Reconciler.JoinTimeout.
	joinTimeout time.Duration

	owner   fact[owner]
	cluster fact[*clusterv1.Cluster]
	// secret has the name of the bootstrap data; nil when there is none.
	secret fact[*corev1.Secret]
	// token is the recorded join token; nil when there is none.
	token fact[*jointoken.Record]
	// workload is the connection to the workload cluster.
	workload fact[client.Client]
	// arrival is what the workload cluster knows of the machine.
	arrival fact[arrival]
	// settings are those of workers that the workload cluster has.
	settings fact[[]string]
	// join is how a worker joins.
	join fact[contract.JoinInfo]
	// document is the ClusterConfig of a controller, pairs are the certificates of its cluster.
	document fact[map[string]any]
	pairs    fact[map[pki.Purpose]pki.Pair]
	// others are the Machines of the cluster's other controllers, oldest first.
	others fact[[]clusterv1.Machine]
	// lock lets one machine create the cluster; nil while nobody holds it.
	lock fact[*corev1.ConfigMap]
	// holder is the Machine that the lock names; nil when it is gone.
	holder fact[*clusterv1.Machine]
	// inputs are what the spec refers to.
	inputs fact[bootstrapdata.Inputs]
}

// fact is what a read has found, or why it has not.
type fact[T any] struct {
	value T
	err   error
}

func know[T any](value T, err error) fact[T] { return fact[T]{value: value, err: err} }

// observe reads what matters for the config as it is: little for one that is done.
func (r *Reconciler) observe(ctx context.Context, from client.Reader, object Config) *state {
	s := &state{wish: wishOf(object), now: r.Clock.Now(), object: object, joinTimeout: r.JoinTimeout}
	if s.controller != nil {
		s.document = know(k0sconfig.Parse(s.controller.K0s.Raw))
	}
	s.secret = know(find(ctx, from, client.ObjectKeyFromObject(object), &corev1.Secret{}))
	s.owner = know(ownerOf(ctx, from, object))
	if s.owner.err != nil {
		return s
	}
	s.cluster = know(contract.GetCluster(ctx, from, s.clusterKey()))
	if s.cluster.err != nil || s.pausedBy() != "" {
		return s
	}
	s.token = know(r.findToken(ctx, from, object))
	if s.controller != nil {
		observeLock(ctx, from, s)
	}
	if s.token.value != nil || !s.isOver() || s.mayArrive() {
		s.workload = know(r.Workload.Client(ctx, s.clusterKey()))
	}
	if s.mayArrive() && s.workload.err == nil {
		s.workload.err = r.watchNodes(ctx, s.clusterKey())
	}
	if s.mayArrive() && s.workload.err == nil {
		s.arrival = know(r.observeArrival(ctx, s))
	}
	if !s.isOver() && prerequisite(s) == nil {
		r.observeInputs(ctx, from, s)
	}
	return s
}

func observeLock(ctx context.Context, from client.Reader, s *state) {
	key := client.ObjectKey{Namespace: s.object.GetNamespace(), Name: contract.InitLockName(s.owner.value.cluster)}
	s.lock = know(find(ctx, from, key, &corev1.ConfigMap{}))
	if lock := s.lock.value; lock != nil && lock.Data[contract.InitLockMachineKey] != "" {
		key.Name = lock.Data[contract.InitLockMachineKey]
		s.holder = know(find(ctx, from, key, &clusterv1.Machine{}))
	}
}

// observeInputs reads what bootstrap data is made of.
func (r *Reconciler) observeInputs(ctx context.Context, from client.Reader, s *state) {
	// Those of a MachinePool are compared with the data that it has.
	renders := s.owner.value.isPool() || !s.hasData()
	if s.worker != nil {
		s.join = know(contract.GetJoinInfo(ctx, from, s.cluster.value))
		if s.workload.err == nil && renders {
			s.settings = know(settingsOfWorkers(ctx, s.workload.value))
		}
	} else {
		store := pki.Store{Reader: from, Live: from, Writer: r.Applier, Issuer: pki.Issuer{Clock: r.Clock}}
		s.pairs = know(store.Existing(ctx, s.clusterKey(), purposes(s.document.value)...))
		if !s.isFirst() {
			s.others = know(otherControllers(ctx, from, s.owner.value))
		}
	}
	if renders {
		// The cache holds labelled Secrets only, and users do not label theirs.
		s.inputs = know(filesource.Resolve(ctx, r.Live, s.object.GetNamespace(), *s.install))
		r.observeDataSource(ctx, s)
	}
}

// observeDataSource reads the data source of kine, if it is in a Secret.
func (r *Reconciler) observeDataSource(ctx context.Context, s *state) {
	if s.inputs.err != nil || s.controller == nil || s.controller.KineDataSourceSecret.Name == "" {
		return
	}
	s.inputs.value.DataSource, s.inputs.err = filesource.Secret(ctx, r.Live, s.object.GetNamespace(),
		"spec.kineDataSourceSecret", s.controller.KineDataSourceSecret)
}

func (r *Reconciler) findToken(ctx context.Context, from client.Reader, object Config) (*jointoken.Record, error) {
	tokens := r.Tokens
	tokens.Reader = from
	record, found, err := tokens.Find(ctx, object)
	if err != nil || !found {
		return nil, err
	}
	return &record, nil
}

// find returns nil, and no error, when there is no such object.
func find[T client.Object](ctx context.Context, from client.Reader, key client.ObjectKey, object T) (T, error) {
	var none T
	err := from.Get(ctx, key, object)
	if apierrors.IsNotFound(err) {
		return none, nil
	}
	if err != nil {
		return none, fmt.Errorf("getting %T %s: %w", object, key.Name, err)
	}
	return object, nil
}

func purposes(document map[string]any) []pki.Purpose {
	if k0sconfig.ManagesEtcd(document) {
		return pki.Purposes()
	}
	return []pki.Purpose{pki.KubernetesCA, pki.FrontProxyCA, pki.ServiceAccount}
}

func (s *state) clusterKey() client.ObjectKey {
	return client.ObjectKey{Namespace: s.object.GetNamespace(), Name: s.owner.value.cluster}
}

// pausedBy says why nothing may be touched; empty while the config is served.
func (s *state) pausedBy() string {
	var causes []string
	if cluster := s.cluster.value; cluster != nil && cluster.Spec.Paused != nil && *cluster.Spec.Paused {
		causes = append(causes, "Cluster spec.paused is set to true")
	}
	if hasPaused(s.object) {
		causes = append(causes, "this object has the annotation "+clusterv1.PausedAnnotation)
	}
	return strings.Join(causes, ", ")
}

// isOver tells whether no machine will boot with the bootstrap data any more.
func (s *state) isOver() bool {
	return s.owner.value.joined || s.owner.value.Object != nil && !s.owner.value.GetDeletionTimestamp().IsZero()
}
