// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Source is a key of a Secret or ConfigMap whose content is copied to a machine when the machine is created.
type Source struct {
	bootstrapv1.KeyReference

	// Kind is Secret or ConfigMap.
	Kind string
}

// String describes the source in messages.
func (s Source) String() string { return "key " + s.Key + " of " + s.Kind + " " + s.Name }

// Sources returns all sources that spec refers to.
func Sources(spec bootstrapv1.K0sConfigSpec) []Source {
	var sources []Source
	add := func(from bootstrapv1.FileSource) {
		sources = append(sources, Source{from.SecretRef, "Secret"}, Source{from.ConfigMapRef, "ConfigMap"})
	}
	add(spec.CABundle.ContentFrom)
	add(spec.Provisioner.CustomUserDataRef)
	add(bootstrapv1.FileSource{SecretRef: spec.KineDataSourceSecret})
	for _, file := range spec.Files {
		add(file.ContentFrom)
	}
	for _, user := range spec.Users {
		add(bootstrapv1.FileSource{SecretRef: user.PasswdFrom.Secret})
	}
	return slices.DeleteFunc(sources, func(source Source) bool { return source.Name == "" })
}

// Content contains the SHA-256 checksum of each source.
type Content map[Source][sha256.Size]byte

// Record returns the value of [records.Controller.ContentHashes].
func (c Content) Record(pairs map[pki.Purpose]pki.Pair) string {
	hashes := make([]string, 0, len(c))
	for source := range c {
		hashes = append(hashes, c.hash(source, pairs))
	}
	slices.Sort(hashes)
	return strings.Join(hashes, " ")
}

// ChangedSince returns the sorted sources whose content differs from the record on a Machine. It returns nil if there
// is no record or pairs is nil.
func (c Content) ChangedSince(machine *clusterv1.Machine, pairs map[pki.Purpose]pki.Pair) []string {
	var changed []string
	for source := range c {
		record := records.Machine.Get(machine).ContentHashes
		if record != "" && pairs != nil && !strings.Contains(record, c.hash(source, pairs)) {
			changed = append(changed, source.String())
		}
	}
	slices.Sort(changed)
	return changed
}

// hash is keyed with the cluster's CA key, so that users who can read Machines cannot guess a password from it.
func (c Content) hash(source Source, pairs map[pki.Purpose]pki.Pair) string {
	mac, sum := hmac.New(sha256.New, pairs[pki.KubernetesCA].Key), c[source]
	mac.Write(append(sum[:], source.String()...))
	return hex.EncodeToString(mac.Sum(nil)[:8])
}
