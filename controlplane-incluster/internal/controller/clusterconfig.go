// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

const (
	// questionTime bounds a question to a hosted cluster in a pass.
	questionTime = 3 * time.Second
	// opinionDelay is the pause between two looks for k0s's verdict.
	opinionDelay = 2 * time.Second
	// opinionPatience is how long we look that often. k0s answers within seconds; later the sync period is enough.
	opinionPatience = 2 * time.Minute
)

// configureCluster applies the cluster-wide configuration in the running cluster, and records on the control plane what is
// in effect, so that nobody has to ask again: first that it was applied, then that k0s has taken it. It is applied anew when
// somebody has changed, deleted or restored it there.
func (r *Reconciler) configureCluster(ctx context.Context, s *state, p *plan) {
	const part = controlplanev1.ConfigurationAppliedCondition
	// Machines wait until the status tells that it is initialised, and that waits for no request to the cluster.
	if p.config == nil || !s.answer.OK() || s.identity.IsZero() || !s.controlPlane.Initialized() {
		return
	}
	fingerprint, err := p.fingerprint(s)
	if err != nil {
		p.failed[part] = err
		return
	}
	switch s.controlPlane.Annotations[contract.AppliedConfigAnnotation] {
	case clusterconfig.MarkReconciled(fingerprint):
		return
	case fingerprint:
		switch {
		case s.opinion.Outcome == clusterconfig.OutcomeReconciled:
			p.record(ctx, r, s, clusterconfig.MarkReconciled(fingerprint))
		case s.opinion == clusterconfig.Status{}, // The question has failed, and no event would repeat it.
			s.opinion.Outcome == clusterconfig.OutcomeUnknown && s.now.Sub(s.opinion.Applied) < opinionPatience:
			p.again = opinionDelay
		}
		return
	}
	ctx, cancel := context.WithTimeout(ctx, questionTime)
	defer cancel()
	done, err := r.Hosted.ApplyConfig(ctx, s.access(), &unstructured.Unstructured{Object: p.config.ClusterWide})
	p.again = opinionDelay
	if err != nil {
		p.failed[part] = err
		return
	}
	if !done {
		return
	}
	s.opinion, s.answer.Config = clusterconfig.Status{}, r.Hosted.Answer(s.access()).Config
	if fingerprint, err = p.fingerprint(s); err == nil {
		p.record(ctx, r, s, fingerprint)
	}
}

// fingerprint identifies the wanted cluster-wide configuration in its storage, a new one has none of it, and what there is of
// it. While that is not known, as after a start of the manager, it is what was recorded.
func (p *plan) fingerprint(s *state) (string, error) {
	wanted, err := k0sconfig.Hash("1", []any{p.config.ClusterWide, s.identity.Storage})
	if err != nil {
		return "", fmt.Errorf("hashing the cluster-wide configuration: %w", err)
	}
	_, recorded, _ := strings.Cut(s.controlPlane.Annotations[contract.AppliedConfigAnnotation], "/")
	return wanted + "/" + cmp.Or(s.answer.Config, strings.TrimSuffix(recorded, clusterconfig.MarkReconciled(""))), nil
}

func (p *plan) record(ctx context.Context, r *Reconciler, s *state, applied string) {
	err := r.Applier.Annotate(ctx, s.controlPlane, contract.AppliedConfigAnnotation, applied)
	if err != nil {
		p.failed[controlplanev1.ConfigurationAppliedCondition] = err
	}
}
