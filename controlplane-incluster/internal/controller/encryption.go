// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/datastore"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcdclient"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/prober"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// readEncryption reads the keys. A cluster that was never encrypted causes no request.
func (r *Reconciler) readEncryption(ctx context.Context, s *state.State) (err error) {
	if s.Backup.KeyRecord = s.Backup.Record; s.Backup.Record == nil {
		r.readRestoredKeys(ctx, s)
	}
	if err := r.openRecord(ctx, s); err != nil || !s.Encryption().Applies() {
		return err
	}
	s.EncryptionSecret, err = find[corev1.Secret](ctx, named(s, encryption.SecretName(s.Cluster.Name)), r.Client, r.Live)
	return err
}

// readRestoredKeys is for a snapshot with a key that the management cluster does not know, because the Cluster was
// recreated from an older backup. No API server becomes ready with Secrets that it cannot decrypt.
func (r *Reconciler) readRestoredKeys(ctx context.Context, s *state.State) {
	restored := s.AnyMember(func(m *state.Member) bool { return m.Ready() && m.Volume.RestoredFrom() != "" })
	if s.IsNew() || !restored || s.K0s.Ready() {
		return
	}
	ca, err := pki.ParseCA(s.StoredPair(pki.EtcdCA))
	if err != nil {
		return // Reported by CertificatesAvailable.
	}
	if s.Backup.KeyRecord, err = r.Members.Record(ctx, r.etcdAccess(s, ca)); err != nil {
		poll(s, etcdclient.PollInterval)
	}
}

// openRecord decrypts the keys in the record with the age key of the location from which the data came.
func (r *Reconciler) openRecord(ctx context.Context, s *state.State) error {
	b, spec := &s.Backup, s.ControlPlane.Spec
	if b.KeyRecord == nil || len(b.KeyRecord.Sealed) == 0 {
		return nil
	}
	field, name := "backup", spec.Backup.AgeSecretName()
	if s.IsNew() && spec.RestoreFrom.Snapshot != "" {
		field, name = "restoreFrom", cmp.Or(spec.RestoreFrom.AgeSecretName(), name)
	}
	if name == "" {
		b.SealErr = fmt.Errorf("they are encrypted; set spec.%s.keySecretName to the Secret with the age key", field)
		return nil
	}
	secret, err := find[corev1.Secret](ctx, named(s, name), r.Live)
	if secret == nil {
		b.SealErr = fmt.Errorf("the Secret %s does not exist; create it with the age key of the snapshot", name)
		return err
	}
	opened, err := b.KeyRecord.Open(string(secret.Data[steps.KeyEncryption]))
	if err != nil {
		b.SealErr = fmt.Errorf("in Secret %s, %w", name, err)
	}
	if b.KeyRecord = &opened; b.Record != nil {
		b.Record = &opened
	}
	return nil
}

// rewriteSecrets submits a task that outlives the reconcile.
func (e *executor) rewriteSecrets() error {
	target := prober.TargetOf(e.state)
	task := rewrite.Task{
		ControlPlane: e.state.ControlPlane, Rotation: e.plan.Encryption.Rotation, Storage: e.state.Identity.Storage,
		Connect: func() (client.Client, func(), error) { return e.Workloads.Connect(target) },
	}
	if datastore.For(e.state).Requirements().ManagedEtcd {
		ca, err := pki.ParseCA(e.plan.Pairs[pki.EtcdCA])
		if err != nil {
			return fmt.Errorf("parsing the etcd CA: %w", err)
		}
		access := e.etcdAccess(e.state, ca)
		task.PostponePurge = len(access.Addresses) != e.plan.EtcdReplicas || e.plan.EtcdOutdated > 0
		task.Purge = func(ctx context.Context) error { return e.Members.Purge(ctx, access) }
	}
	e.plan.RewriteFailure = e.Rewrites.Submit(task)
	return nil
}
