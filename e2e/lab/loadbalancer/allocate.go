// SPDX-License-Identifier: Apache-2.0

// Package loadbalancer assigns addresses from the lab's pool to LoadBalancer Services. The addresses are already
// configured in the management cluster's network namespace, and kube-proxy forwards the traffic.
package loadbalancer

import (
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Allocate returns spec.loadBalancerIP if it is set, or else the lowest free address. It returns an error if the
// requested address is unavailable or the pool is exhausted.
func Allocate(pool []netip.Addr, services []corev1.Service, service *corev1.Service) (netip.Addr, error) {
	used := map[netip.Addr]string{}
	for i := range services {
		if services[i].UID == service.UID {
			continue
		}
		for _, address := range Assigned(&services[i]) {
			used[address] = services[i].Namespace + "/" + services[i].Name
		}
	}
	if requested := service.Spec.LoadBalancerIP; requested != "" {
		return checkRequested(pool, used, requested)
	}
	for _, address := range pool {
		if used[address] == "" {
			return address, nil
		}
	}
	return netip.Addr{}, fmt.Errorf("all %d addresses of the pool are in use", len(pool))
}

func checkRequested(pool []netip.Addr, used map[netip.Addr]string, requested string) (netip.Addr, error) {
	address, err := netip.ParseAddr(requested)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("reading spec.loadBalancerIP: %w", err)
	}
	if !slices.Contains(pool, address) {
		return netip.Addr{}, fmt.Errorf(
			"spec.loadBalancerIP %s is not in the pool %s-%s",
			address,
			pool[0],
			pool[len(pool)-1],
		)
	}
	if owner := used[address]; owner != "" {
		return netip.Addr{}, fmt.Errorf("spec.loadBalancerIP %s is in use by Service %s", address, owner)
	}
	return address, nil
}

// Assigned returns the IP addresses in the status of a Service.
func Assigned(service *corev1.Service) []netip.Addr {
	var addresses []netip.Addr
	for _, ingress := range service.Status.LoadBalancer.Ingress {
		if address, err := netip.ParseAddr(ingress.IP); err == nil {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// needsAddress reports whether this controller is responsible for assigning an address to the Service.
func needsAddress(service *corev1.Service) bool {
	return service.Spec.Type == corev1.ServiceTypeLoadBalancer && service.Spec.LoadBalancerClass == nil &&
		service.DeletionTimestamp == nil
}
