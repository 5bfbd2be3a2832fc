// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package join follows the guides for standalone clusters and for bringing existing machines and clusters.
package join

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/machine"
	"github.com/k0smotron/k0smotron/e2e/lab/machines"
	"github.com/k0smotron/k0smotron/shared/jointoken"
)

const (
	standaloneGuide = "hosted/standalone.md"
	tokenGuide      = "bootstrap/join-tokens.md"
	template        = "controlplane-incluster/templates/cluster-template-standalone.yaml"
	timeout         = 10 * time.Minute
)

var lab *framework.Lab

func TestMain(m *testing.M) {
	os.Exit(framework.Run(m, &lab, "bootstrap", "controlplane-incluster", "controlplane-machines"))
}

func TestStandalone(t *testing.T) {
	u := newUser(t, "standalone")
	cluster := lab.Prepare(t, u.cluster) // Only for diagnostics and cleanup: the guide creates the cluster.
	u.write(t, template, offline(t, filepath.Join(lab.Paths.Repo, template), smallRequests()))
	u.follow(t, standaloneGuide, "Create the cluster")

	cluster.Step(t, "Join", u.join)
	cluster.Step(t, "Expiry", u.expiry)
	cluster.Step(t, "RevocationDuringHibernation", u.revocationDuringHibernation)

	u.follow(t, tokenGuide, "Request a token")
	u.token(t)
	if !framework.KeepClusters() {
		u.follow(t, standaloneGuide, "Delete the cluster")
		lab.Kubectl(t, "wait", "--for=delete", "--timeout=3m", u.request, "secret/"+u.cluster+"-join-token")
	}
}

// A Cluster with only a controlPlaneRef becomes Available, and is Available again after its control plane is renamed.
func TestControlPlaneRefOnly(t *testing.T) {
	u := newUser(t, "refonly")
	cluster := lab.Create(t, u.cluster, framework.Patch("Cluster", `{spec: {infrastructureRef: null}}`),
		framework.Remove("LabCluster"), framework.Remove("MachineDeployment"),
		framework.Remove("K0sWorkerConfigTemplate"), framework.Remove("LabMachineTemplate"))
	available := framework.Condition{Kind: "Cluster", Name: u.cluster, Type: "Available", Status: "True"}
	cluster.WaitForCondition(t, available, timeout)

	lab.Kubectl(t, "delete", "k0smotroncontrolplane", u.cluster, "--timeout=5m")
	cluster.WaitForCondition(t, available.With("False"), timeout)
	lab.Apply(t, cluster.Manifests(t, framework.Patch("Cluster", `{spec: {controlPlaneRef: {name: refonly-new}}}`),
		framework.Patch("K0smotronControlPlane", `{metadata: {name: refonly-new}}`)))
	cluster.WaitForCondition(t, available, timeout)
}

func TestOnMachines(t *testing.T) {
	u := newUser(t, "manual")
	cluster := lab.CreateOnMachines(t, u.cluster, framework.Patch("MachineDeployment", `{spec: {replicas: 0}}`))
	u.follow(t, tokenGuide, "Request a token")
	cluster.Step(t, "Join", u.join)
	cluster.Step(t, "Expiry", u.expiry)
}

// user runs the commands of the guides in a working directory.
type user struct{ cluster, request, host, dir, kubeconfig string }

func newUser(t *testing.T, cluster string) user {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 5*time.Minute)
	return user{
		cluster: cluster, request: "jtr/" + cluster + "-join-token", host: cluster + "-edge", dir: t.TempDir(),
		kubeconfig: lab.Paths.Kubeconfig(),
	}
}

// join joins a machine. The machine is then reset, is rejected with the deleted token, and joins with a new token.
func (u user) join(t *testing.T, _ framework.Cluster) {
	token := u.token(t)
	u.boot(t)
	install := `cd /root; printf %s "$1" >join-token` + "\n" + u.commands(t, tokenGuide, "Join the machine")
	u.onHost(t, install, token)
	u.follow(t, tokenGuide, "Verify the Node")

	u.follow(t, tokenGuide, "Revoke a token")
	waitForRejection(t, token)
	kubectl := "kubectl --kubeconfig " + u.cluster + ".kubeconfig "
	u.run(t, "until "+kubectl+"get --raw /api/v1/nodes/"+u.host+"/proxy/healthz 2>/dev/null; do sleep 5; done")
	lab.Kubectl(t, "wait", "cluster/"+u.cluster, "--for=condition=Available", "--timeout=5m")

	u.onHost(t, "k0s stop; k0s reset; journalctl --rotate --vacuum-time=1s", "")
	u.run(t, kubectl+"delete node "+u.host)
	u.onHost(t, install, token)
	u.waitOnHost(t, "journalctl -u k0sworker | grep -m1 'client to provide credentials'")
	assert.NotContains(t, u.run(t, kubectl+"get nodes"), u.host)

	u.follow(t, tokenGuide, "Request a token")
	u.onHost(t, `printf %s "$1" >/etc/k0s/join-token; systemctl restart k0sworker`, u.token(t))
	u.follow(t, tokenGuide, "Verify the Node")
	u.run(t, kubectl+"delete node "+u.host)
}

func (u user) expiry(t *testing.T, _ framework.Cluster) {
	u.follow(t, tokenGuide, "Revoke a token")
	request := strings.Replace(u.commands(t, tokenGuide, "Request a token"), "expiry: 24h", "expiry: 45s", 1)
	u.run(t, request)
	token := u.token(t)
	u.waitForReason(t, "Expired")
	u.run(t, request)
	waitForRejection(t, token)
	u.waitForReason(t, "Expired")
}

func (u user) revocationDuringHibernation(t *testing.T, _ framework.Cluster) {
	u.follow(t, tokenGuide, "Revoke a token")
	u.follow(t, tokenGuide, "Request a token")
	token := u.token(t)
	lab.Kubectl(t, "scale", "k0smotroncontrolplane", u.cluster, "--replicas=0")
	lab.Kubectl(t, "wait", "pod", "--for=delete", "--timeout=5m",
		"--selector=k0smotron.io/role=controlplane,cluster.x-k8s.io/cluster-name="+u.cluster)
	lab.Kubectl(t, "delete", u.request, "--wait=false")
	u.waitForReason(t, "RevocationPending")
	lab.Kubectl(t, "scale", "k0smotroncontrolplane", u.cluster, "--replicas=1")
	lab.Kubectl(t, "wait", u.request, "--for=delete", "--timeout="+timeout.String())
	waitForRejection(t, token)
}

// boot creates the host and returns its address.
func (u user) boot(t *testing.T) string {
	state, err := lab.Agent.Ensure(t.Context(),
		machine.Spec{Name: u.host, UserData: []byte("#cloud-config\n{}\n"), ControlPlane: true})
	require.NoError(t, err)
	if !framework.KeepClusters() {
		t.Cleanup(func() { assert.NoError(t, lab.Agent.Destroy(context.WithoutCancel(t.Context()), u.host)) })
	}
	u.waitOnHost(t, "test -e /var/lib/cloud/instance/boot-finished")
	return state.Address.String()
}

// dataDir returns the directory that the host mounts at /var/lib/k0s.
func (u user) dataDir() string { return filepath.Join(lab.Paths.State, "machines", u.host, "k0s") }

// offline returns the manifests in a file, adapted to the lab.
func offline(t *testing.T, file string, changes ...framework.Change) string {
	manifests, err := framework.OfflineTemplate(file)
	require.NoError(t, err)
	label := framework.Patch("Cluster", `{metadata: {labels: {`+framework.ScenarioLabel+`: ""}}}`)
	for _, change := range append(changes, label) {
		manifests, err = change(manifests)
		require.NoError(t, err)
	}
	return manifests
}

func smallRequests() framework.Change {
	return framework.Patch("K0smotronControlPlane", `{spec: {resources: {requests: {cpu: 50m}},
		storage: {etcd: {resources: {requests: {cpu: 50m}}}}}}`)
}

func (u user) write(t *testing.T, name, content string) {
	require.NoError(t, os.MkdirAll(filepath.Join(u.dir, filepath.Dir(name)), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(u.dir, name), []byte(content), 0o600))
}

// commands returns the commands under a heading, adapted to the lab.
func (u user) commands(t *testing.T, guide, heading string) string {
	return strings.NewReplacer(
		"example", u.cluster,
		"amd64", layout.Arch(),
		"https://github.com/k0sproject/k0s/releases/download/$version", "http://"+machines.DownloadAddress,
		"k0s install worker", "k0s install worker --ignore-pre-flight-checks",
	).Replace(page.Commands(t, filepath.Join(lab.Paths.Repo, "docs", guide), heading))
}

func (u user) follow(t *testing.T, guide, heading string) { u.run(t, u.commands(t, guide, heading)) }

func (u user) run(t *testing.T, script string) string {
	shell := exec.Command("timeout", "15m", "bash", "-euo", "pipefail", "-c", script)
	shell.Dir = u.dir
	shell.Env = append(os.Environ(), "KUBECONFIG="+u.kubeconfig, "CLUSTERCTL_DISABLE_VERSIONCHECK=true",
		"PATH="+lab.Paths.ClientPath()+":"+os.Getenv("PATH"))
	output, err := shell.CombinedOutput()
	require.NoError(t, err, "%s\n%s", script, output)
	t.Logf("%s", output)
	return string(output)
}

func (u user) onHost(t *testing.T, script, argument string) {
	_, err := lab.Exec(t, u.host, "sh", "-ec", script, "sh", argument)
	require.NoError(t, err)
}

func (u user) waitOnHost(t *testing.T, script string) {
	framework.Eventually(t, timeout, func() error {
		output, err := lab.Exec(t, u.host, "sh", "-ec", script)
		if err == nil {
			t.Log(output)
		}
		return err
	})
}

func (u user) waitForReason(t *testing.T, reason string) {
	lab.Kubectl(t, "wait", u.request, "--timeout=5m",
		`--for=jsonpath={.status.conditions[?(@.type=="Ready")].reason}=`+reason)
	t.Log(lab.Kubectl(t, "get", u.request, "-o", "wide"))
}

// token returns the request's token after checking that the API server accepts it.
func (u user) token(t *testing.T) string {
	u.follow(t, tokenGuide, "Get the token")
	token, err := os.ReadFile(filepath.Join(u.dir, "join-token"))
	require.NoError(t, err)
	framework.Eventually(t, time.Minute, func() error { return authenticate(t, string(token)) })
	return string(token)
}

func waitForRejection(t *testing.T, token string) {
	elapsed := framework.Eventually(t, time.Minute, func() error {
		if err := authenticate(t, token); !apierrors.IsUnauthorized(err) {
			return fmt.Errorf("the token is not rejected: the result is %s", fmt.Sprint(err))
		}
		return nil
	})
	t.Logf("the token was rejected after %.1f s", elapsed.Seconds())
}

// authenticate sends a request with the address, CA and credential in a join token.
func authenticate(t *testing.T, token string) error {
	join, err := jointoken.Decode(token)
	require.NoError(t, err)
	api, err := discovery.NewDiscoveryClientForConfig(&rest.Config{
		Host: join.URL, BearerToken: join.Token.String(), TLSClientConfig: rest.TLSClientConfig{CAData: join.CA},
	})
	require.NoError(t, err)
	return api.RESTClient().Get().AbsPath("/api").Do(t.Context()).Error()
}
