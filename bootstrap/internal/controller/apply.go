// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/k0smotron/k0smotron/bootstrap/internal/userdata"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// tokenAnnotation is on the bootstrap data of a MachinePool: the id of the join token in it.
const tokenAnnotation = "k0smotron.io/join-token-id" //nolint:gosec // The name of an annotation.

// apply writes what was decided.
func (r *Reconciler) apply(ctx context.Context, s *state, d decision) error {
	if s.cluster.value == nil || s.pausedBy() != "" {
		return nil
	}
	if err := r.owned(ctx, s); err != nil {
		return err
	}
	cluster := s.cluster.value
	switch d.step {
	case stay:
	case takeLock:
		return r.Applier.Create(ctx, nil, buildInitLock(cluster, s.owner.value))
	case dropLock:
		return r.Applier.Delete(ctx, s.lock.value) // This one: a newer one of the same name stays.
	case recordToken:
		return r.recordToken(ctx, s)
	case forgetToken:
		// Machines that boot with it have another day, also when nobody has looked after it for long.
		last := *s.token.value
		if day := s.now.Add(poolTokenTTL / 2); last.Expires.Before(day) {
			last.Expires = day
		}
		if err := r.Tokens.Ensure(ctx, s.workload.value, last); err != nil {
			return err
		}
		return r.Applier.Delete(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
			Namespace: s.object.GetNamespace(), Name: jointoken.RecordName(s.object.GetName()),
		}})
	case keepToken:
		return r.keepToken(ctx, s)
	case makeData:
		return r.makeData(ctx, s)
	case revokeToken:
		return r.Tokens.Revoke(ctx, s.workload.value, s.object, *s.token.value)
	}
	return nil
}

// owned gives back what has lost its owner, as after a restore: with its owner it moves and ends. Nothing depends on that
// for the lock, so nothing waits for it.
func (r *Reconciler) owned(ctx context.Context, s *state) error {
	if s.lock.value != nil {
		if err := r.Applier.AddOwner(ctx, s.cluster.value, s.lock.value); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Giving the init lock back to its Cluster")
		}
	}
	if !s.hasData() {
		return nil
	}
	return r.Applier.Adopt(ctx, s.object, s.secret.value)
}

// tokens keeps the join tokens of the owner.
func (r *Reconciler) tokens(s *state) jointoken.Store {
	tokens := r.Tokens
	if s.owner.value.isPool() {
		tokens.TTL = poolTokenTTL
	}
	return tokens
}

func (r *Reconciler) recordToken(ctx context.Context, s *state) error {
	role := jointoken.Worker
	if s.controller != nil {
		role = jointoken.Controller
	}
	_, err := r.tokens(s).Record(ctx, s.object, s.owner.value.cluster, role)
	return err
}

// keepToken makes the workload cluster accept the token, for a while longer when its time is running out.
func (r *Reconciler) keepToken(ctx context.Context, s *state) error {
	record, err := r.tokens(s).Extend(ctx, s.object, s.owner.value.cluster, *s.token.value)
	if err != nil {
		return err
	}
	s.token.value = &record
	return r.Tokens.Ensure(ctx, s.workload.value, *s.token.value)
}

// makeData writes the bootstrap data. That of a Machine is created, so that what exists is never changed.
func (r *Reconciler) makeData(ctx context.Context, s *state) error {
	if s.needsToken() {
		if err := r.keepToken(ctx, s); err != nil {
			return err
		}
	}
	userData, err := s.userData()
	if err != nil {
		return err
	}
	secret := buildSecret(s, userData)
	if s.owner.value.isPool() {
		err = r.Applier.Apply(ctx, s.object, secret)
	} else {
		err = r.Applier.Create(ctx, s.object, secret)
	}
	if err == nil {
		s.secret.value = secret
	}
	return err
}

// userData is what the machine boots with, with the token that is recorded.
func (s *state) userData() ([]byte, error) {
	joinToken := ""
	if s.needsToken() {
		encoded, err := s.joinToken()
		if err != nil {
			return nil, err
		}
		joinToken = encoded
	}
	return s.render(joinToken)
}

func (s *state) joinToken() (string, error) {
	join := jointoken.Join{
		Role:  jointoken.Worker,
		URL:   s.join.value.WorkerURL,
		CA:    s.join.value.CA,
		Token: s.token.value.Token,
	}
	if s.controller != nil {
		join.Role, join.URL, join.CA = jointoken.Controller, s.joinURL(), s.pairs.value[pki.KubernetesCA].Cert
	}
	encoded, err := join.Encode()
	if err != nil {
		return "", fmt.Errorf("encoding join token: %w", err)
	}
	return encoded, nil
}

// buildSecret is the Secret by which the infrastructure provider gets the bootstrap data. It has the config's name, so
// that a pass that was cut off cannot leave a second one.
func buildSecret(s *state, userData []byte) *corev1.Secret {
	labels, annotations := map[string]string{}, map[string]string{}
	for key, value := range s.install.SecretMetadata.Labels {
		labels[key] = string(value)
	}
	for key, value := range s.install.SecretMetadata.Annotations {
		annotations[key] = string(value)
	}
	if s.owner.value.isPool() {
		annotations[tokenAnnotation] = s.token.value.Token.ID
	}
	maps.Copy(labels, contract.ClusterLabels(s.cluster.value.Name))
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: s.object.GetNamespace(), Name: s.object.GetName(), Labels: labels, Annotations: annotations,
		},
		Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{"value": userData, "format": []byte(userdata.FormatOf(s.install.Provisioner))},
	}
}

// buildInitLock is the lock that lets one machine alone create the cluster. The Cluster is a plain owner: the lock moves
// and ends with it, and nothing waits for that.
func buildInitLock(cluster *clusterv1.Cluster, machine owner) *corev1.ConfigMap {
	return &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cluster.Namespace,
			Name:      contract.InitLockName(cluster.Name),
			Labels:    contract.ClusterLabels(cluster.Name),
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: clusterv1.GroupVersion.String(), Kind: clusterv1.ClusterKind, Name: cluster.Name, UID: cluster.UID,
			}},
		},
		Data: map[string]string{
			contract.InitLockMachineKey:    machine.GetName(),
			contract.InitLockMachineUIDKey: string(machine.GetUID()),
		},
	}
}
