// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/record"
)

// CheckRecords returns an error for the first record in the snapshot that this release cannot read. No decision may be
// based on such a snapshot, because an unreadable record looks like a missing one and would be overwritten.
func (s *State) CheckRecords() error {
	errs := []error{
		record.IgnoreMalformed(clusterconfig.Record.Check(s.ControlPlane)),
		encryption.Check(s.EncryptionSecret),
		stored.MovedData.Check(s.ControlPlane),
		checkSecretRecord(desired.ConstraintsRecord, s.IdentitySecret),
		checkSecretRecord(stored.EtcdSize, s.IdentitySecret),
	}
	for _, deployment := range []*appsv1.Deployment{s.K0s.Deployment, s.Etcd.Canary} {
		if deployment != nil {
			errs = append(errs, stored.Rollout.Check(deployment))
		}
	}
	for _, m := range s.Etcd.Members {
		if set := m.StatefulSet; set != nil {
			errs = append(errs, stored.Rollout.Check(set), stored.Membership.Check(set))
		}
		if claim := m.Volume.Claim; claim != nil {
			errs = append(errs, stored.Volume.Check(claim))
		}
	}
	return cmp.Or(cmp.Or(errs...), s.checkRevisionRecords())
}

// checkRevisionRecords reports only newer records. A malformed one must not block the rollout that replaces it.
func (s *State) checkRevisionRecords() error {
	var errs []error
	for i := range s.K0s.RevisionSecrets {
		secret := &s.K0s.RevisionSecrets[i]
		errs = append(errs, stored.Inputs.Check(secret), checkSecretRecord(stored.Revision, secret), encryption.Check(secret))
	}
	for i := range s.Settings.MountCopies {
		errs = append(errs, stored.Inputs.Check(&s.Settings.MountCopies[i]))
	}
	for _, job := range []*batchv1.Job{s.Backup.RestoreJob, s.Backup.MoveJob} {
		if job != nil {
			errs = append(errs, stored.Inputs.Check(job))
		}
	}
	for i := range s.K0s.Pods {
		errs = append(errs, stored.Inputs.Check(&s.K0s.Pods[i]))
	}
	return cmp.Or(slices.DeleteFunc(errs, func(err error) bool { return !errors.Is(err, record.ErrNewer) })...)
}

func checkSecretRecord[T any](format record.Format[T], secret *corev1.Secret) error {
	if secret == nil {
		return nil
	}
	if _, err := format.Decode(string(secret.Data[format.Key])); err != nil {
		return fmt.Errorf("%s: %w", secret.Name, err)
	}
	return nil
}
