// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// state is all that is known in a pass. What does not exist is nil or zero.
type state struct {
	now          time.Time
	controlPlane *controlplanev1.K0smotronControlPlane

	// cluster is the Cluster of the control plane; without one, awaited says why.
	cluster *clusterv1.Cluster
	awaited string
	// successor is another control plane that the Cluster refers to instead.
	successor string
	// paused are the reasons why nothing may be touched.
	paused []string
	// workers names the Machines that still need the API server of a control plane that is being deleted.
	workers workers

	// young is what is left of the Reconciler's StartTime; 0 when that is over, or the cluster is initialised.
	young time.Duration

	// hibernates tells that no pod shall run.
	hibernates bool

	// again is when to look again for what wakes nobody; 0 when nothing is awaited.
	again time.Duration

	// identity is what the cluster was initialised with.
	identity desired.Identity
	// pairs are the Secrets of the CAs and the ServiceAccount keys.
	pairs map[pki.Purpose]*corev1.Secret
	// dataSource is the Secret with the data source of kine.
	dataSource *corev1.Secret
	// databaseOf is another control plane in the same database; empty when there is none, and once the cluster is initialised.
	databaseOf string

	service *corev1.Service
	nodes   []corev1.Node
	// servers are the control plane Nodes of the management cluster; see readServers.
	servers []metav1.PartialObjectMetadata

	// external is the certificate for an etcd that runs elsewhere.
	external *corev1.Secret

	// seats are the places for members of etcd, by number.
	seats    []*seat
	etcdPods []corev1.Pod
	// restorePods bring snapshots into volumes.
	restorePods []corev1.Pod
	etcdServer  *corev1.Secret
	// etcdVolume is the volume of the claim, while a change of etcd may be tried.
	etcdVolume *corev1.PersistentVolume
	// etcdRefused is why the management cluster does not let the pod of etcd exist.
	etcdRefused string
	// canary tries a changed etcd; nil while none is wanted.
	canary     *appsv1.Deployment
	canaryPods []corev1.Pod

	// backup takes snapshots by a schedule; backups is what has come of the last ones, the newest last.
	backup     *batchv1.CronJob
	backups    []backupResult
	backupPods []corev1.Pod
	// awaitsBackupPod tells that the Job of a snapshot has none yet.
	awaitsBackupPod bool
	// restore is under way; nil when there is none.
	restore *restore
	// record is what a snapshot holds besides the data, when a new cluster has begun from it.
	record *snapshots.Record
	// recordProblem is why that could not be read.
	recordProblem error

	deployment *appsv1.Deployment
	pods       []corev1.Pod
	// ended is the last pod that has ended and that nobody deletes, as after an eviction; it may tell why there is no other.
	ended []corev1.Pod
	// revision is what the Deployment runs.
	revision *desired.Revision
	// revisions are the Secrets of all revisions that are kept.
	revisions []corev1.Secret
	// turn is when a renewal begins that waits for those of other control planes; zero when none waits.
	turn time.Time

	// infrastructure is that of the Cluster if it was handed to us, while nobody has said that it is provisioned.
	infrastructure *unstructured.Unstructured
	// infrastructureUnread means that it may be there, but could not be read.
	infrastructureUnread bool

	kubeconfig []byte
	// answer is what the API server said last, through the address that machines use.
	answer Answer
	// opinion is what k0s says about its configuration.
	opinion clusterconfig.Status
}

// lookAfter asks for another look, besides those that events start.
func (s *state) lookAfter(after time.Duration) {
	if after != 0 && (s.again == 0 || after < s.again) {
		s.again = after
	}
}

func (s *state) names() desired.Names {
	return desired.Names{Namespace: s.controlPlane.Namespace, Cluster: s.cluster.Name}
}

func (s *state) mark() string { return contract.ClusterHash(client.ObjectKeyFromObject(s.cluster)) }

// purposes are the pairs that the control plane needs. Only an etcd of this provider needs a CA.
func (s *state) purposes() []pki.Purpose {
	purposes := make([]pki.Purpose, 0, len(pki.Purposes()))
	for _, purpose := range pki.Purposes() {
		if purpose != pki.EtcdCA || s.ownsEtcd() {
			purposes = append(purposes, purpose)
		}
	}
	return purposes
}

// ownsEtcd tells that the data are in an etcd that this provider runs.
func (s *state) ownsEtcd() bool {
	kind := s.controlPlane.Spec.Storage.Type
	return kind == "" || kind == controlplanev1.StorageTypeEtcd
}

// inputs is the hash of what the revision that runs was rendered from; empty while none runs.
func (s *state) inputs() string {
	if s.deployment == nil {
		return ""
	}
	return s.deployment.Annotations[contract.InputsHashAnnotation]
}

func (s *state) readyPods() []string {
	var ready []string
	for i := range s.pods {
		if podReady(&s.pods[i]) {
			ready = append(ready, s.pods[i].Name)
		}
	}
	return ready
}

// access leads to the API server, once there is a kubeconfig and a pod is ready, and to etcd.
func (s *state) access() Access {
	access := Access{
		ControlPlane: client.ObjectKeyFromObject(s.controlPlane), Etcd: maintenanceAddresses(s.etcdPods),
		Elected: electedComponents(s.controlPlane.Spec.ControlPlaneSettings),
	}
	if ready := s.readyPods(); len(ready) > 0 {
		access.Kubeconfig, access.Paths = s.kubeconfig, slices.Concat(ready, desired.LoadBalancerHosts(s.service))
	}
	return access
}

// observe reads everything that a pass judges by.
func (r *Reconciler) observe(
	ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane,
) (*state, error) {
	s := &state{now: r.Clock.Now(), controlPlane: controlPlane}
	if err := r.findCluster(ctx, s); err != nil || s.cluster == nil {
		return s, err
	}
	s.paused = contract.PauseCauses(s.cluster, controlPlane)
	if len(s.paused) > 0 || s.successor != "" {
		return s, nil
	}
	err := r.readWorkers(ctx, s)
	if err != nil {
		return s, err
	}
	asked, err := r.isAsked(ctx, s)
	err = errors.Join(
		err,
		r.readCertificates(ctx, s),
		r.readEndpoint(ctx, s),
		r.readEtcd(ctx, s),
		r.readBackup(ctx, s),
		r.readK0s(ctx, s),
	)
	s.hibernates = !asked || s.leaves()
	if err == nil {
		r.readInfrastructure(ctx, s)
		r.readHanging(ctx, s)
		r.readTurn(s)
		err = r.askCluster(ctx, s)
	}
	return s, err
}

func (r *Reconciler) readCertificates(ctx context.Context, s *state) error {
	s.pairs = map[pki.Purpose]*corev1.Secret{}
	for _, purpose := range s.purposes() {
		// Users supply Secrets without the label by which the cache finds them, and a pair is never made twice.
		secret, err := found(ctx, s, purpose.SecretName(s.cluster.Name), &corev1.Secret{}, r.Client, r.Live)
		if err != nil {
			return err
		}
		s.pairs[purpose] = secret
	}
	access, err := found(ctx, s, contract.KubeconfigName(s.cluster.Name), &corev1.Secret{}, r.Client)
	if err == nil && access != nil {
		s.kubeconfig = access.Data[kubeconfig.SecretKey]
	}
	return err
}

func (r *Reconciler) readEndpoint(ctx context.Context, s *state) error {
	var err error
	if s.service, err = found(ctx, s, s.names().Service(), &corev1.Service{}, r.Client); err != nil {
		return err
	}
	if err := r.readServers(ctx, s); err != nil {
		return err
	}
	spec := s.controlPlane.Spec
	if spec.Service.Type != controlplanev1.ServiceTypeNodePort || spec.ExternalAddress != "" {
		return nil
	}
	if err := r.Nodes.WatchNodes(); err != nil {
		return fmt.Errorf("watching nodes: %w", err)
	}
	nodes := &corev1.NodeList{}
	if err := r.Client.List(ctx, nodes); err != nil {
		return fmt.Errorf("listing nodes: %w", err)
	}
	s.nodes = nodes.Items
	return nil
}

func (r *Reconciler) readEtcd(ctx context.Context, s *state) error {
	copied, err := found(ctx, s, s.names().Identity(), &corev1.Secret{}, r.Client)
	if err != nil {
		return err
	}
	if s.identity, err = desired.RecordedIdentity(s.mark(), s.controlPlane, copied); err != nil {
		return err
	}
	if age := s.now.Sub(s.controlPlane.CreationTimestamp.Time); age.Abs() < r.StartTime && s.identity.IsZero() {
		s.young = r.StartTime - age // Our clock may be behind that of the API server.
		s.lookAfter(s.young)
	}
	switch s.controlPlane.Spec.Storage.Type {
	case controlplanev1.StorageTypeKine:
		return r.readKine(ctx, s)
	case controlplanev1.StorageTypeExternal:
		return r.readExternal(ctx, s)
	case controlplanev1.StorageTypeEtcd:
	}
	if s.etcdServer, err = found(ctx, s, s.names().EtcdServer(), &corev1.Secret{}, r.Client); err != nil {
		return err
	}
	if s.canary, err = found(ctx, s, s.names().EtcdCanary(), &appsv1.Deployment{}, r.Client); err != nil {
		return err
	}
	if s.canary != nil {
		if s.canaryPods, err = podsOf(ctx, s, desired.RoleEtcdCanary, r.Client); err != nil {
			return err
		}
	}
	if err := r.readSeats(ctx, s); err != nil {
		return err
	}
	s.holdNewStart()
	return errors.Join(r.readEtcdVolume(ctx, s), r.readRestore(ctx, s))
}

// readEtcdVolume is only for trying a change of etcd.
func (r *Reconciler) readEtcdVolume(ctx context.Context, s *state) error {
	changes := s.canary != nil || s.controlPlane.Generation != s.controlPlane.Status.ObservedGeneration
	run := slices.DeleteFunc(slices.Clone(s.seats), func(one *seat) bool { return one.set == nil })
	if !changes || len(run) != 1 || run[0].claim == nil || run[0].claim.Spec.VolumeName == "" {
		return nil
	}
	name := run[0].claim.Spec.VolumeName
	volume := &corev1.PersistentVolume{}
	if err := r.Live.Get(ctx, client.ObjectKey{Name: name}, volume); err == nil {
		s.etcdVolume = volume
	} else if !apierrors.IsNotFound(err) {
		return fmt.Errorf("getting PersistentVolume %s: %w", name, err)
	}
	return nil
}

// readK0s asks the API server itself for what the cache does not have yet: a revision made twice is a restart too many. A young
// control plane has nothing to interrupt, and its passes wait for the cache. Before a move it asks the API server alone: an old
// Deployment that stood still would send an old snapshot along.
func (r *Reconciler) readK0s(ctx context.Context, s *state) error {
	var err error
	readers := []client.Reader{r.Client, r.Live}
	if s.leaves() {
		readers = readers[1:]
	} else if s.young > 0 {
		readers = readers[:1]
	}
	if s.deployment, err = found(ctx, s, s.names().Deployment(), &appsv1.Deployment{}, readers...); err != nil {
		return err
	}
	pods, err := podsOf(ctx, s, desired.RoleControlPlane, readers[0])
	if err != nil {
		return err
	}
	s.pods, s.ended = withoutEnded(pods)
	revisions := &corev1.SecretList{}
	if err := r.Client.List(ctx, revisions, client.InNamespace(s.controlPlane.Namespace),
		client.MatchingLabels(s.names().Selector(desired.RoleRevision)), client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("listing revisions: %w", err)
	}
	s.revisions = revisions.Items
	secret := newest(s.revisions)
	if s.deployment != nil {
		name := desired.RevisionName(s.deployment.Spec.Template.Spec)
		secret, err = found(ctx, s, name, &corev1.Secret{}, r.Client, r.Live)
	}
	if err == nil && secret != nil {
		s.revision, err = desired.ReadRevision(secret)
	}
	return err
}

// newest is the revision that a Deployment ran last, when somebody has deleted that.
func newest(revisions []corev1.Secret) *corev1.Secret {
	if len(revisions) == 0 {
		return nil
	}
	last := slices.MaxFunc(revisions, func(a, b corev1.Secret) int {
		return a.CreationTimestamp.Compare(b.CreationTimestamp.Time)
	})
	return &last
}

// askCluster takes what the hosted cluster has said last. It waits for nothing but k0s's verdict on a new configuration.
func (r *Reconciler) askCluster(ctx context.Context, s *state) error {
	access := s.access()
	if len(access.Kubeconfig) == 0 {
		if len(access.Etcd) > 0 || !s.identity.IsZero() {
			s.answer.Etcd = r.Hosted.Answer(access).Etcd
		}
		return nil
	}
	s.answer = r.Hosted.Answer(access)
	applied := s.controlPlane.Annotations[contract.AppliedConfigAnnotation]
	if applied == "" || strings.HasSuffix(applied, clusterconfig.MarkReconciled("")) || !s.answer.OK() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, questionTime)
	defer cancel()
	opinion, err := r.Hosted.Opinion(ctx, access)
	if err == nil {
		s.opinion = opinion
	}
	return nil // Without an answer there is no opinion; the next pass asks again.
}

func podsOf(ctx context.Context, s *state, role desired.Role, reader client.Reader) ([]corev1.Pod, error) {
	pods := &corev1.PodList{}
	err := reader.List(ctx, pods, client.InNamespace(s.controlPlane.Namespace),
		client.MatchingLabels(s.names().Selector(role)))
	if err != nil {
		return nil, fmt.Errorf("listing pods: %w", err)
	}
	return pods.Items, nil
}

// found reads an object from the first of the readers that has it; nil when none does.
func found[T client.Object](
	ctx context.Context, s *state, name string, object T, readers ...client.Reader,
) (T, error) {
	var none T
	for _, reader := range readers {
		err := reader.Get(ctx, client.ObjectKey{Namespace: s.controlPlane.Namespace, Name: name}, object)
		if err == nil {
			return object, nil
		}
		if !apierrors.IsNotFound(err) {
			return none, fmt.Errorf("getting %T %s: %w", object, name, err)
		}
	}
	return none, nil
}
