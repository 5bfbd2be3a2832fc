// SPDX-License-Identifier: Apache-2.0

package remotehost

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// PlanCopies synchronizes Secrets and ConfigMaps. A Secret that this plan writes is copied by the next reconcile.
func PlanCopies(s *state.State, p *plan.Plan) {
	const condition = controlplanev1.ConfigurationAppliedCondition
	if s.Host == nil {
		return
	}
	PlanAccess(s, p)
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
		needed = append(needed, ReferenceTo(source.Object))
		add("pods on the host cluster need a copy",
			plan.Apply{Object: newCopy(source.Object, source.Owners, s.Host.Owner), Unowned: true})
	}
	for _, copied := range s.Host.Copies {
		if s.Host.SourcesErr == nil && !slices.Contains(needed, ReferenceTo(copied)) {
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
		references = append(references, PodReferences(pod)...)
	}
	return references
}

// References returns the objects that pods need, according to the management cluster alone.
func References(s *state.State) []desired.Reference {
	references := SpecReferences(s.ControlPlane.Spec)
	for i := range s.K0s.RevisionSecrets {
		if revision, err := desired.ReadRevision(&s.K0s.RevisionSecrets[i]); err == nil {
			references = append(references, PodReferences(revision.Template.Spec)...)
		}
	}
	if etcd := s.Settings.Draft.Etcd; etcd != nil {
		references = append(references, PodReferences(etcd.Spec.Template.Spec)...)
	}
	return references
}

// MountedRoles returns the roles of the child Secrets that pods mount.
func MountedRoles() []desired.Role {
	return []desired.Role{
		desired.RoleIdentity, desired.RoleEtcdServer, desired.RoleRevision, desired.RoleMount, desired.RoleManifests,
		desired.RoleMetrics,
	}
}

// SpecReferences returns the user's Secrets that typed fields pass to pods by name.
func SpecReferences(spec controlplanev1.K0smotronControlPlaneSpec) []desired.Reference {
	return slices.Concat(PodReferences(corev1.PodSpec{ImagePullSecrets: spec.ImagePullSecrets}),
		referencesTo(desired.KindSecret, spec.Backup.AgeSecretName(), spec.RestoreFrom.Bucket.SecretName))
}

// PodReferences returns the Secrets and ConfigMaps that a pod needs. It may contain duplicates.
func PodReferences(pod corev1.PodSpec) []desired.Reference {
	secrets := desired.PodSecrets(pod)
	for _, secret := range pod.ImagePullSecrets {
		secrets = append(secrets, secret.Name)
	}
	return slices.Concat(referencesTo(desired.KindSecret, secrets...),
		referencesTo(desired.KindConfigMap, podConfigMaps(pod)...))
}

func podConfigMaps(pod corev1.PodSpec) []string {
	var names []string
	for _, volume := range pod.Volumes {
		names = append(names, ptr.Deref(volume.ConfigMap, corev1.ConfigMapVolumeSource{}).Name)
		for _, source := range ptr.Deref(volume.Projected, corev1.ProjectedVolumeSource{}).Sources {
			names = append(names, ptr.Deref(source.ConfigMap, corev1.ConfigMapProjection{}).Name)
		}
	}
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		for _, source := range container.EnvFrom {
			names = append(names, ptr.Deref(source.ConfigMapRef, corev1.ConfigMapEnvSource{}).Name)
		}
		for _, variable := range container.Env {
			if from := variable.ValueFrom; from != nil && from.ConfigMapKeyRef != nil {
				names = append(names, from.ConfigMapKeyRef.Name)
			}
		}
	}
	return names
}

func referencesTo(kind string, names ...string) []desired.Reference {
	var references []desired.Reference
	for _, name := range names {
		if name != "" {
			references = append(references, desired.Reference{Kind: kind, Name: name})
		}
	}
	return references
}

// ReferenceTo returns the reference to a Secret or ConfigMap.
func ReferenceTo(object client.Object) desired.Reference {
	if _, isSecret := object.(*corev1.Secret); isSecret {
		return desired.Reference{Kind: desired.KindSecret, Name: object.GetName()}
	}
	return desired.Reference{Kind: desired.KindConfigMap, Name: object.GetName()}
}

// newCopy returns the copy of a Secret or ConfigMap. Clusters can share a copy, so owner is added to the owners
// that the existing copy has.
func newCopy(source client.Object, owners []metav1.OwnerReference, owner *corev1.ConfigMap) client.Object {
	if !slices.ContainsFunc(owners, func(ref metav1.OwnerReference) bool { return ref.UID == owner.UID }) {
		owners = append(slices.Clone(owners),
			metav1.OwnerReference{APIVersion: "v1", Kind: desired.KindConfigMap, Name: owner.Name, UID: owner.UID})
	}
	meta := metav1.ObjectMeta{
		Namespace: source.GetNamespace(), Name: source.GetName(),
		Labels:          map[string]string{contract.RoleLabel: string(desired.RoleHostCopy)},
		OwnerReferences: owners,
	}
	switch typed := source.DeepCopyObject().(type) {
	case *corev1.Secret:
		return &corev1.Secret{ObjectMeta: meta, Type: typed.Type, Data: typed.Data}
	case *corev1.ConfigMap:
		return &corev1.ConfigMap{ObjectMeta: meta, Data: typed.Data, BinaryData: typed.BinaryData}
	default:
		return nil
	}
}

// IsCopy reports whether an object on a remote host was created by [newCopy].
func IsCopy(object client.Object) bool {
	return object.GetLabels()[contract.RoleLabel] == string(desired.RoleHostCopy)
}
