// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/datastore"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/importing"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/patches"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const componentsHealthy = controlplanev1.ControlPlaneComponentsHealthyCondition

// planK0s selects the revision for the k0s Deployment. A new revision is rolled out when its inputs change or a restart
// is due, but not for a provider upgrade alone. If the spec is invalid, the running revision is kept and its
// certificates are still renewed. k0s does not wait for the datastore here, because it retries by itself.
func planK0s(s *state.State, p *plan.Plan, store datastore.Datastore, issuer pki.Issuer) {
	connection := store.Connection()
	fromSpec, err := desiredRevision(s, p, connection)
	if err != nil {
		p.Block(controlplanev1.ConfigurationAppliedCondition, controlplanev1.InvalidConfigurationReason, err.Error())
	}
	if reason, message := versionBlocker(s); message != "" {
		p.Block(controlplanev1.ConfigurationAppliedCondition, reason, message)
		fromSpec, p.Config = rendering{}, nil
	}
	next, running := fromSpec, trustedRevision(s)
	if running != nil && (fromSpec.revision == nil || fromSpec.inputs == runningInputs(s) && !s.RestartDue()) {
		next.revision, next.inputs = running, runningInputs(s)
	}
	if next.revision == nil {
		p.Block(componentsHealthy, controlplanev1.WaitingReason, "The control plane pods have not been created yet")
		return
	}
	issued := s.Now
	if running != nil && !s.RestartDue() {
		issued = running.Issued
	}
	p.TrackExpiry(issued.Add(next.revision.LeafValidity()))
	p.Requeue(max(0, s.ControlPlane.Spec.Rollout.After.Sub(s.Now)))
	etcdClient, err := store.ClientCertificate(p, issuer)
	var credentials desired.Credentials
	if connection.Usable {
		credentials = desired.Credentials{
			DataSource: connection.DataSource,
			External:   connection.External,
			Client:     etcdClient,
		}
	}
	if err == nil {
		next.revision = next.revision.Renewed(etcdClient, issued)
		err = planDeployment(s, p, next, credentials)
	}
	if err != nil {
		p.Failed[componentsHealthy] = err
		return
	}
	noteDeferredUpdate(s, p, fromSpec.revision, next.revision)
}

// rendering is a revision with the objects and hashes that belong to it.
type rendering struct {
	revision *desired.Revision
	mounts   map[string]*corev1.Secret
	// inputs is the hash of all inputs, and settings is the hash without credentials.
	inputs, settings string
}

// trustedRevision returns the running revision, or nil if its Secret was replaced to gain privileges.
func trustedRevision(s *state.State) *desired.Revision {
	if running := s.K0s.Revision; running != nil && s.AllowsTemplate(running.Template) {
		return running
	}
	return nil
}

func noteDeferredUpdate(s *state.State, p *plan.Plan, fromSpec, next *desired.Revision) {
	if fromSpec == nil {
		return
	}
	latest, err := fromSpec.Renewed(next.EtcdClient(), next.Issued).Secret(s.Names())
	if err == nil && latest.Name != desired.RevisionName(p.Deployment.Spec.Template.Spec) {
		p.DeferredUpdates = append(p.DeferredUpdates, "k0s")
	}
}

func runningInputs(s *state.State) string {
	if s.K0s.Deployment == nil {
		return ""
	}
	return stored.Rollout.Get(s.K0s.Deployment).InputsHash
}

// desiredRevision renders the spec, sets p.Config, and returns the revision with the hash of its inputs. The revision
// is nil while an input is missing, which another condition reports. An error means that the spec is invalid.
func desiredRevision(s *state.State, p *plan.Plan, store datastore.Connection) (rendering, error) {
	spec := s.ControlPlane.Spec
	release, err := desired.ReleaseOf(spec.Version, spec.Image, spec.K0sBuild)
	err = cmp.Or(err, desired.CheckIngressChange(spec.Ingress, s.Identity.Endpoint), s.Settings.Err, s.Settings.ClaimsErr)
	if err != nil || !store.Usable || p.Endpoint.Endpoint.Host == "" || len(p.Pairs) < len(s.PairSecrets) ||
		!p.Encryption.Ready() {
		return rendering{}, err
	}
	k0s := desired.K0s{
		Names: s.Names(), Settings: spec.ControlPlaneSettings, Release: release, Endpoint: p.Endpoint.Endpoint,
		Network: s.Cluster.Network, Pairs: p.Pairs, Encryption: p.Encryption.Keyring, WasStatic: s.K0s.Revision.IsStatic(),
		Prefix: store.Prefix, Relayed: store.Relayed, DataSource: store.DataSource, External: store.External,
	}
	k0s.Replicated = s.SpecReplicas() > 1 || s.K0s.Revision.Replicated()
	if k0s.SingleNode, err = desired.NeedsSingleNode(s.Settings.Claims, s.SpecReplicas()); err != nil {
		return rendering{}, err
	}
	if k0s.Mounts, err = k0s.MountCopies(s.Settings.Contents); err != nil {
		return rendering{}, err
	}
	if k0s, err = k0s.WithAdminCA(spec); err != nil {
		return rendering{}, err
	}
	config, err := k0s.Config()
	if err == nil {
		err = validateChange(s, config)
	}
	if record := s.Backup.Record; err == nil && record != nil && record.Import != nil {
		k0s.WasStatic = true
		err = importing.Check(*record.Import, k0s, config, s.Settings.Contents)
	}
	if err != nil {
		return rendering{}, err
	}
	p.Config = &config
	return render(s, k0s, config)
}

func render(s *state.State, k0s desired.K0s, config k0sconfig.Config) (result rendering, err error) {
	result.mounts = k0s.Mounts
	if result.inputs, err = k0s.InputsHash(); err != nil {
		return rendering{}, err
	}
	if result.settings, err = k0s.HashWithoutCredentials(); err != nil {
		return rendering{}, err
	}
	if result.revision, err = k0s.Revision(s.Provider, config); err != nil {
		return rendering{}, err
	}
	// A JSON patch with list indexes can have another effect here than on the draft.
	if found := patches.Privileges(result.revision.Template); len(found) > 0 && !s.Provider.AllowUnsafePatches {
		return rendering{}, fmt.Errorf("spec.patches must not set %v; %w", found, patches.ErrRestricted)
	}
	return result, nil
}

// mayChangeMinor is false only if the spec is known to have the minor version of the Deployment's revision.
func mayChangeMinor(s *state.State) bool {
	if s.K0s.Revision == nil {
		return true
	}
	deployed, err := desired.RenderedRelease(s.K0s.Revision.Template.Spec)
	requested, _ := k0sversion.Parse(s.ControlPlane.Spec.Version)
	return err != nil || deployed.Minor() != requested.Minor()
}

func validateChange(s *state.State, config k0sconfig.Config) error {
	// Admission checks the version against the status, which is missing after a restore and outdated during a pause.
	if (len(s.ControlPlane.Status.Versions) == 0 || mayChangeMinor(s)) && !versionAwaitsRollback(s) {
		if err := s.Constraints().CheckVersion(s.ControlPlane.Spec.Version); err != nil {
			return err
		}
	}
	if s.K0s.Revision == nil {
		return nil
	}
	running, err := s.K0s.Revision.Config()
	if err != nil {
		return fmt.Errorf("reading the running configuration: %w", err)
	}
	return desired.CheckNetworkChange(running, config.NodeLocal)
}

func planDeployment(s *state.State, p *plan.Plan, next rendering, credentials desired.Credentials) error {
	revision, err := next.revision.WithCredentials(credentials)
	if err != nil {
		return err
	}
	secret, err := revision.Secret(s.Names())
	if err != nil {
		return err
	}
	if p.Deployment, err = desired.Deployment(s.Names(), s.K0sReplicas(), secret); err != nil {
		return err
	}
	stored.Rollout.Set(p.Deployment, stored.RolloutRecord{InputsHash: next.inputs})
	patches.ApplyMetadata(&p.Deployment.ObjectMeta, s.Settings.Draft.K0s)
	desired.ApplyRolloutSettings(p.Deployment, cmp.Or(s.Settings.Draft.K0s, s.K0s.Deployment, p.Deployment))
	if next.settings != "" {
		stored.Inputs.Set(secret, stored.InputsRecord{SettingsHash: next.settings})
	}
	if hasUnusedRevision(s, secret.Name) {
		// Every attempt at a restart has new certificates. While a policy rejects the Deployment, Secrets would pile up.
		p.Add(componentsHealthy, plan.DryRun{Object: p.Deployment})
	}
	for _, path := range slices.Sorted(maps.Keys(next.mounts)) {
		p.AddWithEvent(
			componentsHealthy,
			plan.Because("it contains the files for "+path),
			plan.Apply{Object: next.mounts[path]},
		)
	}
	p.AddWithEvent(componentsHealthy, plan.Because("it contains the desired k0s revision"), plan.Apply{Object: secret})
	p.Apply(componentsHealthy, desired.PeerService(s.Names()))
	p.AddWithEvent(componentsHealthy, deploymentEvent(s, p, next.inputs), plan.Apply{Object: p.Deployment})
	if s.K0sReplicas() > 1 {
		p.Apply(componentsHealthy, desired.K0sDisruptionBudget(s.Names()))
	}
	planCredentials(s, p, next, credentials)
	planOldRevisions(s, p, secret.Name)
	for i := range s.Settings.MountCopies {
		if copied := &s.Settings.MountCopies[i]; obsoleteMountCopy(s, p, copied) {
			p.Delete(componentsHealthy, copied, "no revision mounts it")
		}
	}
	return nil
}

// hasUnusedRevision reports whether a rollout of the revision next is about to start although an earlier one never did.
func hasUnusedRevision(s *state.State, next string) bool {
	if s.K0s.Deployment == nil {
		return false
	}
	deployed := desired.RevisionName(s.K0s.Deployment.Spec.Template.Spec)
	return deployed != next && slices.ContainsFunc(s.K0s.RevisionSecrets, func(secret corev1.Secret) bool {
		mounts := func(pod corev1.Pod) bool { return desired.RevisionName(pod.Spec) == secret.Name }
		return secret.Name != deployed && secret.Name != next && !slices.ContainsFunc(s.K0s.Pods, mounts)
	})
}

func deploymentEvent(s *state.State, p *plan.Plan, inputs string) plan.Event {
	next := p.Deployment
	live, revision := s.K0s.Deployment, desired.RevisionName(next.Spec.Template.Spec)
	switch {
	case live == nil:
	case desired.RevisionName(live.Spec.Template.Spec) != revision:
		cause := "certificates or credentials are being renewed"
		switch {
		case keysChanged(s, p):
			cause = "the encryption keys changed"
		case inputs != runningInputs(s):
			cause = "the spec or a referenced Secret or ConfigMap changed"
		case s.RolloutDue():
			cause = "spec.rollout.after has passed"
		}
		return plan.Eventf(
			plan.RolloutStarted,
			"Rolling out revision %s with %s: %s",
			revision,
			desired.K0sImage(next),
			cause,
		)
	case ptr.Deref(live.Spec.Replicas, 1) != s.K0sReplicas():
		cause := fmt.Sprint("spec.replicas is ", s.SpecReplicas())
		switch {
		case s.IsMoveSource():
			cause = "a move was requested"
		case s.StoppedForRollback():
			cause = "a rollback is replacing the data"
		case s.K0sReplicas() > s.SpecReplicas():
			cause = "deleting workers requires the API server"
		}
		return plan.Eventf(plan.Scaled, "Scaled Deployment %s to %d: %s", live.Name, s.K0sReplicas(), cause)
	}
	return plan.Event{}
}

func rolloutComplete(s *state.State, p *plan.Plan) bool {
	updated, outdated := s.K0s.PodsByRevision(p.Deployment)
	return len(outdated) == 0 && state.CountReady(updated) >= s.K0sReplicas()
}

func obsoleteMountCopy(s *state.State, p *plan.Plan, copied *corev1.Secret) bool {
	return rolloutComplete(s, p) && !slices.Contains(desired.PodSecrets(p.Deployment.Spec.Template.Spec), copied.Name)
}

// planOldRevisions deletes old revisions after a rollout. Until then an old pod may have to restart, and the expiry of
// its certificates still matters.
func planOldRevisions(s *state.State, p *plan.Plan, current string) {
	_, outdated := s.K0s.PodsByRevision(p.Deployment)
	complete := rolloutComplete(s, p)
	var deletions []plan.Action
	for i := range s.K0s.RevisionSecrets {
		secret := &s.K0s.RevisionSecrets[i]
		if complete && secret.Name != current {
			deletions = append(deletions, plan.Delete{Object: secret})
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
	if len(deletions) > 0 {
		p.AddWithEvent(componentsHealthy, plan.Eventf(
			plan.RolloutCompleted,
			"Rolled out revision %s with %s and deleted the older revisions",
			current,
			desired.K0sImage(p.Deployment),
		), deletions...)
	}
}
