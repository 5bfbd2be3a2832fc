// SPDX-License-Identifier: Apache-2.0

// Package state defines the snapshot of a hosted control plane on which one reconcile is based, and the facts derived
// from it. Package controller fills in the snapshot. It is read-only from then on, including the objects it points to.
package state

import (
	"cmp"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/endpoint"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/rollback"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/health"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// State contains everything that one reconcile observed. Objects that do not exist are nil.
type State struct {
	// Now is the only time that decisions use.
	Now time.Time
	// Provider contains the image and environment that this manager adds to pods.
	Provider desired.Provider
	// PollAfter is the delay after which inputs without a watch must be read again, or 0.
	PollAfter time.Duration

	ControlPlane *controlplanev1.K0smotronControlPlane
	// Cluster is nil if the control plane has no Cluster. NoClusterMessage then explains why.
	Cluster          *Cluster
	NoClusterMessage string

	// Host is nil unless the pods run on a remote host.
	Host *Host

	// Identity is recorded at initialization, on the control plane and in IdentitySecret.
	Identity       desired.Identity
	IdentitySecret *corev1.Secret
	// CopyOf describes the original if the control plane or its children were copied from another namespace.
	CopyOf string
	// CopiedKubeconfig is the kubeconfig Secret if it belongs to another Cluster.
	CopiedKubeconfig *corev1.Secret
	// PairSecrets has an entry for every CA and key pair that the control plane requires.
	PairSecrets map[pki.Purpose]*corev1.Secret
	Kubeconfig  []byte
	// EncryptionSecret contains the keys that encrypt Secrets.
	EncryptionSecret *corev1.Secret

	Service *corev1.Service
	Ingress Ingress
	// NetworkPolicies is only read if spec.isolation.mode is None.
	NetworkPolicies []networkingv1.NetworkPolicy
	// Nodes is only read if the endpoint is the address of a Node.
	Nodes []corev1.Node
	// ControlPlaneNodes is only read if the Service is about to get a new load balancer port.
	ControlPlaneNodes []metav1.PartialObjectMetadata

	Settings   Settings
	Monitoring Monitoring

	K0s    K0s
	Etcd   Etcd
	Backup Backup
	// AllVolumes are the etcd volumes, whatever the storage type in the spec. They are only read during a deletion.
	AllVolumes []Volume
	// DatastoreSecret contains the user's credentials for kine or an external etcd.
	DatastoreSecret *corev1.Secret
	// DatabaseOwner is the namespace/name of another control plane that already uses the same kine database.
	DatabaseOwner string

	Probe Probe
	// ConfigStatus is only read while k0s has not yet reconciled the last applied ClusterConfig.
	ConfigStatus clusterconfig.Status
}

// Cluster is the information that a control plane needs from Cluster API.
type Cluster struct {
	Name     string
	UID      types.UID
	Network  desired.Network
	Endpoint clusterv1.APIEndpoint
	// Deleting reports whether the Cluster is being deleted, and Initialized whether it has ever had an API server.
	Deleting, Initialized bool
	// PauseCauses is not empty if reconciliation is paused.
	PauseCauses []string
	// Successor is the name of a different control plane that the Cluster now references. It includes the kind if that
	// is not K0smotronControlPlane, and SuccessorExists is then false.
	Successor       string
	SuccessorExists bool
	// Workers are the names of the objects of WorkerKind that block the deletion of the control plane.
	Workers    []string
	WorkerKind string
	// MachineDeleting reports whether a Machine is being deleted. It is only read if spec.replicas is 0.
	MachineDeleting bool
	// Infrastructure is set if the user delegated the InfraCluster to this provider and it is not provisioned yet.
	Infrastructure *unstructured.Unstructured
	// Standalone reports whether the Cluster has no InfraCluster. InfrastructureName is the name in its infrastructureRef.
	Standalone         bool
	InfrastructureName string
}

// K0s is the state of the control plane pods.
type K0s struct {
	Deployment *appsv1.Deployment
	// Pods are pending or running. LastTerminated contains at most one pod that has failed or completed.
	Pods, LastTerminated []corev1.Pod
	// Revision is the revision that the Deployment runs, or the newest one if the Deployment was deleted.
	Revision        *desired.Revision
	RevisionSecrets []corev1.Secret
	// RestartAt is set if a restart is due but is delayed while other control planes restart.
	RestartAt time.Time
}

// Backup is the state of the backup and restore Jobs.
type Backup struct {
	// CatalogErr is set if a newer release wrote the Catalog.
	Catalog    catalog.Catalog
	CatalogErr error
	// Restores is the result of [RecordedRestores].
	Restores catalog.Restores
	// Pods are the backup pods, oldest first. They are only read during a move.
	Pods []corev1.Pod
	// BucketSecrets are only read during a restore or a move. A Secret that does not exist is nil.
	BucketSecrets map[string]*corev1.Secret

	// RestoreRequests are the cluster's K0smotronRestores, oldest first.
	RestoreRequests []controlplanev1.K0smotronRestore
	RestoreJob      *batchv1.Job
	RestorePods     []corev1.Pod
	// Workers is only read to check a downgrade or a finished restore. WorkersErr is set if it is incomplete.
	Workers    rollback.Inventory
	WorkersErr error
	// MoveJob takes the final snapshot of a move.
	MoveJob *batchv1.Job
	// JobWarning explains why the Job of a restore or a move has no pod.
	JobWarning string
	// DatabaseSize is the last probed size of the etcd database in bytes, or 0.
	DatabaseSize int64
	// Record is read from etcd if a new control plane starts with existing data. RecordErr is set if that failed.
	Record    *snapshots.Record
	RecordErr error
	// KeyRecord is Record, or the record of a snapshot that was restored in place and is not served yet. SealErr explains
	// why it is still sealed.
	KeyRecord *snapshots.Record
	SealErr   error
}

// Probe is the latest result of probing the API server, through the control plane endpoint, and the etcd pods.
type Probe struct {
	workload.ProbeResult

	// Pending is true from the time when no pod is ready until the endpoint responds or fails repeatedly. A load
	// balancer needs a moment to route to a pod that has just become ready.
	Pending bool
	// Route is only set behind a gateway.
	Route RouteProblem
	// Storage is the UID of the kube-system namespace.
	Storage string
	Etcd    etcd.Report
	// Encryption is the annotation of kube-system with the progress of a key rotation.
	Encryption string
	// Health is the state of the scheduler, the controller manager and the konnectivity agents.
	Health health.Status
	// Restarting is true after all pods of an initialized cluster were down, until the components renew their leases.
	Restarting bool
	// ConfigHash changes whenever the ClusterConfig fields that this provider owns change. It is empty if unknown.
	ConfigHash string
}

// Conflict reports whether another control plane with the same CA responded at the endpoint.
func (p Probe) Conflict() bool { return p.Message == workload.OtherControlPlane }

// Names returns the names of the child objects. It requires a Cluster.
func (s *State) Names() desired.Names {
	return desired.Names{
		Namespace: s.ControlPlane.Namespace, Cluster: s.Cluster.Name, APIService: s.ControlPlane.Spec.Service.Name,
	}
}

// ClusterKey returns the namespace and name of the Cluster.
func (s *State) ClusterKey() types.NamespacedName {
	return types.NamespacedName{Namespace: s.ControlPlane.Namespace, Name: s.Cluster.Name}
}

// ClusterMeta returns the namespace, name and UID of the Cluster.
func (s *State) ClusterMeta() *metav1.ObjectMeta {
	return &metav1.ObjectMeta{Namespace: s.ControlPlane.Namespace, Name: s.Cluster.Name, UID: s.Cluster.UID}
}

// Annotation returns the value of an annotation of the control plane.
func (s *State) Annotation(key string) string { return s.ControlPlane.Annotations[key] }

// HasAnnotation reports whether the control plane has an annotation, even with an empty value.
func (s *State) HasAnnotation(key string) bool {
	return metav1.HasAnnotation(s.ControlPlane.ObjectMeta, key)
}

// Initialized reports whether the cluster has data to protect. It is false again during a reinitialization.
func (s *State) Initialized() bool { return s.Identity.Initialized() }

// IsNew reports whether the cluster has never been initialized.
func (s *State) IsNew() bool { return s.Identity.Cluster == "" }

// Deleting reports whether the control plane is being deleted.
func (s *State) Deleting() bool { return !s.ControlPlane.DeletionTimestamp.IsZero() }

// HasFinalizer reports whether the control plane has this controller's finalizer.
func (s *State) HasFinalizer() bool {
	return slices.Contains(s.ControlPlane.Finalizers, controlplanev1.ControlPlaneFinalizer)
}

// DesiredService returns the API server Service as the spec describes it.
func (s *State) DesiredService() *corev1.Service {
	return desired.Service(s.Names(), s.ControlPlane.Spec.ControlPlaneSettings, s.Identity.Endpoint, s.Service)
}

// Endpoint selects the control plane endpoint.
func (s *State) Endpoint() endpoint.Decision {
	return endpoint.Select(endpoint.Input{
		Published:       s.Identity.Endpoint,
		Spec:            s.ControlPlane.Spec.ControlPlaneEndpoint,
		ExternalAddress: s.ControlPlane.Spec.ExternalAddress,
		Ingress:         s.ControlPlane.Spec.Ingress,
		Service:         s.Service,
		Nodes:           s.Nodes,
		NodesUnknown:    s.Host != nil && len(s.Nodes) == 0,
	})
}

// DesiredIdentitySecret returns the identity Secret, including the values that are not part of the identity.
func (s *State) DesiredIdentitySecret() *corev1.Secret {
	// A recreated control plane inherits the claim on a prefix in an external etcd.
	owner := types.UID(cmp.Or(s.IdentitySecret, &corev1.Secret{}).Data[desired.KeyOwner])
	secret := desired.IdentitySecret(s.Names(), s.Identity, cmp.Or(owner, s.ControlPlane.UID))
	if s.Initialized() {
		s.Constraints().Record(secret)
	}
	if token := s.Annotation(controlplanev1.AdoptDatabaseAnnotation); token != "" {
		secret.Data[instance.KeyAdoptDatabase] = []byte(token)
	}
	if members := s.RetainedEtcdSize(); members > 0 {
		size := stored.EtcdSizeRecord{Members: members, Replicas: s.SpecReplicas()}
		secret.Data[stored.EtcdSize.Key] = []byte(stored.EtcdSize.Encode(size))
	}
	return secret
}

// StoredPair returns the key pair in the Secret for purpose, or the zero value if the Secret does not exist.
func (s *State) StoredPair(purpose pki.Purpose) pki.Pair {
	return pki.PairOf(purpose, s.PairSecrets[purpose])
}

// Sooner returns the shorter of two delays, where 0 means never.
func Sooner(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}
