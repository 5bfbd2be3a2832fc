// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/datastore"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const componentsHealthy = controlplanev1.ControlPlaneComponentsHealthyCondition

// planK0s selects the revision for the k0s Deployment. A new revision is rolled out when its inputs change or a restart
// is due, but not for a provider upgrade alone. If the spec is invalid, the running revision is kept and its
// certificates are still renewed. k0s does not wait for the datastore here, because it retries by itself.
func planK0s(s *state.State, p *plan.Plan, store datastore.Datastore, issuer pki.Issuer) {
	fromSpec, inputs, err := desiredRevision(s, p, store.Connection())
	if err != nil {
		p.Block(controlplanev1.ConfigurationAppliedCondition, controlplanev1.InvalidConfigurationReason, err.Error())
	}
	next, running := fromSpec, s.K0s.Revision
	if running != nil && (fromSpec == nil || inputs == runningInputs(s) && !s.RestartDue()) {
		next, inputs = running, runningInputs(s)
	}
	if next == nil {
		p.Block(componentsHealthy, controlplanev1.WaitingReason, "The control plane pods have not been created yet")
		return
	}
	issued := s.Now
	if running != nil && !s.RestartDue() {
		issued = running.Issued
	}
	p.TrackExpiry(issued.Add(next.LeafValidity()))
	etcdClient, err := store.ClientCertificate(p, issuer)
	if err == nil {
		err = planDeployment(s, p, next.Renewed(etcdClient, issued), inputs)
	}
	if err != nil {
		p.Failed[componentsHealthy] = err
		return
	}
	if next == running && fromSpec != nil {
		latest, err := fromSpec.Renewed(etcdClient, issued).Secret(s.Names())
		if err == nil && latest.Name != desired.RevisionName(p.Deployment.Spec.Template.Spec) {
			p.DeferredUpdates = append(p.DeferredUpdates, "k0s")
		}
	}
}

func runningInputs(s *state.State) string {
	if s.K0s.Deployment == nil {
		return ""
	}
	return s.K0s.Deployment.Annotations[contract.InputsHashAnnotation]
}

// desiredRevision renders the spec, sets p.Config, and returns the revision with the hash of its inputs. The revision
// is nil while an input is missing, which another condition reports. An error means that the spec is invalid.
func desiredRevision(s *state.State, p *plan.Plan, store datastore.Connection) (*desired.Revision, string, error) {
	spec := s.ControlPlane.Spec
	release, err := desired.ReleaseOf(spec.Version, spec.Image, spec.K0sBuild)
	if err != nil || !store.Usable || p.Endpoint.Endpoint.Host == "" || len(p.Pairs) < len(s.PairSecrets) {
		return nil, "", err
	}
	k0s := desired.K0s{
		Names: s.Names(), Settings: spec.ControlPlaneSettings, Release: release, Endpoint: p.Endpoint.Endpoint,
		Network: s.Cluster.Network, Pairs: p.Pairs,
		Prefix: store.Prefix, Relayed: store.Relayed, DataSource: store.DataSource, External: store.External,
	}
	config, err := k0s.Config()
	if err == nil {
		err = validateChange(s, config)
	}
	if err != nil {
		return nil, "", err
	}
	p.Config = &config
	inputs, err := k0s.InputsHash()
	if err != nil {
		return nil, "", err
	}
	revision, err := k0s.Revision(s.Provider, config)
	return revision, inputs, err
}

func validateChange(s *state.State, config k0sconfig.Config) error {
	_, err := desired.CheckPatches(s.Names(), s.ControlPlane.Spec.ControlPlaneSettings)
	if err != nil || s.K0s.Revision == nil {
		return err
	}
	running, err := s.K0s.Revision.Config()
	if err != nil {
		return fmt.Errorf("reading the running configuration: %w", err)
	}
	return desired.CheckNetworkChange(running, config.NodeLocal)
}

func planDeployment(s *state.State, p *plan.Plan, revision *desired.Revision, inputs string) error {
	secret, err := revision.Secret(s.Names())
	if err != nil {
		return err
	}
	if p.Deployment, err = desired.Deployment(s.Names(), s.K0sReplicas(), secret); err != nil {
		return err
	}
	p.Deployment.Annotations = map[string]string{contract.InputsHashAnnotation: inputs}
	p.AddWithEvent(componentsHealthy, plan.Because("it contains the desired k0s revision"), plan.Apply{Object: secret})
	p.Apply(componentsHealthy, desired.PeerService(s.Names()))
	p.AddWithEvent(componentsHealthy, deploymentEvent(s, secret.Name, inputs), plan.Apply{Object: p.Deployment})
	if s.K0sReplicas() > 1 {
		p.Apply(componentsHealthy, desired.PodDisruptionBudget(s.Names(), desired.RoleControlPlane, p.Deployment.Name))
	}
	planOldRevisions(s, p, secret.Name)
	return nil
}

func deploymentEvent(s *state.State, revision, inputs string) plan.Event {
	live := s.K0s.Deployment
	switch {
	case live == nil:
	case desired.RevisionName(live.Spec.Template.Spec) != revision:
		cause := "certificates are being renewed"
		if inputs != runningInputs(s) {
			cause = "the spec or a referenced Secret changed (spec.version is " + s.ControlPlane.Spec.Version + ")"
		} else if s.RolloutDue() {
			cause = "spec.rollout.after has passed"
		}
		return plan.Eventf(plan.RolloutStarted, "Rolling out revision %s: %s", revision, cause)
	case ptr.Deref(live.Spec.Replicas, 1) != s.K0sReplicas():
		cause := fmt.Sprint("spec.replicas is ", s.SpecReplicas())
		if s.IsMoveSource() {
			cause = "a move was requested"
		} else if s.K0sReplicas() > s.SpecReplicas() {
			cause = "deleting workers requires the API server"
		}
		return plan.Eventf(plan.Scaled, "Scaled Deployment %s to %d: %s", live.Name, s.K0sReplicas(), cause)
	}
	return plan.Event{}
}

// planOldRevisions deletes old revisions after a rollout. Until then an old pod may have to restart, and the expiry of
// its certificates still matters.
func planOldRevisions(s *state.State, p *plan.Plan, current string) {
	updated, outdated := s.K0s.PodsByRevision(p.Deployment)
	complete := len(outdated) == 0 && state.CountReady(updated) >= s.K0sReplicas()
	for i := range s.K0s.RevisionSecrets {
		secret := &s.K0s.RevisionSecrets[i]
		if complete && secret.Name != current {
			p.Delete(componentsHealthy, secret, "the rollout of revision "+current+" is complete")
		}
		if !slices.ContainsFunc(
			outdated,
			func(pod corev1.Pod) bool { return desired.RevisionName(pod.Spec) == secret.Name },
		) {
			continue
		}
		// An unreadable old revision must not block the rollout that replaces it.
		if revision, err := desired.ReadRevision(secret); err == nil {
			p.TrackExpiry(revision.Issued.Add(revision.LeafValidity()))
			p.TrackCertificate(revision.EtcdClient())
		}
	}
}
