// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/k0smotron/k0smotron/shared/backup/etcdsnapshot"
)

const (
	// A list request returns at most pageObjects objects with a stored size of pageBytes, or one larger object.
	pageObjects, pageBytes = 2000, 2 << 20

	// revisionLength is the length of a key in the database file. A deletion has one more byte.
	revisionLength = 17
	crdDir         = "apiextensions.k8s.io/customresourcedefinitions/"
)

// inventory lists the objects in a snapshot.
type inventory struct {
	// revision is the latest revision of the snapshot.
	revision int64
	// keys are sorted and have no cluster prefix. sizes contains the stored size of each key in bytes.
	keys  []string
	sizes map[string]int
}

// readInventory replays the revisions in an etcd database file.
func readInventory(file, prefix string) (inventory, error) {
	prefix = strings.TrimSuffix(path.Join("/", prefix), "/") + "/"
	found, pair := inventory{sizes: map[string]int{}}, mvccpb.KeyValue{}
	replay := func(revision, value []byte) error {
		pair.Key, pair.Value = pair.Key[:0], pair.Value[:0]
		if err := pair.Unmarshal(value); err != nil || len(revision) < revisionLength {
			return errors.Join(errors.New("the database contains a malformed revision"), err)
		}
		found.revision = int64(binary.BigEndian.Uint64(revision)) //nolint:gosec // etcd stores an int64.
		switch key, isObject := strings.CutPrefix(string(pair.Key), prefix); {
		case !isObject:
		case len(revision) > revisionLength:
			delete(found.sizes, key)
		default:
			found.sizes[key] = len(pair.Value)
		}
		return nil
	}
	err := etcdsnapshot.ViewKeys(file, func(keys *bbolt.Bucket) error { return keys.ForEach(replay) })
	found.keys = slices.Sorted(maps.Keys(found.sizes))
	return found, err
}

// isCustom reports whether the snapshot has a CRD for a resource.
func (i inventory) isCustom(kind schema.GroupResource) bool {
	_, found := i.sizes[crdDir+kind.String()]
	return found
}

// keysOf returns the keys of a resource, in the order in which the API server lists them.
func (i inventory) keysOf(kind schema.GroupResource) []string {
	dir := cmp.Or(map[string]string{
		"nodes": "minions", "services": "services/specs", "endpoints": "services/endpoints", "ingresses": "ingress",
		"replicationcontrollers": "controllers",
	}[kind.Resource], kind.Resource)
	if i.isCustom(kind) || isExtensionGroup(kind.Group) {
		dir = kind.Group + "/" + kind.Resource
	}
	first, _ := slices.BinarySearch(i.keys, dir+"/")
	end, _ := slices.BinarySearch(i.keys, clientv3.GetPrefixRangeEnd(dir+"/"))
	return i.keys[first:end]
}

// pageLimit returns the limit for a list request that starts at the first of keys.
func (i inventory) pageLimit(keys []string) int64 {
	size := 0
	for n, key := range keys[:min(len(keys), pageObjects)] {
		if size += i.sizes[key]; size > pageBytes {
			return int64(max(1, n))
		}
	}
	return pageObjects
}
