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

// upkeepEvery is how often it is done although nothing has changed: certificates grow old.
const upkeepEvery = 5 * time.Minute

// upkeep is the last time that Secrets, and what changes in place on Machines, were found in order. Finding that again would be more
// than half of each pass at rest. Who comes and who goes is decided anew in every pass.
type upkeep struct {
	// versions are those of all objects that it went by; nil when one was missing.
	versions []string
	at       time.Time
	pairs    map[pki.Purpose]pki.Pair
}

// readUpkeep finds out whether anything that upkeep goes by has changed since the last one.
func (r *Reconciler) readUpkeep(ctx context.Context, o *observation) error {
	if o.template == nil || !o.isConfigured() {
		return nil
	}
	versions := []string{o.ControlPlane.ResourceVersion, o.Cluster.ResourceVersion, o.template.GetResourceVersion()}
	names := []string{contract.KubeconfigName(o.Cluster.Name), contract.JoinInfoName(o.Cluster.Name)}
	for _, purpose := range o.purposes() {
		names = append(names, purpose.SecretName(o.Cluster.Name))
	}
	for _, name := range names {
		secret := &corev1.Secret{}
		if exists, err := lookup(ctx, r.Client, o.object(name), secret); !exists {
			return err
		}
		versions = append(versions, secret.ResourceVersion)
	}
	o.versions = slices.Concat(versions, versionsOf(o.machines), versionsOf(o.configs), versionsOf(o.infrastructure))
	last := r.memories.of(o.ControlPlane).upkeep
	if slices.Equal(last.versions, o.versions) && o.now.Sub(last.at) < upkeepEvery {
		o.inOrder, o.Pairs, o.State.Certificates = true, last.pairs, true
	}
	return nil
}

// versionsOf does not depend on the order in which a cache lists.
func versionsOf[T client.Object](objects []T) []string {
	versions := make([]string, 0, len(objects))
	for _, object := range objects {
		versions = append(versions, object.GetName()+" "+object.GetResourceVersion())
	}
	slices.Sort(versions)
	return versions
}

// rememberUpkeep is the end of a pass that has come through.
func (r *Reconciler) rememberUpkeep(o *observation) {
	if o.inOrder || o.Pairs == nil || o.Failure != "" || len(o.refusals) > 0 {
		return
	}
	memory := r.memories.of(o.ControlPlane)
	memory.upkeep = upkeep{versions: o.versions, at: o.now, pairs: o.Pairs}
	r.memories.keep(o.ControlPlane, memory)
}
