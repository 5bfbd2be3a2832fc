// SPDX-License-Identifier: Apache-2.0

// Package maintenance defragments an etcd member and recovers it from a full database.
package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/k0smotron/k0smotron/shared/etcddb"
)

const (
	// Timeout is long enough to defragment the largest database.
	Timeout        = 10 * time.Minute
	requestTimeout = 4 * time.Second
)

// Member is a connection to one etcd member.
type Member struct {
	Client *clientv3.Client
	API    clientv3.Maintenance
}

// For returns the Member to which a client with one endpoint connects.
func For(connection *clientv3.Client) Member {
	// The default maintenance client would open a new connection for each request.
	remote := etcdserverpb.NewMaintenanceClient(connection.ActiveConnection())
	return Member{Client: connection, API: clientv3.NewMaintenanceFromMaintenanceClient(remote, connection)}
}

// Defragment defragments the database if [etcddb.Usage.Fragmented] is true.
func (m Member) Defragment(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	status, err := m.Status(ctx)
	if err != nil || !UsageOf(status).Fragmented() {
		return err
	}
	_, err = m.API.Defragment(ctx, "")
	return err
}

// ReclaimSpace compacts and defragments a full database, and disarms the alarm if enough space is free. The API server
// cannot compact a full database, because its compactor needs to write.
func (m Member) ReclaimSpace(
	ctx context.Context, at *etcdserverpb.ResponseHeader,
) (*clientv3.StatusResponse, error) {
	_, err := m.Client.Compact(ctx, at.Revision, clientv3.WithCompactPhysical())
	if err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
		return nil, fmt.Errorf("compacting: %w", err)
	}
	if err := m.Defragment(ctx); err != nil {
		return nil, fmt.Errorf("defragmenting: %w", err)
	}
	status, err := m.Status(ctx)
	if err != nil || !UsageOf(status).HasFreeSpace() {
		return status, err
	}
	if err := m.disarm(ctx, at.MemberId); err != nil {
		return nil, fmt.Errorf("disarming the alarm: %w", err)
	}
	return m.Status(ctx)
}

// disarm clears the NOSPACE alarms of this member and of members that no longer exist, for example after a restore.
func (m Member) disarm(ctx context.Context, own uint64) error {
	alarms, err := m.API.AlarmList(ctx)
	if err != nil {
		return err
	}
	list, err := m.Client.MemberList(ctx)
	if err != nil {
		return err
	}
	for _, alarm := range alarms.Alarms {
		ofOtherMember := alarm.MemberID != own && slices.ContainsFunc(list.Members, func(member *etcdserverpb.Member) bool {
			return member.ID == alarm.MemberID
		})
		if ofOtherMember || alarm.Alarm != etcdserverpb.AlarmType_NOSPACE {
			continue
		}
		if _, err := m.API.AlarmDisarm(ctx, (*clientv3.AlarmMember)(alarm)); err != nil {
			return err
		}
	}
	return nil
}

// Status returns the size, the alarms and the leader.
func (m Member) Status(ctx context.Context) (*clientv3.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return m.API.Status(ctx, "")
}

// UsageOf returns the size of the database.
func UsageOf(status *clientv3.StatusResponse) etcddb.Usage {
	return etcddb.Usage{File: status.DbSize, InUse: status.DbSizeInUse, Quota: status.DbSizeQuota}
}

// AlarmOf reads the alarm from the status, because AlarmList would cause a Raft write.
func AlarmOf(status *clientv3.StatusResponse) string {
	problems := strings.Join(status.Errors, " ")
	for _, alarm := range []string{etcddb.AlarmCorrupt, etcddb.AlarmNoSpace} {
		if strings.Contains(problems, alarm) {
			return alarm
		}
	}
	return ""
}
