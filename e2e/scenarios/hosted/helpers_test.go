// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// fastStart raises GOGC, which reduces the CPU cost of starting a control plane. Use it in scenarios that do not measure
// speed or memory. Long runs keep the provider's defaults.
func fastStart() framework.Change {
	if framework.LongRun() {
		return framework.Patch(controlPlane, `{}`)
	}
	return framework.Patch(controlPlane, `{spec: {patches: [{
		target: {kind: Deployment, component: cluster}, patch: {content:
		"{spec: {template: {spec: {containers: [{name: k0s, env: [{name: GOGC, value: '300'}]}]}}}}"}}]}}`)
}

func withoutWorkers() framework.Change {
	return framework.Patch("MachineDeployment", `{spec: {replicas: 0}}`)
}

// authorities returns the UID and content hash of each CA Secret and of the ServiceAccount key Secret.
func authorities(t *testing.T, cluster string) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, suffix := range []string{"-ca", "-etcd", "-proxy", "-sa"} {
		secret := &corev1.Secret{}
		err := lab.Client.Get(t.Context(), client.ObjectKey{Namespace: framework.Namespace, Name: cluster + suffix}, secret)
		if !apierrors.IsNotFound(err) {
			require.NoError(t, err)
			found[suffix] = fmt.Sprint(secret.UID, sha256.Sum256(fmt.Append(nil, secret.Data)))
		}
	}
	return found
}

// assertNoToken waits until every join token in the cluster has been revoked.
func assertNoToken(t *testing.T, cluster string) {
	t.Helper()
	framework.Eventually(t, time.Minute, func() error {
		if left := tokens(t, cluster); len(left) > 0 {
			return fmt.Errorf("tokens not yet revoked: %v", left)
		}
		return nil
	})
}

// tokens returns the names of the bootstrap token Secrets in the workload cluster.
func tokens(t *testing.T, cluster string) []string {
	t.Helper()
	return strings.Fields(workload(t, cluster, "--namespace", "kube-system", "get", "secrets",
		"--field-selector", "type=bootstrap.kubernetes.io/token", "-o", "jsonpath={.items[*].metadata.name}"))
}

// workload runs kubectl against the workload cluster.
func workload(t *testing.T, cluster string, args ...string) string {
	t.Helper()
	args = append([]string{"--kubeconfig", kubeconfig(t, cluster), "--request-timeout=20s"}, args...)
	output, err := command.Output(t.Context(), lab.Paths.Kubernetes("kubectl"), args...)
	require.NoError(t, err)
	return output
}

// kubeconfig writes the cluster's kubeconfig to a temporary file and returns its path.
func kubeconfig(t *testing.T, cluster string) string {
	t.Helper()
	encoded := lab.Kubectl(t, "get", "secret", cluster+"-kubeconfig", "-o", "jsonpath={.data.value}")
	content, err := base64.StdEncoding.DecodeString(encoded)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, os.WriteFile(file, content, 0o600))
	return file
}
