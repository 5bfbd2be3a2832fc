// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"cmp"
	"maps"

	"k8s.io/apimachinery/pkg/labels"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// planKubeconfig applies the admin kubeconfig and the join information. Both only need the CA and the endpoint, so they
// exist before the API server responds. [kubeconfig.RenewalOf] decides when the kubeconfig is renewed.
func planKubeconfig(s *state.State, p *plan.Plan, issuer pki.Issuer) {
	const condition = controlplanev1.CertificatesAvailableCondition
	ca, err := pki.ParseCA(p.Pairs[pki.KubernetesCA])
	if err != nil || p.Endpoint.Endpoint.Host == "" {
		return // Reported by planCertificates or planService.
	}
	admin, config := kubeconfig.Admin{Cluster: s.Cluster.Name, Server: p.Endpoint.Endpoint.URL()}, s.Kubeconfig
	renewal := kubeconfig.RenewalOf(kubeconfig.RenewalInput{Now: s.Now, CA: ca, Admin: admin, Current: config})
	if renewal.Due() {
		config, err = kubeconfig.Build(issuer, ca, admin)
	}
	content, parseErr := kubeconfig.Parse(config)
	join, joinErr := contract.JoinInfoSecret(s.ClusterKey(), contract.JoinInfo{WorkerURL: admin.Server, CA: ca.PEM})
	if err := cmp.Or(err, parseErr, joinErr); err != nil {
		p.Failed[condition] = err
		return
	}
	p.TrackCertificate(content.Client)
	secret, metadata := kubeconfig.Secret(s.ClusterKey(), config), s.ControlPlane.Spec.KubeconfigSecretMetadata
	secret.Labels, secret.Annotations = labels.Merge(metadata.Labels, secret.Labels), maps.Clone(metadata.Annotations)
	p.AddWithEvent(condition, plan.RenewalEvent(secret.Name, renewal), plan.Apply{Object: secret})
	p.Apply(condition, join)
}
