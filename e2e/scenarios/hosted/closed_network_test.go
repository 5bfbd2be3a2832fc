// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/download"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/machines"
)

// TestClosedNetwork joins a worker that can reach only its control plane and a proxy. It downloads k0s from an OCI registry
// and an image bundle from a mirror, and trusts both through caBundle.
func TestClosedNetwork(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.Parallel(t, time.Minute)
	agent, err := machines.ReadConfig(filepath.Join(lab.Paths.Config(), machines.AgentProgram+".json"))
	require.NoError(t, err)
	k0s, images := lab.K0s(), agent.Machine.Images[0]
	digest := "sha256:" + sumOf(t, k0s.Path)
	bundle := "/images" + strings.TrimPrefix(download.FileName(k0s.Version, layout.Arch()), "k0s") + ".tar"
	mirror := newMirror(t, map[string]string{"/v2/k0s/k0s/blobs/" + digest: k0s.Path, bundle: images})

	cluster := lab.Create(
		t,
		"closed",
		fastStart(),
		withManifests(
			fmt.Sprintf("{apiVersion: v1, kind: ConfigMap, metadata: {name: closed-mirror, namespace: %s}, data: {ca.crt: %s}}",
				framework.Namespace, strconv.Quote(mirror.authority)),
		),
		// Lab machines have preloaded images, which preK0sCommands deletes.
		framework.Patch("K0sWorkerConfigTemplate", fmt.Sprintf(`{spec: {template: {spec: {
			downloadURL: "oci://mirror.example.com/k0s/k0s@%s",
			downloadOptions: null,
			imageBundles: [{url: "https://mirror.example.com/images-{version}-{arch}.tar", sha256: "%s"}],
			proxy: {httpsProxy: "http://%s"},
			caBundle: {contentFrom: {configMapRef: {name: closed-mirror, key: ca.crt}}},
			preK0sCommands: ["rm /var/lib/k0s/images/*"],
		}}}}`, digest, sumOf(t, images), mirror.address)),
	)
	machine := restrictEgress(t, cluster, mirror.address)
	cluster.WaitForAvailable(t, 10*time.Minute)

	for _, pods := range []string{"daemonset/kube-proxy", "deployment/coredns"} {
		workload(t, cluster.Name, "--namespace=kube-system", "rollout", "status", pods, "--timeout=3m", "--request-timeout=0")
	}
	_, err = lab.Exec(t, machine, "curl", "--silent", "--show-error", "--noproxy", "*", "http://"+machines.DownloadAddress)
	require.ErrorContains(t, err, "Failed to connect", "the default download server must be unreachable")
	bundles, err := lab.Exec(t, machine, "ls", "/var/lib/k0s/images")
	require.NoError(t, err)
	assert.Equal(t, "k0smotron-1.tar\n", bundles, "the downloaded bundle must be the only image source")
}

// restrictEgress limits the cluster's only machine to the control plane and address, before the machine boots.
func restrictEgress(t *testing.T, cluster framework.Cluster, address string) (machine string) {
	t.Helper()
	var controlPlane string
	framework.Eventually(t, 5*time.Minute, func() error {
		controlPlane = lab.Kubectl(t, "get", "cluster", cluster.Name, "-o", "jsonpath={.spec.controlPlaneEndpoint.host}")
		created := cluster.List(t, "Machine")
		if controlPlane == "" || len(created) == 0 {
			return errors.New("there is no endpoint or no Machine yet")
		}
		machine = created[0].GetName()
		return nil
	})
	host, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	rules := "*filter\n"
	for _, chain := range []string{"OUTPUT", "FORWARD"} { // Traffic from the host and from its pods.
		out := "--append " + chain + " --out-interface eth0 "
		rules += out + "--destination " + controlPlane + " --jump ACCEPT\n" +
			out + "--destination " + host + " --protocol tcp --dport " + port + " --jump ACCEPT\n" +
			out + "--jump REJECT\n"
	}
	restore := command.InNetns("k0slab-"+machine, "iptables-restore", "--noflush")
	framework.Eventually(t, 8*time.Minute, func() error { // The network namespace appears just before boot.
		return command.RunWithStdin(t.Context(), strings.NewReader(rules+"COMMIT\n"), restore[0], restore[1:]...)
	})
	return machine
}
