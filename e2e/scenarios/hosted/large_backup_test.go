// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/kernel"
	"github.com/k0smotron/k0smotron/e2e/lab/podusage"
)

// TestLargeBackups backs up and restores large databases with default settings, and checks that the Jobs stay within
// their requests. The control plane with 1 GiB of Secrets itself needs several GiB of memory.
func TestLargeBackups(t *testing.T) {
	if !framework.LongRun() {
		t.Skip("set LONG=1 to back up large databases")
	}
	lab.RequireRealK0s(t)
	t.Run("SmallObjects", func(t *testing.T) {
		lab.Kubectl(t, "apply", "--filename=testdata/snapshots.yaml")
		backUpAndRestore(t, "claimName: snapshots", fillWithSmallSecrets)
	})
	t.Run("LargeObjects", func(t *testing.T) { backUpAndRestore(t, "bucket: "+lab.StartBucket(t), fillWithLargeSecrets) })
}

func backUpAndRestore(t *testing.T, location string, fill func(*testing.T, framework.Cluster) int) {
	t.Helper()
	name := strings.ToLower(filepath.Base(t.Name()))
	source := lab.Create(t, name, withoutWorkers(), framework.Patch(controlPlane, `{spec: {backup: {`+location+`}}}`))
	source.WaitForCondition(t, available(source), 10*time.Minute)
	storeUnconvertibleObject(t, source)
	count := fill(t, source)
	time.Sleep(35 * time.Second) // The etcd sidecar and the manager probe the size of the database periodically.
	request := source.RequestBackup(t, "measured")
	measureJob(t, source, "verify", func() error { return source.CheckCondition(t, request.With("True")) })
	snapshot := source.WaitForSnapshot(t, request)
	t.Logf("%d Secrets, snapshot of %s", count,
		lab.Kubectl(t, "get", "k0smotronbackup", request.Name, "-o", "jsonpath={.status.snapshot.size}"))
	source.Delete(t)

	restored := lab.Create(t, name+"-copy", withoutWorkers(),
		framework.Patch(controlPlane, `{spec: {restoreFrom: {`+location+`, snapshot: `+snapshot+`}}}`))
	measureJob(t, restored, "install-data", func() error {
		return lab.Client.Get(t.Context(),
			client.ObjectKey{Namespace: framework.Namespace, Name: restored.Name + "-etcd-0"}, &corev1.Pod{})
	})
	t.Logf("available after another %.0f s", restored.WaitForCondition(t, available(restored), 15*time.Minute).Seconds())
	first := &corev1.SecretList{}
	framework.Eventually(t, 5*time.Minute, func() error {
		return restored.Workload(t).List(t.Context(), first, client.InNamespace("default"), client.Limit(1))
	})
	assert.EqualValues(t, count-1, ptr.Deref(first.RemainingItemCount, 0))
	restored.Delete(t)
}

// measureJob samples the pod that has the named container until done succeeds. Memory excludes the page cache.
func measureJob(t *testing.T, cluster framework.Cluster, container string, done func() error) {
	t.Helper()
	var pod corev1.Pod
	framework.Eventually(t, 5*time.Minute, func() error {
		pods := &corev1.PodList{}
		err := lab.Client.List(t.Context(), pods, client.MatchingLabels{"cluster.x-k8s.io/cluster-name": cluster.Name})
		for _, pod = range pods.Items {
			if slices.ContainsFunc(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers),
				func(c corev1.Container) bool { return c.Name == container }) {
				return nil
			}
		}
		return cmp.Or(err, errors.New("no pod has container "+container))
	})
	var peak []podusage.Process
	var disk int64
	for sample := 0; sample%8 > 0 || done() != nil; sample++ {
		if time.Since(pod.CreationTimestamp.Time) > 15*time.Minute {
			require.NoError(t, done())
		}
		processes, err := podusage.Processes(pod)
		require.NoError(t, err)
		if podusage.Total(processes).Anonymous > podusage.Total(peak).Anonymous {
			peak = processes
		}
		disk = max(disk, emptyDirMiB(pod))
		time.Sleep(250 * time.Millisecond)
	}
	memory := int64(podusage.Total(peak).Anonymous)
	wantMemory, wantDisk := requestedMiB(pod, corev1.ResourceMemory), requestedMiB(pod, corev1.ResourceEphemeralStorage)
	t.Logf("%s: %.0f s, memory %d of %d MiB, ephemeral storage %d of %d MiB", pod.Name,
		time.Since(pod.CreationTimestamp.Time).Seconds(), memory, wantMemory, disk, wantDisk)
	for _, process := range peak {
		t.Logf("  %s: %.0f MiB", process.Name, process.Anonymous)
	}
	assert.NotEmpty(t, peak, "the pod must have been sampled")
	assert.LessOrEqual(t, memory, wantMemory)
	assert.LessOrEqual(t, disk, wantDisk)
}

// requestedMiB returns the effective request of a pod with one regular container.
func requestedMiB(pod corev1.Pod, name corev1.ResourceName) int64 {
	var sidecars, peak int64
	for _, container := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		request := container.Resources.Requests[name]
		if peak = max(peak, sidecars+request.Value()); container.RestartPolicy != nil {
			sidecars += request.Value()
		}
	}
	return peak >> 20
}

// emptyDirMiB ignores errors, because files disappear while the pod runs.
func emptyDirMiB(pod corev1.Pod) int64 {
	var size int64
	dir := filepath.Join(lab.Paths.State, "kubelet", "pods", string(pod.UID), "volumes", "kubernetes.io~empty-dir")
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			size += info.Size()
		}
		return nil
	})
	return size >> 20
}

// storeUnconvertibleObject stores a custom resource whose preferred version needs a webhook that does not exist.
func storeUnconvertibleObject(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	workload(t, cluster.Name, "apply", "--validate=false", "--server-side", "--filename=testdata/converted-crd.yaml")
	widget := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "example.org/v1", "kind": "Widget", "metadata": map[string]any{"name": "a"},
	}}
	createWithRetry(t, cluster.Workload(t), widget)
	workload(t, cluster.Name, "patch", "crd", "widgets.example.org", "--type=merge", "--patch",
		`{"spec": {"conversion": {"strategy": "Webhook",
		"webhook": {"conversionReviewVersions": ["v1"], "clientConfig": {"url": "https://127.0.0.1:1"}}}}}`)
}

func createWithRetry(t *testing.T, to client.Client, object client.Object) {
	t.Helper()
	framework.Eventually(
		t,
		5*time.Minute,
		func() error { return client.IgnoreAlreadyExists(to.Create(t.Context(), object)) },
	)
}

func secretOf(number, size int) *corev1.Secret {
	name := fmt.Sprintf("object-%06d", number)
	return &corev1.Secret{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name, UID: types.UID(name)},
		Data:       map[string][]byte{"value": bytes.Repeat([]byte("x"), size)},
	}
}

func fillWithLargeSecrets(t *testing.T, cluster framework.Cluster) int {
	t.Helper()
	const count = 1024
	to := cluster.Workload(t)
	for number := range count {
		createWithRetry(t, to, secretOf(number, corev1.MaxSecretSize))
	}
	return count
}

// fillWithSmallSecrets writes to etcd in batches, which takes far less CPU time than the API server would.
func fillWithSmallSecrets(t *testing.T, cluster framework.Cluster) int {
	t.Helper()
	const count, batch = 100_000, 125
	post := etcdGateway(t, cluster)
	var stored struct{ Kvs []struct{ Key []byte } }
	first := map[string]any{"key": []byte("/"), "range_end": []byte("0"), "limit": 1}
	require.NoError(t, json.Unmarshal(post("range", first), &stored))
	require.NotEmpty(t, stored.Kvs)
	prefix, _, found := strings.Cut(string(stored.Kvs[0].Key), "/apiextensions.k8s.io/")
	require.True(t, found, prefix)
	var puts []any
	for number := range count {
		secret, value := secretOf(number, 500), &bytes.Buffer{}
		require.NoError(t, protobuf.NewSerializer(nil, nil).Encode(secret, value))
		puts = append(puts, map[string]any{"request_put": map[string][]byte{
			"key": []byte(prefix + "/secrets/default/" + secret.Name), "value": value.Bytes(),
		}})
		if len(puts) == batch {
			post("txn", map[string]any{"success": puts})
			puts = nil
		}
	}
	return count
}

// etcdGateway returns a client for the JSON API of the first etcd member, which listens on the pod's loopback address.
func etcdGateway(t *testing.T, cluster framework.Cluster) func(method string, request any) []byte {
	t.Helper()
	pod, keys := corev1.Pod{}, corev1.Secret{}
	for suffix, object := range map[string]client.Object{"-etcd-0": &pod, "-etcd-server": &keys} {
		key := client.ObjectKey{Namespace: framework.Namespace, Name: cluster.Name + suffix}
		require.NoError(t, lab.Client.Get(t.Context(), key, object))
	}
	processes, err := podusage.Processes(pod)
	require.NoError(t, err)
	pair, err := tls.X509KeyPair(keys.Data["server.crt"], keys.Data["server.key"])
	require.NoError(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(keys.Data["ca.crt"])
	gateway := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, MinVersion: tls.VersionTLS12},
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			runtime.LockOSThread() // The transport dials in a new goroutine, and the thread exits with it.
			namespace, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", processes[0].PID))
			if err == nil {
				err = errors.Join(kernel.EnterNetns(namespace), namespace.Close())
			}
			if err != nil {
				return nil, err
			}
			return (&net.Dialer{}).DialContext(ctx, network, address)
		},
	}}
	return func(method string, content any) []byte {
		body, err := json.Marshal(content)
		require.NoError(t, err)
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost,
			"https://127.0.0.1:2383/v3/kv/"+method, bytes.NewReader(body))
		require.NoError(t, err)
		response, err := gateway.Do(request)
		require.NoError(t, err)
		body, err = io.ReadAll(response.Body)
		require.NoError(t, errors.Join(err, response.Body.Close()))
		require.Equal(t, http.StatusOK, response.StatusCode, string(body))
		return body
	}
}
