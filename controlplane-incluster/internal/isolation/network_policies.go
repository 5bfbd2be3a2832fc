// SPDX-License-Identifier: Apache-2.0

// Package isolation implements spec.isolation: the NetworkPolicies and the validation of the allow list. It performs no
// I/O. The effects of Strict mode inside the pods are part of the k0s revision; see desired/strict_mode.go.
package isolation

import (
	"cmp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// Steps applies the NetworkPolicies. next is the planned k0s Deployment, or nil. The steps must precede those that
// create pods, so that new pods start with their policy in place.
// A rejected policy keeps k0s from starting in Strict mode. It never blocks the maintenance of running pods.
func Steps(s *state.State, next *appsv1.Deployment) []plan.Step {
	const condition = controlplanev1.ConfigurationAppliedCondition
	p := plan.New()
	policies := NetworkPolicies(s.Names(), s.ControlPlane.Spec.Isolation, s.DesiredService(), s.Provider,
		k0sPods(s, next)...)
	for _, policy := range policies {
		if s.ControlPlane.Spec.Monitoring.IsEnabled() { // The ports are authenticated, so any source may connect.
			policy.Spec.Ingress = append(policy.Spec.Ingress,
				networkingv1.NetworkPolicyIngressRule{Ports: policyPorts(corev1.ProtocolTCP, desired.MetricsPorts()...)})
		}
		step := plan.Step{Condition: condition, Independent: true, Actions: []plan.Action{plan.Apply{Object: policy}}}
		if s.ControlPlane.Spec.Isolation.Mode == controlplanev1.IsolationStrict && s.K0s.Deployment == nil {
			step.Condition, step.Independent = controlplanev1.ControlPlaneComponentsHealthyCondition, false
		}
		p.Steps = append(p.Steps, step)
	}
	if len(policies) == 0 {
		for i := range s.NetworkPolicies {
			p.Delete(condition, &s.NetworkPolicies[i], "spec.isolation.mode is None")
		}
	}
	return p.Steps
}

// k0sPods returns the old and new pods, whose port numbers can differ during a rollout.
func k0sPods(s *state.State, next *appsv1.Deployment) []corev1.PodSpec {
	pods := make([]corev1.PodSpec, 0, len(s.K0s.Pods)+1)
	if deployment := cmp.Or(next, s.K0s.Deployment, s.Settings.Draft.K0s); deployment != nil {
		pods = append(pods, deployment.Spec.Template.Spec)
	}
	for _, pod := range s.K0s.Pods {
		pods = append(pods, pod.Spec)
	}
	return pods
}

const dnsPort, openShiftDNSPort = 53, 5353

// NetworkPolicies returns the policies for all pods of a control plane, or nil in the mode None. Each pod is selected by
// exactly one policy, so creating or deleting the policies in any order never blocks required traffic. service is the
// API server Service, whose target ports in pods are public.
func NetworkPolicies(
	names desired.Names, spec controlplanev1.IsolationSpec, service *corev1.Service, provider desired.Provider,
	pods ...corev1.PodSpec,
) []*networkingv1.NetworkPolicy {
	if spec.Mode == controlplanev1.IsolationNone {
		return nil
	}
	k0s := networkPolicy(names, "k0s", metav1.LabelSelectorOpIn, string(desired.RoleControlPlane))
	if public := publicIngress(service, pods); len(public.Ports) > 0 { // A rule without ports would allow all of them.
		k0s.Spec.Ingress = append(k0s.Spec.Ingress, public)
	}
	members := networkPolicy(names, "etcd", metav1.LabelSelectorOpIn, string(desired.RoleEtcd))
	members.Spec.Ingress = append(members.Spec.Ingress, managerIngress(provider.Namespace))
	if spec.Mode == controlplanev1.IsolationStrict {
		for _, policy := range []*networkingv1.NetworkPolicy{k0s, members} {
			policy.Spec.PolicyTypes = append(policy.Spec.PolicyTypes, networkingv1.PolicyTypeEgress)
			policy.Spec.Egress = egressRules(names, spec.AllowedEgress)
		}
	}
	// Backup pods keep their egress, so that the allow list does not have to expose the bucket and the cloud's metadata
	// service to k0s. In Strict mode their API server cannot call webhooks, because they have no health sidecar.
	jobs := networkPolicy(names, "jobs", metav1.LabelSelectorOpNotIn,
		string(desired.RoleControlPlane), string(desired.RoleEtcd))
	return []*networkingv1.NetworkPolicy{k0s, members, jobs}
}

// networkPolicy returns a policy that allows ingress only from the control plane's own pods.
func networkPolicy(
	names desired.Names, suffix string, operator metav1.LabelSelectorOperator, roles ...string,
) *networkingv1.NetworkPolicy {
	selector := ownPods(names)
	selector.MatchExpressions = append(selector.MatchExpressions,
		metav1.LabelSelectorRequirement{Key: contract.RoleLabel, Operator: operator, Values: roles})
	return &networkingv1.NetworkPolicy{
		ObjectMeta: names.Meta(desired.RoleIsolation, names.Cluster+"-"+string(desired.RoleIsolation)+"-"+suffix),
		Spec: networkingv1.NetworkPolicySpec{
			PodSelector: *selector,
			PolicyTypes: []networkingv1.PolicyType{networkingv1.PolicyTypeIngress},
			Ingress: []networkingv1.NetworkPolicyIngressRule{
				{From: []networkingv1.NetworkPolicyPeer{{PodSelector: ownPods(names)}}},
			},
		},
	}
}

// ownPods requires the role label, because the pods of KubeVirt machines also have the cluster name label.
func ownPods(names desired.Names) *metav1.LabelSelector {
	return &metav1.LabelSelector{
		MatchLabels: contract.ClusterLabels(names.Cluster),
		MatchExpressions: []metav1.LabelSelectorRequirement{
			{Key: contract.RoleLabel, Operator: metav1.LabelSelectorOpExists},
		},
	}
}

// publicIngress uses port numbers, because OVN-Kubernetes has treated a port name as all ports.
func publicIngress(service *corev1.Service, pods []corev1.PodSpec) networkingv1.NetworkPolicyIngressRule {
	var rule networkingv1.NetworkPolicyIngressRule
	for _, port := range service.Spec.Ports {
		rule.Ports = append(rule.Ports, policyPorts(cmp.Or(port.Protocol, corev1.ProtocolTCP), targetPorts(port, pods)...)...)
	}
	return rule
}

func targetPorts(port corev1.ServicePort, pods []corev1.PodSpec) []int32 {
	if port.TargetPort.StrVal == "" {
		return []int32{cmp.Or(port.TargetPort.IntVal, port.Port)}
	}
	numbers := sets.New[int32]()
	for _, pod := range pods {
		var declared []corev1.ContainerPort
		for _, container := range slices.Concat(pod.Containers, pod.InitContainers) {
			declared = append(declared, container.Ports...)
		}
		// Like the Service, use only the first match. A sidecar can repeat the name.
		named := func(p corev1.ContainerPort) bool { return p.Name == port.TargetPort.StrVal }
		if i := slices.IndexFunc(declared, named); i >= 0 {
			numbers.Insert(declared[i].ContainerPort)
		}
	}
	return sets.List(numbers)
}

// managerIngress allows the manager to probe etcd and change its members. A manager that runs outside of the cluster
// cannot be selected, so the two ports are then open to any source.
func managerIngress(namespace string) networkingv1.NetworkPolicyIngressRule {
	rule := networkingv1.NetworkPolicyIngressRule{
		Ports: policyPorts(corev1.ProtocolTCP, etcd.ClientPort, etcd.MaintenancePort),
	}
	if namespace != "" {
		rule.From = []networkingv1.NetworkPolicyPeer{{
			NamespaceSelector: namespaceNamed(namespace),
			PodSelector:       &metav1.LabelSelector{MatchLabels: map[string]string{"control-plane": "controller-manager"}},
		}}
	}
	return rule
}

func egressRules(names desired.Names, allowed []controlplanev1.EgressRule) []networkingv1.NetworkPolicyEgressRule {
	rules := make([]networkingv1.NetworkPolicyEgressRule, 3, 3+len(allowed))
	rules[0].To = []networkingv1.NetworkPolicyPeer{{PodSelector: ownPods(names)}}
	// DNS has no destination, because a selector cannot match a node-local cache or a cloud resolver.
	rules[1].Ports = append(policyPorts(corev1.ProtocolUDP, dnsPort), policyPorts(corev1.ProtocolTCP, dnsPort)...)
	rules[2].To = []networkingv1.NetworkPolicyPeer{{NamespaceSelector: namespaceNamed("openshift-dns")}}
	rules[2].Ports = slices.Concat(policyPorts(corev1.ProtocolUDP, openShiftDNSPort),
		policyPorts(corev1.ProtocolTCP, openShiftDNSPort))
	for _, rule := range allowed {
		peer := networkingv1.NetworkPolicyPeer{IPBlock: &networkingv1.IPBlock{CIDR: rule.CIDR, Except: rule.Except}}
		if rule.ToNamespace != "" {
			peer = networkingv1.NetworkPolicyPeer{NamespaceSelector: namespaceNamed(rule.ToNamespace)}
		}
		rules = append(rules, networkingv1.NetworkPolicyEgressRule{
			To: []networkingv1.NetworkPolicyPeer{peer}, Ports: policyPorts(corev1.ProtocolTCP, rule.Ports...),
		})
	}
	return rules
}

func namespaceNamed(name string) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: name}}
}

func policyPorts(protocol corev1.Protocol, numbers ...int32) []networkingv1.NetworkPolicyPort {
	ports := make([]networkingv1.NetworkPolicyPort, 0, len(numbers))
	for _, number := range numbers {
		ports = append(ports, networkingv1.NetworkPolicyPort{Protocol: &protocol, Port: new(intstr.FromInt32(number))})
	}
	return ports
}
