// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package gateway

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/workerimages"
)

const (
	taint       = "example.com/uninitialized"
	cniConfig   = "/etc/cni/net.d/10-lab.conflist"
	defaultUser = "system:serviceaccount:default:default"
)

// unreadyWorkers makes workers join with a taint and without a CNI configuration.
func unreadyWorkers(imageURL string) framework.Change {
	return framework.Patch("K0sWorkerConfigTemplate", fmt.Sprintf(`{spec: {template: {spec: {
		nodeTaints: [{key: %s, effect: NoExecute}],
		preK0sCommands: ["mv %s /root/cni", "curl -fsS --create-dirs -o /var/lib/k0s/images/provider.tar %s"]}}}}`,
		taint, cniConfig, imageURL))
}

// previousMinor selects the older k0s minor version if the lab has one.
func previousMinor(t *testing.T) framework.Change {
	if _, found := lab.OtherK0s(k0s.PreviousBinaryEnvVar); !found {
		return framework.Patch(controlPlane, `{}`)
	}
	previous, _ := lab.MinorUpgrade(t)
	return framework.WithRelease(previous)
}

func testWorker(t *testing.T, cluster framework.Cluster) {
	// Like a CNI, this pod uses the cluster IP of the Service from the host network.
	early := clientPod("early")
	early.Spec.HostNetwork, early.Spec.RestartPolicy = true, corev1.RestartPolicyOnFailure
	early.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	early.Spec.Containers[0].Command = []string{podKubectl(), "auth", "whoami"}
	create(t, cluster, early)
	waitForOutput(t, cluster, "Succeeded", "get", "pod", early.Name, "-o", "jsonpath={.status.phase}")
	node := waitForOutput(t, cluster, taint, "get", "nodes", "-o", "yaml")
	assert.Contains(t, node, "NetworkPluginNotReady")

	checkAccessFromPod(t, cluster)
	waitForOutput(t, cluster, defaultUser, "logs", early.Name)
	cluster.InstallWriteWebhook(t)
	t.Log("\n" + waitForOutput(t, cluster, "198.19.255.254", "get", "endpointslices"))
	t.Log(
		"\n" + waitForOutput(t, cluster, "Running", "-n", "kube-system", "get", "pods", "-l", "k8s-app=k0smotron-node-proxy"),
	)
	assert.NotContains(t, waitForOutput(t, cluster, "node-proxy", "-n", "kube-system", "get", "pods", "-l",
		"k8s-app=k0smotron-node-proxy", "-o", "jsonpath={.items[*].spec}"), "volume", "the proxy must not mount credentials")
}

// checkAccessFromPod makes the worker ready, and authenticates from a pod with a token and with a client certificate.
func checkAccessFromPod(t *testing.T, cluster framework.Cluster) {
	waitForOutput(t, cluster, "node/", "get", "nodes", "-o", "name")
	_, err := lab.Exec(t, cluster.Machine(t), "cp", "/root/cni", cniConfig)
	require.NoError(t, err)
	waitForOutput(t, cluster, "patched", "patch", "node", cluster.Machine(t), "-p", "spec: {taints: null}")
	cluster.WaitForAvailable(t, timeout)

	const mounted = "/var/run/secrets/kubernetes.io/serviceaccount/"
	pod := clientPod("client")
	create(t, cluster, &corev1.Secret{ObjectMeta: pod.ObjectMeta, StringData: map[string]string{
		"certificate": string(kubeconfig(t, cluster)),
		"token": fmt.Sprintf(`current-context: a
contexts: [{name: a, context: {cluster: a, user: a}}]
clusters: [{name: a, cluster: {certificate-authority: %[1]sca.crt}}]
users: [{name: a, user: {tokenFile: %[1]stoken}}]`, mounted),
	}})
	pod.Spec.Volumes = []corev1.Volume{{Name: "users"}}
	pod.Spec.Volumes[0].Secret = &corev1.SecretVolumeSource{SecretName: pod.Name}
	pod.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "users", MountPath: "/users"}}
	create(t, cluster, pod)
	for user, want := range map[string]string{"token": defaultUser, "certificate": "X509SHA256"} {
		waitForOutput(t, cluster, want, "exec", pod.Name, "--", podKubectl(), "auth", "whoami",
			"--server=https://kubernetes.default.svc", "--kubeconfig=/users/"+user)
	}
}

func clientPod(name string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: name, Image: workerimages.Hello}}},
	}
}

// podKubectl returns the path of kubectl in the containers of a lab machine.
func podKubectl() string {
	return workerimages.SharedDir + strings.TrimPrefix(lab.Paths.Kubernetes("kubectl"), lab.Paths.Programs())
}

func create(t *testing.T, cluster framework.Cluster, object client.Object) {
	workload := cluster.Workload(t)
	framework.Eventually(
		t,
		timeout,
		func() error { return client.IgnoreAlreadyExists(workload.Create(t.Context(), object)) },
	)
}

func kubeconfig(t *testing.T, cluster framework.Cluster) []byte {
	return []byte(lab.Kubectl(t, "get", "secret", cluster.Name+"-kubeconfig", "--template={{.data.value | base64decode}}"))
}

func restConfig(t *testing.T, cluster framework.Cluster) *rest.Config {
	config, err := clientcmd.RESTConfigFromKubeConfig(kubeconfig(t, cluster))
	require.NoError(t, err)
	return config
}

// waitForOutput runs kubectl through the gateway until it prints want. kubectl does not use the scenario's DNS server.
func waitForOutput(t *testing.T, cluster framework.Cluster, want string, args ...string) (output string) {
	file := filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, os.WriteFile(file, kubeconfig(t, cluster), 0o600))
	flags := []string{
		"--kubeconfig",
		file,
		"--server=https://" + layout.MgmtIP + ":" + gatewayPort,
		"--tls-server-name",
		cluster.Name + domain,
	}
	framework.Eventually(t, timeout, func() (err error) {
		output, err = command.Output(t.Context(), lab.Paths.Kubernetes("kubectl"), slices.Concat(flags, args)...)
		if err == nil && !strings.Contains(output, want) {
			err = fmt.Errorf("kubectl %v printed %q, want %q", args, output, want)
		}
		return err
	})
	return output
}
