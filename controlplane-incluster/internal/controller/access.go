// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"fmt"
	"maps"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// decideAccess signs the admin kubeconfig and tells machines how to join. Both name the address that the control plane will
// have, so both can be there before it answers.
func decideAccess(s *state, p *plan, issuer pki.Issuer) {
	const part = controlplanev1.CertificatesAvailableCondition
	ca, err := pki.ParseCA(p.pairs[pki.KubernetesCA])
	if err != nil || p.endpoint.Endpoint.Host == "" {
		return // Their own conditions say what is missing.
	}
	cluster := client.ObjectKeyFromObject(s.cluster)
	admin, err := adminKubeconfig(s, p, issuer, ca)
	if err != nil {
		p.failed[part] = err
		return
	}
	join, err := contract.JoinInfoSecret(cluster, contract.JoinInfo{WorkerURL: p.endpoint.Endpoint.URL(), CA: ca.PEM})
	if err != nil {
		p.failed[part] = err
		return
	}
	secret, metadata := kubeconfig.Secret(cluster, admin), s.controlPlane.Spec.KubeconfigSecretMetadata
	for key, value := range metadata.Labels {
		if _, ours := secret.Labels[key]; !ours {
			secret.Labels[key] = value
		}
	}
	secret.Annotations = maps.Clone(metadata.Annotations)
	p.apply(part, secret, join)
}

// adminKubeconfig is the current kubeconfig while it is good, else a new one.
func adminKubeconfig(s *state, p *plan, issuer pki.Issuer, ca pki.CA) ([]byte, error) {
	admin := kubeconfig.Admin{Cluster: s.cluster.Name, Server: p.endpoint.Endpoint.URL()}
	config := s.kubeconfig
	if kubeconfig.RenewalOf(kubeconfig.RenewalInput{Now: s.now, CA: ca, Admin: admin, Current: config}).Due() {
		built, err := kubeconfig.Build(issuer, ca, admin)
		if err != nil {
			return nil, err
		}
		config = built
	}
	content, err := kubeconfig.Parse(config)
	if err != nil {
		return nil, err
	}
	certificate, err := pki.ParseCertificate(content.Client.Cert)
	if err != nil {
		return nil, fmt.Errorf("reading the kubeconfig of cluster %s: %w", s.cluster.Name, err)
	}
	p.expires(certificate.NotAfter)
	return config, nil
}

// decideInitialisation records what the cluster is, as soon as its API server has answered through the address that
// machines will use.
func decideInitialisation(s *state, p *plan) {
	if !s.identity.IsZero() {
		recorded := s.controlPlane.Annotations[contract.IdentityAnnotation] != ""
		if !recorded || !s.controlPlane.Spec.ControlPlaneEndpoint.IsValid() {
			p.initialise = &s.identity // Somebody has removed it.
		}
		return
	}
	if awaited := awaitedToInitialise(s, p); awaited != "" {
		p.block(controlplanev1.InitializedCondition, controlplanev1.NotInitializedReason, awaited)
		return
	}
	p.initialise = &desired.Identity{
		Cluster: s.mark(), Storage: s.answer.Storage, CAs: desired.Fingerprints(p.pairs), Endpoint: p.endpoint.Endpoint,
	}
	if prefix := s.keyPrefix(); prefix != p.initialise.KeyPrefix(s.names()) {
		p.initialise.Prefix = prefix
	}
}

// awaitedToInitialise is what is missing before it is known what the cluster is; empty when nothing is.
func awaitedToInitialise(s *state, p *plan) string {
	switch {
	case p.endpoint.WaitingFor != "": // An API server that answers says nothing of an address that this pass does not see.
		return "waiting for " + p.endpoint.WaitingFor
	case !s.answer.OK() && s.answer.Message != "":
		return "waiting for the API server to answer at " + p.endpoint.Endpoint.URL() + ": " + s.answer.Message
	case !s.answer.OK():
		return "waiting for a control plane pod to become ready"
	case s.ownsEtcd() && !slices.ContainsFunc(s.seats, (*seat).isReady): // The answer is older than the loss of its etcd.
		return "waiting for etcd to become ready"
	case s.awaitsRecord() && s.recordProblem != nil:
		return "waiting for etcd to tell what it holds: " + s.recordProblem.Error()
	case s.awaitsRecord():
		return "waiting for etcd to tell what it holds"
	case s.record != nil && s.record.Storage != "" && s.record.Storage != s.answer.Storage:
		return "the API server does not serve the data of the snapshot that was restored"
	}
	return ""
}
