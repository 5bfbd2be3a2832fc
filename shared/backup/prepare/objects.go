// SPDX-License-Identifier: Apache-2.0

package prepare

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// Keys below the prefix of the API server.
const (
	nodes       = "/minions/"
	leaderLease = "/leases/kube-node-lease/k0s-endpoint-reconciler"
	memberCRD   = "/apiextensions.k8s.io/customresourcedefinitions/etcdmembers.etcd.k0sproject.io"

	protobufHeader = "k8s\x00"
	// leaderDelaySeconds is the duration that k0s uses for its leader lease.
	leaderDelaySeconds = 60
)

// isObsolete reports whether a key describes the old controllers, or must not take effect again.
func isObsolete(key string) bool {
	return slices.ContainsFunc([]string{
		"/autopilot.k0sproject.io/controlnodes/",
		"/etcd.k0sproject.io/etcdmembers/",
		"/leases/kube-node-lease/k0s-ctrl-",
		"/masterleases/",
		"/autopilot.k0sproject.io/plans/",
		"/secrets/kube-system/bootstrap-token-", // A token may have been revoked after the snapshot.
	}, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// object is the history of a key. The latest value is empty if the key was deleted.
type object struct {
	revisions [][]byte
	latest    mvccpb.KeyValue
	obsolete  bool
}

// objects contains the keys that are read or edited, without the prefix.
type objects map[string]object

func scan(keys *bbolt.Bucket, prefix string) (objects, error) {
	found := objects{}
	err := keys.ForEach(func(revision, value []byte) error {
		pair := mvccpb.KeyValue{}
		if err := pair.Unmarshal(value); err != nil {
			return fmt.Errorf("%w: %w", errDamaged, err)
		}
		switch key := strings.TrimPrefix(string(pair.Key), prefix); {
		case strings.HasPrefix(key, nodes):
			found[key] = object{
				revisions: append(found[key].revisions, bytes.Clone(revision)),
				obsolete:  isController(pair.Value),
			}
		case isObsolete(key), key == leaderLease, key == memberCRD, key == snapshots.RecordKey:
			found[key] = object{append(found[key].revisions, bytes.Clone(revision)), pair, isObsolete(key)}
		}
		return nil
	})
	return found, err
}

func (found objects) edit(keys *bbolt.Bucket) error {
	for _, o := range found {
		if !o.obsolete {
			continue
		}
		for _, revision := range o.revisions {
			if err := keys.Delete(revision); err != nil {
				return err
			}
		}
	}
	return errors.Join(found[leaderLease].replace(keys, delayLeader), found[memberCRD].replace(keys, cancelRemoval))
}

// replace changes the latest value. It skips a value that cannot be decoded because it is deleted or encrypted.
func (o object) replace(keys *bbolt.Bucket, change func([]byte) ([]byte, error)) (err error) {
	if o.latest.Value, err = change(o.latest.Value); err != nil {
		return nil //nolint:nilerr // See the function comment.
	}
	encoded, err := o.latest.Marshal()
	if err != nil {
		return err
	}
	return keys.Put(o.revisions[len(o.revisions)-1], encoded)
}

func decode(value []byte, into interface{ Unmarshal(data []byte) error }) (runtime.Unknown, error) {
	envelope := runtime.Unknown{}
	encoded, found := bytes.CutPrefix(value, []byte(protobufHeader))
	if !found || envelope.Unmarshal(encoded) != nil {
		return envelope, errors.New("the value is not a Kubernetes protobuf object")
	}
	return envelope, into.Unmarshal(envelope.Raw)
}

// isController reports whether a Node belongs to a controller. Its provider ID would block a new Node with the same name.
func isController(value []byte) bool {
	node := &corev1.Node{}
	_, err := decode(value, node)
	return err == nil && node.Labels["node.k0sproject.io/role"] == "control-plane"
}

// delayLeader makes the new controller wait for the leader lease. A leader prunes the resources that are missing from its
// manifest directories, so k0s must first write the manifests of kube-proxy, CoreDNS and the CNI
// (https://github.com/k0sproject/k0s/issues/8214).
func delayLeader(value []byte) ([]byte, error) {
	lease := &coordinationv1.Lease{}
	envelope, err := decode(value, lease)
	if err != nil {
		return nil, err
	}
	lease.Spec.HolderIdentity, lease.Spec.LeaseDurationSeconds = new("k0smotron-restore"), new(int32(leaderDelaySeconds))
	if envelope.Raw, err = lease.Marshal(); err != nil {
		return nil, err
	}
	encoded, err := envelope.Marshal()
	return append([]byte(protobufHeader), encoded...), err
}

// cancelRemoval deletes a request to remove an etcd member by its address, which a new controller may reuse.
func cancelRemoval(value []byte) ([]byte, error) {
	crd := &unstructured.Unstructured{}
	if err := crd.UnmarshalJSON(value); err != nil {
		return nil, err
	}
	annotations := crd.GetAnnotations()
	maps.DeleteFunc(annotations, func(key, _ string) bool { return strings.HasPrefix(key, "k0smotron-") })
	crd.SetAnnotations(annotations)
	return crd.MarshalJSON()
}
