// SPDX-License-Identifier: Apache-2.0

package rewrite

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/record"
)

const (
	// purgeKey exists only for a moment, to create a revision.
	purgeKey = "k0smotron.io/purge"
	// healthTimeout limits the check that a member is healthy.
	healthTimeout = 20 * time.Second
)

// Purge removes the data that preceded a rewrite from the database of every member, and thereby from later snapshots.
// That data is in old revisions, in free pages, and in a record that a backup stored without encryption.
//
// Each client must be connected to one member. Defragmentation blocks a member, so all members must be healthy.
func Purge(ctx context.Context, members []*clientv3.Client) error {
	if len(members) == 0 {
		return errors.New("no member is ready")
	}
	for _, member := range members {
		for _, step := range []func(context.Context, *clientv3.Client) error{compact, defragment} {
			if err := checkMembers(ctx, members); err != nil {
				return err
			}
			if err := step(ctx, member); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkMembers(ctx context.Context, members []*clientv3.Client) error {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	for _, member := range members {
		// Unlike the member list, a key cannot be read during a defragmentation.
		if _, err := member.Get(ctx, purgeKey); err != nil {
			return fmt.Errorf("a member is busy or has no quorum: %w", err)
		}
		list, err := member.MemberList(ctx)
		if err != nil {
			return fmt.Errorf("listing the members: %w", err)
		}
		if len(list.Members) != len(members) {
			return fmt.Errorf("only %d of %d members are ready", len(members), len(list.Members))
		}
	}
	return nil
}

// compact must be called for every member, because etcd only waits for the compaction of the member that responds.
func compact(ctx context.Context, member *clientv3.Client) error {
	if err := removePlainPairs(ctx, member); err != nil {
		return fmt.Errorf("removing the CAs from the cluster record: %w", err)
	}
	put, err := member.Put(ctx, purgeKey, "")
	if err == nil {
		_, err = member.Delete(ctx, purgeKey)
	}
	if err == nil {
		_, err = member.Compact(ctx, put.Header.GetRevision(), clientv3.WithCompactPhysical())
	}
	if err != nil {
		return fmt.Errorf("compacting: %w", err)
	}
	return nil
}

func defragment(ctx context.Context, member *clientv3.Client) error {
	maintenance := etcdserverpb.NewMaintenanceClient(member.ActiveConnection())
	if _, err := maintenance.Defragment(ctx, &etcdserverpb.DefragmentRequest{}); err != nil {
		return fmt.Errorf("defragmenting: %w", err)
	}
	return nil
}

func removePlainPairs(ctx context.Context, etcd clientv3.KV) error {
	stored, err := etcd.Get(ctx, snapshots.RecordKey)
	if err != nil || len(stored.Kvs) == 0 {
		return err
	}
	cluster, err := snapshots.RecordFormat().Decode(string(stored.Kvs[0].Value))
	if len(cluster.Pairs) == 0 {
		return record.IgnoreMalformed(err)
	}
	cluster.Pairs = nil
	// A backup may have stored a sealed record in the meantime.
	_, err = etcd.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(snapshots.RecordKey), "=", stored.Kvs[0].ModRevision)).
		Then(clientv3.OpPut(snapshots.RecordKey, snapshots.RecordFormat().Encode(cluster))).Commit()
	return err
}
