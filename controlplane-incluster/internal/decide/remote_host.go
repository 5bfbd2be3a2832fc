// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// With spec.remoteHostCluster, all Secrets stay in the management cluster, and the host gets copies of those that pods
// need. All other child objects are on the host, where a ConfigMap owns them and records the UID of the Cluster. Nothing
// on the host is changed unless that UID matches, so a second management cluster can neither modify nor delete them.

// planWithoutHost applies while the host is unreachable or the Cluster does not own the objects on it.
func planWithoutHost(s *state.State, p *plan.Plan) {
	token := s.HostAdoptionToken()
	p.Add(plan.Required, plan.StopProbing{}) // A probe would mistake new pods for those of a copy.
	switch skipped := s.DeletionSkipsHost(); {
	case skipped && (!s.Cluster.Deleting || s.Cluster.Successor != ""):
		planHandover(s, p)
	case skipped && readyForDeletion(s):
		planDeletion(s, p)
	case s.Deleting():
	case s.CheckRecreatedSpec() != nil:
		planTakeover(s, p)
	case s.HostStatus() == state.HostUnused && s.Host.Access == nil:
		planProtection(s, p)
		planHostAccess(s, p)
		p.Add(plan.Required, plan.ReconcileAgain{})
	case s.HostStatus() == state.HostUnused, token != "" && token == s.Annotation(contract.AdoptHostAnnotation):
		planProtection(s, p)
		planHostOwner(s, p)
	}
}

func planHostOwner(s *state.State, p *plan.Plan) {
	owner := desired.HostOwner(s.Names(), s.Cluster.UID)
	if live := s.Host.Owner; live != nil {
		p.AddWithEvent(plan.Required,
			plan.Eventf(plan.HostAdopted, "Adopted the objects on the host cluster: %s is set", contract.AdoptHostAnnotation),
			plan.OnHost{Action: plan.PatchMetadata{Object: live, SetAnnotations: owner.Annotations}})
	} else {
		p.AddWithEvent(plan.Required, plan.Because("the host cluster needs it for this Cluster"),
			plan.OnHost{Action: plan.CreateHostOwner{Owner: owner}})
	}
	planHostAccess(s, p)
	p.Add(plan.Required, plan.PatchMetadata{Object: s.ControlPlane, RemoveAnnotation: contract.AdoptHostAnnotation},
		plan.ReconcileAgain{})
}

// planHostAccess records the host if the Cluster owns the objects on it, and otherwise clears the record.
func planHostAccess(s *state.State, p *plan.Plan) {
	values := map[string]string{
		desired.KeyClusterUID: string(s.Cluster.UID), desired.KeyDeleteVolumes: strconv.FormatBool(deletesVolumes(s)),
	}
	if s.Host.Access != nil {
		values[desired.KeySecretUID] = string(s.Host.Access.UID)
	}
	if s.HostStatus() == state.HostReady {
		values[desired.KeyOwnerUID] = string(s.Host.Owner.UID)
	}
	p.AddWithEvent(plan.Required, plan.Because("it is needed to clean up the host cluster"),
		plan.Apply{Object: desired.HostAccess(s.Names(), s.Host.Kubeconfig, values)})
}

// planHostCopies synchronizes Secrets and ConfigMaps. A Secret that this plan writes is copied by the next reconcile.
func planHostCopies(s *state.State, p *plan.Plan) {
	const condition = controlplanev1.ConfigurationAppliedCondition
	if s.Host == nil {
		return
	}
	planHostAccess(s, p)
	if s.Host.SourcesErr != nil {
		p.Block(condition, controlplanev1.InvalidConfigurationReason,
			"Cannot copy a referenced object to the host cluster: "+s.Host.SourcesErr.Error())
	}
	add := func(cause string, action plan.Action) {
		p.Steps = append(p.Steps, plan.Step{
			Condition:   condition,
			Independent: true,
			Event:       plan.Because(cause),
			Actions:     []plan.Action{plan.OnHost{Action: action}},
		})
	}
	needed := slices.Concat(s.Host.Referenced, referencesInUse(s))
	for _, source := range s.Host.Sources {
		needed = append(needed, desired.ReferenceTo(source.Object))
		add("pods on the host cluster need a copy",
			plan.Apply{Object: desired.HostCopy(source.Object, source.Owners, s.Host.Owner), Unowned: true})
	}
	for _, copied := range s.Host.Copies {
		if s.Host.SourcesErr == nil && !slices.Contains(needed, desired.ReferenceTo(copied)) {
			add("no pod on the host cluster needs the copy", releaseCopy(copied))
		}
	}
}

// releaseCopy keeps a copy that other clusters also own.
func releaseCopy(copied client.Object) plan.Action {
	if len(copied.GetOwnerReferences()) > 1 {
		return plan.SetClusterOwner{Object: copied}
	}
	return plan.Delete{Object: copied}
}

// referencesInUse protects the copies of sources that are missing, for example during a restore of the management cluster.
func referencesInUse(s *state.State) []desired.Reference {
	var pods []corev1.PodSpec
	if deployment := s.K0s.Deployment; deployment != nil {
		pods = append(pods, deployment.Spec.Template.Spec)
	}
	for _, m := range s.MembersWhere(func(m *state.Member) bool { return m.StatefulSet != nil }) {
		pods = append(pods, m.StatefulSet.Spec.Template.Spec)
	}
	for _, pod := range slices.Concat(s.K0s.Pods, s.Etcd.Pods) {
		pods = append(pods, pod.Spec)
	}
	var references []desired.Reference
	for _, pod := range pods {
		references = append(references, desired.PodReferences(pod)...)
	}
	return references
}

// deleteFromHost leaves the remaining objects to the host's garbage collector.
func deleteFromHost(s *state.State, p *plan.Plan, cause string) {
	if s.Host == nil {
		return
	}
	if owner := s.Host.Owner; s.HostStatus() == state.HostReady {
		p.AddWithEvent(plan.Required, plan.Because(cause),
			plan.OnHost{Action: plan.PatchMetadata{Object: owner, RemoveFinalizer: contract.DataFinalizer}},
			plan.OnHost{Action: plan.Delete{Object: owner}})
	}
	if s.Host.Access != nil {
		p.DeleteProtected(plan.Required, s.Host.Access, cause)
	}
}
