// SPDX-License-Identifier: Apache-2.0

package sidecar_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/etcds"
	"github.com/k0smotron/k0smotron/shared/etcddb"
)

// member wraps a real etcd process.
type member struct {
	*etcds.Member

	t *testing.T
}

func startMember(t *testing.T, quota int64) member {
	t.Helper()
	return member{Member: etcds.StartSingle(t, quota), t: t}
}

// write puts a value of 64 KiB.
func (m member) write(key string) error {
	_, err := m.Client.Put(m.t.Context(), key, strings.Repeat("x", 1<<16))
	return err
}

// fill writes keys starting at index before until etcd is full, and returns the next index.
func (m member) fill(before int) int {
	m.t.Helper()
	for i := before; i < before+1000; i++ {
		if err := m.write(fmt.Sprintf("key-%03d", i)); err != nil {
			require.ErrorIs(m.t, err, rpctypes.ErrNoSpace)
			return i
		}
	}
	require.Fail(m.t, "etcd has no quota")
	return 0
}

func reported(t *testing.T, url string) etcd.Report {
	t.Helper()
	response, err := http.Get(url)
	if err != nil {
		return etcd.Report{Alarm: err.Error()}
	}
	defer func() { _ = response.Body.Close() }()
	report := etcd.Report{}
	require.NoError(t, json.NewDecoder(response.Body).Decode(&report))
	return report
}

func TestMaintainer_ClearsAlarmOnceSpaceIsFree(t *testing.T) {
	t.Parallel()
	m := startMember(t, 32<<20)
	maintainer, err := sidecar.NewMaintainer(m.Endpoint, m.PKI)
	require.NoError(t, err)
	written := 0
	for maintainer.Report().Alarm == "" { // Repeat until defragmentation no longer frees enough space.
		written = m.fill(written)
		require.NoError(t, maintainer.Check(t.Context()))
	}
	assert.Equal(t, etcddb.AlarmNoSpace, maintainer.Report().Alarm)
	assert.GreaterOrEqual(t, maintainer.Report().FullPercent, 80)
	require.ErrorIs(t, m.write("more"), rpctypes.ErrNoSpace, "nothing was deleted")

	_, err = m.Client.Delete(t.Context(), "key-", clientv3.WithRange(fmt.Sprintf("key-%03d", written/2)))
	require.NoError(t, err)
	require.NoError(t, maintainer.Check(t.Context()))
	assert.Equal(t, etcd.Report{}, maintainer.Report())
	require.NoError(t, m.write("more"))

	// A larger quota also clears the alarm.
	m.fill(0)
	m.Stop()
	m.StartSingle(64 << 20)
	require.ErrorIs(t, m.write("more"), rpctypes.ErrNoSpace, "the alarm persists across restarts")
	maintainer, err = sidecar.NewMaintainer(m.Endpoint, m.PKI)
	require.NoError(t, err)
	require.NoError(t, maintainer.Check(t.Context()))
	assert.Equal(t, etcd.Report{}, maintainer.Report())
	require.NoError(t, m.write("more"))
}

func TestMaintainer_DefragmentsNearQuota(t *testing.T) {
	t.Parallel()
	m := startMember(t, 32<<20)
	maintainer, err := sidecar.NewMaintainer(m.Endpoint, m.PKI)
	require.NoError(t, err)
	size := func() int64 {
		status, err := m.Client.Status(t.Context(), m.Endpoint)
		require.NoError(t, err)
		return status.DbSize
	}
	const full = 27 << 20
	revision := int64(0)
	for size() < full { // Repeat until defragmentation no longer shrinks the file.
		for size() < full {
			put, err := m.Client.Put(t.Context(), "key", strings.Repeat("x", 1<<16))
			require.NoError(t, err)
			revision = put.Header.Revision
		}
		require.NoError(t, maintainer.Defragment(t.Context()))
	}
	_, err = m.Client.Compact(t.Context(), revision, clientv3.WithCompactPhysical())
	require.NoError(t, err)
	require.NoError(t, m.write("key"))
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		require.NoError(c, maintainer.Defragment(t.Context()))
		assert.Less(c, size(), int64(full/4))
	}, 10*time.Second, 100*time.Millisecond)
}

func TestMaintainCommand_ServesReport(t *testing.T) {
	t.Parallel()
	m := startMember(t, 16<<20)
	address := "127.0.0.1:" + etcds.FreePorts(t, 1)[0]
	m.fill(0)
	go func() {
		assert.NoError(t, sidecar.Run(t.Context(), []string{
			"maintain", "--endpoint=" + m.Endpoint, "--pki=" + m.PKI, "--listen=" + address,
		}))
	}()
	require.Eventually(t, func() bool {
		report := reported(t, "http://"+address)
		known := len(report.Members) == 1 && report.Members[0].Leader && report.Members[0].Name == "m" &&
			report.Usage.Quota == 16<<20
		return known &&
			(report.Alarm == etcddb.AlarmNoSpace || report.FullPercent > 0) // Defragmentation may clear the alarm.
	}, 30*time.Second, 50*time.Millisecond)
}

func TestMaintainer_TransfersLeadership(t *testing.T) {
	t.Parallel()
	first := startMember(t, 32<<20)
	maintainer, err := sidecar.NewMaintainer(first.Endpoint, first.PKI)
	require.NoError(t, err)
	second := etcds.New(t, "n", first.Member)
	added, err := first.Client.MemberAddAsLearner(t.Context(), []string{second.PeerURL})
	require.NoError(t, err)
	second.Start(32<<20, "m="+first.PeerURL+",n="+second.PeerURL)
	require.NoError(t, maintainer.TransferLeadership(t.Context()), "learners must be skipped")
	require.Eventually(t, func() bool {
		_, err := first.Client.MemberPromote(t.Context(), added.Member.ID)
		return err == nil
	}, time.Minute, 100*time.Millisecond)

	// Retry, because the transfer has a short timeout that a busy machine can exceed.
	require.Eventually(t, func() bool {
		transferErr := maintainer.TransferLeadership(t.Context())
		status, err := first.Client.Status(t.Context(), first.Endpoint)
		return transferErr == nil && err == nil && status.Leader == added.Member.ID
	}, 20*time.Second, 100*time.Millisecond)
}
