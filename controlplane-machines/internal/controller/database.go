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
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// readDatabase makes sure that a storage outside of the controllers is the one that the cluster has its data in. A controller with
// another one would serve an empty cluster behind the same endpoint.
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
		o.waitForDatabase("waiting for the key " + ref.Key + " in Secret " + ref.Name +
			", which spec.k0sConfigSpec.kineDataSourceSecret names")
		return nil
	}
	fingerprint, err := k0sconfig.Hash("1", own)
	if err != nil {
		return err
	}
	recorded := state.Recorded(o.ControlPlane, o.Cluster, contract.DatabaseAnnotation)
	known := state.KnownCluster(o.ControlPlane, o.Cluster) != ""
	switch {
	case recorded == "" || !known && len(o.machines) == 0:
		o.database = fingerprint
	case recorded != fingerprint && known:
		o.waitForDatabase("the data source of kine, or the endpoints or the prefix of etcd, are not those that the cluster " +
			"has its data in: set them back. If the same data are at a new address, see the page what-to-do")
	}
	if o.everInitialized() || len(o.machines) > 0 {
		return nil
	}
	return r.readOtherUsers(ctx, o, own)
}

// readOtherUsers makes sure, before the first machine knows it, that the storage is no other cluster's, as after a manifest was
// copied.
func (r *Reconciler) readOtherUsers(ctx context.Context, o *observation, own string) error {
	all := &controlplanev1.K0sControlPlaneList{}
	if err := r.Client.List(ctx, all, client.UnsafeDisableDeepCopy); err != nil {
		return fmt.Errorf("listing K0sControlPlanes: %w", err)
	}
	for i := range all.Items {
		other := &all.Items[i]
		if !wasFirst(other, o.ControlPlane) {
			continue
		}
		database, err := r.databaseOf(ctx, other)
		if err != nil {
			return err
		}
		if database == own {
			o.waitForDatabase("the database is that of K0sControlPlane " + other.Namespace + "/" + other.Name +
				", and two clusters in one database destroy each other: give each its own")
		}
	}
	return nil
}

// waitForDatabase lets no Machine be made. Nothing tells when the reason is gone.
func (o *observation) waitForDatabase(message string) {
	o.Configuration = report.Problem{Reason: controlplanev1.InvalidConfigurationReason, Message: message}
	o.lookAfter(templateDelay)
}

// databaseOf is where a cluster keeps its state; empty where that is on its controllers, or not known yet.
func (r *Reconciler) databaseOf(ctx context.Context, of *controlplanev1.K0sControlPlane) (string, error) {
	document, err := k0sconfig.Parse(of.Spec.K0sConfigSpec.K0s.Raw)
	if err != nil || k0sconfig.ManagesEtcd(document) {
		return "", nil //nolint:nilerr // Nothing is made from a document that cannot be read.
	}
	etcd, isEtcd, _ := unstructured.NestedMap(document, "spec", "storage", "etcd", "externalCluster")
	if kind, _, _ := unstructured.NestedString(document, "spec", "storage", "type"); isEtcd && kind != "kine" {
		return fmt.Sprint(etcd["endpoints"], etcd["etcdPrefix"]), nil
	}
	source, _, _ := unstructured.NestedString(document, "spec", "storage", "kine", "dataSource")
	if ref := of.Spec.K0sConfigSpec.KineDataSourceSecret; ref.Name != "" {
		secret := &corev1.Secret{} // Not in the cache: users do not label theirs.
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

// wasFirst tells whether another control plane keeps a database that both name: one that has machines, else the older.
func wasFirst(other, own *controlplanev1.K0sControlPlane) bool {
	if other.UID == own.UID {
		return false
	}
	age := other.CreationTimestamp.Compare(own.CreationTimestamp.Time)
	return other.Initialized() || ptr.Deref(other.Status.Replicas, 0) > 0 || age < 0 || age == 0 && other.UID < own.UID
}
