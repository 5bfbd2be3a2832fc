// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// decideK0s decides which revision the k0s pods run. What the spec asks for replaces what runs when it differs in more than
// the release of this provider. When it cannot be had, what runs goes on, and its certificates are renewed all the same.
func decideK0s(s *state, p *plan, issuer pki.Issuer, provider desired.Provider) {
	const part = controlplanev1.ControlPlaneComponentsHealthyCondition
	wanted, inputs, err := wantedRevision(s, p, provider)
	if err != nil {
		p.block(controlplanev1.ConfigurationAppliedCondition, controlplanev1.InvalidConfigurationReason, err.Error())
	}
	next, current := wanted, renewed(s)
	if current != nil && (wanted == nil || (inputs == s.inputs() && !renewalDue(s))) {
		next, inputs = current, s.inputs()
	}
	if next == nil {
		p.block(part, controlplanev1.WaitingReason, "the control plane pods do not exist yet")
		return
	}
	if err := p.run(s, issuer, next, inputs); err != nil {
		p.failed[part] = err
		return
	}
	if next == current && wanted != nil {
		newest, err := wanted.Renewed(current.EtcdClient(), current.Issued).Secret(s.names())
		if err == nil && newest.Name != desired.RevisionName(p.deployment.Spec.Template.Spec) {
			p.pending = append(p.pending, "k0s")
		}
	}
}

// renewed is what runs, and when its certificates are due for renewal, what runs without them; nil while nothing runs.
func renewed(s *state) *desired.Revision {
	if s.revision == nil || !renewalDue(s) {
		return s.revision
	}
	return s.revision.Renewed(pki.Pair{}, s.now)
}

// run lets the Deployment run a revision, with the certificate that the API server shows to etcd: the one at hand while it is
// good, else a new one.
func (p *plan) run(s *state, issuer pki.Issuer, next *desired.Revision, inputs string) error {
	const part = controlplanev1.ControlPlaneComponentsHealthyCondition
	client, at := pki.Pair{}, s.now
	if current := renewed(s); current != nil {
		client, at = current.EtcdClient(), current.Issued
	}
	if !s.ownsEtcd() {
		client = s.revision.EtcdClient() // There is none with kine.
	}
	if own, err := s.externalClient(); err == nil {
		client = pki.Pair{Cert: s.external.Data[corev1.TLSCertKey], Key: s.external.Data[corev1.TLSPrivateKeyKey]}
		p.expires(own.Leaf.NotAfter)
	}
	if s.ownsEtcd() && s.turn.IsZero() { // A new certificate is a restart, too.
		ca, err := pki.ParseCA(p.pairs[pki.EtcdCA])
		if err != nil {
			return fmt.Errorf("reading the CA of etcd: %w", err)
		}
		if client, err = goodLeaf(s, p, issuer,
			pki.RenewalInput{Now: s.now, CA: ca, Desired: pki.EtcdClient(), Current: client}); err != nil {
			return err
		}
	}
	p.expires(at.Add(next.LeafValidity()))
	secret, err := next.Renewed(client, at).Secret(s.names())
	if err != nil {
		return err
	}
	if p.deployment, err = desired.Deployment(s.names(), s.replicas(), secret); err != nil {
		return err
	}
	p.deployment.Annotations = map[string]string{contract.InputsHashAnnotation: inputs}
	p.apply(part, secret, desired.PeerService(s.names()), p.deployment)
	if s.replicas() > 1 {
		p.apply(part, desired.PodDisruptionBudget(s.names(), desired.RoleControlPlane, p.deployment.Name))
	}
	pruneRevisions(s, p)
	expireServing(s, p)
	return nil
}

// expireServing notes when the certificates end of pods that serve on because their successors do not start.
func expireServing(s *state, p *plan) {
	_, stale := s.byRevision(p.deployment)
	for i := range s.revisions {
		serves := func(pod corev1.Pod) bool { return desired.RevisionName(pod.Spec) == s.revisions[i].Name }
		if !slices.ContainsFunc(stale, serves) {
			continue
		}
		revision, err := desired.ReadRevision(&s.revisions[i])
		if err != nil {
			continue // Nothing is known of its certificates, and a new pod must not wait for that.
		}
		p.expires(revision.Issued.Add(revision.LeafValidity()))
		if certificate, err := pki.ParseCertificate(revision.EtcdClient().Cert); err == nil { // With kine there is none.
			p.expires(certificate.NotAfter)
		}
	}
}

// pruneRevisions removes all revisions but the one that runs: not before a rollout is over, because until then a pod of an
// older one may have to start again.
func pruneRevisions(s *state, p *plan) {
	if !p.rolledOut(s) {
		return
	}
	current := desired.RevisionName(p.deployment.Spec.Template.Spec)
	for i := range s.revisions {
		if s.revisions[i].Name != current {
			p.remove(controlplanev1.ControlPlaneComponentsHealthyCondition, &s.revisions[i])
		}
	}
}

// rolledOut tells that as many pods as are wanted run what is wanted, and no others do.
func (p *plan) rolledOut(s *state) bool {
	fresh, stale := s.byRevision(p.deployment)
	return len(stale) == 0 && countReady(fresh) >= s.replicas()
}

// wantedRevision is what the spec asks for, with the hash of what it was rendered from; nil while something for it is
// missing. The error says what is wrong with the user's part.
func wantedRevision(s *state, p *plan, provider desired.Provider) (*desired.Revision, string, error) {
	spec := s.controlPlane.Spec
	release, err := desired.ReleaseOf(spec.Version, spec.Image, spec.K0sBuild)
	if err != nil {
		return nil, "", err
	}
	k0s := desired.K0s{
		Names: s.names(), Settings: spec.ControlPlaneSettings, Release: release, Endpoint: p.endpoint.Endpoint,
		Network: s.cluster.Spec.ClusterNetwork, Pairs: p.pairs, Prefix: s.keyPrefix(),
	}
	// Once there it stays: nothing restarts because there are fewer members, or none in hibernation.
	k0s.Relayed = s.ownsEtcd() && (ptr.Deref(spec.Storage.Etcd.Replicas, s.replicasWished()) > 1 || s.revision.Relayed())
	if !s.tellPlace(&k0s) {
		return nil, "", nil // EtcdClusterHealthy tells.
	}
	if k0s.Endpoint.Host == "" || len(p.pairs) < len(s.purposes()) || s.awaitsRecord() {
		return nil, "", nil
	}
	config, err := k0s.Config()
	if err == nil {
		_, err = desired.CheckPatches(s.names(), spec.ControlPlaneSettings)
	}
	if err != nil {
		return nil, "", err
	}
	if err := sameNetwork(s.revision, config); err != nil {
		return nil, "", err
	}
	p.config = &config
	inputs, err := k0s.InputsHash()
	if err != nil {
		return nil, "", err
	}
	revision, err := k0s.Revision(provider, config)
	return revision, inputs, err
}

// tellPlace tells where the data are, if that is not an etcd of this provider; false while it is not known.
func (s *state) tellPlace(k0s *desired.K0s) bool {
	switch storage := s.controlPlane.Spec.Storage; storage.Type {
	case controlplanev1.StorageTypeKine:
		k0s.DataSource = s.kineSource()
		return s.canUseKine()
	case controlplanev1.StorageTypeExternal:
		if _, err := s.externalClient(); err != nil {
			return false
		}
		k0s.External = desired.ExternalEtcd{
			Endpoints: storage.External.Endpoints, CA: s.external.Data[corev1.ServiceAccountRootCAKey],
		}
	case controlplanev1.StorageTypeEtcd:
	}
	return true
}

func sameNetwork(running *desired.Revision, wanted k0sconfig.Config) error {
	if running == nil {
		return nil
	}
	before, err := running.Config()
	if err != nil {
		return fmt.Errorf("reading the configuration in use: %w", err)
	}
	return desired.CheckNetworkChange(before, wanted.NodeLocal)
}
