// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/backup/etcdsnapshot"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

const (
	clusterConfigKey = "k0s.k0sproject.io/clusterconfigs/kube-system/k0s"
	chartPrefix      = "helm.k0sproject.io/charts/kube-system/k0s-addon-chart-"
	// The names of worker profiles end with the k0s minor version, and are readable even if ConfigMaps are encrypted.
	profilePrefix = "configmaps/kube-system/worker-config-default-1."
	// sampleBytes is the total size of the ciphertexts in a record, which the manager reads in one limited response.
	sampleBytes = 24 << 10
)

// isObsolete reports whether a key describes the source's controllers. k0s recreates the ClusterConfig from the spec.
func isObsolete(key string) bool {
	// The source's API servers wrote these with mirroring disabled. k0s updates only the Endpoints, so pods would keep
	// connecting to the old controllers.
	if key == "services/endpoints/default/kubernetes" || key == "endpointslices/default/kubernetes" {
		return true
	}
	return slices.ContainsFunc([]string{
		snapshots.RecordKey, clusterConfigKey, "etcd.k0sproject.io/", "autopilot.k0sproject.io/", "masterleases/",
		// k0s would wait for its leader leases to expire, and konnectivity would count the old controllers.
		"leases/kube-node-lease/k0s-ctrl-", "leases/kube-node-lease/k0s-endpoint-reconciler",
	}, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// scan collects the facts about the source from its current objects.
type scan struct {
	prefix        string
	source        snapshots.Import
	clusterConfig map[string]any
	samples       map[string]snapshots.Sample
	// configUnreadable is true if the ClusterConfig exists, but is encrypted.
	configUnreadable bool
	// obsolete are the revisions to delete.
	obsolete [][]byte
}

func (a *archive) edit(tx *bbolt.Tx, etcdImage string) error {
	if err := etcd.CheckData(etcdsnapshot.StorageVersion(tx), etcdImage); err != nil {
		return err
	}
	keys := tx.Bucket([]byte("key"))
	s := &scan{
		prefix:  path.Join("/", cmp.Or(k0sconfig.Flags(a.config, "api")["etcd-prefix"], "registry")),
		samples: map[string]snapshots.Sample{},
	}
	if err := s.read(keys); err != nil {
		return err
	}
	if s.source.Minor == 0 {
		return errors.New("the k0s version of the archive is unknown, because it has no default worker profile; upgrade " +
			"the source and enable its worker-config component")
	}
	err := putRecord(keys, snapshots.Record{Prefix: s.prefix, Pairs: a.pairs, Import: s.result(a.config)})
	for _, revision := range s.obsolete {
		err = cmp.Or(err, keys.Delete(revision))
	}
	return err
}

// read visits the revisions from the newest to the oldest. The value of a deleted key is empty.
func (s *scan) read(keys *bbolt.Bucket) error {
	seen, cursor := map[string]bool{}, keys.Cursor()
	for revision, value := cursor.Last(); revision != nil; revision, value = cursor.Prev() {
		pair := mvccpb.KeyValue{}
		if err := pair.Unmarshal(value); err != nil {
			return fmt.Errorf("reading the snapshot: %w", err)
		}
		key, isObject := strings.CutPrefix(string(pair.Key), s.prefix+"/")
		if isObsolete(key) {
			s.obsolete = append(s.obsolete, bytes.Clone(revision))
		}
		if isObject && !seen[key] && len(pair.Value) > 0 {
			s.observe(key, pair.Value)
		}
		seen[key] = true
	}
	return nil
}

func (s *scan) observe(key string, value []byte) {
	if text, found := strings.CutPrefix(key, profilePrefix); found {
		minor, _ := strconv.Atoi(text)
		s.source.Minor = max(s.source.Minor, minor)
	}
	if name, found := strings.CutPrefix(key, chartPrefix); found {
		s.source.Charts = append(s.source.Charts, name)
	}
	if key == clusterConfigKey {
		s.configUnreadable = json.Unmarshal(value, &s.clusterConfig) != nil
	}
	sample := s.sampleOf(key, value)
	if isObsolete(key) || sample.Resource == "" && sample.Provider == "identity" {
		return
	}
	id := sample.Resource + ":" + sample.Provider + ":" + sample.Name
	if other, found := s.samples[id]; !found || len(sample.Ciphertext) < len(other.Ciphertext) {
		s.samples[id] = sample
	}
}

// sampleOf parses a value, which is k8s:enc:<provider>:<version>:<key name>:<ciphertext> if it is encrypted.
func (s *scan) sampleOf(key string, value []byte) snapshots.Sample {
	sample := snapshots.Sample{Provider: "identity"}
	if resource, _, _ := strings.Cut(key, "/"); resource == "secrets" || resource == "configmaps" {
		sample.Resource = resource
	}
	rest, encrypted := bytes.CutPrefix(value, []byte("k8s:enc:"))
	if fields := bytes.SplitN(rest, []byte(":"), 4); encrypted && len(fields) == 4 {
		if sample.Provider, sample.Name = string(fields[0]), string(fields[2]); sample.Provider != "kms" {
			sample.Path, sample.Ciphertext = s.prefix+"/"+key, fields[3]
		}
	}
	return sample
}

// network returns the network settings of the source that are known.
func (s *scan) network(file map[string]any) map[string]string {
	// k0s reads these settings only from its file. The ClusterConfig contains the defaults of its CRD.
	nodeLocal := []string{"serviceCIDR", "clusterDomain", "primaryAddressFamily"}
	for _, field := range nodeLocal {
		unstructured.RemoveNestedField(s.clusterConfig, "spec", "network", field)
	}
	settings := desired.NetworkSettings(file, s.clusterConfig)
	maps.DeleteFunc(settings, func(key, _ string) bool {
		_, inFile, _ := unstructured.NestedFieldNoCopy(file, strings.Split("spec.network."+key, ".")...)
		return s.configUnreadable && !inFile && !slices.Contains(nodeLocal, key)
	})
	return settings
}

func (s *scan) result(file map[string]any) *snapshots.Import {
	source := s.source
	source.Network, source.Issuer = s.network(file), k0sconfig.Flags(file, "api")["service-account-issuer"]
	slices.Sort(source.Charts)
	remaining := sampleBytes
	for _, id := range slices.Sorted(maps.Keys(s.samples)) {
		sample := s.samples[id]
		if len(sample.Ciphertext) > remaining {
			sample.Ciphertext = nil
		}
		remaining -= len(sample.Ciphertext)
		source.Samples = append(source.Samples, sample)
	}
	return &source
}

// putRecord appends a revision, whose format is <main>_<sub> with 8 bytes each.
func putRecord(keys *bbolt.Bucket, record snapshots.Record) error {
	last, _ := keys.Cursor().Last()
	next := binary.BigEndian.Uint64(last) + 1
	revision := int64(next) //nolint:gosec // etcd stores an int64.
	value, err := (&mvccpb.KeyValue{
		Key: []byte(snapshots.RecordKey), Value: []byte(snapshots.RecordFormat().Encode(record)),
		CreateRevision: revision, ModRevision: revision, Version: 1,
	}).Marshal()
	if err != nil {
		return err
	}
	return keys.Put(binary.BigEndian.AppendUint64(append(binary.BigEndian.AppendUint64(nil, next), '_'), 0), value)
}
