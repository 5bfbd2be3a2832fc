// SPDX-License-Identifier: Apache-2.0

// Package nodepolicy builds an admission policy that limits what a worker join token can do in a k0s cluster.
//
// k0s approves a client certificate for any Node name, so a token holder can act as any Node. Without the policy, it
// could write the Lease of a controller, or send an autopilot command that runs a binary as root on that Node.
package nodepolicy

import (
	"context"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/apply"
)

// Name is the name of the policy and of its binding.
const Name = "k0smotron-node-restriction"

const (
	// ownLease distinguishes the Lease of a Node whose name starts with "k0s-" by its holder, which is the Node's name.
	ownLease = `request.resource.resource != 'leases' || [object, oldObject].all(o, o == null ||
  !o.metadata.name.startsWith('k0s-') || dyn(o).?spec.?holderIdentity.orValue('') == o.metadata.name)`
	// untypedLease keeps a Node from labeling its own Lease, which k0s 1.37 would then count as a controller.
	untypedLease = `request.resource.resource != 'leases' || object == null ||
  !object.metadata.?labels[?'k0s.k0sproject.io/lease-type'].hasValue()`
	// commands contains the new and the old autopilot signal without the status, which k0s encodes last. The pattern is
	// strict because a second command after the status would override the first.
	commands = `[object, oldObject].map(o, o == null ? '' :
  o.metadata.?annotations[?'k0sproject.io/autopilot-signal-data'].orValue('')).map(s, s == '' ? '' :
  s.substring(0, s.size() - s.find('(,"status":[{]"status":"[A-Za-z]*","timestamp":"[0-9TZ:+-]*"[}])?[}]$').size()))`
	sameCommand = `variables.commands[0] == '' || variables.commands[0] == variables.commands[1]`
)

// checkInterval is how often a changed or deleted policy is restored.
const checkInterval = 5 * time.Minute

// EventCause explains the Event for a created or restored policy.
const EventCause = "restricts the credentials of Nodes"

// AddKinds adds the kinds that this package uses to a static mapper.
func AddKinds(mapper *meta.DefaultRESTMapper) {
	mapper.Add(admissionv1.SchemeGroupVersion.WithKind("ValidatingAdmissionPolicy"), meta.RESTScopeRoot)
	mapper.Add(admissionv1.SchemeGroupVersion.WithKind("ValidatingAdmissionPolicyBinding"), meta.RESTScopeRoot)
}

// Installer keeps the policy installed in one cluster. The zero value is ready to use.
type Installer struct{ checkedAt time.Time }

// Ensure applies the policy, unless that succeeded within the last five minutes.
func (i *Installer) Ensure(ctx context.Context, applier *apply.Applier, now time.Time) error {
	if now.Sub(i.checkedAt) < checkInterval {
		return nil
	}
	if err := applier.Apply(ctx, nil, Objects()...); err != nil {
		return err
	}
	i.checkedAt = now
	return nil
}

// Objects returns the ValidatingAdmissionPolicy and its binding. Defaults in atomic fields are set explicitly, so that
// the objects compare equal to the stored ones.
func Objects() []client.Object {
	policy := &admissionv1.ValidatingAdmissionPolicy{ObjectMeta: metav1.ObjectMeta{Name: Name}}
	policy.Spec = admissionv1.ValidatingAdmissionPolicySpec{
		MatchConstraints: &admissionv1.MatchResources{
			MatchPolicy:       new(admissionv1.Equivalent),
			NamespaceSelector: &metav1.LabelSelector{},
			ObjectSelector:    &metav1.LabelSelector{},
			ResourceRules: []admissionv1.NamedRuleWithOperations{
				writesTo("coordination.k8s.io", "leases"), writesTo("", "nodes", "nodes/status"),
			},
		},
		MatchConditions: []admissionv1.MatchCondition{
			{Name: "from-node", Expression: `'system:nodes' in request.userInfo.?groups.orValue([])`},
		},
		Variables: []admissionv1.Variable{{Name: "commands", Expression: commands}},
		Validations: []admissionv1.Validation{
			{Expression: ownLease, Message: "a Node may not write the Lease of a k0s controller"},
			{Expression: untypedLease, Message: "a Node may not label a Lease as that of a k0s controller"},
			{Expression: sameCommand, Message: "a Node may change only the status of an autopilot signal"},
		},
	}
	return []client.Object{policy, &admissionv1.ValidatingAdmissionPolicyBinding{
		ObjectMeta: metav1.ObjectMeta{Name: Name},
		Spec: admissionv1.ValidatingAdmissionPolicyBindingSpec{
			PolicyName: Name, ValidationActions: []admissionv1.ValidationAction{admissionv1.Deny},
		},
	}}
}

// writesTo matches all versions, which also spares the cluster from loading OpenAPI schemas to type-check the policy.
func writesTo(group string, resources ...string) admissionv1.NamedRuleWithOperations {
	return admissionv1.NamedRuleWithOperations{RuleWithOperations: admissionv1.RuleWithOperations{
		Operations: []admissionv1.OperationType{admissionv1.Create, admissionv1.Update, admissionv1.Delete},
		Rule: admissionv1.Rule{
			APIGroups: []string{group}, APIVersions: []string{"*"}, Resources: resources, Scope: new(admissionv1.AllScopes),
		},
	}}
}
