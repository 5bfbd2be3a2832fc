// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/contract"
)

const (
	// adoptedAnnotation is part of the API of the provider for control planes on Machines.
	adoptedAnnotation = "k0smotron.io/adopted"
	upstreamHook      = clusterv1.PreTerminateDeleteHookAnnotationPrefix + "/kcp-cleanup"
)

// MachinesInput contains the unconverted objects of one control plane on Machines.
type MachinesInput struct {
	Cluster, ControlPlane *unstructured.Unstructured
	// Machines are the control plane Machines, and Configs their K0sControllerConfigs.
	Machines, Configs []*unstructured.Unstructured
	// Secrets are the CAs and the kubeconfig.
	Secrets []*unstructured.Unstructured
}

// AdoptMachines returns copies of the Machines and Secrets with the metadata that the provider needs to adopt them. The
// provider assumes that the Machines match the spec, so an unfinished rollout is a blocker. The control plane and the
// configs must also be converted with [Live].
func AdoptMachines(in MachinesInput) (changed []*unstructured.Unstructured, findings []Finding) {
	c := conversionOf(in.ControlPlane)
	replicas := cmp.Or(c.at("spec.replicas").text(), "1")
	current := c.at("status.upToDateReplicas").text()
	if current != replicas || strconv.Itoa(len(in.Machines)) != replicas {
		c.block(c.at("spec.replicas"), "is %s, but there are %d Machines, of which %s are up to date; wait until scaling "+
			"and rollouts have finished", replicas, len(in.Machines), cmp.Or(current, "0"))
	}
	available := slices.ContainsFunc(c.at("status.conditions").items(), func(condition tree) bool {
		return condition.at("type").text() == clusterv1.AvailableCondition && condition.at("status").text() == "True"
	})
	if ready := cmp.Or(c.at("status.readyReplicas").text(), "0"); ready != replicas || !available {
		c.block(c.tree, "must be Available with all controllers ready (%s of %s are); wait, or repair it", ready, replicas)
	}
	for _, machine := range in.Machines {
		findings = append(findings, in.checkMachine(machine)...)
		changed = append(changed, adoptedMachine(machine))
	}
	for _, secret := range in.Secrets {
		if metav1.IsControlledBy(secret, in.ControlPlane) {
			changed = append(changed, in.adoptedSecret(secret))
		}
	}
	return changed, append(c.findings, findings...)
}

func adoptedMachine(original *unstructured.Unstructured) *unstructured.Unstructured {
	machine, meta := original.DeepCopy(), metav1.ObjectMeta{Annotations: original.GetAnnotations()}
	delete(meta.Annotations, upstreamHook)
	metav1.SetMetaDataAnnotation(&meta, contract.LeaveHookAnnotation, "")
	metav1.SetMetaDataAnnotation(&meta, adoptedAnnotation, "")
	machine.SetAnnotations(meta.Annotations)
	return machine
}

// adoptedSecret gives a Secret to the Cluster, so that it outlives the control plane object.
func (in MachinesInput) adoptedSecret(original *unstructured.Unstructured) *unstructured.Unstructured {
	secret := original.DeepCopy()
	owners := slices.DeleteFunc(secret.GetOwnerReferences(), func(owner metav1.OwnerReference) bool {
		return owner.UID == in.ControlPlane.GetUID() || owner.UID == in.Cluster.GetUID()
	})
	secret.SetOwnerReferences(append(owners, *metav1.NewControllerRef(in.Cluster, in.Cluster.GroupVersionKind())))
	return secret
}

func (in MachinesInput) checkMachine(machine *unstructured.Unstructured) []Finding {
	c, name := conversionOf(machine), machine.GetName()
	config := slices.IndexFunc(
		in.Configs,
		func(config *unstructured.Unstructured) bool { return config.GetName() == name },
	)
	switch {
	case machine.GetDeletionTimestamp() != nil:
		c.block(c.tree, "is being deleted; wait until it has been replaced")
	case c.at("status.initialization.infrastructureProvisioned").text() != "true":
		c.block(c.tree, "is not provisioned; wait until it has joined")
	case config < 0 || c.at("spec.bootstrap.configRef.name").text() != name || c.at("spec.infrastructureRef.name").text() != name:
		c.block(c.tree, "does not share its name with a K0sControllerConfig and its infrastructure machine, so its etcd "+
			"member cannot be identified; roll out the control plane with updateStrategy Recreate first")
	default:
		in.checkImmutable(c, conversionOf(in.Configs[config]).at("spec.k0s"))
	}
	return c.findings
}

// checkImmutable reports settings that upstream ignored, and with which no new controller could join.
func (in MachinesInput) checkImmutable(c *conversion, running tree) {
	spec := conversionOf(in.ControlPlane).at("spec.k0sConfigSpec.k0s")
	network := conversionOf(in.Cluster).at("spec.clusterNetwork")
	ipv4 := func(path string) string {
		for _, block := range network.at(path).items() {
			if !strings.Contains(block.text(), ":") {
				return block.text()
			}
		}
		return ""
	}
	for _, setting := range []struct{ path, inCluster, fallback string }{
		{"spec.network.podCIDR", ipv4("pods.cidrBlocks"), "10.244.0.0/16"},
		{"spec.network.serviceCIDR", ipv4("services.cidrBlocks"), "10.96.0.0/12"},
		{"spec.network.clusterDomain", network.at("serviceDomain").text(), "cluster.local"},
		{"spec.network.provider", "", "kuberouter"},
		{"spec.api.port", cmp.Or(spec.at("spec.api.port").text(), network.at("apiServerPort").text()), "6443"},
		{learnersPath, "", "1"},
	} {
		actual := cmp.Or(running.at(setting.path).text(), setting.fallback)
		specified := cmp.Or(spec.at(setting.path).text(), setting.inCluster, setting.fallback)
		if specified == actual {
			specified = cmp.Or(setting.inCluster, actual)
		}
		if specified != actual {
			c.block(c.tree, "runs with %s %s, but the Cluster's clusterNetwork or the k0s configuration specifies %s; "+
				"change that value to %[2]s", setting.path, actual, specified)
		}
	}
}
