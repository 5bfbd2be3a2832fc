// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/capichecks"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
)

// recoveryTimeout is how long a control plane may take to react to restored or deleted objects.
const recoveryTimeout = 5 * time.Minute

// A single controller keeps its data and CAs through deletions, copies and the procedures of the disaster recovery guide.
func TestDisasterRecovery(t *testing.T) {
	runInParallel(t, 9*time.Minute)
	cluster := lab.CreateOnMachines(t, "recovery", framework.Remove("MachineDeployment"), withoutNode())
	lab.Kubectl(t, "delete", "k0sworkerconfigtemplate,labmachinetemplate", cluster.Name+"-workers")
	cluster.WaitForStable(t, 1, 2*creationTimeout)
	assertCanary := writeCanary(t, cluster)
	cluster.Step(t, "DeleteObjects", deleteObjects)
	cluster.Step(t, "CopyNamespace", copyNamespace)
	cluster.Step(t, "EndpointInUse", endpointInUse)
	cluster.Step(t, "RestoredEtcdMember", restoredEtcdMember)
	cluster.Step(t, "RestoreObjectByObject", restoreObjectByObject)
	cluster.Step(t, "OwnersAndFinalizers", func(t *testing.T, cluster framework.Cluster) {
		capichecks.Run(t, lab, cluster, "K0sControlPlane")
	})
	cluster.Step(t, "BackupOlderThanRollout", backupOlderThanRollout)
	assertCanary()
}

func deleteObjects(t *testing.T, cluster framework.Cluster) {
	before := cluster.ControllerNames(t)
	require.ErrorContains(
		t,
		lab.Client.Delete(t.Context(), cluster.Get(t, "K0sControlPlane", cluster.Name)),
		"references it",
	)

	// Bypass the webhook as clusterctl does, then recreate the control plane without its records and Secrets.
	keys := func() string {
		return lab.Kubectl(t, "get", "secret", cluster.Name+"-ca", cluster.Name+"-etcd", cluster.Name+"-proxy",
			cluster.Name+"-sa", "-o=jsonpath={..data}")
	}
	original, manifest := keys(), export(t, cluster, "k0scontrolplanes")
	lab.Kubectl(t, "annotate", "k0scontrolplane", cluster.Name, "clusterctl.cluster.x-k8s.io/delete-for-move=")
	lab.Kubectl(t, "delete", "k0scontrolplane", cluster.Name, "--cascade=foreground", "--wait=false")
	lab.Kubectl(t, "annotate", "k0scontrolplane", cluster.Name, "clusterctl.cluster.x-k8s.io/delete-for-move-")
	cluster.WaitForMessage(t, available(cluster).With("False"), "The Machines keep running", recoveryTimeout)
	lab.Kubectl(t, "patch", "k0scontrolplane", cluster.Name, "--type=merge", `--patch={"metadata":{"finalizers":null}}`)
	lab.Kubectl(t, "delete", "secrets", "--wait=false", "--selector=cluster.x-k8s.io/cluster-name="+cluster.Name)
	manifest[0].SetAnnotations(nil)
	restore(t, framework.Namespace, manifest)
	waitForRecovery(t, cluster)
	assert.Equal(t, before, cluster.ControllerNames(t))
	assert.Equal(t, original, keys())
}

func copyNamespace(t *testing.T, cluster framework.Cluster) {
	const namespace = "recovery-drill"
	before := cluster.ControllerNames(t)
	lab.Kubectl(t, "create", "namespace", namespace)
	restore(t, namespace, export(t, cluster, childKinds+",k0scontrolplanes,machines,clusters"))
	waitForReason(t, namespace, cluster.Name, "Available", "Copied")
	lab.Kubectl(t, "-n", namespace, "wait", "cluster", cluster.Name, "--for=condition=Paused", "--timeout=2m")
	assert.Empty(
		t,
		lab.Kubectl(t, "-n", namespace, "get", "secret", cluster.Name+"-kubeconfig", "-o=jsonpath={.data.value}"),
	)

	lab.Kubectl(t, "delete", "namespace", namespace, "--wait=false")
	lab.Kubectl(
		t,
		"-n",
		namespace,
		"wait",
		"labmachine",
		before[0],
		"--for=jsonpath={.metadata.deletionTimestamp}",
		"--timeout=2m",
	)
	time.Sleep(5 * time.Second)
	lab.Kubectl(t, "-n", namespace, "get", "labmachine", before[0]) // The infrastructure provider must not finalize it.
	removeObjects(t, namespace, cluster)
	lab.Kubectl(t, "delete", "namespace", namespace, "--ignore-not-found", "--timeout=5m")
	waitForRecovery(t, cluster)
	assert.Equal(t, before, cluster.ControllerNames(t))
}

// endpointInUse creates a control plane with new CAs at the endpoint of the running cluster, and deletes its namespace.
func endpointInUse(t *testing.T, cluster framework.Cluster) {
	const namespace = "recovery-conflict"
	lab.Kubectl(t, "create", "namespace", namespace)
	defer lab.Kubectl(t, "delete", "namespace", namespace, "--timeout=5m")
	objects := export(t, cluster, "labmachinetemplates,k0scontrolplanes,clusters")
	for _, object := range objects {
		object.SetAnnotations(nil)
		unstructured.RemoveNestedField(object.Object, "spec", "infrastructureRef")
	}
	restore(t, namespace, objects)
	waitForReason(t, namespace, cluster.Name, "EndpointReady", "EndpointConflict")
	assert.Empty(t, lab.Kubectl(t, "-n", namespace, "get", "machines", "-o=name"))
	lab.Kubectl(t, "-n", namespace, "annotate", "k0scontrolplane", cluster.Name, "k0smotron.io/ignore-endpoint-conflict=")
	lab.Kubectl(
		t,
		"-n",
		namespace,
		"wait",
		"k0scontrolplane",
		cluster.Name,
		"--for=jsonpath={.status.replicas}=1",
		"--timeout=2m",
	)
}

func restoredEtcdMember(t *testing.T, cluster framework.Cluster) {
	ghost := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"leave": false}}}
	ghost.SetGroupVersionKind(cluster.EtcdMembers(t)[0].GroupVersionKind())
	ghost.SetName("ghost")
	require.NoError(t, cluster.Workload(t).Create(t.Context(), ghost))
	framework.Eventually(t, recoveryTimeout, func() error {
		if count := len(cluster.EtcdMembers(t)); count != 1 {
			return fmt.Errorf("found %d EtcdMembers, want 1", count)
		}
		return nil
	})
	waitForRecovery(t, cluster)
}

// restoreObjectByObject restores the Cluster first and the Machine last, without pausing.
func restoreObjectByObject(t *testing.T, cluster framework.Cluster) {
	before := cluster.ControllerNames(t)
	others, machines := export(t, cluster, "clusters,k0scontrolplanes,"+childKinds), export(t, cluster, "machines")
	removeObjects(t, framework.Namespace, cluster)
	restore(t, framework.Namespace, others)
	waitForMissingMachine(t, cluster, "LabMachine "+before[0])
	restore(t, framework.Namespace, machines)
	waitForRecovery(t, cluster)
	assert.Equal(t, before, cluster.ControllerNames(t))
}

func backupOlderThanRollout(t *testing.T, cluster framework.Cluster) {
	stale := cluster.ControllerNames(t)[0]
	backup := export(t, cluster, childKinds+",k0scontrolplanes,machines,clusters")
	// A foreground deletion must not destroy the only controller before its replacement has the data.
	lab.Kubectl(t, "delete", "machine", stale, "--cascade=foreground", "--timeout=12m")
	waitForRecovery(t, cluster)
	running, server := cluster.Controllers(t)[0], export(t, cluster, "labmachines")
	removeObjects(t, framework.Namespace, cluster)
	restore(t, framework.Namespace, backup)
	server[0].SetAnnotations(nil)
	restore(t, framework.Namespace, server)
	waitForMissingMachine(t, cluster, "etcd members "+running.GetName())
	assert.NotContains(t, fmt.Sprint(cluster.Get(t, "K0sControlPlane", cluster.Name).Object["status"]), "patch etcdmember")

	text, err := os.ReadFile(recoveryGuide())
	require.NoError(t, err)
	_, manifest, _ := strings.Cut(string(text), "### Recreating Machines")
	_, manifest, _ = strings.Cut(manifest, "```yaml\n")
	manifest, _, _ = strings.Cut(manifest, "```")
	version, _, _ := unstructured.NestedString(running.Object, "spec", "version")
	lab.Apply(t, strings.NewReplacer("example-9qd4m", running.GetName(), "example", cluster.Name,
		"YourMachine", "LabMachine", "v1.36.3+k0s.2", version).Replace(manifest))
	lab.Kubectl(t, "delete", "machine", stale, "--timeout=8m")
	lab.Kubectl(t, "wait", "machine", running.GetName(), "--for=delete", "--timeout=12m")
	waitForRecovery(t, cluster)
}

const childKinds = "secrets,configmaps,k0scontrollerconfigs,labclusters,labmachines,labmachinetemplates"

// export returns the objects of the given kinds, in that order, without the fields that a backup tool drops.
func export(t *testing.T, cluster framework.Cluster, kinds string) []unstructured.Unstructured {
	t.Helper()
	list := &unstructured.UnstructuredList{}
	require.NoError(t, list.UnmarshalJSON([]byte(lab.Kubectl(t, "get", kinds, "-o=json"))))
	for _, object := range list.Items {
		delete(object.Object, "status")
		for _, field := range []string{"uid", "resourceVersion", "ownerReferences", "creationTimestamp", "generation"} {
			unstructured.RemoveNestedField(object.Object, "metadata", field)
		}
	}
	return slices.DeleteFunc(list.Items, func(object unstructured.Unstructured) bool {
		return !strings.HasPrefix(object.GetName()+"-", cluster.Name+"-")
	})
}

// restore creates the objects one at a time, and skips those that exist.
func restore(t *testing.T, namespace string, objects []unstructured.Unstructured) {
	t.Helper()
	for _, saved := range objects {
		framework.Eventually(t, 2*time.Minute, func() error {
			object := saved.DeepCopy()
			object.SetNamespace(namespace)
			return client.IgnoreAlreadyExists(lab.Client.Create(t.Context(), object))
		})
	}
}

func recoveryGuide() string { return filepath.Join(lab.Paths.Repo, "docs", "disaster-recovery.md") }

// removeObjects runs the guide's commands that remove a Cluster and leave its servers running.
func removeObjects(t *testing.T, namespace string, cluster framework.Cluster) {
	t.Helper()
	commands := strings.Replace(page.Commands(t, recoveryGuide(), "Removing objects without their servers"),
		"ns=drill cluster=example", "ns="+namespace+" cluster="+cluster.Name, 1)
	ctx, cancel := context.WithTimeout(t.Context(), recoveryTimeout)
	defer cancel()
	shell := exec.CommandContext(ctx, "sh", "-ec", commands)
	shell.Env = append(
		os.Environ(),
		"KUBECONFIG="+lab.Paths.Kubeconfig(),
		"PATH="+lab.Paths.ClientPath()+":"+os.Getenv("PATH"),
	)
	output, err := shell.CombinedOutput()
	require.NoError(t, err, "%s", output)
	// Do not let the garbage collector race with a restore.
	lab.Kubectl(t, "-n", namespace, "delete", "labmachinetemplate", cluster.Name+"-controllers", "--ignore-not-found")
}

func waitForRecovery(t *testing.T, cluster framework.Cluster) {
	t.Helper()
	cluster.WaitForCondition(t, available(cluster).With("True"), recoveryTimeout)
	cluster.WaitForStable(t, 1, recoveryTimeout)
}

func waitForMissingMachine(t *testing.T, cluster framework.Cluster, text string) {
	t.Helper()
	cluster.WaitForMessage(t, framework.Condition{
		Kind: "K0sControlPlane", Name: cluster.Name, Type: "MachinesReady", Status: "False",
	}, text, recoveryTimeout)
}

func waitForReason(t *testing.T, namespace, name, condition, reason string) {
	t.Helper()
	lab.Kubectl(t, "-n", namespace, "wait", "k0scontrolplane", name, "--timeout="+recoveryTimeout.String(),
		fmt.Sprintf(`--for=jsonpath={.status.conditions[?(@.type==%q)].reason}=%s`, condition, reason))
}
