// SPDX-License-Identifier: Apache-2.0

// Package datastore contains the decisions that depend on spec.storage.type: a managed etcd, an external etcd, or a SQL
// database through kine. It performs no I/O.
package datastore

import (
	"time"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const (
	// condition reports the health of every type of datastore.
	condition = controlplanev1.EtcdClusterHealthyCondition
	// secretPollInterval applies while a user-provided Secret is missing. It is not watched until it is labeled.
	secretPollInterval = 15 * time.Second
)

// Datastore is the storage backend of one control plane in one snapshot.
type Datastore interface {
	// Requirements returns the inputs that the controller must read. It depends only on the spec.
	Requirements() Requirements
	// Plan adds the datastore's steps and blockers to p. It requires p.Pairs.
	Plan(p *plan.Plan, issuer pki.Issuer)
	// Connection returns the settings with which k0s connects to the datastore.
	Connection() Connection
	// ClientCertificate returns the API server's etcd client certificate, if any, and tracks its expiry in p. A changed
	// certificate causes a rollout.
	ClientCertificate(p *plan.Plan, issuer pki.Issuer) (pki.Pair, error)
	// Health evaluates EtcdClusterHealthy, provided that p has neither a failure nor a blocker for it.
	Health(p *plan.Plan) conditions.Result
}

// Requirements lists the inputs of a datastore.
type Requirements struct {
	// ManagedEtcd requires the etcd CA, State.Etcd and State.Backup.
	ManagedEtcd bool
	// SecretName is the name of State.DatastoreSecret, or "".
	SecretName string
	// ExclusiveDatabase requires State.DatabaseOwner.
	ExclusiveDatabase bool
}

// Connection contains the datastore fields of [desired.K0s].
type Connection struct {
	// Usable is false while k0s must not be configured with these settings.
	Usable     bool
	Prefix     string
	Relayed    bool
	DataSource string
	External   desired.ExternalEtcd
}

// For returns the datastore that the spec selects.
func For(s *state.State) Datastore {
	switch s.ControlPlane.Spec.Storage.Type {
	case controlplanev1.StorageTypeKine:
		return kine{unmanaged{s}}
	case controlplanev1.StorageTypeExternal:
		return externalEtcd{unmanaged{s}}
	default:
		return managedEtcd{s}
	}
}

// unmanaged contains the behavior shared by the datastores that the user operates.
type unmanaged struct{ *state.State }

// requireSecret reports whether the user's Secret exists, and blocks the condition if it does not.
func (u unmanaged) requireSecret(p *plan.Plan, description, keys string) bool {
	if u.DatastoreSecret == nil {
		p.Block(condition, controlplanev1.WaitingReason, "Waiting for "+description+"; create it with "+keys)
		p.Requeue(secretPollInterval)
		return false
	}
	p.WatchSecret(condition, u.Cluster.Name, u.DatastoreSecret)
	return true
}

// Health relies on the API server, which is only ready while it can reach the datastore.
func (u unmanaged) Health(*plan.Plan) conditions.Result {
	switch {
	case !u.K0s.Ready():
		return conditions.Unknown(
			controlplanev1.ReconciliationUnknownReason,
			"Datastore health is unknown because no API server is ready",
		)
	case u.Probe.Health.Failure != "":
		return conditions.Unknown(controlplanev1.ReconciliationUnknownReason, "The API server is ready, but "+
			u.Probe.Health.Failure+"; check whether the database is full or read-only")
	}
	return conditions.True(controlplanev1.HealthyReason, "")
}
