// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/report"
	"github.com/k0smotron/k0smotron/shared/docs"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// readDatabase verifies that the external storage is the one that contains the cluster's data. A controller with a
// different database would serve an empty cluster at the same endpoint.
func (r *Reconciler) readDatabase(ctx context.Context, o *observation) error {
	if o.managesEtcd() || !o.isConfigured() {
		return nil
	}
	own, err := r.databaseOf(ctx, o.ControlPlane)
	if err != nil {
		return err
	}
	if own == "" {
		ref := o.ControlPlane.Spec.K0sConfigSpec.KineDataSourceSecret
		o.waitForDatabase("Waiting for key " + ref.Key + " in Secret " + ref.Name +
			" (spec.k0sConfigSpec.kineDataSourceSecret)")
		return nil
	}
	fingerprint, err := k0sconfig.Hash("1", own)
	if err != nil {
		return err
	}
	recorded, known := o.identity().Database, o.identity().Initialized()
	switch {
	case recorded == "" || o.accepts(fingerprint) || !known && len(o.machines) == 0:
		o.database = fingerprint
	case recorded != fingerprint && known:
		o.waitForDatabase("The kine data source, or the endpoints or prefix of the external etcd, changed after " +
			"initialization; revert the change. If the data has moved to the new address (token " + fingerprint +
			"), see " + docs.MachinesDatabaseChanged)
	}
	if o.everInitialized() || len(o.machines) > 0 {
		return nil
	}
	return r.checkDatabaseUnused(ctx, o, own)
}

// checkDatabaseUnused verifies, before the first Machine is created, that no other control plane uses the database.
// That can happen when a manifest is copied.
func (r *Reconciler) checkDatabaseUnused(ctx context.Context, o *observation, own string) error {
	all := &controlplanev1.K0sControlPlaneList{}
	if err := r.Client.List(ctx, all, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("listing K0sControlPlanes: %w", err)
	}
	for i := range all.Items {
		other := &all.Items[i]
		if !hasPrecedence(other, o.ControlPlane) {
			continue
		}
		database, err := r.databaseOf(ctx, other)
		if err != nil {
			return err
		}
		if database == own {
			o.waitForDatabase("The database is already used by K0sControlPlane " + other.Namespace + "/" + other.Name +
				". Sharing it would corrupt both clusters; configure a separate database")
		}
	}
	return nil
}

// waitForDatabase blocks the creation of Machines. It requeues, because no watch reports when the problem is fixed.
func (o *observation) waitForDatabase(message string) {
	o.Configuration = report.Problem{Reason: controlplanev1.InvalidConfigurationReason, Message: message}
	o.requeueAfter(inputPollInterval)
}

// databaseOf identifies the external storage of a control plane. It returns "" for managed etcd, or if the data source
// is missing.
func (r *Reconciler) databaseOf(ctx context.Context, of *controlplanev1.K0sControlPlane) (string, error) {
	document, err := k0sconfig.Parse(of.Spec.K0sConfigSpec.K0s.Raw)
	if err != nil || k0sconfig.ManagesEtcd(document) {
		return "", nil //nolint:nilerr // An invalid configuration creates no Machines.
	}
	etcd, isEtcd, _ := unstructured.NestedMap(document, "spec", "storage", "etcd", "externalCluster")
	if kind, _, _ := unstructured.NestedString(document, "spec", "storage", "type"); isEtcd && kind != "kine" {
		return fmt.Sprint(etcd["endpoints"], etcd["etcdPrefix"]), nil
	}
	source, _, _ := unstructured.NestedString(document, "spec", "storage", "kine", "dataSource")
	if ref := of.Spec.K0sConfigSpec.KineDataSourceSecret; ref.Name != "" {
		secret := &corev1.Secret{} // Read live: the cache contains only Secrets with a cluster label.
		if _, err := lookup(ctx, r.Live, client.ObjectKey{Namespace: of.Namespace, Name: ref.Name}, secret); err != nil {
			return "", err
		}
		source = strings.TrimSpace(string(secret.Data[ref.Key]))
	}
	if source == "" {
		return "", nil
	}
	return k0sconfig.Database(source), nil
}

// hasPrecedence reports whether other keeps a database that both control planes specify, because it has Machines or is
// older.
func hasPrecedence(other, own *controlplanev1.K0sControlPlane) bool {
	if other.UID == own.UID || other.Namespace == own.Namespace && clusterName(other) == clusterName(own) {
		return false
	}
	age := other.CreationTimestamp.Compare(own.CreationTimestamp.Time)
	return other.Initialized() || ptr.Deref(other.Status.Replicas, 0) > 0 || age < 0 || age == 0 && other.UID < own.UID
}
