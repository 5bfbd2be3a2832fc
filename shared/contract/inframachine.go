// SPDX-License-Identifier: Apache-2.0

package contract

import (
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
)

// ProviderID returns spec.providerID of an infrastructure Machine, or "" if it is not set yet.
func ProviderID(infraMachine *unstructured.Unstructured) (string, error) {
	id, _, err := unstructured.NestedString(infraMachine.Object, "spec", "providerID")
	if err != nil {
		return "", fmt.Errorf("reading spec.providerID of %s %s: %w", infraMachine.GetKind(), infraMachine.GetName(), err)
	}
	return id, nil
}

// Addresses returns status.addresses of an infrastructure Machine, in the original order.
func Addresses(infraMachine *unstructured.Unstructured) ([]clusterv1.MachineAddress, error) {
	list, _, err := unstructured.NestedSlice(infraMachine.Object, "status", "addresses")
	if err != nil {
		return nil, fmt.Errorf("reading status.addresses of %s %s: %w",
			infraMachine.GetKind(), infraMachine.GetName(), err)
	}
	addresses := make([]clusterv1.MachineAddress, 0, len(list))
	for _, entry := range list {
		fields, ok := entry.(map[string]any)
		if !ok {
			return nil, fmt.Errorf("reading status.addresses of %s %s: an entry is %T, not an object",
				infraMachine.GetKind(), infraMachine.GetName(), entry)
		}
		kind, _, _ := unstructured.NestedString(fields, "type")
		address, _, _ := unstructured.NestedString(fields, "address")
		addresses = append(addresses, clusterv1.MachineAddress{Type: clusterv1.MachineAddressType(kind), Address: address})
	}
	return addresses, nil
}
