// SPDX-License-Identifier: Apache-2.0

package states

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Advance decides, and updates the snapshot as if all writes had succeeded.
func (s *Snapshot) Advance() Result {
	s.t.Helper()
	result := s.Decide()
	for _, action := range Actions[plan.Action](result) {
		s.execute(action)
	}
	s.ControlPlane.Status = result.Status
	s.derive()
	return result
}

// AdvanceUntil is like Advance for a manager that exits as soon as it has made limit writes. It reports no status, and
// returns the number of writes.
func (s *Snapshot) AdvanceUntil(limit int) (writes int) {
	s.t.Helper()
	s.derive()
	p := decide.Decide(s.State, s.Issuer())
	require.Empty(s.t, p.Failed)
	for _, action := range Actions[plan.Action](Result{Plan: p}) {
		if writes < limit && s.describe(action) != "" {
			s.execute(action)
			writes++
		}
	}
	s.derive()
	return writes
}

func (s *Snapshot) execute(action plan.Action) {
	switch a := action.(type) {
	case plan.Apply:
		if a.Live == nil || s.find(nameOf(a.Live)) != nil {
			s.store(a.Object, s.applied(a.Object))
		}
	case plan.Create:
		s.store(a.Object, a.Object)
	case plan.RewriteSecrets:
		if s.Rewrite != nil {
			s.Rewrite()
		}
	case plan.PatchData:
		s.store(a.Secret, a.Updated)
	case plan.Delete:
		s.store(a.Object, nil)
	case plan.PatchMetadata:
		patch(cmp.Or(s.find(nameOf(a.Object)), a.Object), a)
	case plan.MemberChange:
		s.changeMember(a)
	case plan.Initialize:
		endpoint := &s.ControlPlane.Spec.ControlPlaneEndpoint
		endpoint.Host, endpoint.Port = a.Identity.Endpoint.Host, a.Identity.Endpoint.Port
		s.ControlPlane.Annotations[identity.Annotation] = a.Identity.String()
	case plan.ApplyClusterConfig:
		s.ControlPlane.Annotations[clusterconfig.Record.Key] = clusterconfig.Record.Encode(
			clusterconfig.Applied{Desired: a.Hash, Live: s.Probe.ConfigHash})
	}
}

// describe returns the entry of [Result.Writes] for an action, or "".
func (s *Snapshot) describe(action plan.Action) string {
	switch a := action.(type) {
	case plan.Apply:
		return s.describeApply(a.Object)
	case plan.Create:
		return "create " + nameOf(a.Object)
	case plan.Delete:
		return "delete " + nameOf(a.Object)
	case plan.PatchMetadata:
		patched, _ := a.Object.DeepCopyObject().(client.Object)
		if patch(patched, a); !equality.Semantic.DeepEqual(a.Object, patched) {
			return "patch " + nameOf(a.Object)
		}
	case plan.MemberChange:
		return fmt.Sprint(a.Kind, " member ", s.memberNamed(a.PeerURL).Ordinal)
	case plan.Adopt, plan.DryRun, plan.SetClusterOwner, plan.ReconcileAgain:
	default:
		return reflect.TypeOf(action).Name()
	}
	return ""
}

func (s *Snapshot) describeApply(object client.Object) string {
	live, next := s.find(nameOf(object)), s.applied(object)
	switch {
	case live == nil:
		return "create " + nameOf(object)
	case equality.Semantic.DeepEqual(live, next):
		return ""
	}
	if next.SetAnnotations(live.GetAnnotations()); equality.Semantic.DeepEqual(live, next) {
		return "annotate " + nameOf(object)
	}
	return "update " + nameOf(object)
}

// applied returns a copy of object with the status and the additional annotations of the live object.
func (s *Snapshot) applied(object client.Object) client.Object {
	result, _ := object.DeepCopyObject().(client.Object)
	if live := s.find(nameOf(object)); live != nil {
		result.SetAnnotations(labels.Merge(live.GetAnnotations(), object.GetAnnotations()))
		if status := reflect.ValueOf(live).Elem().FieldByName("Status"); status.IsValid() {
			reflect.ValueOf(result).Elem().FieldByName("Status").Set(status)
		}
	}
	return result
}

func patch(object client.Object, action plan.PatchMetadata) {
	object.SetAnnotations(labels.Merge(object.GetAnnotations(), action.SetAnnotations))
	delete(object.GetAnnotations(), action.RemoveAnnotation)
	if action.AddFinalizer != "" {
		controllerutil.AddFinalizer(object, action.AddFinalizer)
	}
	controllerutil.RemoveFinalizer(object, action.RemoveFinalizer)
}

func (s *Snapshot) changeMember(change plan.MemberChange) {
	switch m := s.memberNamed(change.PeerURL); change.Kind {
	case etcd.Add:
		m.Entry = &etcd.Member{ID: uint64(m.Ordinal) + 1, PeerURL: change.PeerURL, Learner: true}
	case etcd.Promote:
		m.Entry.Learner = false
	case etcd.Remove:
		m.Entry = nil
	default:
		others := s.MembersWhere(func(other *state.Member) bool { return other != m && other.Ready() })
		m.Entry.Leader, others[0].Entry.Leader = false, true
	}
}

func (s *Snapshot) memberNamed(name string) *state.Member {
	ordinal, ok := s.Names().EtcdOrdinal(name)
	require.True(s.t, ok, "%s belongs to no etcd member", name)
	return s.Member(ordinal)
}

// nameOf returns the kind and the name of an object.
func nameOf(object client.Object) string {
	return reflect.TypeOf(object).Elem().Name() + " " + object.GetName()
}

// Secret returns a child Secret, which must exist.
func (s *Snapshot) Secret(name string) *corev1.Secret {
	s.t.Helper()
	secret, ok := s.find("Secret " + name).(*corev1.Secret)
	require.True(s.t, ok, "Secret %s does not exist", name)
	return secret
}

// find returns the child object with a kind and name, or nil.
func (s *Snapshot) find(name string) client.Object {
	objects := []client.Object{
		s.Service, s.IdentitySecret, s.K0s.Deployment, s.Etcd.Canary, s.Etcd.ServerSecret, s.Etcd.DisruptionBudget,
	}
	for _, m := range s.Etcd.Members {
		objects = append(objects, m.StatefulSet)
	}
	for _, secrets := range [][]corev1.Secret{s.K0s.RevisionSecrets, s.Settings.MountCopies} {
		for i := range secrets {
			objects = append(objects, &secrets[i])
		}
	}
	for _, object := range objects {
		if !reflect.ValueOf(object).IsNil() && nameOf(object) == name {
			return object
		}
	}
	return s.unobserved[name]
}

// store replaces the child object that has the kind and name of key. A nil value deletes it.
func (s *Snapshot) store(key, value client.Object) {
	switch kind, name, _ := strings.Cut(nameOf(key), " "); {
	case kind == "Secret":
		s.storeSecret(key, value)
	case kind == "StatefulSet":
		s.memberNamed(name).StatefulSet, _ = value.(*appsv1.StatefulSet)
	case kind == "PersistentVolumeClaim":
		s.memberNamed(name).Volume.Claim, _ = value.(*corev1.PersistentVolumeClaim)
	case kind == "PodDisruptionBudget" && name == s.Names().Etcd():
		s.Etcd.DisruptionBudget, _ = value.(*policyv1.PodDisruptionBudget)
	case kind == "Deployment" && name == s.Names().EtcdCanary():
		s.Etcd.Canary, _ = value.(*appsv1.Deployment)
	case kind == "Deployment":
		s.K0s.Deployment, _ = value.(*appsv1.Deployment)
	case kind == "Service" && name == s.Names().Service():
		s.Service, _ = value.(*corev1.Service)
	case kind == "Job" && key.GetLabels()[contract.RoleLabel] == string(desired.RoleRestore):
		s.Backup.RestoreJob, _ = value.(*batchv1.Job)
	default:
		s.unobserved[nameOf(key)] = value
	}
}

func (s *Snapshot) storeSecret(key, value client.Object) {
	secret, _ := value.(*corev1.Secret)
	name, role := key.GetName(), desired.Role(key.GetLabels()[contract.RoleLabel])
	replace := func(list []corev1.Secret) []corev1.Secret {
		// The plan points into the list, so the list must not change in place.
		others := slices.DeleteFunc(slices.Clone(list), func(other corev1.Secret) bool { return other.Name == name })
		if secret == nil {
			return others
		}
		return append(others, *secret)
	}
	switch purpose := pki.Purpose(strings.TrimPrefix(name, s.Cluster.Name+"-")); {
	case slices.Contains(pki.Purposes(), purpose):
		s.PairSecrets[purpose] = secret
	case role == desired.RoleRevision:
		s.K0s.RevisionSecrets = replace(s.K0s.RevisionSecrets)
	case role == desired.RoleMount:
		s.Settings.MountCopies = replace(s.Settings.MountCopies)
	case role == desired.RoleEncryption:
		s.EncryptionSecret = secret
	case role == desired.RoleIdentity:
		s.IdentitySecret = secret
	case role == desired.RoleEtcdServer:
		s.Etcd.ServerSecret = secret
	case name == contract.KubeconfigName(s.Cluster.Name):
		s.Kubeconfig, s.unobserved[nameOf(key)] = secret.Data[kubeconfig.SecretKey], value
	default:
		s.unobserved[nameOf(key)] = value
	}
}
