// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/testenv/sandbox"
)

// TestEtcdMembersScript verifies that a request is handled once, and that the removal precedes the listing.
func TestEtcdMembersScript(t *testing.T) {
	t.Parallel()
	dir, commands := t.TempDir(), sandbox.New(t, "sh", "cat", "grep", "sed", "timeout", "wc")
	program := func(name, text string) { commands.Fake(name, "cd "+sandbox.Quote(dir)+" || exit\n"+text) }
	// The script exits when the fake sleep fails.
	program("curl", `case "$*" in *10.0.0.2:2380/version) exit 7 ;; esac`)
	program("sleep", `echo >>slept; [ "$(wc -l <slept)" -le 3 ]`)
	program("k0s", `echo "$@" >>calls
case "$*" in
"kubectl get"*) echo "2030-01-01T12:00:00Z|$(cat completed 2>/dev/null)|10.0.0.9" ;;
"kubectl annotate"*) echo 2030-01-01T12:00:00Z >completed ;;
"etcd member-list"*) echo '{"members":{"m1":"https://10.0.0.1:2380","m2":"https://10.0.0.2:2380"}}' ;;
esac`)
	out, err := commands.Run(nil, "controller/etcd-members.sh", "k0s", "/data")
	require.NoError(t, err, "%s", out)
	calls, err := os.ReadFile(filepath.Join(dir, "calls"))
	require.NoError(t, err)
	const crd, key = "customresourcedefinitions/etcdmembers.etcd.k0sproject.io", "{.metadata.annotations.k0smotron-"
	const get = "kubectl get " + crd + " --output=jsonpath=" + key + "requested}|" + key + "completed}|" + key + "remove}\n"
	assert.Equal(t, get+
		"etcd leave --data-dir=/data --peer-address=10.0.0.9\n"+
		"etcd member-list --data-dir=/data\n"+
		"kubectl annotate --overwrite "+crd+" k0smotron-completed=2030-01-01T12:00:00Z "+
		`k0smotron-members={"members":{"m1":"https://10.0.0.1:2380","m2":"https://10.0.0.2:2380"}} `+
		"k0smotron-alive=https://10.0.0.1:2380 \n"+
		get+get, string(calls))
}
