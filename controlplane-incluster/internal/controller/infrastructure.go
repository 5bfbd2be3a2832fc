// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/external"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/apply"
)

// managedByUs is the value of the annotation cluster.x-k8s.io/managed-by with which a user hands the infrastructure of a
// Cluster to us. Its provider then leaves the object alone, and makes no load balancer that nobody needs.
const managedByUs = "k0smotron"

// infrastructureDelay is the pause after which infrastructure that could not be read is looked for again. Core tells the user
// what is wrong with it.
const infrastructureDelay = time.Minute

// infrastructureRest is how long it counts that infrastructure is not ours to look after, while its Cluster stays the same. The
// passes of a start follow each other at once, and each would ask the API server twice.
const infrastructureRest = 5 * time.Second

// notOurs is when that was seen, and with which resourceVersion of the Cluster.
type notOurs struct {
	at      time.Time
	version string
}

// readInfrastructure reads the infrastructure of the Cluster as long as nobody has said that it is provisioned. Core tells
// in the Cluster when it appears, and that wakes the control plane, which does not wait for it.
func (r *Reconciler) readInfrastructure(ctx context.Context, s *state) {
	ref := s.cluster.Spec.InfrastructureRef
	if !ref.IsDefined() || s.identity.IsZero() ||
		ptr.Deref(s.cluster.Status.Initialization.InfrastructureProvisioned, false) {
		return
	}
	known, _ := r.foreign.Load(s.controlPlane.UID)
	if last, ok := known.(notOurs); ok && last.version == s.cluster.ResourceVersion &&
		s.now.Sub(last.at) < infrastructureRest {
		return
	}
	infrastructure, err := external.GetObjectFromContractVersionedRef(ctx, r.Live, ref, s.cluster.Namespace)
	switch {
	case err != nil && !apierrors.IsNotFound(err):
		s.infrastructureUnread = true
	case err == nil && infrastructure.GetAnnotations()[clusterv1.ManagedByAnnotation] == managedByUs:
		s.infrastructure = infrastructure
	default:
		r.foreign.Store(s.controlPlane.UID, notOurs{at: s.now, version: s.cluster.ResourceVersion})
	}
}

// decideInfrastructure reports infrastructure that the user has handed to us as provisioned, with the endpoint of the
// control plane: there is nothing else to do for it.
func decideInfrastructure(s *state, p *plan) {
	if s.infrastructureUnread && p.again == 0 {
		p.again = infrastructureDelay
	}
	if s.infrastructure == nil {
		return
	}
	endpoint := map[string]any{"host": s.identity.Endpoint.Host, "port": int64(s.identity.Endpoint.Port)}
	p.steps = append(p.steps, step{
		controlplanev1.InitializedCondition, func(ctx context.Context, writer *apply.Applier, _ client.Object) error {
			reachable := with(s.infrastructure, endpoint, "spec", "controlPlaneEndpoint")
			if err := writer.PatchSpec(ctx, s.infrastructure, reachable); err != nil {
				return err
			}
			// Each contract has a field of its own. The schema drops the one that it does not know.
			provisioned := with(with(reachable, true, "status", "ready"), true, "status", "initialization", "provisioned")
			return writer.PatchStatus(ctx, reachable, provisioned)
		},
	})
}

// with is a copy of an object with another value in a field.
func with(object *unstructured.Unstructured, value any, path ...string) *unstructured.Unstructured {
	changed := object.DeepCopy()
	if err := unstructured.SetNestedField(changed.Object, value, path...); err != nil {
		return object // The provider keeps something else there.
	}
	return changed
}
