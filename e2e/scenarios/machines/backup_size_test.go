// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// TestLargeSnapshot backs up more than 1 GiB through port forwarding, with default settings.
func TestLargeSnapshot(t *testing.T) {
	if !framework.LongRun() {
		t.Skip("set LONG=1 to back up a large database")
	}
	lab.RequireRealK0s(t)
	f := &restoreFixture{bucket: lab.StartOwnBucket(t, "large-backups", bucketPort+10), dir: t.TempDir()}
	f.cluster = lab.CreateOnMachines(
		t,
		"large",
		framework.Patch(
			"K0sControlPlane",
			`{spec: {replicas: 1}}`,
		),
		framework.Patch("MachineDeployment", `{spec: {replicas: 0}}`),
	)
	f.cluster.WaitForStable(t, 1, 2*creationTimeout)
	f.saveKubeconfig(t)
	f.eventually(t, "workload get pods --all-namespaces --field-selector=spec.hostNetwork=true | grep Running")

	f.cluster.Step(t, "Schedule", func(t *testing.T, cluster framework.Cluster) {
		cluster.PatchControlPlane(t, `{"spec":{"backup":{"schedule":"* * * * *","bucket":`+f.bucket.Spec+`}}}`)
		cluster.WaitForCondition(t, controlPlaneCondition(cluster, "BackedUp", "True"), 8*time.Minute)
		cluster.PatchControlPlane(t, `{"spec":{"backup":{"schedule":null}}}`)
	})
	f.cluster.Step(t, "BackUp", func(t *testing.T, cluster framework.Cluster) {
		fillEtcd(t, cluster, 1024)
		f.backUp(t)
		framework.Eventually(t, time.Minute, func() error {
			text := f.sh(t, `kubectl get k0scontrolplane "$cluster" -o jsonpath={.status.backup.lastVerified.size}`)
			if size, _ := resource.ParseQuantity(text); size.Value() < 1<<30 {
				return fmt.Errorf("the last snapshot has %q", text)
			}
			t.Log("The snapshot has", text)
			return nil
		})
	})
	f.cluster.Step(t, "Defragment", f.defragment)
}

// defragment waits until a check has released the space of deleted keys on every member.
func (f *restoreFixture) defragment(t *testing.T, cluster framework.Cluster) {
	names := cluster.ControllerNames(t)
	fillEtcd(t, cluster, 110)
	runOnEtcd(t, names[0], `revision=$(etcd kv/deleterange '{"key": "fill", "range_end": "film"}' | field revision)
		etcd kv/compaction "{\"revision\": $revision, \"physical\": true}"`)
	cluster.PatchControlPlane(t, `{"spec":{"backup":{"checkIntervalSeconds":60}}}`)
	for _, name := range names {
		t.Log(f.eventually(t, "kubectl get events --field-selector=reason=EtcdDefragmented | grep "+name))
		size, err := strconv.Atoi(runOnEtcd(t, name, `etcd maintenance/status {} | field dbSize`))
		require.NoError(t, err)
		assert.Less(t, size, 50<<20, name)
	}
	cluster.PatchControlPlane(t, `{"spec":{"backup":{"checkIntervalSeconds":null}}}`)
}

// fillEtcd writes random data outside the prefix of the API server, which would need several times as much memory. The
// keys are in base64.
func fillEtcd(t *testing.T, cluster framework.Cluster, mebibytes int) {
	t.Helper()
	runOnEtcd(t, cluster.ControllerNames(t)[0], `head -c 1048576 /dev/urandom | base64 -w0 > /tmp/value
		for i in $(seq -f %04g `+strconv.Itoa(mebibytes)+`); do
			{ printf '{"key": "fill%s", "value": "' "$i"; cat /tmp/value; echo '"}'; } | etcd kv/put @- > /dev/null
		done`)
}

// runOnEtcd runs a script on a controller, in which the command etcd calls the JSON API of the local member.
func runOnEtcd(t *testing.T, machine, script string) string {
	t.Helper()
	output, err := lab.Exec(t, machine, "sh", "-ec", `cd /var/lib/k0s/pki
		field() { sed -E "s/.*\"$1\": ?\"([0-9]+)\".*/\1/" | tr -d '\n'; }
		etcd() {
			curl -fsS --retry 5 --cacert etcd/ca.crt --cert apiserver-etcd-client.crt --key apiserver-etcd-client.key \
				--http1.1 --data-binary "$2" "https://127.0.0.1:2379/v3/$1"
		}
		`+script)
	require.NoError(t, err)
	return output
}
