// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"bytes"
	"os"
	"path"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// brokenSnapshot is unusable content that a bucket returns for a snapshot.
type brokenSnapshot struct {
	name    string
	content []byte
	// verify and restore are substrings of the expected condition messages.
	verify, restore string
}

// threeMembers creates a cluster with three etcd members and writes the marker object.
func threeMembers(t *testing.T, bucket string) framework.Cluster {
	t.Helper()
	cluster := lab.Create(t, "quorum", fastStart(), withoutWorkers(),
		framework.Patch("K0smotronControlPlane", `{spec: {backup: {bucket: `+bucket+`}, storage: {etcd: {replicas: 3}}}}`))
	cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
	scaleEtcd(t, cluster, 3)
	writeMarker(t, cluster)
	return cluster
}

// TestBrokenSnapshots checks that verification and restore both reject a snapshot that is truncated, encrypted with another key,
// or from another cluster. It then recovers from a permanent quorum loss with the last verified snapshot.
func TestBrokenSnapshots(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	if !framework.LongRun() { // TestCrossClusterMove also needs the bucket.
		lab.Parallel(t, 6*time.Minute)
	}
	bucket := lab.StartBucket(t)
	other := lab.Create(t, "foreign", fastStart(), withoutWorkers(),
		framework.Patch("K0smotronControlPlane", `{spec: {backup: {bucket: `+bucket+`, checkIntervalSeconds: 60}}}`))
	file := lab.BucketFile(other.BackUp(t))
	foreign, err := os.ReadFile(file)
	require.NoError(t, err)
	lab.Kubectl(t, "scale", "k0smotroncontrolplane", other.Name, "--replicas=0")
	require.NoError(t, os.Remove(file))
	other.WaitForMessage(t, backedUp(other).With("False"), "no longer exists", 5*time.Minute)
	other.Delete(t)

	cluster := threeMembers(t, bucket)
	good := cluster.BackUp(t)
	broken := brokenSnapshots(t, good, foreign)

	proxy, serve := framework.StartTamperingProxy(t, bucket)
	useBucket := func(bucket string) {
		lab.Kubectl(t, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge",
			"--patch", `{"spec":{"backup":{"bucket":`+bucket+`}}}`)
	}
	useBucket(proxy)
	for _, tc := range broken {
		serve(tc.content)
		cluster.WaitForMessage(t, cluster.RequestBackup(t, tc.name).With("False"), tc.verify, 8*time.Minute)
	}
	useBucket(bucket)

	loseQuorum(t, cluster)
	for _, tc := range broken {
		snapshot := path.Join(path.Dir(good), tc.name+".db")
		require.NoError(t, os.WriteFile(lab.BucketFile(snapshot), tc.content, 0o600))
		cluster.RequestRestore(t, tc.name, snapshot)
		cluster.WaitForMessage(t, etcdHealthy(cluster).With("False"), tc.restore, 5*time.Minute)
	}
	cluster.RequestRestore(t, "good", good)
	cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
	assert.True(t, writeMarker(t, cluster), "the marker must be restored")
	deleteAbandonedMembers(t, cluster)
	scaleEtcd(t, cluster, 3)
}

func brokenSnapshots(t *testing.T, good string, foreign []byte) []brokenSnapshot {
	t.Helper()
	intact, err := os.ReadFile(lab.BucketFile(good))
	require.NoError(t, err)
	key, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	encrypted := &bytes.Buffer{}
	writer, err := age.Encrypt(encrypted, key.Recipient())
	require.NoError(t, err)
	require.NoError(t, writer.Close())
	return []brokenSnapshot{
		{"truncated", intact[:len(intact)/2], "may be damaged", "may be damaged"},
		{"key", encrypted.Bytes(), "is encrypted with another key", "is encrypted with another key"},
		{"foreign", foreign, "does not belong to this cluster", "belongs to another cluster"},
	}
}
