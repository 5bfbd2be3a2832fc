// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	certificatesv1 "k8s.io/api/certificates/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// TestReusedHost creates two Machines whose bootstrap fails until a file exists. The host of the first Machine joins,
// is reset, and joins again with the user data of the second Machine.
func TestReusedHost(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 3*time.Minute)
	cluster := lab.Create(t, "reused", fastStart(), framework.Patch("MachineDeployment", `{spec: {replicas: 2}}`),
		framework.Patch("K0sWorkerConfigTemplate", `{spec: {template: {spec: {
			preK0sCommands: ["cloud-init status --wait; ls /srv/proceed"],
			files: [{path: /srv/appended, content: "once", append: true}]}}}}`))
	var host, successor string
	framework.Eventually(t, 3*time.Minute, func() error {
		machines := cluster.List(t, "Machine")
		if len(machines) != 2 {
			return fmt.Errorf("found %d Machines, expected 2", len(machines))
		}
		host, successor = machines[0].GetName(), machines[1].GetName()
		return nil
	})
	onHost := func(script string) string {
		output, err := lab.Exec(t, host, "sh", "-ec", script)
		require.NoError(t, err)
		return output
	}
	failing := framework.Condition{Kind: "Machine", Name: successor, Type: "BootstrapConfigReady", Status: "False"}
	cluster.WaitForMessage(t, failing, "/srv/proceed", 8*time.Minute)
	forgeReport(t, cluster, successor)
	reportsRead := time.After(70 * time.Second) // The manager reads reports once per minute.

	waitForLog(t, host, "/srv/proceed", 1)
	onHost("touch /srv/proceed; sh /etc/k0smotron/install.sh wait 300")
	lab.Kubectl(t, "wait", "machine", host, "--for=jsonpath={.status.nodeRef.name}="+host, "--timeout=3m")
	require.NoError(t, replayUserData(t, host, host))
	onHost("test ! -e /etc/k0s/join-token")

	require.ErrorContains(t, replayUserData(t, host, successor), "this host has an earlier k0s installation")
	onHost("systemctl is-active k0sworker; test -s /var/lib/k0s/kubelet.conf")

	<-reportsRead
	cluster.WaitForMessage(t, failing, "/srv/proceed", time.Second)

	onHost("k0s stop; k0s reset")
	workload(t, cluster.Name, "delete", "node", host)
	require.NoError(t, replayUserData(t, host, successor))
	onHost("test -s /run/cluster-api/bootstrap-success.complete")
	assert.Equal(t, "once", onHost("cat /srv/appended"))
	lab.Kubectl(t, "wait", "machine", successor, "--for=jsonpath={.status.nodeRef.name}="+host, "--timeout=3m")
	cluster.WaitForCondition(t, failing.With("True"), time.Minute)
}

// forgeReport creates an oversized failure report for a Machine without using its token.
func forgeReport(t *testing.T, cluster framework.Cluster, machine string) {
	reports, labels := &certificatesv1.CertificateSigningRequestList{}, client.MatchingLabels{
		contract.MachineNameLabel: machine,
	}
	require.NoError(t, cluster.Workload(t).List(t.Context(), reports, labels))
	require.NotEmpty(t, reports.Items)
	require.NoError(t, cluster.Workload(t).Create(t.Context(), &certificatesv1.CertificateSigningRequest{
		ObjectMeta: metav1.ObjectMeta{
			Name:        "forged",
			Labels:      labels,
			Annotations: map[string]string{"k0smotron.io/bootstrap-error": strings.Repeat("x", 40<<10)},
		},
		Spec: reports.Items[0].Spec,
	}))
}

// replayUserData applies the user data of a Machine to a host without cloud-init, as an SSH-based provider does.
func replayUserData(t *testing.T, host, machine string) error {
	userData, err := os.ReadFile(inMachine(machine, "var/lib/cloud/seed/nocloud/user-data"))
	require.NoError(t, err)
	var config struct {
		Files    []struct{ Path, Permissions, Content string } `json:"write_files"`
		Commands []string                                      `json:"runcmd"`
	}
	require.NoError(t, yaml.UnmarshalStrict(userData, &config))
	for _, file := range config.Files {
		_, err := lab.Exec(t, host, "sh", "-ec", `mkdir -p -m "$2" "${1%/*}"; printf %s "$3" >"$1"; chmod "$2" "$1"`,
			"sh", file.Path, file.Permissions, file.Content)
		require.NoError(t, err)
	}
	_, err = lab.Exec(t, host, "sh", "-ec", strings.Join(config.Commands, "\n"))
	return err
}
