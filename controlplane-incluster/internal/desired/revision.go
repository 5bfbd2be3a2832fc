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
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Files of a revision. All but the first two are below the pki directory of k0s.
const (
	fileConfig         = "k0s.yaml"
	fileEndpoint       = "endpoint.yaml"
	fileEtcdCA         = "etcd-ca.crt"
	fileEtcdClientCert = "apiserver-etcd-client.crt"
	fileEtcdClientKey  = "apiserver-etcd-client.key"
	fileEgress         = "egress.conf"
)

// Keys of a revision that are no files of k0s.
const (
	keyTemplate = "template.json"
	keyIssued   = "issued"
	// keyEtcdCAKey is in no pod. It is kept to restore the Secret of the CA.
	keyEtcdCAKey = "etcd-ca.key"
)

// Revision is all that a k0s pod runs with: the template of the pod and every file in it. It is kept in one immutable
// Secret that is named by its content and that the pod names. So a pod that starts again, on whatever node and whenever,
// is the same as before, and what is wanted next cannot touch what runs.
type Revision struct {
	// Issued is when its certificates were issued. k0s issues its own at every start, so those are never older.
	Issued time.Time
	// Files are the files of k0s by name, and the key of the etcd CA.
	Files map[string][]byte
	// Template is that of the pod, without the name of the Secret.
	Template corev1.PodTemplateSpec
	// written is the template as it was read: another release of ours may write the same one in other words, and the name of the
	// revision, and with it every pod, would change.
	written []byte
}

// ReadRevision reads the Secret of a revision.
func ReadRevision(secret *corev1.Secret) (*Revision, error) {
	revision := &Revision{Files: maps.Clone(secret.Data), written: secret.Data[keyTemplate]}
	delete(revision.Files, keyTemplate)
	delete(revision.Files, keyIssued)
	issued, err := time.Parse(time.RFC3339, string(secret.Data[keyIssued]))
	if err != nil {
		return nil, fmt.Errorf("reading Secret %s: %w", secret.Name, err)
	}
	revision.Issued = issued
	if err := json.Unmarshal(secret.Data[keyTemplate], &revision.Template); err != nil {
		return nil, fmt.Errorf("reading Secret %s: %w", secret.Name, err)
	}
	return revision, nil
}

// Secret is the Secret of the revision.
func (r *Revision) Secret(names Names) (*corev1.Secret, error) {
	template := r.written
	if template == nil {
		var err error
		if template, err = json.Marshal(r.Template); err != nil {
			return nil, fmt.Errorf("writing the template of the control plane pods: %w", err)
		}
	}
	data := maps.Clone(r.Files)
	data[keyTemplate], data[keyIssued] = template, []byte(r.Issued.UTC().Format(time.RFC3339))
	name := names.secret(RoleRevision) + "-" + contentHash(data)
	return &corev1.Secret{
		ObjectMeta: names.meta(RoleRevision, name), Type: clusterv1.ClusterSecretType, Immutable: new(true), Data: data,
	}, nil
}

// contentHash names a revision.
func contentHash(data map[string][]byte) string {
	parts := make([][]byte, 0, 2*len(data))
	for _, key := range slices.Sorted(maps.Keys(data)) {
		parts = append(parts, fmt.Appendf(nil, "%s %d ", key, len(data[key])), data[key])
	}
	return shortHash(slices.Concat(parts...))
}

// Pair is a pair that the revision runs with; zero when it has none.
func (r *Revision) Pair(purpose pki.Purpose) pki.Pair {
	if r == nil {
		return pki.Pair{}
	}
	cert, key := pairFiles(purpose)
	return pki.Pair{Cert: r.Files[cert], Key: r.Files[key]}
}

// EtcdClient is the certificate that the API server shows to etcd; zero when there is none.
func (r *Revision) EtcdClient() pki.Pair {
	if r == nil {
		return pki.Pair{}
	}
	return pki.Pair{Cert: r.Files[fileEtcdClientCert], Key: r.Files[fileEtcdClientKey]}
}

// Relayed tells that the pods reach etcd through a relay.
func (r *Revision) Relayed() bool {
	return r != nil && bytes.Contains(r.Files[fileConfig], []byte(relayURL()))
}

// Renewed is the same revision with other certificates. The zero Pair takes the one for etcd away.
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

// Config is the node-local configuration of k0s.
func (r *Revision) Config() (map[string]any, error) { return k0sconfig.Parse(r.Files[fileConfig]) }

// LeafLife is how long the certificates live that k0s issues itself: a year, unless its configuration says otherwise.
func (r *Revision) LeafValidity() time.Duration {
	if !bytes.Contains(r.Files[fileConfig], []byte("certificatesExpireAfter")) {
		return pki.LeafValidity // Every pass asks several times.
	}
	config, err := r.Config()
	if err != nil {
		return pki.LeafValidity // k0s does not run with it.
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

// placed are the files that k0s gets, each with its path below the data directory.
func (r *Revision) placed() []corev1.KeyToPath {
	var items []corev1.KeyToPath
	for _, name := range slices.Sorted(maps.Keys(r.Files)) {
		switch name {
		case keyEtcdCAKey:
		case fileEndpoint: // No stack of a user has a name with an underscore.
			items = append(items, corev1.KeyToPath{Key: name, Path: "manifests/k0smotron_endpoint/" + name})
		case fileConfig:
			items = append(items, corev1.KeyToPath{Key: name, Path: name})
		default:
			items = append(items, corev1.KeyToPath{Key: name, Path: "pki/" + name})
		}
	}
	return items
}
