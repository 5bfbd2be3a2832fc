// SPDX-License-Identifier: Apache-2.0

package k0sconfig

// nodeLocalSections returns the sections of spec that are copied to k0s.yaml in full. k0s configures the konnectivity
// server from the file and the agents from the ClusterConfig object. It reads featureGates from the file only for
// kube-apiserver.
func nodeLocalSections() []string {
	return []string{"api", "storage", "installConfig", "konnectivity", "featureGates"}
}

// nodeLocalNetwork returns the keys of spec.network that are copied to k0s.yaml. Each is either read only from the
// file, or immutable and required to match the ClusterConfig object.
func nodeLocalNetwork() []string {
	return []string{
		"clusterDomain", "controlPlaneLoadBalancing", "dualStack", "podCIDR", "primaryAddressFamily", "provider",
		"serviceCIDR",
	}
}

// fileOnlyFields returns the fields that k0s ignores in the ClusterConfig object.
func fileOnlyFields() []string {
	return []string{
		"spec.api", "spec.storage", "spec.installConfig", "spec.network.serviceCIDR", "spec.network.clusterDomain",
		"spec.network.controlPlaneLoadBalancing", "spec.network.primaryAddressFamily",
	}
}

func nodeLocal(document map[string]any) map[string]any {
	spec := pick(lookupAs[map[string]any](document, at("spec")), nodeLocalSections())
	if network := fileNetwork(document); len(network) > 0 {
		spec["network"] = network
	}
	file := map[string]any{
		"apiVersion": apiVersion, "kind": kind, "metadata": map[string]any{"name": name}, "spec": spec,
	}
	// k0s starts the controller manager of a new cluster before the cluster-wide part can be applied.
	putNodeMasks(document, file)
	return file
}

// fileNetwork returns spec.network for k0s.yaml. For dual-stack clusters it includes the Calico mode, which k0s
// validates in the file.
func fileNetwork(document map[string]any) map[string]any {
	network := pick(lookupAs[map[string]any](document, at("spec.network")), nodeLocalNetwork())
	mode, set := lookup(document, at("spec.network.calico.mode"))
	if set && lookupAs[bool](document, at("spec.network.dualStack.enabled")) {
		network["calico"] = map[string]any{"mode": mode}
	}
	return network
}

// clusterWide builds the ClusterConfig object. It modifies document, which the caller must not use afterward.
func clusterWide(document map[string]any) map[string]any {
	for _, field := range fileOnlyFields() {
		drop(document, at(field))
	}
	spec := lookupAs[map[string]any](document, at("spec"))
	if spec == nil {
		spec = map[string]any{}
	}
	return map[string]any{
		"apiVersion": apiVersion, "kind": kind,
		"metadata": map[string]any{"name": name, "namespace": namespace}, "spec": spec,
	}
}

// pick returns the entries of object that have one of the given keys and a non-nil value.
func pick(object map[string]any, keys []string) map[string]any {
	result := map[string]any{}
	for _, key := range keys {
		if value := object[key]; value != nil {
			result[key] = value
		}
	}
	return result
}
