// SPDX-License-Identifier: Apache-2.0

// Package state defines the snapshot that one reconcile of a bootstrap config works on. It performs no I/O.
package state

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Observation is the result of a read. Both fields are zero if the read was skipped.
type Observation[T any] struct {
	Value T
	Err   error
}

// Observe wraps the return values of a read.
func Observe[T any](value T, err error) Observation[T] { return Observation[T]{Value: value, Err: err} }

// State is the snapshot of a config and its related objects.
type State struct {
	Spec

	// Config is the object being reconciled.
	Config Config
	// Now is the time of the snapshot.
	Now time.Time
	// JoinTimeout is how long a Machine may take to join. Zero disables the timeout.
	JoinTimeout time.Duration

	// Owner is the Machine or MachinePool that owns the config.
	Owner Observation[Owner]
	// Cluster is the owner's Cluster.
	Cluster Observation[*clusterv1.Cluster]
	// Secret is the Secret with the config's name, or nil. HasData reports whether it belongs to the config.
	Secret Observation[*corev1.Secret]
	// Token is the join token recorded in the management cluster, or nil.
	Token Observation[*jointoken.Record]
	// Inputs is the content that the spec references in Secrets and ConfigMaps.
	Inputs Observation[bootstrapdata.Inputs]
	// WorkloadErr is the error from connecting to the workload cluster, if a connection was needed.
	WorkloadErr error
	// JoinStatus is the machine's status in the workload cluster.
	JoinStatus Observation[JoinStatus]

	// JoinInfo contains the endpoint and CA that a worker joins with.
	JoinInfo Observation[contract.JoinInfo]
	// WorkerConfigMaps are the sorted names of the worker profile ConfigMaps in the workload cluster.
	WorkerConfigMaps Observation[[]string]

	// ClusterConfig is the parsed spec.k0s of a controller.
	ClusterConfig Observation[map[string]any]
	// Certificates are the cluster's certificates and keys. They are read only for a controller.
	Certificates Observation[map[pki.Purpose]pki.Pair]
	// Peers are the other control plane Machines, oldest first. They are read only for a joining controller.
	Peers Observation[[]clusterv1.Machine]
	// InitLock is the ConfigMap that allows one Machine to create the cluster, or nil.
	InitLock Observation[*corev1.ConfigMap]
	// InitLockHolder is the Machine named in InitLock, or nil if that Machine does not exist.
	InitLockHolder Observation[*clusterv1.Machine]
}

// JoinStatus is the status of a machine in the workload cluster.
type JoinStatus struct {
	// UnmatchedNode is a Node with the Machine's name label that Cluster API has not matched to the Machine, or nil.
	UnmatchedNode *corev1.Node
	// Failure is the machine's latest failure report, sanitized for use in a condition. It is empty if there is none.
	Failure string
}

// ClusterKey returns the key of the owner's Cluster.
func (s *State) ClusterKey() client.ObjectKey {
	return client.ObjectKey{Namespace: s.Config.GetNamespace(), Name: s.Owner.Value.ClusterName}
}

// PausedBy describes why the config is paused. It returns "" if the config is not paused.
func (s *State) PausedBy() string {
	var causes []string
	if cluster := s.Cluster.Value; cluster != nil && ptr.Deref(cluster.Spec.Paused, false) {
		causes = append(causes, "Cluster spec.paused is set to true")
	}
	if HasPausedAnnotation(s.Config) {
		causes = append(causes, "this object has the annotation "+clusterv1.PausedAnnotation)
	}
	return strings.Join(causes, ", ")
}

// HasPausedAnnotation reports whether the object has Cluster API's paused annotation.
func HasPausedAnnotation(object metav1.Object) bool {
	_, paused := object.GetAnnotations()[clusterv1.PausedAnnotation]
	return paused
}

// JoinedOrDeleting reports whether the owner has joined or is being deleted, and so no longer needs data or a token.
func (s *State) JoinedOrDeleting() bool { return s.Owner.Value.Joined || s.Owner.Value.IsDeleting() }

// MayBlockRollout reports whether the owner is an outdated worker that has never joined. An in-place rollout skips such
// a Machine. A provisioned Machine without a token may have joined and then lost its status in a move.
func (s *State) MayBlockRollout() bool {
	owner := s.Owner.Value
	return s.Worker != nil && owner.Outdated && !owner.Joined && (owner.ProviderID == "" || s.Token.Value != nil)
}

// NeedsToken reports whether the machine joins with a token.
func (s *State) NeedsToken() bool {
	return s.Worker != nil || s.Controller != nil && bootstrapdata.NeedsToken(s.Controller.Role, s.ClusterConfig.Value)
}

// HoldsInitLock reports whether the config's Machine holds the init lock.
func (s *State) HoldsInitLock() bool {
	lock := s.InitLock.Value
	return lock != nil && lock.Data[InitLockMachineUIDKey] == string(s.Owner.Value.GetUID())
}

// HasData reports whether the Secret exists and belongs to the config. After a restore from a backup, the Secret has no
// controller or one with an outdated UID. Such a Secret belongs to the config only if it contains bootstrap data
// for the same cluster, and either the owner references it or it was orphaned with a usable token.
func (s *State) HasData() bool {
	secret := s.Secret.Value
	if secret == nil {
		return false
	}
	controller := metav1.GetControllerOf(secret)
	if controller != nil && controller.UID == s.Config.GetUID() {
		return true
	}
	restored := controller == nil || controller.Name == s.Config.GetName() && controller.Kind == string(s.kind()) &&
		schema.FromAPIVersionAndKind(controller.APIVersion, "").Group == bootstrapv1.GroupVersion.Group
	isData := secret.Type == clusterv1.ClusterSecretType && secret.Data["format"] != nil &&
		secret.Labels[clusterv1.ClusterNameLabel] == s.Owner.Value.ClusterName
	return restored && isData &&
		(s.Owner.Value.DataSecretName == secret.Name || controller == nil && s.hasUsableToken(secret))
}

// hasUsableToken reports whether bootstrap data contains the recorded token, or a MachinePool's token, which can be replaced.
func (s *State) hasUsableToken(secret *corev1.Secret) bool {
	id := IssuanceRecord.Get(secret).ID
	return id != "" && s.Owner.Value.IsPool() || s.Token.Value != nil && s.Token.Value.Token.ID == id
}

// SpecHash identifies the config's spec.
func (s *State) SpecHash() string {
	hash, _ := k0sconfig.Hash("1", []any{s.Worker, s.Controller}) // The spec was decoded from JSON, so it can be encoded.
	return hash
}

// SpecChanged reports whether the spec has changed since the bootstrap data was written.
func (s *State) SpecChanged() bool {
	return s.HasData() && !slices.Contains([]string{"", s.SpecHash()}, IssuanceRecord.Get(s.Secret.Value).SpecHash)
}

// TokenRole returns the role with which the machine joins.
func (s *State) TokenRole() jointoken.Role {
	if s.Controller != nil {
		return jointoken.Controller
	}
	return jointoken.Worker
}

// OwnerUsesConfig reports whether the owner's configRef names the config.
func (s *State) OwnerUsesConfig() bool {
	return s.Owner.Value.ConfigRef == clusterv1.ContractVersionedObjectReference{
		APIGroup: bootstrapv1.GroupVersion.Group, Kind: string(s.kind()), Name: s.Config.GetName(),
	}
}

// PoolDataHasToken reports whether the owner is a MachinePool whose bootstrap data contains the recorded token.
func (s *State) PoolDataHasToken() bool {
	return s.Owner.Value.IsPool() && s.HasData() && s.Token.Value != nil &&
		IssuanceRecord.Get(s.Secret.Value).ID == s.Token.Value.Token.ID
}

// DataSecretDeleted reports whether the owner references a bootstrap data Secret that no longer exists.
func (s *State) DataSecretDeleted() bool {
	return s.Owner.Value.DataSecretName != "" && s.Secret.Err == nil && s.Secret.Value == nil
}

// TracksJoinStatus reports whether the workload cluster can contain a Node or a failure report for the Machine.
func (s *State) TracksJoinStatus() bool {
	switch owner := s.Owner.Value; {
	case owner.Object == nil, owner.IsPool(), owner.IsDeleting():
		return false
	case owner.Joined:
		return s.Controller == nil || s.Controller.RunsWorker()
	}
	return s.HasData()
}
