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

// brokenSnapshot is what a bucket may return in the place of a snapshot.
type brokenSnapshot struct {
	name    string
	content []byte
	// proof and restore are what people read of it.
	proof, restore string
}

// threeMembers is a cluster whose etcd has that many, with something written to it.
func threeMembers(t *testing.T, bucket string) framework.Cluster {
	t.Helper()
	cluster := lab.Create(t, "quorum", quick(), withoutWorkers(),
		framework.Patch("K0smotronControlPlane", `{spec: {backup: {bucket: `+bucket+`}, storage: {etcd: {replicas: 3}}}}`))
	cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
	etcdHas(t, cluster, 3)
	writeOne(t, cluster)
	return cluster
}

// breakSnapshots: a snapshot that is cut short, encrypted with another key, or another cluster's is found by the proof, and refused
// where etcd has lost most of its three members for good. The last proven one brings the cluster back, as docs/backup.md says.
func breakSnapshots(t *testing.T, bucket string, foreign []byte) {
	t.Helper()
	cluster := threeMembers(t, bucket)
	var good string
	if framework.LongRun() {
		good = backUp(t, cluster)
	} else { // Others run beside it.
		good, _ = proven(t, cluster)
	}
	broken := brokenSnapshots(t, good, foreign)

	door, gives := framework.StartTamperingProxy(t, bucket)
	keepIn := func(bucket string) {
		lab.Kubectl(t, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge",
			"--patch", `{"spec":{"backup":{"bucket":`+bucket+`}}}`)
	}
	keepIn(door)
	for _, one := range broken {
		gives(one.content)
		lab.Kubectl(t, "annotate", "k0smotroncontrolplane", cluster.Name, "k0smotron.io/backup=")
		cluster.WaitForMessage(t, framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "BackedUp", Status: "False"},
			one.proof, 5*time.Minute)
	}
	keepIn(bucket)

	loseQuorum(t, cluster)
	restore := func(snapshot string) {
		lab.Kubectl(t, "annotate", "--overwrite", "k0smotroncontrolplane", cluster.Name, "k0smotron.io/restore="+snapshot)
	}
	for _, one := range broken {
		snapshot := path.Join(path.Dir(good), one.name+".db")
		require.NoError(t, os.WriteFile(lab.BucketFile(snapshot), one.content, 0o600))
		restore(snapshot)
		cluster.WaitForMessage(t, etcdHealthy(cluster).With("False"), one.restore, 5*time.Minute)
	}
	restore(good)
	cluster.WaitForCondition(t, available(cluster), 5*time.Minute)
	assert.True(t, writeOne(t, cluster), "what was written is there")
	clearGivenUp(t, cluster)
	etcdHas(t, cluster, 3)
}

func brokenSnapshots(t *testing.T, good string, foreign []byte) []brokenSnapshot {
	t.Helper()
	sound, err := os.ReadFile(lab.BucketFile(good))
	require.NoError(t, err)
	key, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	encrypted := &bytes.Buffer{}
	writer, err := age.Encrypt(encrypted, key.Recipient())
	require.NoError(t, err)
	require.NoError(t, writer.Close())
	return []brokenSnapshot{
		{"cut", sound[:len(sound)/2], "may be damaged", "may be damaged"},
		{"key", encrypted.Bytes(), "is encrypted with another key", "is encrypted with another key"},
		{"foreign", foreign, "is not that of this cluster", "is that of another cluster"},
	}
}
