// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package capichecks

import (
	"maps"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	capi "sigs.k8s.io/cluster-api/test/framework"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// ownerAssertions maps a kind to the check for its owner references. Objects of unlisted kinds fail the test.
type ownerAssertions = map[string]func(types.NamespacedName, []metav1.OwnerReference) error

// owners returns the expected owner references for a cluster with the given control plane kind. It reuses Cluster API's
// assertions for core kinds, except the one for Machines, which accepts only KubeadmControlPlane as a control plane.
func owners(t *testing.T, controlPlane string) ownerAssertions {
	t.Helper()
	cluster, machine := ownerRef(core("Cluster")), controllerRef(core("Machine"))
	controlPlaneRef := controllerRef(framework.Kind(t, controlPlane))
	worker, controller := framework.Kind(t, "K0sWorkerConfig"), framework.Kind(t, "K0sControllerConfig")
	all := maps.Clone(capi.CoreOwnerReferenceAssertion)
	maps.Copy(all, ownerAssertions{
		"Machine": oneOf(controllerRef(core("MachineSet")), controlPlaneRef),

		controlPlane:              exactly(cluster),
		"K0sControllerConfig":     exactly(machine),
		"K0sWorkerConfig":         exactly(machine),
		"K0sWorkerConfigTemplate": exactly(cluster),

		"LabCluster":         exactly(cluster),
		"LabMachine":         exactly(machine),
		"LabMachineTemplate": exactly(cluster),

		// The control plane and the Cluster own the keys and the kubeconfig. Each config owns its bootstrap data.
		"Secret": anyOf(refs{controlPlaneRef, cluster}, refs{controllerRef(worker)}, refs{controllerRef(controller)}),
		// The ConfigMap that records the first controller is moved and deleted with the Cluster.
		"ConfigMap": exactly(cluster),
	})
	if controlPlane == "K0sControlPlane" {
		addMachinesOwners(t, all)
	}
	return all
}

// addMachinesOwners adds the Cluster as the controller of the Secrets, and as a second owner of each controller's objects.
func addMachinesOwners(t *testing.T, all ownerAssertions) {
	t.Helper()
	by := func(kind string) metav1.OwnerReference { return controllerRef(framework.Kind(t, kind)) }
	cluster := ownerRef(core("Cluster"))
	maps.Copy(all, ownerAssertions{
		"Machine":             anyOf(refs{controllerRef(core("MachineSet"))}, refs{by("K0sControlPlane"), cluster}),
		"K0sControllerConfig": anyOf(refs{by("Machine"), cluster}),
		"LabMachine":          anyOf(refs{by("Machine")}, refs{by("Machine"), cluster}),
		"Secret":              oneOf(controllerRef(core("Cluster")), by("K0sWorkerConfig"), by("K0sControllerConfig")),
	})
}

type refs = []metav1.OwnerReference

// anyOf requires exactly one of the allowed sets of owners.
func anyOf(allowed ...refs) func(types.NamespacedName, refs) error {
	return func(_ types.NamespacedName, got refs) error { return capi.HasOneOfExactOwners(got, allowed...) }
}

func core(kind string) schema.GroupVersionKind { return clusterv1.GroupVersion.WithKind(kind) }

// ownerRef returns a reference with only the fields that Cluster API compares.
func ownerRef(kind schema.GroupVersionKind) metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: kind.GroupVersion().String(), Kind: kind.Kind}
}

func controllerRef(kind schema.GroupVersionKind) metav1.OwnerReference {
	owner := ownerRef(kind)
	owner.Controller = new(true)
	return owner
}

func exactly(owner metav1.OwnerReference) func(types.NamespacedName, []metav1.OwnerReference) error {
	return oneOf(owner)
}

// oneOf requires exactly one owner, which must be among the allowed owners.
func oneOf(allowed ...metav1.OwnerReference) func(types.NamespacedName, []metav1.OwnerReference) error {
	return func(_ types.NamespacedName, got []metav1.OwnerReference) error {
		possible := make([][]metav1.OwnerReference, 0, len(allowed))
		for _, owner := range allowed {
			possible = append(possible, []metav1.OwnerReference{owner})
		}
		return capi.HasOneOfExactOwners(got, possible...)
	}
}
