// SPDX-License-Identifier: Apache-2.0

package datastore

import (
	"cmp"
	"errors"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// kine stores the data in the user's SQL database, which must not be shared with another cluster.
type kine struct{ unmanaged }

func (k kine) Requirements() Requirements {
	return Requirements{SecretName: k.ControlPlane.Spec.Storage.Kine.DataSourceSecretName, ExclusiveDatabase: true}
}

func (k kine) Plan(p *plan.Plan, _ pki.Issuer) {
	secret := "Secret " + k.Requirements().SecretName + " (spec.storage.kine.dataSourceSecretName)"
	if !k.requireSecret(p, secret, "the key "+controlplanev1.KineDataSourceKey) {
		return
	}
	if dataSource(k.DatastoreSecret) == "" {
		p.Block(
			condition,
			controlplanev1.WaitingReason,
			"Waiting for the key "+controlplanev1.KineDataSourceKey+" in "+secret,
		)
	} else if err := k.validate(); err != nil {
		p.Block(condition, controlplanev1.InvalidConfigurationReason, secret+": "+err.Error())
	}
	if k.DatabaseOwner != "" {
		p.Requeue(secretPollInterval) // No watch reports the deletion of the other control plane.
	}
}

func (k kine) Connection() Connection {
	return Connection{
		Usable:     k.validate() == nil,
		Prefix:     k.Identity.KeyPrefix(k.Names().Cluster),
		DataSource: dataSource(k.DatastoreSecret),
	}
}

func (kine) ClientCertificate(*plan.Plan, pki.Issuer) (pki.Pair, error) { return pki.Pair{}, nil }

func (k kine) validate() error {
	if k.DatabaseOwner != "" {
		return errors.New("control plane " + k.DatabaseOwner + " already uses this database, and sharing it would " +
			"corrupt both clusters; use a separate database and Secret for each cluster")
	}
	return k0sconfig.CheckShared(dataSource(k.DatastoreSecret))
}

func dataSource(secret *corev1.Secret) string {
	if secret == nil {
		return ""
	}
	return string(secret.Data[controlplanev1.KineDataSourceKey])
}

// SameDatabase reports whether two kine Secrets, which may be nil, specify the same database, ignoring credentials.
func SameDatabase(a, b *corev1.Secret) bool {
	return dataSource(a) != "" && k0sconfig.Database(dataSource(a)) == k0sconfig.Database(dataSource(b))
}

// DatabaseChanging reports whether the kine Secret specifies a database on which the cluster has not run yet.
func DatabaseChanging(s *state.State) bool {
	running := s.K0s.Revision.Database()
	return !s.Initialized() || running != "" && running != k0sconfig.Database(dataSource(s.DatastoreSecret))
}

// HasDatabasePriority reports whether other uses kine and keeps its database in a conflict with controlPlane. An
// initialized control plane has priority, and otherwise the older one.
func HasDatabasePriority(other, controlPlane *controlplanev1.K0smotronControlPlane) bool {
	if other.Spec.Storage.Type != controlplanev1.StorageTypeKine || other.UID == controlPlane.UID {
		return false
	}
	cluster := controlPlane.Labels[clusterv1.ClusterNameLabel]
	if cluster != "" && other.Namespace == controlPlane.Namespace && other.Labels[clusterv1.ClusterNameLabel] == cluster {
		return false // The control plane is being renamed.
	}
	age := other.CreationTimestamp.Compare(controlPlane.CreationTimestamp.Time)
	return other.Initialized() || cmp.Or(age, cmp.Compare(other.UID, controlPlane.UID)) < 0
}
