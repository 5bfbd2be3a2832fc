// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package upgrades

import (
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/util/rand"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/workerimages"
)

// hostedRestores observes a workload cluster through its original kubeconfig.
type hostedRestores struct {
	bucket     framework.Bucket
	kubeconfig string
	api        *corev1client.CoreV1Client
	// namespaces belongs to an informer that runs throughout. container is the ID of a container that must keep running.
	namespaces cache.Store
	container  string
}

func (f *hostedRestores) connect(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	kubeconfig, err := base64.StdEncoding.DecodeString(
		lab.Kubectl(t, "get", "secret", cluster.Name+"-kubeconfig", "--output=jsonpath={.data.value}"))
	require.NoError(t, err)
	f.kubeconfig = filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, os.WriteFile(f.kubeconfig, kubeconfig, 0o600))
	config, err := clientcmd.RESTConfigFromKubeConfig(kubeconfig)
	require.NoError(t, err)
	f.api = corev1client.NewForConfigOrDie(config)
	informer := cache.NewSharedInformer(
		cache.NewListWatchFromClient(f.api.RESTClient(), "namespaces", "", fields.Everything()), &corev1.Namespace{}, 0)
	go informer.RunWithContext(t.Context())
	f.mustRun(t, "delete", "pod", "hello", "--ignore-not-found", "--now")
	f.mustRun(t, "run", "hello", "--image="+workerimages.Hello)
	f.mustRun(t, "wait", "pod", "hello", "--for=condition=Ready", "--timeout=5m")
	f.namespaces, f.container = informer.GetStore(), f.containerID(t)
}

func (f *hostedRestores) mustRun(t *testing.T, args ...string) string {
	t.Helper()
	output, err := command.Output(
		t.Context(),
		lab.Paths.Kubernetes("kubectl"),
		append(args, "--kubeconfig="+f.kubeconfig)...)
	require.NoError(t, err)
	return output
}

func (f *hostedRestores) containerID(t *testing.T) string {
	t.Helper()
	return f.mustRun(t, "get", "pod", "hello", "--output=jsonpath={.status.containerStatuses[0].containerID}")
}

func (f *hostedRestores) createNamespace(t *testing.T) string {
	t.Helper()
	name := "data-" + rand.String(5)
	f.mustRun(t, "create", "namespace", name)
	return name
}

func (f *hostedRestores) createOrphanedNode(t *testing.T) {
	t.Helper()
	_, err := f.api.Nodes().Create(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{
		Name: "orphan", Annotations: map[string]string{"cluster.x-k8s.io/machine": "deleted"},
	}}, metav1.CreateOptions{})
	require.NoError(t, err)
}

// expectState waits until the informer has one namespace but not the other, and the pod's logs are readable.
func (f *hostedRestores) expectState(t *testing.T, present, absent string) {
	t.Helper()
	framework.Eventually(t, 5*time.Minute, func() error {
		if names := f.namespaces.ListKeys(); !slices.Contains(names, present) || slices.Contains(names, absent) {
			return fmt.Errorf("the informer has %v, want %s without %s", names, present, absent)
		}
		return f.api.Pods("default").GetLogs("hello", &corev1.PodLogOptions{}).Do(t.Context()).Error()
	})
	f.mustRun(t, "get", "namespace", present)
	require.Equal(t, f.container, f.containerID(t), "the pod has restarted")
}

// waitForRollback logs the longest time without a successful read, and returns the snapshot that undoes the rollback.
func (f *hostedRestores) waitForRollback(t *testing.T, cluster framework.Cluster, request framework.Condition) string {
	t.Helper()
	start, last, longest := time.Now(), time.Now(), time.Duration(0)
	for done := false; !done; time.Sleep(500 * time.Millisecond) {
		require.Less(t, time.Since(start), rolloutTimeout)
		require.Error(t, cluster.CheckCondition(t, request.With("False")), "the rollback has failed")
		read := f.api.RESTClient().Get().Resource("namespaces").Name("default").Timeout(2 * time.Second)
		if read.Do(t.Context()).Error() == nil {
			longest, last = max(longest, time.Since(last)), time.Now()
			done = cluster.CheckCondition(t, request.With("True")) == nil
		}
	}
	t.Logf(
		"The rollback took %s, with %s of API downtime",
		time.Since(start).Round(time.Second),
		longest.Round(time.Second),
	)
	lab.Kubectl(t, "wait", "k0smotroncontrolplane", cluster.Name, "--for=condition=Available", "--timeout=15m")
	return lab.Kubectl(t, "get", request.Kind, request.Name, "--output=jsonpath={.status.undoSnapshot}")
}

func restoreManifest(name, spec string) string {
	return fmt.Sprintf(
		"apiVersion: controlplane.cluster.x-k8s.io/v1beta2\nkind: %s\nmetadata: {namespace: %s, name: %s}\n"+
			"spec: {%s}",
		framework.RestoreKind,
		framework.Namespace,
		name,
		spec,
	)
}

// confirmRestore creates a request with the confirmation from its dry run, and returns its condition and spec.
func confirmRestore(t *testing.T, cluster framework.Cluster, snapshot, version string) (framework.Condition, string) {
	t.Helper()
	name, spec := cluster.Name+"-"+rand.String(5), "clusterName: "+cluster.Name+", snapshot: "+snapshot
	if version != "" {
		spec += ", version: " + version
	}
	framework.Eventually(t, 2*time.Minute, func() error {
		dryRun := exec.CommandContext(t.Context(), lab.Paths.Kubernetes("kubectl"), "--kubeconfig="+lab.Paths.Kubeconfig(),
			"create", "--dry-run=server", "--filename=-")
		dryRun.Stdin = strings.NewReader(restoreManifest(name, spec))
		output, err := dryRun.CombinedOutput()
		require.NoError(t, err, "%s", output)
		match := regexp.MustCompile(`(?s)Discards every change.*set spec.confirmation to (\S+)`).FindSubmatch(output)
		if match == nil {
			return fmt.Errorf("the dry run printed no confirmation: %s", output)
		}
		t.Logf("%s", output)
		spec += ", confirmation: " + string(match[1])
		return nil
	})
	lab.Apply(t, restoreManifest(name, spec))
	return framework.Condition{Kind: framework.RestoreKind, Name: name, Type: "Restored"}, spec
}

// servingObjects returns the UIDs of the k0s and etcd pods and of the etcd volumes.
func servingObjects(t *testing.T, cluster framework.Cluster) string {
	t.Helper()
	uids := lab.Kubectl(t, "get", "pods,persistentvolumeclaims", "--output=jsonpath={.items[*].metadata.uid}",
		"--selector=!batch.kubernetes.io/job-name,cluster.x-k8s.io/cluster-name="+cluster.Name)
	require.NotEmpty(t, uids)
	return uids
}
