// SPDX-License-Identifier: Apache-2.0

package plan

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
)

// Action is one write. The types in this file are its only implementations.
type Action interface{ isAction() }

// Apply creates or updates an object with server-side apply.
type Apply struct {
	Object client.Object
	// Live, if set, restricts the write to this existing object, so that a stale cache cannot undo a deletion.
	Live client.Object
	// Unowned omits the owner references to the control plane and the Cluster.
	Unowned bool
	// SpecField, if set, is reported as invalid when the API server rejects the object as invalid.
	SpecField string
}

// Create creates an object that is never overwritten. Unless MayExist is set, an existing object aborts the plan,
// because the plan is then based on outdated state.
type Create struct {
	Object            client.Object
	Unowned, MayExist bool
}

// DryRun fails if the API server would reject an [Apply] of the object.
type DryRun struct{ Object client.Object }

// Delete deletes an object.
type Delete struct{ Object client.Object }

// Adopt makes the control plane the controller of an object, unless the object has a different controller.
type Adopt struct{ Object client.Object }

// PatchMetadata changes annotations and finalizers in one write. It fails if the object changed after it was observed.
type PatchMetadata struct {
	Object                        client.Object
	SetAnnotations                map[string]string
	RemoveAnnotation              string
	AddFinalizer, RemoveFinalizer string
}

// PatchData changes the data of Secret to that of Updated. It fails if the Secret changed after it was observed.
type PatchData struct{ Secret, Updated *corev1.Secret }

// RewriteSecrets continues to rewrite the Secrets of the workload cluster in the background.
type RewriteSecrets struct{}

// ExpandVolume changes the spec of Claim to that of Expanded.
type ExpandVolume struct{ Claim, Expanded *corev1.PersistentVolumeClaim }

// MemberChange adds an etcd member at PeerURL, or changes the member with ID.
type MemberChange struct {
	Kind    etcd.Kind
	PeerURL string
	ID      uint64
	// Successor is the ID of the member that takes over the leadership.
	Successor uint64
}

// Initialize records the identity of the cluster and publishes its endpoint. It is skipped if any step has failed.
type Initialize struct{ Identity desired.Identity }

// ApplyClusterConfig applies the ClusterConfig in the workload cluster and stores Hash in [clusterconfig.Record].
type ApplyClusterConfig struct {
	Config map[string]any
	Hash   string
}

// ProvisionInfrastructure sets the endpoint of an InfraCluster and marks it as provisioned.
type ProvisionInfrastructure struct {
	Object   *unstructured.Unstructured
	Endpoint desired.Endpoint
}

// SetInfrastructureRef sets the Cluster's infrastructureRef to the control plane.
type SetInfrastructureRef struct{}

// OrphanChildren removes the control plane's owner reference from its child objects.
type OrphanChildren struct{}

// SetClusterOwner adds an owner reference to the Cluster if Owned is set, and removes it otherwise.
type SetClusterOwner struct {
	Object client.Object
	Owned  bool
}

// OnHost executes an action for a Secret or ConfigMap on the remote host. Other kinds are sent there without it.
type OnHost struct{ Action Action }

// CreateHostOwner creates the owner of the objects on the remote host, and their namespace. It requires [OnHost].
type CreateHostOwner struct{ Owner *corev1.ConfigMap }

// AdoptHostOwner sets the data of the existing owner on the remote host, unless it has changed. It requires [OnHost].
type AdoptHostOwner struct{ Live, Owner *corev1.ConfigMap }

// StopProbing stops the background probes of the control plane.
type StopProbing struct{}

// ReconcileAgain follows a write that makes the snapshot outdated. The status is left to an immediate next reconcile.
type ReconcileAgain struct{}

func (Apply) isAction()                   {}
func (Create) isAction()                  {}
func (DryRun) isAction()                  {}
func (Delete) isAction()                  {}
func (Adopt) isAction()                   {}
func (PatchMetadata) isAction()           {}
func (PatchData) isAction()               {}
func (RewriteSecrets) isAction()          {}
func (ExpandVolume) isAction()            {}
func (MemberChange) isAction()            {}
func (Initialize) isAction()              {}
func (ApplyClusterConfig) isAction()      {}
func (ProvisionInfrastructure) isAction() {}
func (SetInfrastructureRef) isAction()    {}
func (OrphanChildren) isAction()          {}
func (SetClusterOwner) isAction()         {}
func (OnHost) isAction()                  {}
func (AdoptHostOwner) isAction()          {}
func (CreateHostOwner) isAction()         {}
func (StopProbing) isAction()             {}
func (ReconcileAgain) isAction()          {}
