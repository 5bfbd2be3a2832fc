// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// maintenanceInterval is how often maintenance runs without any change, so that certificates are renewed.
const maintenanceInterval = 5 * time.Minute

// maintenanceResult records when the Secrets and the in-place Machine fields were last verified. Verifying them would
// take more than half of every idle reconcile. Scaling decisions are never cached.
type maintenanceResult struct {
	// versions are the resource versions of all inputs. They are nil if an input was missing.
	versions []string
	at       time.Time
	pairs    map[pki.Purpose]pki.Pair
}

// checkMaintenance determines whether maintenance can be skipped because its inputs have not changed.
func (r *Reconciler) checkMaintenance(ctx context.Context, o *observation) error {
	if o.template == nil || !o.isConfigured() {
		return nil
	}
	versions := []string{o.ControlPlane.ResourceVersion, o.Cluster.ResourceVersion, o.template.GetResourceVersion()}
	if o.encryptionSecret != nil {
		versions = append(versions, o.encryptionSecret.ResourceVersion)
	}
	names := []string{contract.KubeconfigName(o.Cluster.Name), contract.JoinInfoName(o.Cluster.Name)}
	if o.State.HasClusterUID {
		names = append(names, contract.RecoverySecretName(o.Cluster.Name))
	}
	for _, purpose := range o.purposes() {
		names = append(names, purpose.SecretName(o.Cluster.Name))
	}
	for _, name := range names {
		secret := &corev1.Secret{}
		if exists, err := lookup(ctx, r.Client, o.objectKey(name), secret); !exists {
			return err
		}
		versions = append(versions, secret.ResourceVersion)
	}
	o.versions = slices.Concat(versions, versionsOf(o.machines), versionsOf(o.configs), versionsOf(o.infrastructure))
	last := r.memories.get(o.ControlPlane).maintenance
	if slices.Equal(last.versions, o.versions) && o.now.Sub(last.at) < maintenanceInterval {
		o.maintenanceCurrent, o.Pairs, o.State.HasCertificates = true, last.pairs, true
	}
	return nil
}

// versionsOf returns the names and resource versions of the objects, sorted because the cache lists in random order.
func versionsOf[T client.Object](objects []T) []string {
	versions := make([]string, 0, len(objects))
	for _, object := range objects {
		versions = append(versions, object.GetName()+" "+object.GetResourceVersion())
	}
	slices.Sort(versions)
	return versions
}

// recordMaintenance stores the inputs of a successful maintenance run.
func (r *Reconciler) recordMaintenance(o *observation) {
	if o.maintenanceCurrent || o.Pairs == nil || o.Failure != "" || len(o.rejections) > 0 {
		return
	}
	memory := r.memories.get(o.ControlPlane)
	memory.maintenance = maintenanceResult{versions: o.versions, at: o.now, pairs: o.Pairs}
	r.memories.set(o.ControlPlane, memory)
}
