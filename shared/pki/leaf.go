// SPDX-License-Identifier: Apache-2.0

package pki

import (
	"crypto/x509"
	"net"
	"net/netip"
	"slices"
)

// Leaf describes a certificate to issue.
type Leaf struct {
	// CommonName is the name of the subject.
	CommonName string
	// Organization lists the subject's Kubernetes groups.
	Organization []string
	// SANs lists host names and IP addresses, in any order.
	SANs []string
	// Usages lists the extended key usages.
	Usages []x509.ExtKeyUsage
}

// EtcdServer describes the serving certificate for etcd's client port. It also allows client authentication, because
// etcd's gRPC gateway uses it to connect to that port.
func EtcdServer(sans ...string) Leaf {
	return Leaf{CommonName: "etcd-server", SANs: sans, Usages: bothUsages()}
}

// EtcdPeer describes the certificate that an etcd member uses as both server and client of other members.
func EtcdPeer(member string, sans ...string) Leaf {
	return Leaf{CommonName: member, Organization: []string{"etcd-peer"}, SANs: sans, Usages: bothUsages()}
}

// EtcdClient describes the etcd client certificate of kube-apiserver, with the common name that k0s uses.
func EtcdClient() Leaf {
	return Leaf{CommonName: "apiserver-etcd-client", Usages: clientUsage()}
}

// Admin describes the certificate in the admin kubeconfig. Its group, system:masters, bypasses RBAC.
func Admin() Leaf {
	return Leaf{CommonName: "kubernetes-admin", Organization: []string{"system:masters"}, Usages: clientUsage()}
}

func clientUsage() []x509.ExtKeyUsage { return []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth} }

func bothUsages() []x509.ExtKeyUsage {
	return []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
}

// splitSANs separates DNS names from IP addresses.
func splitSANs(sans []string) (names []string, addresses []net.IP) {
	for _, san := range normalizeSANs(sans) {
		if address, err := netip.ParseAddr(san); err == nil {
			addresses = append(addresses, address.AsSlice())
		} else {
			names = append(names, san)
		}
	}
	return names, addresses
}

// sansOf returns the normalized SANs of a certificate.
func sansOf(certificate *x509.Certificate) []string {
	sans := slices.Clone(certificate.DNSNames)
	for _, address := range certificate.IPAddresses {
		sans = append(sans, address.String())
	}
	return normalizeSANs(sans)
}

// normalizeSANs sorts SANs, removes duplicates and empty values, and converts IP addresses to canonical form.
func normalizeSANs(sans []string) []string {
	set := make([]string, 0, len(sans))
	for _, san := range sans {
		if address, err := netip.ParseAddr(san); err == nil {
			san = address.Unmap().WithZone("").String()
		}
		if san != "" {
			set = append(set, san)
		}
	}
	slices.Sort(set)
	return slices.Compact(set)
}
