// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// File names in a revision. All except the first two are copied to the k0s pki directory.
const (
	fileConfig         = "k0s.yaml"
	fileEndpoint       = "endpoint.yaml"
	fileEtcdCA         = "etcd-ca.crt"
	fileEtcdClientCert = "apiserver-etcd-client.crt"
	fileEtcdClientKey  = "apiserver-etcd-client.key"
	fileEgress         = "egress.conf"
)

// keyEtcdCAKey is not mounted. It is stored only to restore the etcd CA Secret if that is deleted.
const keyEtcdCAKey = "etcd-ca.key"

// Revision is the pod template of k0s together with all files that the pod mounts. It is stored in a Secret
// whose name contains a content hash. A restarted pod therefore gets exactly the same files, and a spec change cannot
// affect running pods. The only exception is [Revision.WithCredentials].
type Revision struct {
	// Issued is when the revision's certificates were issued. The certificates that k0s issues at startup are never older.
	Issued time.Time
	// Files maps file names to their content. It includes the etcd CA key.
	Files map[string][]byte
	// Template is the pod template, without the volume for the revision Secret.
	Template corev1.PodTemplateSpec
	// rawTemplate is the template as stored. Another provider version may encode the same template differently, which would
	// change the revision's name and restart the pods.
	rawTemplate []byte
}

// ReadRevision decodes a revision Secret. It returns an error if its record is missing or unreadable.
func ReadRevision(secret *corev1.Secret) (*Revision, error) {
	recorded, err := stored.Revision.Decode(string(secret.Data[stored.Revision.Key]))
	if err != nil {
		return nil, fmt.Errorf("reading Secret %s: %w", secret.Name, err)
	}
	revision := &Revision{Issued: recorded.Issued.UTC(), Files: maps.Clone(secret.Data), rawTemplate: recorded.Template}
	delete(revision.Files, stored.Revision.Key)
	if err := json.Unmarshal(recorded.Template, &revision.Template); err != nil {
		return nil, fmt.Errorf("reading Secret %s: %w", secret.Name, err)
	}
	return revision, nil
}

// Secret encodes the revision as a Secret. It is immutable, unless it has credentials for the user's datastore.
func (r *Revision) Secret(names Names) (*corev1.Secret, error) {
	template := r.rawTemplate
	if template == nil {
		var err error
		if template, err = json.Marshal(r.Template); err != nil {
			return nil, fmt.Errorf("encoding the control plane pod template: %w", err)
		}
	}
	data := maps.Clone(r.Files)
	recorded := stored.RevisionRecord{Issued: metav1.NewTime(r.Issued), Template: template}
	data[stored.Revision.Key] = []byte(stored.Revision.Encode(recorded))
	name := names.secret(RoleRevision) + "-" + contentHash(data)
	return &corev1.Secret{
		ObjectMeta: names.Meta(RoleRevision, name), Type: clusterv1.ClusterSecretType, Data: data,
		Immutable: new(len(data[keyEtcdCAKey]) > 0),
	}, nil
}

func contentHash(data map[string][]byte) string {
	parts := make([][]byte, 0, 2*len(data))
	for _, key := range slices.Sorted(maps.Keys(data)) {
		parts = append(parts, fmt.Appendf(nil, "%s %d ", key, len(data[key])), data[key])
	}
	return shortHash(slices.Concat(parts...))
}

// Pair returns the revision's key pair for purpose, or the zero Pair. r may be nil.
func (r *Revision) Pair(purpose pki.Purpose) pki.Pair {
	if r == nil {
		return pki.Pair{}
	}
	cert, key := pairFiles(purpose)
	return pki.Pair{Cert: r.Files[cert], Key: r.Files[key]}
}

// EtcdClient returns the API server's etcd client certificate, or the zero Pair. r may be nil.
func (r *Revision) EtcdClient() pki.Pair {
	if r == nil {
		return pki.Pair{}
	}
	return pki.Pair{Cert: r.Files[fileEtcdClientCert], Key: r.Files[fileEtcdClientKey]}
}

// Relayed reports whether the pods reach etcd through the health sidecar. r may be nil.
func (r *Revision) Relayed() bool {
	return r != nil && bytes.Contains(r.Files[fileConfig], []byte(relayURL()))
}

// Renewed returns a copy with a new issue time and etcd client certificate. A zero etcdClient removes the certificate.
func (r *Revision) Renewed(etcdClient pki.Pair, issued time.Time) *Revision {
	renewed := *r
	renewed.Files, renewed.Issued = maps.Clone(r.Files), issued
	delete(renewed.Files, fileEtcdClientCert)
	delete(renewed.Files, fileEtcdClientKey)
	if !etcdClient.IsZero() {
		renewed.Files[fileEtcdClientCert], renewed.Files[fileEtcdClientKey] = etcdClient.Cert, etcdClient.Key
	}
	return &renewed
}

// Config parses the revision's node-local k0s configuration.
func (r *Revision) Config() (map[string]any, error) { return k0sconfig.Parse(r.Files[fileConfig]) }

// LeafValidity returns the validity period of the certificates that k0s issues: one year, unless configured otherwise.
func (r *Revision) LeafValidity() time.Duration {
	if !bytes.Contains(r.Files[fileConfig], []byte("certificatesExpireAfter")) {
		return pki.LeafValidity // Skip parsing, because every reconcile calls this several times.
	}
	config, err := r.Config()
	if err != nil {
		return pki.LeafValidity // k0s cannot start with this configuration anyway.
	}
	return k0sconfig.CertificateValidity(config)
}

func pairFiles(purpose pki.Purpose) (cert, key string) {
	if purpose == pki.EtcdCA {
		return fileEtcdCA, keyEtcdCAKey
	}
	files := purpose.Files()
	return files.Cert, files.Key
}

// volumeItems maps the revision's files to their paths relative to the k0s data directory.
func (r *Revision) volumeItems() []corev1.KeyToPath {
	var items []corev1.KeyToPath
	for _, name := range slices.Sorted(maps.Keys(r.Files)) {
		switch name {
		case keyEtcdCAKey:
		case fileEndpoint:
			items = append(items, corev1.KeyToPath{Key: name, Path: "manifests/k0smotron_endpoint/" + name})
		case fileConfig:
			items = append(items, corev1.KeyToPath{Key: name, Path: name})
		default:
			items = append(items, corev1.KeyToPath{Key: name, Path: "pki/" + name})
		}
	}
	return items
}
