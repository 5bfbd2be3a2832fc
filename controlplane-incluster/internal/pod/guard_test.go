// SPDX-License-Identifier: Apache-2.0

package pod_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/etcds"
)

func TestGuard_RejectsEmptyVolumeAfterInitialization(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		storage string
		files   []string
		want    string
	}{
		"NewCluster":                  {},
		"RestartBeforeInitialization": {files: []string{"member/snap/db"}},
		"Restart":                     {storage: "uid\n", files: []string{"member/snap/db", "member/wal/0.wal"}},
		"VolumeLost":                  {storage: "uid", want: "Reattach the volume or restore a snapshot"},
		"LogLost":                     {storage: "uid", files: []string{"member/snap/db"}, want: "restore a snapshot"},
		"NearlyEmpty":                 {storage: "uid", files: []string{"lost+found/a"}, want: "empty"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			for _, file := range tc.files {
				path := filepath.Join(dir, "data", file)
				require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
				require.NoError(t, os.WriteFile(path, nil, 0o600))
			}
			storage := filepath.Join(dir, "storage")
			if tc.storage != "" {
				require.NoError(t, os.WriteFile(storage, []byte(tc.storage), 0o600))
			}
			err := pod.Run(t.Context(), []string{
				"check-data", "--data=" + filepath.Join(dir, "data"), "--storage=" + storage, "--members=https://127.0.0.1:1",
				"--pki=" + dir, "--peer-url=https://127.0.0.1:2", "--state=new",
			})
			if tc.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, tc.want)
		})
	}
	guard := pod.Guard{Data: t.TempDir(), Storage: t.TempDir()}
	require.Error(t, guard.Check(t.Context()), "an unreadable storage ID must not count as a new cluster")
}

// The kubelet restarts the etcd container without running the init container again.
func TestGuard_PreventsRestartAfterDataIsErased(t *testing.T) {
	t.Parallel()
	member, flags := etcds.New(t, "m", nil), etcd.Config{Token: "test", Quota: 32 << 20}.Flags()
	guard := pod.Guard{Data: member.Data, Storage: filepath.Join(t.TempDir(), "storage"), PKI: member.PKI, State: "new"}
	require.NoError(t, guard.Check(t.Context()))
	process := member.Command(flags, "")
	require.NoError(t, process.Start())
	require.Eventually(t, func() bool {
		_, err := os.Stat(filepath.Join(member.Data, "member", "wal"))
		return err == nil
	}, time.Minute, 50*time.Millisecond)
	require.NoError(t, process.Process.Kill())
	require.Error(t, process.Wait())
	require.NoError(t, os.WriteFile(guard.Storage, []byte("uid"), 0o600))

	require.NoError(t, os.RemoveAll(filepath.Join(member.Data, "member")))
	for range 2 {
		restarted := member.Command(flags, "")
		timeout := time.AfterFunc(time.Minute, func() { _ = restarted.Process.Kill() })
		log, err := restarted.CombinedOutput()
		require.True(t, timeout.Stop(), "etcd started an empty cluster")
		require.Error(t, err)
		const terminationMessageSize = 2048
		require.True(t, etcd.DataErased(string(log[max(0, len(log)-terminationMessageSize):])), "%s", log)
		require.ErrorContains(t, guard.Check(t.Context()), "the etcd volume is empty")
	}
}

func TestGuard_AllowsNewMembers(t *testing.T) {
	t.Parallel()
	first := etcds.StartSingle(t, 32<<20)
	second := etcds.New(t, "second", first)
	storage := filepath.Join(t.TempDir(), "storage")
	require.NoError(t, os.WriteFile(storage, []byte("uid"), 0o600))
	guard := pod.Guard{
		Data:    t.TempDir(),
		Storage: storage,
		Members: first.Endpoint,
		PKI:     first.PKI,
		PeerURL: second.PeerURL,
	}
	require.ErrorContains(t, guard.Check(t.Context()), "the etcd volume is empty", "the member has not been added")

	_, err := first.Client.MemberAddAsLearner(t.Context(), []string{second.PeerURL})
	require.NoError(t, err)
	require.Error(t, guard.Check(t.Context()), "the member would bootstrap a separate cluster")
	guard.State = "existing"
	require.NoError(t, guard.Check(t.Context()))

	second.Start(32<<20, "m="+first.PeerURL+",second="+second.PeerURL)
	require.Eventually(t, func() bool { return guard.Check(t.Context()) != nil }, 30*time.Second, 100*time.Millisecond,
		"a member that has started before must have data")
}

// The only voter is lost after a learner has caught up. The learner must start a new cluster and then restart normally.
func TestGuard_RecoversFromLearner(t *testing.T) {
	t.Parallel()
	const quota = 32 << 20
	first := etcds.StartSingle(t, quota)
	second := etcds.New(t, "second", first)
	_, err := first.Client.MemberAddAsLearner(t.Context(), []string{second.PeerURL})
	require.NoError(t, err)
	second.Start(quota, "m="+first.PeerURL+",second="+second.PeerURL)
	storage := filepath.Join(t.TempDir(), "storage")
	require.NoError(t, os.WriteFile(storage, []byte("uid"), 0o600))
	guard := pod.Guard{Data: second.Data, Storage: storage, PeerURL: second.PeerURL, State: "new", ForceNewCluster: true}
	guard.PKI = second.PKI
	second.Stop()
	require.ErrorContains(
		t,
		guard.Check(t.Context()),
		"contains no Kubernetes cluster",
		"the learner has no cluster data yet",
	)

	const key = "/registry/namespaces/kube-system"
	_, err = first.Client.Put(t.Context(), key, "uid")
	require.NoError(t, err)
	second.Start(quota, "")
	require.Eventually(t, func() bool {
		got, err := second.Client.Get(t.Context(), key, clientv3.WithSerializable())
		return err == nil && got.Count == 1
	}, 30*time.Second, 100*time.Millisecond)
	seen, err := first.Client.Put(t.Context(), "/registry/later", "possibly not replicated")
	require.NoError(t, err)
	first.Stop()
	for _, force := range []bool{true, true, false} {
		second.Stop()
		guard.ForceNewCluster = force
		for range 2 { // The check must be idempotent.
			require.NoError(t, guard.Check(t.Context()))
		}
		second.Start(quota, "", map[bool]string{true: etcd.EnvForceNewCluster + "=true"}[force])
		got, err := second.Client.Get(t.Context(), key)
		require.NoError(t, err)
		require.EqualValues(t, 1, got.Count)
		require.Greater(t, got.Header.Revision, seen.Header.Revision+int64(time.Second/time.Microsecond))
	}
	watched := <-second.Client.Watch(t.Context(), key, clientv3.WithRev(seen.Header.Revision))
	require.ErrorIs(t, watched.Err(), rpctypes.ErrCompacted, "watchers must be forced to relist")
	listed, err := second.Client.MemberList(t.Context())
	require.NoError(t, err)
	require.Len(t, listed.Members, 1)
	require.False(t, listed.Members[0].IsLearner)
}
