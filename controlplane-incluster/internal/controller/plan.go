// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// plan is what a pass decides: the writes, and what stands in the way of more.
type plan struct {
	// steps are the writes in their order.
	steps []step
	// blocked says for a part, by the type of its condition, why it stays as it is.
	blocked map[string]blocker
	// failed are the errors of writes, by the same types.
	failed map[string]error

	// pairs are those that the cluster runs with. One that cannot be had is missing.
	pairs map[pki.Purpose]pki.Pair
	// expiry is when the first of all certificates in use ends.
	expiry time.Time
	// endpoint is where machines reach the control plane.
	endpoint desired.EndpointDecision
	// config is the wanted configuration of k0s; nil when it cannot be computed.
	config *k0sconfig.Config
	// deployment and etcd are what will run.
	deployment *appsv1.Deployment
	etcd       []*appsv1.StatefulSet
	// members is the next step about who the members of etcd are.
	members etcd.Step
	// canary tries what etcd will run next; nil when that is what runs.
	canary *appsv1.Deployment
	// pending are the parts that a newer release of this provider would render in another way.
	pending []string
	// initialise records that the cluster is up; nil when it has been recorded, or is not up.
	initialise *desired.Identity
	// again is when to look again; 0 means that a watch wakes the object.
	again time.Duration
}

// blocker is a reason why something stays as it is, and what to do about it.
type blocker struct{ reason, message string }

// step is one write for a part.
type step struct {
	part  string
	write func(ctx context.Context, writer *apply.Applier, owner client.Object) error
}

func (p *plan) block(part, reason, message string) {
	if _, blocked := p.blocked[part]; !blocked {
		p.blocked[part] = blocker{reason, message}
	}
}

// create makes an object that is never written again.
func (p *plan) create(part string, object client.Object) {
	p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, owner client.Object) error {
		return writer.Create(ctx, owner, object)
	}})
}

// apply makes objects as they are wanted. Afterwards they hold their live state.
func (p *plan) apply(part string, wanted ...client.Object) {
	for _, object := range wanted {
		p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, owner client.Object) error {
			return writer.Apply(ctx, owner, object)
		}})
	}
}

// remove deletes an object that is no longer needed. The decide function of its part calls it; all children go with the
// control plane, see delete.go.
func (p *plan) remove(part string, object client.Object) {
	p.steps = append(p.steps, step{part, func(ctx context.Context, writer *apply.Applier, _ client.Object) error {
		return writer.Delete(ctx, object)
	}})
}

// expires notes the end of a certificate in use.
func (p *plan) expires(at time.Time) {
	if p.expiry.IsZero() || at.Before(p.expiry) {
		p.expiry = at
	}
}

// decide computes the plan of a pass. It reads and writes nothing; certificates are drawn from the issuer. A control plane
// that is being deleted is looked after until the last machine is gone.
func decide(s *state, issuer pki.Issuer, provider desired.Provider) *plan {
	p := &plan{blocked: map[string]blocker{}, failed: map[string]error{}, pairs: map[pki.Purpose]pki.Pair{}}
	if s.cluster == nil || len(s.paused) > 0 || s.over() {
		return p
	}
	decideCertificates(s, p, issuer)
	decideService(s, p)
	decideEtcd(s, p, issuer, provider)
	decideK0s(s, p, issuer, provider)
	decideAccess(s, p, issuer)
	decideInitialisation(s, p)
	decideInfrastructure(s, p)
	decideBackup(s, p, provider)
	decideCutOff(s, p)
	return p
}

// apply writes what the plan asks for. After a failure the rest of that part waits for the next pass; other parts do not.
func (r *Reconciler) apply(ctx context.Context, s *state, p *plan) error {
	switch {
	case s.cluster == nil || len(s.paused) > 0:
		return nil
	case s.over():
		return r.delete(ctx, s)
	}
	if err := r.hold(ctx, s); err != nil {
		return err
	}
	writer := r.Applier
	if s.young > 0 || !s.identity.IsZero() && !s.controlPlane.Initialized() {
		// One child in each pass, and others have their turn between: many new ones do not keep those waiting that serve.
		writer = writer.Limited(1)
	}
	for _, step := range p.steps {
		if p.failed[step.part] != nil {
			continue
		}
		err := step.write(ctx, writer, s.controlPlane)
		if errors.Is(err, apply.ErrExists) || errors.Is(err, apply.ErrLimit) {
			return err // What the rest of the plan is built on is not what exists.
		}
		if err != nil {
			p.failed[step.part] = err
		}
	}
	r.changeMembers(ctx, s, p)
	version := s.controlPlane.ResourceVersion
	r.initialise(ctx, s, p)
	r.configureCluster(ctx, s, p)
	switch {
	case len(p.failed) > 0:
		return errors.Join(slices.Collect(maps.Values(p.failed))...)
	case s.controlPlane.ResourceVersion != version:
		return apply.ErrLimit // What was recorded ends the pass: the next one acts on it, and tells.
	}
	return writer.Yield(ctx)
}

// initialise records the identity of a cluster that is up, and publishes its endpoint, once: from now on both are fixed.
func (r *Reconciler) initialise(ctx context.Context, s *state, p *plan) {
	const part = controlplanev1.InitializedCondition
	if p.initialise == nil || len(p.failed) > 0 {
		return
	}
	err := r.Applier.Edit(ctx, s.controlPlane, func() {
		metav1.SetMetaDataAnnotation(&s.controlPlane.ObjectMeta, contract.IdentityAnnotation, p.initialise.String())
		if endpoint := &s.controlPlane.Spec.ControlPlaneEndpoint; !endpoint.IsValid() {
			endpoint.Host, endpoint.Port = p.initialise.Endpoint.Host, p.initialise.Endpoint.Port
		}
		// The cluster has begun anew, or the data that were given up are back: from now on nothing may start without data again.
		delete(s.controlPlane.Annotations, contract.ReinitializeAnnotation)
	})
	if err != nil {
		p.failed[part] = err
	}
}
