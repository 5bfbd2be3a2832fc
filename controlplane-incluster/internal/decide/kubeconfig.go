// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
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
	clientCA, err := desired.AdminCA(s.Names(), p.Pairs[pki.KubernetesCA], servingGeneration(s, p))
	if err != nil {
		p.Failed[condition] = err
		return
	}
	endpoint := p.Endpoint.Endpoint.URL()
	admin := kubeconfig.Admin{Cluster: s.Cluster.Name, Server: kubeconfigServer(s, endpoint), ClientCA: &clientCA}
	result, err := kubeconfig.Renew(
		issuer,
		kubeconfig.RenewalInput{Now: s.Now, CA: ca, Admin: admin, Current: s.Kubeconfig},
	)
	join, joinErr := contract.JoinInfoSecret(s.ClusterKey(), contract.JoinInfo{WorkerURL: endpoint, CA: ca.PEM})
	if err := cmp.Or(err, joinErr); err != nil {
		p.Failed[condition] = err
		return
	}
	p.TrackCertificate(result.Client)
	secret, metadata := kubeconfig.Secret(s.ClusterKey(), result.Kubeconfig), s.ControlPlane.Spec.KubeconfigSecretMetadata
	secret.Labels, secret.Annotations = labels.Merge(metadata.Labels, secret.Labels), maps.Clone(metadata.Annotations)
	p.AddWithEvent(condition, plan.RenewalEvent(secret.Name, result.Renewal), plan.Apply{Object: secret})
	p.Apply(condition, join)
}

// servingGeneration follows the newest ready pod, so that the kubeconfig keeps working if a rollout fails.
func servingGeneration(s *state.State, p *plan.Plan) string {
	for _, pod := range slices.Backward(s.K0s.Pods) {
		if state.PodReady(&pod) {
			return stored.Inputs.Get(s.K0s.Rendered(&pod)).KubeconfigGeneration
		}
	}
	if deployment := cmp.Or(p.Deployment, s.K0s.Deployment); deployment != nil {
		return stored.Inputs.Get(&deployment.Spec.Template).KubeconfigGeneration
	}
	generation, _ := desired.KubeconfigGeneration(s.ControlPlane.Spec) // Reported by planK0s.
	return generation
}

// kubeconfigServer returns the endpoint, unless it may route to a copy. A copy with the same namespace and name in another
// management cluster would accept the kubeconfig, so the Service is used until this control plane responds at the endpoint.
func kubeconfigServer(s *state.State, endpoint string) string {
	if s.Probe.OK() {
		return endpoint
	}
	internal := desired.InternalURL(s.Names(), s.DesiredService())
	current, _ := kubeconfig.Parse(s.Kubeconfig) // An unreadable kubeconfig is replaced.
	fromSnapshot := s.IsNew() && s.ControlPlane.Spec.RestoreFrom.Snapshot != ""
	restoredWithoutStatus := s.Initialized() && !s.ControlPlane.Initialized() && !s.K0s.Ready()
	if s.Probe.Conflict() || fromSnapshot || restoredWithoutStatus || current.Server == internal {
		return internal
	}
	return endpoint
}

// planCopiedKubeconfig deletes a kubeconfig that gives access to the original of a copy. It applies even without a
// Cluster or while paused: Cluster API connects to paused Clusters, and keeps a connection after the Secret is deleted.
func planCopiedKubeconfig(s *state.State, p *plan.Plan) {
	if s.CopiedKubeconfig != nil {
		p.Delete(plan.Required, s.CopiedKubeconfig, "it was copied and gives access to another cluster")
	}
}
