// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestEtcdMembersScript verifies that a request is handled once, and that the removal precedes the listing.
func TestEtcdMembersScript(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	program := func(name, text string) string {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, []byte("#!/bin/sh\ncd "+dir+"\n"+text), 0o700))
		return path
	}
	// The script exits when the fake sleep fails.
	program("curl", `case "$*" in *10.0.0.2:2380/version) exit 7 ;; esac`)
	program("sleep", `echo >>slept; [ "$(wc -l <slept)" -le 3 ]`)
	k0s := program("k0s", `echo "$@" >>calls
case "$*" in
*"get configmap"*) echo "2030-01-01T12:00:00Z|$(cat completed 2>/dev/null)|10.0.0.9" ;;
*"patch configmap"*) echo 2030-01-01T12:00:00Z >completed ;;
"etcd member-list"*) echo '{"members":{"m1":"https://10.0.0.1:2380","m2":"https://10.0.0.2:2380"}}' ;;
esac`)
	command := exec.CommandContext(t.Context(), "sh", "controller/etcd-members.sh", k0s, "/data")
	command.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
	out, err := command.CombinedOutput()
	require.NoError(t, err, "%s", out)
	calls, err := os.ReadFile(filepath.Join(dir, "calls"))
	require.NoError(t, err)
	const get = "kubectl --namespace=kube-system get configmap k0smotron-etcd --ignore-not-found " +
		"--output=jsonpath={.data.requested}|{.data.completed}|{.data.remove}\n"
	assert.Equal(t, get+
		"etcd leave --data-dir=/data --peer-address=10.0.0.9\n"+
		"etcd member-list --data-dir=/data\n"+
		"kubectl --namespace=kube-system patch configmap k0smotron-etcd --type=merge --patch="+
		`{"data":{"completed":"2030-01-01T12:00:00Z","members":"{\"members\":{\"m1\":\"https://10.0.0.1:2380\",\"m2\":\"https://10.0.0.2:2380\"}}",`+
		`"alive":"https://10.0.0.1:2380 "}}`+"\n"+
		get+get, string(calls))
}
