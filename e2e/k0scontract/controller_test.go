// SPDX-License-Identifier: Apache-2.0

//go:build k0scontract

package k0scontract

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/pki"
)

// testedMinor is the k0s minor version that the lab runs.
const testedMinor = "v1.36"

const waitTimeout = 90 * time.Second

// TestController runs k0s with the arguments, files and security context of each golden hosted control plane.
func TestController(t *testing.T) {
	hosted := goldenHosted(t)
	for _, name := range slices.Sorted(maps.Keys(hosted)) {
		t.Run(name, func(t *testing.T) {
			c := prepareControlPlane(t, hosted[name])
			if c.config.Spec.Storage.Type == "kine" {
				runCase(t, CaseKineIsStarted, c.caseKineIsStarted)
				return
			}
			t.Logf("ready after %s", c.startK0s(t).Round(100*time.Millisecond))
			for _, test := range []struct {
				name Case
				run  func(*testing.T)
			}{
				{CaseControllerRuns, c.caseControllerRuns},
				{CaseHealthEndpoints, c.caseHealthEndpoints},
				{CaseConfigTakesEffect, c.caseConfigTakesEffect},
				{CaseDisabled, c.caseDisabled},
				{CaseFilesAreUsed, c.caseFilesAreUsed},
				{CaseClusterWide, c.caseClusterWide},
				{CaseRestartRenews, c.caseRestartRenews},
			} {
				if test.name != CaseClusterWide || c.dynamicConfig() {
					runCase(t, test.name, test.run)
				}
			}
		})
	}
}

func (c *controlPlane) caseControllerRuns(t *testing.T) {
	t.Helper()
	container := c.hosted.container()
	for _, port := range container.Ports {
		connection, err := c.dial(t.Context(), "tcp", "127.0.0.1:"+strconv.Itoa(int(port.ContainerPort)))
		require.NoError(t, err, "port %s", port.Name)
		require.NoError(t, connection.Close())
	}
	apiServer := c.commandLine(t.Context(), "kube-apiserver")
	for _, argument := range c.hosted.Arguments() {
		if level, found := strings.CutPrefix(argument, "--logging=kube-apiserver="); found {
			assert.Contains(t, apiServer, "--v="+level+"\n", "--logging")
		}
	}
	require.Eventually(t, func() bool {
		_, err := c.dynamic(t).Resource(clusterConfigs).Namespace("kube-system").List(t.Context(), metav1.ListOptions{})
		return err == nil && c.dynamicConfig() || apierrors.IsNotFound(err) && !c.dynamicConfig()
	}, waitTimeout, time.Second, "ClusterConfigs must be served if and only if --enable-dynamic-config is set")
	var output []byte
	require.Eventually(t, func() bool { // The status socket can appear after the API server is ready.
		var err error
		output, err = c.command(t.Context(), "k0s", "status", "-o", "json").Output()
		return err == nil
	}, waitTimeout, time.Second, "k0s status")
	var status struct{ Role, Version string }
	require.NoError(t, json.Unmarshal(output, &status))
	assert.Equal(t, "controller", status.Role)
}

// caseHealthEndpoints sends the same requests as the health sidecar.
func (c *controlPlane) caseHealthEndpoints(t *testing.T) {
	t.Helper()
	const alive, ready = "/livez?exclude=etcd", "/readyz"
	admin := c.client(asAdmin)
	assert.Equal(t, http.StatusOK, c.status(admin, alive))
	assert.Equal(t, http.StatusOK, c.status(admin, ready))
	assert.Equal(t, http.StatusUnauthorized, c.status(c.client(asAnonymous), ready), "anonymous access must be disabled")

	require.NoError(t, c.run(t.Context(), "sh", "-c", "kill -STOP $(cat /run/etcd.node.pid)"))
	assert.Eventually(t, func() bool { return c.status(admin, ready) != http.StatusOK },
		waitTimeout, time.Second, "readiness must fail without etcd")
	assert.Equal(t, http.StatusOK, c.status(admin, alive), "liveness must not depend on etcd")
	require.NoError(t, c.run(t.Context(), "sh", "-c", "kill -CONT $(cat /run/etcd.node.pid)"))
	require.Eventually(t, func() bool { return c.status(admin, ready) == http.StatusOK }, waitTimeout, time.Second)
}

func (c *controlPlane) caseConfigTakesEffect(t *testing.T) {
	t.Helper()
	spec := c.config.Spec
	apiServer := c.commandLine(t.Context(), "kube-apiserver")
	etcd := spec.Storage.Etcd.ExternalCluster
	flags := map[string]string{
		"secure-port": strconv.Itoa(spec.API.Port), "etcd-prefix": etcd.EtcdPrefix,
		"etcd-servers": strings.Join(etcd.Endpoints, ","), "etcd-cafile": etcd.CAFile,
		"etcd-certfile": etcd.ClientCertFile, "etcd-keyfile": etcd.ClientKeyFile,
	}
	maps.Copy(flags, spec.API.ExtraArgs)
	if spec.Network.ServiceCIDR != "" {
		flags["service-cluster-ip-range"] = spec.Network.ServiceCIDR
	}
	for flag, value := range flags {
		assert.Contains(t, apiServer, "--"+flag+"="+value+"\n")
	}
	agentPort := fmt.Sprintf("--agent-port=%d\n", spec.Konnectivity.AgentPort)
	assert.Contains(t, c.commandLine(t.Context(), "konnectivity-server"), agentPort)
	if spec.Network.PodCIDR != "" {
		require.Eventually(t, func() bool {
			return strings.Contains(
				c.commandLine(t.Context(), "kube-controller-manager"),
				"--cluster-cidr="+spec.Network.PodCIDR+"\n",
			)
		}, waitTimeout, time.Second, "podCIDR")
	}
	for flag, value := range spec.Scheduler.ExtraArgs {
		require.Eventually(t, func() bool {
			return strings.Contains(c.commandLine(t.Context(), "kube-scheduler"), "--"+flag+"="+value+"\n")
		}, waitTimeout, time.Second, "scheduler.extraArgs")
	}
	server := c.certificate(t, "server.crt")
	names := append(slices.Clone(server.DNSNames), ipSANs(server)...)
	for _, name := range append(slices.Clone(spec.API.SANs), hostOf(spec.API.ExternalAddress)) {
		assert.Contains(t, names, name, "certificate of the API server")
	}
	c.checkWorkerSettings(t)
}

// checkWorkerSettings checks the effect of the configuration on kubelets, pods and konnectivity agents.
func (c *controlPlane) checkWorkerSettings(t *testing.T) {
	t.Helper()
	spec, kube := c.config.Spec, c.kube(t)
	behindGateway := spec.API.ExtraArgs["endpoint-reconciler-type"] == "none"
	if behindGateway {
		c.createNodeProxyEndpoints(t)
	}
	var kubelet string
	require.Eventually(t, func() bool {
		profile, err := kube.CoreV1().
			ConfigMaps("kube-system").
			Get(t.Context(), "worker-config-default-1.36", metav1.GetOptions{})
		if err == nil {
			kubelet = profile.Data["kubeletConfiguration"]
		}
		return err == nil
	}, waitTimeout, time.Second, "worker profile")
	if spec.Network.ClusterDomain != "" {
		assert.Contains(t, kubelet, `"clusterDomain":"`+spec.Network.ClusterDomain+`"`)
	}
	endpoints, err := kube.CoreV1().Endpoints("default").Get(t.Context(), "kubernetes", metav1.GetOptions{})
	require.NoError(t, err)
	port := spec.API.Port
	if _, text, found := strings.Cut(spec.API.ExternalAddress, ":"); found {
		port, err = strconv.Atoi(text)
		require.NoError(t, err)
	}
	if !behindGateway {
		assert.EqualValues(t, port, endpoints.Subsets[0].Ports[0].Port, "pods use the external port")
	}

	host, agentPort, found := strings.Cut(spec.Konnectivity.ExternalAddress, ":")
	if !found {
		return
	}
	require.Eventually(t, func() bool {
		agent, err := kube.AppsV1().DaemonSets("kube-system").Get(t.Context(), "konnectivity-agent", metav1.GetOptions{})
		if err != nil {
			return false
		}
		args := agent.Spec.Template.Spec.Containers[0].Args
		return slices.Contains(args, "--proxy-server-host="+host) && slices.Contains(args, "--proxy-server-port="+agentPort)
	}, waitTimeout, time.Second, "konnectivity agents")
	if spec.Network.Provider == "custom" {
		_, err = kube.AppsV1().DaemonSets("kube-system").Get(t.Context(), "kube-router", metav1.GetOptions{})
		assert.True(t, apierrors.IsNotFound(err), "provider custom")
	}
}

const nodeProxyIP = "198.19.255.254"

// createNodeProxyEndpoints fails if k0s or the API server has created the Endpoints.
func (c *controlPlane) createNodeProxyEndpoints(t *testing.T) {
	t.Helper()
	require.NoError(t, c.kube(t).CoreV1().RESTClient().Post().Namespace("default").Resource("endpoints").
		SetHeader("Content-Type", "application/json").
		Body([]byte(`{"metadata": {"name": "kubernetes"}, "subsets": [{"addresses": [{"ip": "`+nodeProxyIP+`"}],
			"ports": [{"name": "https", "port": 7443}]}]}`)).Do(t.Context()).Error())
}

func (c *controlPlane) caseDisabled(t *testing.T) {
	t.Helper()
	kube := c.kube(t)
	for _, argument := range c.hosted.Arguments() {
		components, found := strings.CutPrefix(argument, "--disable-components=")
		if !found {
			continue
		}
		for component := range strings.SplitSeq(components, ",") {
			switch component {
			case "control-api":
				_, err := c.dial(t.Context(), "tcp", "127.0.0.1:9443")
				require.Error(t, err, "the join API")
			case "coredns", "metrics-server":
				_, err := kube.AppsV1().Deployments("kube-system").Get(t.Context(), component, metav1.GetOptions{})
				assert.True(t, apierrors.IsNotFound(err), component)
			case "autopilot":
				_, err := kube.Discovery().ServerResourcesForGroupVersion("autopilot.k0sproject.io/v1beta2")
				assert.True(t, apierrors.IsNotFound(err), component)
			case "helm":
				_, err := kube.Discovery().ServerResourcesForGroupVersion("helm.k0sproject.io/v1beta1")
				assert.True(t, apierrors.IsNotFound(err), component)
			case "endpoint-reconciler":
				assert.Never(t, func() bool { // k0s reconciles the Endpoints every ten seconds.
					endpoints, err := kube.CoreV1().Endpoints("default").Get(t.Context(), "kubernetes", metav1.GetOptions{})
					return err == nil && endpoints.Subsets[0].Addresses[0].IP != nodeProxyIP
				}, 12*time.Second, time.Second, component)
			case "update-prober":
				assert.NotContains(t, string(readFile(t, c.k0s.output.Name())), "starting UpdateProber")
			default:
				t.Errorf("no check exists for disabled component %s", component)
			}
		}
	}
}

func (c *controlPlane) caseFilesAreUsed(t *testing.T) {
	t.Helper()
	assert.Equal(t, "kubernetes-ca", c.certificate(t, "server.crt").Issuer.CommonName)
	authority, err := c.kube(t).
		CoreV1().
		ConfigMaps("kube-system").
		Get(t.Context(), "extension-apiserver-authentication", metav1.GetOptions{})
	require.NoError(t, err)
	assert.Equal(t, string(c.pairs[pki.FrontProxyCA].Cert), authority.Data["requestheader-client-ca-file"])
	assert.Equal(t, string(c.pairs[pki.KubernetesCA].Cert), authority.Data["client-ca-file"])
	apiServer := c.commandLine(t.Context(), "kube-apiserver")
	assert.Contains(t, apiServer, "--service-account-signing-key-file=/var/lib/k0s/pki/sa.key\n")
	assert.Contains(
		t,
		apiServer,
		"--egress-selector-config-file=/var/lib/k0s/pki/egress.conf\n",
		"must override the k0s default",
	)
	for file, content := range c.files {
		assert.Equal(t, string(content), c.read(t, "/var/lib/k0s/"+file), "k0s must not modify %s", file)
		mode := strings.TrimSpace(c.output(t, "stat", "-c", "%a", "/var/lib/k0s/"+file))
		switch {
		case strings.HasSuffix(file, ".key"):
			assert.Contains(t, []string{"600", "640"}, mode, file)
		case strings.HasSuffix(file, ".crt"), strings.HasSuffix(file, ".pub"):
			assert.Equal(t, "644", mode, file)
		case strings.HasSuffix(file, ".yaml"):
			assert.Equal(t, "600", mode, file)
		default:
			assert.Equal(t, "644", mode, file)
		}
	}
	for _, key := range []string{"ca.key", "sa.key"} {
		assert.Equal(
			t,
			"kube-apiserver\n",
			c.output(t, "stat", "-c", "%U", "/var/lib/k0s/pki/"+key),
			"k0s must change the owner of %s",
			key,
		)
	}
}

func (c *controlPlane) caseRestartRenews(t *testing.T) {
	t.Helper()
	before := c.serials(t)
	require.Zero(t, c.k0s.stop(t), "exit code after SIGTERM")
	for _, program := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "konnectivity-server"} {
		require.Eventually(
			t,
			func() bool { return c.commandLine(t.Context(), program) == "" },
			10*time.Second,
			time.Second,
			program,
		)
	}
	c.copyFiles(t)
	t.Logf("ready again after %s", c.startK0s(t).Round(100*time.Millisecond))
	after := c.serials(t)
	require.Len(t, after, len(before))
	require.Greater(t, len(after), len(c.files)/2)
	for file, serial := range before {
		if _, provided := c.files["pki/"+file]; provided {
			assert.Equal(t, serial, after[file], "provided certificate %s must not change", file)
		} else {
			assert.NotEqual(t, serial, after[file], "leaf certificate %s must be renewed", file)
		}
	}
	c.k0s.stop(t) // Ignore the exit code, which is 1 if k0s is still starting components.
}

func (c *controlPlane) caseKineIsStarted(t *testing.T) {
	t.Helper()
	c.write(t, "bin/kine", "#!/bin/sh\nprintf '%s\\n' \"$@\" >/tmp/kine.arguments\nexec sleep 600\n", 0o755)
	container := c.hosted.container()
	k0s := c.start(t, "k0s", append(restrictions(t, container), append([]string{"k0s"}, c.hosted.Arguments()...)...)...)
	require.Eventually(t, func() bool {
		arguments, err := c.command(t.Context(), "cat", "/tmp/kine.arguments").Output()
		return err == nil && strings.Contains(string(arguments), "--endpoint="+c.config.Spec.Storage.Kine.DataSource+"\n")
	}, waitTimeout, 200*time.Millisecond, "kine gets the data source")
	arguments, err := c.command(t.Context(), "cat", "/tmp/kine.arguments").Output()
	require.NoError(t, err)
	for flag, value := range c.config.Spec.Storage.Kine.ExtraArgs {
		assert.Contains(t, string(arguments), "--"+flag+"="+value+"\n")
	}
	k0s.stop(t)
}

// serials returns the serial numbers of all certificates in the pki directory, by path.
func (c *controlPlane) serials(t *testing.T) map[string]string {
	t.Helper()
	found := map[string]string{}
	for file := range strings.FieldsSeq(c.output(t, "sh", "-c", "cd /var/lib/k0s/pki && find . -name '*.crt'")) {
		file = strings.TrimPrefix(file, "./")
		found[file] = c.certificate(t, file).SerialNumber.String()
	}
	return found
}

func (c *controlPlane) certificate(t *testing.T, file string) *x509.Certificate {
	t.Helper()
	block, _ := pem.Decode([]byte(c.read(t, "/var/lib/k0s/pki/"+file)))
	require.NotNil(t, block, file)
	certificate, err := x509.ParseCertificate(block.Bytes)
	require.NoError(t, err, file)
	return certificate
}

func (c *controlPlane) output(t *testing.T, arguments ...string) string {
	t.Helper()
	output, err := c.command(t.Context(), arguments...).Output()
	require.NoError(t, err, "%v", arguments)
	return string(output)
}

func ipSANs(certificate *x509.Certificate) []string {
	var texts []string
	for _, address := range certificate.IPAddresses {
		texts = append(texts, address.String())
	}
	return texts
}
