// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// TestCopies checks that neither a restored cluster nor a copied namespace can act on the original.
func TestCopies(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 5*time.Minute)
	lab.Kubectl(t, "apply", "--filename=testdata/snapshots.yaml")
	live := lab.Create(t, "original", fastStart(), withoutWorkers(),
		framework.Patch(controlPlane, `{spec: {backup: {claimName: snapshots}}}`))
	live.WaitForCondition(t, controlPlaneCondition(live, "ConfigurationApplied", "True"), 6*time.Minute)
	t.Run("Namespace", func(t *testing.T) { testCopiedNamespace(t, live) })
	t.Run("RestoreDrill", func(t *testing.T) { testRestoreDrill(t, live) })
	t.Run("RevokedKubeconfig", func(t *testing.T) {
		before := kubeconfig(t, live.Name)
		lab.Kubectl(t, "patch", controlPlane, live.Name, "--type=merge", "--patch", `{"spec":{"kubeconfigGeneration":2}}`)
		waitForUnauthorized(t, "--kubeconfig="+before)
		writeMarker(t, live)
		live.WaitForCondition(t, available(live), 3*time.Minute)
	})
}

func controlPlaneCondition(cluster framework.Cluster, conditionType, status string) framework.Condition {
	return framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: conditionType, Status: status}
}

func waitForUnauthorized(t *testing.T, flags ...string) {
	framework.Eventually(t, 4*time.Minute, func() error {
		_, err := command.Output(t.Context(), lab.Paths.Kubernetes("kubectl"), append(flags, "get", "--raw=/api")...)
		if !strings.Contains(fmt.Sprint(err), "You must be logged in") {
			return errors.Join(errors.New("the kubeconfig is not rejected"), err)
		}
		return nil
	})
}

func testRestoreDrill(t *testing.T, live framework.Cluster) {
	config := func() string {
		return workload(t, live.Name, "--namespace=kube-system", "get", "clusterconfig", "k0s",
			"--output=jsonpath={.metadata.generation} {.spec.workerProfiles[*].name}")
	}
	before := config()
	host := lab.Kubectl(t, "get", controlPlane, live.Name, "--output=jsonpath={.spec.controlPlaneEndpoint.host}")
	drill := lab.Create(t, "rehearsal", fastStart(), withoutWorkers(), framework.Patch(controlPlane, fmt.Sprintf(
		`{spec: {externalAddress: %q, restoreFrom: {claimName: snapshots, snapshot: %q},
		k0sConfig: {spec: {workerProfiles: [{name: drill, values: {maxPods: 20}}]}}}}`, host, live.BackUp(t))))
	drill.WaitForMessage(t, controlPlaneCondition(drill, "EndpointReady", "False"), "another control plane", 6*time.Minute)
	waitForUnauthorized(t, "--kubeconfig="+kubeconfig(t, drill.Name), "--server=https://"+net.JoinHostPort(host, "30443"))
	require.NoError(t, drill.CheckCondition(t, available(drill).With("False")))
	drill.Delete(t)
	assert.Equal(t, before, config())
	live.WaitForCondition(t, available(live), time.Minute)
}

func testCopiedNamespace(t *testing.T, live framework.Cluster) {
	const namespace = "original-copy"
	lab.Kubectl(t, "create", "namespace", namespace)
	defer lab.Kubectl(t, "delete", "namespace", namespace, "--timeout=3m")
	saved := &unstructured.UnstructuredList{}
	require.NoError(t, saved.UnmarshalJSON([]byte(lab.Kubectl(t, "get", "secrets,deployments,statefulsets,"+controlPlane,
		"--selector=cluster.x-k8s.io/cluster-name="+live.Name, "--output=json"))))
	for _, object := range append(saved.Items, *live.Get(t, "Cluster", live.Name)) {
		for _, field := range []string{"uid", "resourceVersion", "ownerReferences"} {
			unstructured.RemoveNestedField(object.Object, "metadata", field)
		}
		unstructured.RemoveNestedField(object.Object, "spec", "infrastructureRef")
		object.SetNamespace(namespace)
		require.NoError(t, lab.Client.Create(t.Context(), &object))
	}
	get := func(kind, path string) string {
		return lab.Kubectl(t, "get", kind, "--namespace="+namespace, "--output=jsonpath={.items[*]"+path+"}")
	}
	framework.Eventually(t, 3*time.Minute, func() error {
		status := get(controlPlane, ".status.conditions")
		exits := get("pods", ".status.initContainerStatuses[0].lastState.terminated.message")
		if !strings.Contains(status, "a copy of Cluster "+framework.Namespace+"/"+live.Name) ||
			strings.Count(exits, "copied from another namespace") < 2 {
			return fmt.Errorf("the copy is not blocked: %s; pods: %s", status, exits)
		}
		return nil
	})
	assert.NotContains(t, get("secrets", ".metadata.name"), "-kubeconfig")
	live.WaitForCondition(t, available(live), time.Minute)
}

// TestForeignDatabase checks that a new cluster uses the database of a deleted one only after the user has confirmed it.
func TestForeignDatabase(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	requireKine(t)
	storage := framework.Patch(controlPlane, fmt.Sprintf(
		`{spec: {storage: {type: kine, etcd: null, kine: {dataSourceSecretName: %s}}}}`,
		setSource(t, "leftover", lab.StartMariaDB(t))))
	former := lab.Create(t, "former", fastStart(), withoutWorkers(), storage)
	former.WaitForCondition(t, available(former), 5*time.Minute)
	writeMarker(t, former)
	former.Delete(t)

	next := lab.Create(t, "latter", fastStart(), withoutWorkers(), storage)
	var token string
	framework.Eventually(t, 4*time.Minute, func() error {
		message := conditions(next.Get(t, controlPlane, next.Name))["Available"].Message
		_, rest, found := strings.Cut(message, "(token ")
		if token, _, _ = strings.Cut(rest, ")"); !found {
			return fmt.Errorf("the database is not rejected: %s", message)
		}
		t.Log(message)
		return nil
	})
	lab.Kubectl(t, "annotate", controlPlane, next.Name, "k0smotron.io/adopt-database="+token)
	next.WaitForCondition(t, available(next), 6*time.Minute)
	assert.True(t, writeMarker(t, next))
}
