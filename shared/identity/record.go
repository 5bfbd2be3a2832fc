// SPDX-License-Identifier: Apache-2.0

// Package identity contains the decisions that keep a cluster from losing its keys or being confused with another
// cluster. Both control plane providers use it, and it performs no I/O.
//
// record.go defines the stored identity, classify.go recognizes restores and copies, and keys.go protects the key pairs.
package identity

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/record"
)

const (
	// Annotation on a control plane mirrors the [Record] in the Cluster's Secret, because either object can be replaced or
	// restored without the other. On a control plane Machine, the record only identifies the Cluster.
	Annotation = "k0smotron.io/identity"
	// SecretKey is the key of the [Record] in the Cluster's Secret. The other keys belong to the provider.
	SecretKey = "identity.json"
)

// Format returns the stored format of a [Record].
func Format() record.Format[Record] { return record.Format[Record]{Key: Annotation, Version: 1} }

// Record identifies a cluster. Data and keys that do not match it are never served or rolled out. It contains no
// credentials, because it is readable on the control plane and in hosted pods.
type Record struct {
	// Cluster is the [contract.ClusterHash] of the Cluster for which the record was created. Unlike a name, it is not
	// affected by a search and replace in an exported manifest.
	Cluster string `json:"cluster"`
	// Namespace is the namespace of that Cluster.
	Namespace string `json:"namespace,omitempty"`
	// UID is the UID of that Cluster. It is not updated after a restore or a move.
	UID types.UID `json:"uid,omitempty"`
	// Storage is the UID of the kube-system namespace, which is created exactly once per datastore.
	Storage string `json:"storage,omitempty"`
	// Keys are the fingerprints of the public keys of the CAs and the ServiceAccount key pair.
	Keys map[pki.Purpose]string `json:"keys,omitempty"`
	// EncryptionKeys are the names of the keys that may have encrypted Secrets.
	EncryptionKeys []string `json:"encryptionKeys,omitempty"`
	// Endpoint is the address that machines and kubeconfigs use.
	Endpoint Endpoint `json:"endpoint,omitzero"`
	// Prefix is the etcd key prefix of a hosted cluster, unless it is the default.
	Prefix string `json:"prefix,omitempty"`
	// Database is a hash of the location of the external datastore of a cluster on Machines.
	Database string `json:"database,omitempty"`
}

// For returns a record that only identifies a Cluster.
func For(cluster metav1.Object) Record {
	return Record{
		Cluster: hash(cluster.GetNamespace(), cluster.GetName()), Namespace: cluster.GetNamespace(), UID: cluster.GetUID(),
	}
}

func hash(namespace, name string) string {
	return contract.ClusterHash(types.NamespacedName{Namespace: namespace, Name: name})
}

// Initialized reports whether the cluster has data.
func (r Record) Initialized() bool { return r.Storage != "" }

// KeyPrefix returns the key prefix of a hosted cluster in etcd.
func (r Record) KeyPrefix(cluster string) string { return cmp.Or(r.Prefix, "/"+cluster) }

// String returns the stored form of the record.
func (r Record) String() string { return Format().Encode(r) }

// Annotated returns the record in the annotation of an object, or the zero value if it is missing or unreadable.
func Annotated(object metav1.Object) Record { return Format().Get(object) }

// Stored returns the record in a Secret, or the zero value if it is missing or unreadable. secret may be nil.
func Stored(secret *corev1.Secret) Record {
	stored, _ := ReadStored(secret)
	return stored
}

// ReadStored is like [Stored], but returns an error for an unreadable record.
func ReadStored(secret *corev1.Secret) (Record, error) {
	if secret == nil {
		return Record{}, nil
	}
	stored, err := Format().Decode(string(secret.Data[SecretKey]))
	if err != nil {
		return Record{}, fmt.Errorf("key %s of Secret %s: %w", SecretKey, secret.Name, err)
	}
	return stored, nil
}

// Check returns an error if the manager must not act on a cluster because a record is unreadable. It accepts a malformed
// Secret that can be repaired from the annotation. secret may be nil.
func Check(cluster, controlPlane metav1.Object, secret *corev1.Secret) error {
	annotated, err := Format().Read(controlPlane)
	if err != nil {
		return err
	}
	_, err = ReadStored(secret)
	if annotated.Describes(cluster) && annotated.Initialized() && !errors.Is(err, record.ErrNewer) {
		return nil
	}
	return err
}

// Endpoint is the address that machines and clients use to reach a control plane. A control plane on Machines sets only
// Host and Port.
type Endpoint struct {
	// Host is a DNS name or an IP address.
	Host string `json:"host"`
	// Port is the port of the API server.
	Port int32 `json:"port"`
	// KonnectivityHost is set only behind a gateway. Otherwise konnectivity agents use Host.
	KonnectivityHost string `json:"konnectivityHost,omitempty"`
	// KonnectivityPort is the port for konnectivity agents.
	KonnectivityPort int32 `json:"konnectivityPort,omitempty"`
	// Source is the origin of Host.
	Source string `json:"source,omitempty"`
}

// URL returns the URL of the API server.
func (e Endpoint) URL() string {
	return "https://" + net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
}

// KonnectivityAddress returns the host and port for konnectivity agents.
func (e Endpoint) KonnectivityAddress() string {
	return net.JoinHostPort(cmp.Or(e.KonnectivityHost, e.Host), strconv.Itoa(int(e.KonnectivityPort)))
}

// BehindGateway reports whether the endpoint comes from spec.ingress.
func (e Endpoint) BehindGateway() bool { return e.KonnectivityHost != "" }
