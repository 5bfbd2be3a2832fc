// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Credentials are the user's current credentials for kine or an external etcd.
type Credentials struct {
	DataSource string
	External   ExternalEtcd
	Client     pki.Pair
}

// WithCredentials returns the revision with the given credentials. It returns r if they are for another datastore.
func (r *Revision) WithCredentials(credentials Credentials) (*Revision, error) {
	if credentials.DataSource == "" && len(credentials.External.Endpoints) == 0 {
		return r, nil
	}
	config, err := r.Config()
	if err != nil {
		return nil, err
	}
	source, _, _ := unstructured.NestedString(config, "spec", "storage", "kine", "dataSource")
	endpoints, _, _ := unstructured.NestedStringSlice(config, "spec", "storage", "etcd", "externalCluster", "endpoints")
	updated := r.Renewed(credentials.Client, r.Issued)
	switch {
	case source != credentials.DataSource && k0sconfig.Database(source) == k0sconfig.Database(credentials.DataSource):
		config = k0sconfig.WithDataSource(config, credentials.DataSource)
		updated.Files[fileConfig], err = k0sconfig.Config{NodeLocal: config}.NodeLocalYAML()
	case slices.ContainsFunc(endpoints, func(e string) bool { return slices.Contains(credentials.External.Endpoints, e) }):
		updated.Files[fileEtcdCA] = credentials.External.CA
	default:
		return r, nil
	}
	return updated, err
}

// HashWithoutCredentials is like [K0s.InputsHash], but ignores the content of mounted Secrets and the credentials for
// the datastore. It returns "" if the pods have neither.
func (k K0s) HashWithoutCredentials() (string, error) {
	rest := k
	rest.Mounts = maps.Clone(k.Mounts)
	maps.DeleteFunc(rest.Mounts, func(_ string, copied *corev1.Secret) bool {
		_, fromSecret := SourceSecret(copied)
		return fromSecret
	})
	if len(rest.Mounts) == len(k.Mounts) && k.externalDatastore() == "" {
		return "", nil
	}
	rest.DataSource, rest.External.CA = k0sconfig.Database(k.DataSource), nil
	return rest.InputsHash()
}
