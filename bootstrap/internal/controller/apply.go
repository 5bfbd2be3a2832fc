// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/bootstrap/internal/decide"
	"github.com/k0smotron/k0smotron/bootstrap/internal/desired"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/jointoken"
)

// Event reasons.
const (
	eventInitLockAcquired     = "InitLockAcquired"
	eventStaleInitLockDeleted = "StaleInitLockDeleted"
	eventDataSecretUpdated    = "DataSecretUpdated"
	eventDataSecretCreated    = "DataSecretCreated"
	eventJoinTokenGenerated   = "JoinTokenGenerated"
	eventJoinTokenExtended    = "JoinTokenExtended"
	eventJoinTokenActivated   = "JoinTokenActivated"
	eventJoinTokenRotating    = "JoinTokenRotating"
	eventJoinTokenRevoked     = "JoinTokenRevoked"
)

// apply performs the decided action. It stores the written token and Secret in the state, so that the status reflects them.
func (r *Reconciler) apply(ctx context.Context, s scope) error {
	if s.Cluster.Value == nil || s.PausedBy() != "" {
		return nil
	}
	if err := r.restoreOwnerReferences(ctx, s); err != nil {
		return err
	}
	switch s.Action {
	case decide.None:
	case decide.AcquireInitLock:
		return r.acquireInitLock(ctx, s)
	case decide.DeleteStaleInitLock:
		return r.deleteStaleInitLock(ctx, s)
	case decide.GenerateToken:
		return r.generateToken(ctx, s)
	case decide.WriteData:
		return r.writeData(ctx, s)
	case decide.RefreshToken:
		return r.refreshToken(ctx, s)
	case decide.RotateToken:
		return r.rotateToken(ctx, s)
	case decide.RevokeToken:
		return r.revokeToken(ctx, s)
	}
	return nil
}

// restoreOwnerReferences repairs the owner references that a restore from a backup loses. clusterctl move and garbage
// collection depend on them.
func (r *Reconciler) restoreOwnerReferences(ctx context.Context, s scope) error {
	if lock := s.InitLock.Value; lock != nil && lock.Data[state.InitLockMachineKey] != "" {
		// The lock works without an owner, so a failure must not block the action. Conflicts are expected, because all
		// controller configs of the cluster repair the same lock.
		if err := r.Applier.AddOwner(
			ctx,
			s.Cluster.Value,
			lock,
		); client.IgnoreNotFound(err) != nil &&
			!apierrors.IsConflict(err) {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to restore the owner reference of the init lock")
		}
	}
	if s.Token.Value != nil {
		if err := r.Tokens.Adopt(ctx, s.Config); err != nil {
			return err
		}
	}
	if !s.HasData() {
		return nil
	}
	return r.Applier.Adopt(ctx, s.Config, s.Secret.Value)
}

func (r *Reconciler) acquireInitLock(ctx context.Context, s scope) error {
	lock := desired.InitLock(s.State)
	if err := r.Applier.Create(ctx, nil, lock); err != nil {
		return err
	}
	r.Recorder.Normal(ctx, s.Config, eventInitLockAcquired, fmt.Sprintf(
		"Acquired the init lock (ConfigMap %s): %s is the first controller", lock.Name, s.Owner.Value),
		"configMap", lock.Name)
	return nil
}

// deleteStaleInitLock deletes the observed lock by UID, so a lock that another Machine has acquired since is retained.
func (r *Reconciler) deleteStaleInitLock(ctx context.Context, s scope) error {
	lock := s.InitLock.Value
	message := fmt.Sprintf("Deleted the init lock (ConfigMap %s): its holder, Machine %s, was deleted before the "+
		"control plane was initialized", lock.Name, lock.Data[state.InitLockMachineKey])
	return r.Applier.WithObserver(func(ctx context.Context, _ apply.Change) {
		r.Recorder.Warning(ctx, s.Config, eventStaleInitLockDeleted, message, "configMap", lock.Name)
	}).Delete(ctx, lock)
}

func (r *Reconciler) writeData(ctx context.Context, s scope) error {
	if s.NeedsToken() {
		if err := r.refreshToken(ctx, s); err != nil {
			return err
		}
	}
	userData, err := desired.UserData(s.State)
	if err != nil {
		return err
	}
	secret := desired.DataSecret(s.State, userData)
	applier := r.Applier.WithObserver(func(ctx context.Context, _ apply.Change) {
		reason, message := dataSecretEvent(s.State)
		r.Recorder.Normal(ctx, s.Config, reason, message, "secret", secret.Name)
	})
	if s.Owner.Value.IsPool() {
		err = applier.Apply(ctx, s.Config, secret)
	} else {
		// Create fails instead of overwriting data that the machine may have booted with.
		err = applier.Create(ctx, s.Config, secret)
	}
	if err == nil {
		s.Secret.Value = secret
	}
	return err
}

// dataSecretEvent describes a write of the bootstrap data Secret, given the state before the write.
func dataSecretEvent(s *state.State) (reason, message string) {
	secret := fmt.Sprintf("bootstrap data Secret %s for %s", s.Config.GetName(), s.Owner.Value)
	switch {
	case s.PoolDataHasToken():
		return eventDataSecretUpdated, "Updated " + secret + ": the configuration changed"
	case s.HasData():
		return eventDataSecretUpdated, "Updated " + secret + ": the join token was rotated"
	case s.DataSecretDeleted():
		return eventDataSecretCreated, "Recreated " + secret + ": the Secret was deleted"
	}
	return eventDataSecretCreated, "Created " + secret
}

// tokenStore returns the token store with the TTL for the config's owner.
func (r *Reconciler) tokenStore(s scope) jointoken.Store {
	store := r.Tokens
	if s.Owner.Value.IsPool() {
		store.TTL = decide.PoolTokenTTL
	}
	return store
}

func (r *Reconciler) generateToken(ctx context.Context, s scope) error {
	// Record may return an existing token, so emit the Event only for an actual write.
	store := r.tokenStore(s)
	store.Management = store.Management.WithObserver(func(ctx context.Context, change apply.Change) {
		name := change.Object.GetName()
		r.Recorder.Normal(ctx, s.Config, eventJoinTokenGenerated,
			fmt.Sprintf("Generated a join token for %s and stored it in Secret %s", s.Owner.Value, name), "secret", name)
	})
	_, err := store.Record(ctx, s.Config, s.Owner.Value.ClusterName, s.TokenRole())
	return err
}

// refreshToken extends the token if half of its TTL has passed, and ensures that the workload cluster accepts it.
func (r *Reconciler) refreshToken(ctx context.Context, s scope) error {
	record, err := r.tokenStore(s).Extend(ctx, s.Config, s.Owner.Value.ClusterName, *s.Token.Value)
	if err != nil {
		return err
	}
	s.Token.Value = &record
	return r.ensureToken(ctx, s, record)
}

// ensureToken creates or updates the token in the workload cluster. Events contain only the public token ID.
func (r *Reconciler) ensureToken(ctx context.Context, s scope, record jointoken.Record) error {
	store := r.Tokens
	store.Observer = func(ctx context.Context, change apply.Change) {
		reason, verb := eventJoinTokenExtended, "Extended"
		if change.Operation == apply.Created {
			reason, verb = eventJoinTokenActivated, "Activated"
		}
		r.Recorder.Normal(ctx, s.Config, reason, fmt.Sprintf("%s join token %s so that %s can join until %s",
			verb, record.Token.ID, s.Owner.Value, record.Expires.UTC().Format(time.RFC3339)), "tokenID", record.Token.ID)
	}
	return store.Ensure(ctx, s.workload, record)
}

// rotateToken deletes the record of a MachinePool's token, so that the next reconcile generates a new token.
func (r *Reconciler) rotateToken(ctx context.Context, s scope) error {
	// Instances that booted with the old token get another day to join, even after a long outage of the manager.
	old := *s.Token.Value
	if minExpiry := s.Now.Add(decide.PoolTokenTTL / 2); old.Expires.Before(minExpiry) {
		old.Expires = minExpiry
	}
	if err := r.ensureToken(ctx, s, old); err != nil {
		return err
	}
	record := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
		Namespace: s.Config.GetNamespace(), Name: jointoken.RecordName(s.Config.GetName()),
	}}
	if err := r.Applier.Delete(ctx, record); err != nil {
		return err
	}
	r.Recorder.Normal(ctx, s.Config, eventJoinTokenRotating,
		fmt.Sprintf("Rotating join token %s: half of its validity has passed", old.Token.ID), "tokenID", old.Token.ID)
	return nil
}

func (r *Reconciler) revokeToken(ctx context.Context, s scope) error {
	if err := r.Tokens.Revoke(ctx, s.workload, s.Config, *s.Token.Value); err != nil {
		return err
	}
	id, cause := s.Token.Value.Token.ID, "is being deleted"
	if s.Owner.Value.Joined {
		cause = "has joined"
	}
	r.Recorder.Normal(ctx, s.Config, eventJoinTokenRevoked,
		fmt.Sprintf("Revoked join token %s: %s %s", id, s.Owner.Value, cause), "tokenID", id)
	return nil
}
