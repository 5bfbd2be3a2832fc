// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
)

// etcdClaimGroup is the key of the etcd PVC in childGroups.
const etcdClaimGroup = "persistentvolumeclaims etcd"

// faults returns the faults other than a simple deletion of child objects.
func (f *faultFixture) faults(t *testing.T) []fault {
	t.Helper()
	pods := "--selector=k0smotron.io/role,cluster.x-k8s.io/cluster-name=" + f.Name
	return []fault{
		{
			name:   "all pods killed",
			inject: func(t *testing.T) { lab.Kubectl(t, "delete", "pods", pods, "--grace-period=0", "--force") },
		},
		{
			name: "only node drained",
			inject: func(t *testing.T) {
				t.Cleanup(func() { lab.Kubectl(t, "uncordon", layout.NodeName) })
				lab.Kubectl(t, "drain", layout.NodeName, "--pod-selector="+strings.TrimPrefix(pods, "--selector="),
					"--delete-emptydir-data", "--timeout=2m")
			},
			want: "cannot be scheduled", fixName: "uncordon the node",
			fix: func(t *testing.T) { lab.Kubectl(t, "uncordon", layout.NodeName) },
		},
		{
			name: "all pods deleted while the manager is down",
			inject: func(t *testing.T) {
				start := lab.StopManager(t, framework.ControlPlaneManager)
				lab.Kubectl(t, "delete", "pods", pods)
				f.writer.LongestOutage(t, recoveryTimeout)
				start()
			},
		},
		f.addressTaken(t),
		f.imageGone(t),
		f.claimDeleted(t),
		f.claimAndPodDeleted(t),
	}
}

// addressTaken assigns the endpoint address to another Service before the API Service is recreated.
func (f *faultFixture) addressTaken(t *testing.T) fault {
	t.Helper()
	address := lab.Kubectl(t, "get", "k0smotroncontrolplane", f.Name, "-o", "jsonpath={.spec.controlPlaneEndpoint.host}")
	free := func(t *testing.T) { lab.Kubectl(t, "delete", "service", "thief", "--ignore-not-found") }
	return fault{
		name: "address taken by another Service",
		inject: func(t *testing.T) {
			// Pause the Cluster instead of stopping the manager, so that the manager keeps its open connections.
			lab.Kubectl(t, "patch", "cluster", f.Name, "--type=merge", "--patch", `{"spec":{"paused":true}}`)
			defer f.Unpause(t)
			f.WaitForCondition(
				t,
				framework.Condition{Kind: controlPlane, Name: f.Name, Type: "Paused", Status: "True"},
				reportTimeout,
			)
			lab.Kubectl(t, "delete", "service", f.Name+"-api")
			t.Cleanup(func() { free(t) })
			require.NoError(t, mgmt.Apply(t.Context(), lab.Paths, fmt.Sprintf(`{apiVersion: v1, kind: Service,
				metadata: {name: thief, namespace: %s},
				spec: {type: LoadBalancer, loadBalancerIP: %s, ports: [{port: 80}]}}`, framework.Namespace, address)))
			lab.Kubectl(t, "wait", "service/thief", "--for=jsonpath={.status.loadBalancer.ingress}", "--timeout=1m")
		},
		want: "release " + address, fixName: "release the address, delete the Service",
		fix: func(t *testing.T) {
			free(t)
			lab.Kubectl(t, "delete", "service", f.Name+"-api")
		},
	}
}

// imageGone restarts the k0s pod while its image is neither on the node nor in a registry.
func (f *faultFixture) imageGone(t *testing.T) fault {
	t.Helper()
	const kept = "lab.k0smotron.io/kept:v1"
	image := lab.Kubectl(t, "get", "pods", "--selector="+podsOf(f.Cluster), "-o",
		`jsonpath={.items[0].spec.containers[?(@.name=="k0s")].image}`)
	revert := func(t *testing.T) { images(t, "tag", "--force", kept, image) }
	return fault{
		name: "pod deleted while its image is unavailable",
		inject: func(t *testing.T) {
			images(t, "tag", "--force", image, kept)
			images(t, "remove", image)
			lab.Kubectl(t, "delete", "pods", "--selector="+podsOf(f.Cluster))
		},
		want: "ImagePullBackOff", fixName: "restore the image", fix: revert,
	}
}

// images runs "ctr images" on the management cluster's node.
func images(t *testing.T, args ...string) {
	t.Helper()
	args = append([]string{"--address", lab.Paths.ContainerdSocket(), "--namespace", "k8s.io", "images"}, args...)
	require.NoError(t, command.Run(t.Context(), "ctr", args...))
}

// claimDeleted deletes the etcd PVC while its pod is running.
func (f *faultFixture) claimDeleted(t *testing.T) fault {
	t.Helper()
	return fault{
		name: "etcd PVC deleted",
		inject: func(t *testing.T) {
			lab.Kubectl(t, "delete", "persistentvolumeclaim", "data-"+f.Name+"-etcd-0", "--wait=false")
		},
		want: "is being deleted", fixName: "rebind the volume as documented",
		fix: func(t *testing.T) { f.runRunbook(t, "etcd PVC deleted") },
	}
}

// claimAndPodDeleted also deletes the pod, so that the StatefulSet creates a new PVC as soon as the old one is gone.
func (f *faultFixture) claimAndPodDeleted(t *testing.T) fault {
	t.Helper()
	result := f.claimDeleted(t)
	deleteClaim := result.inject
	result.name, result.inject = "etcd PVC and pod deleted", func(t *testing.T) {
		deleteClaim(t)
		lab.Kubectl(t, "delete", "pod", f.Name+"-etcd-0")
	}
	return result
}

// runRunbook runs the commands under a heading of the troubleshooting page.
func (f *faultFixture) runRunbook(t *testing.T, heading string) {
	t.Helper()
	commands := page.Commands(t, filepath.Join(lab.Paths.Repo, "docs", "troubleshooting", "hosted.md"), heading)
	require.NoError(t, command.Run(t.Context(), "env", "KUBECONFIG="+lab.Paths.Kubeconfig(),
		"PATH="+filepath.Dir(lab.Paths.Kubernetes("kubectl"))+":"+os.Getenv("PATH"),
		"sh", "-ec", strings.ReplaceAll(commands, "<cluster>", f.Name)))
}

// setWrongValue checks that a wrong value is either rejected at admission, or reported in a condition and can be reverted.
func (f *faultFixture) setWrongValue(t *testing.T, w wrongValue) {
	t.Helper()
	name := "`" + w.field + ": " + strings.Join(strings.Fields(w.value), " ") + "`"
	patch := []string{
		"--namespace", framework.Namespace, "patch", "k0smotroncontrolplane", f.Name, "--type=merge",
		"--patch", `{"spec":{"` + w.field + `":` + w.value + `}}`,
	}
	_, err := mgmt.Kubectl(t.Context(), lab.Paths, append(patch, "--dry-run=server")...)
	if err != nil {
		t.Run(name, func(t *testing.T) {
			require.NotEmpty(t, w.want, err.Error())
			assert.ErrorContains(t, err, w.want)
			f.row(name, "rejected: "+strings.Join(strings.Fields(err.Error()), " "), "nothing", "0 s", "0.0 s")
		})
		return
	}
	spec, err := json.Marshal(f.Get(t, controlPlane, f.Name).Object["spec"])
	require.NoError(t, err)
	revert := func(t *testing.T) {
		lab.Kubectl(t, "patch", "k0smotroncontrolplane", f.Name, "--type=json", "--patch",
			`[{"op":"replace","path":"/spec","value":`+string(spec)+`}]`)
	}
	maxOutage := maxBriefOutage
	if w.want == "" {
		maxOutage = 0 // A harmless value is rolled out, which may restart the only etcd member.
	}
	f.runFault(t, fault{
		name: name,
		inject: func(t *testing.T) {
			t.Cleanup(func() { revert(t) })
			lab.Kubectl(t, patch[2:]...)
		},
		want: w.want, fixName: "revert the value", fix: revert, maxOutage: maxOutage,
	})
}

// testDataLoss permanently deletes the etcd volume. Workloads must keep running, and no empty cluster may be served until
// the user follows the runbook to reinitialize it.
func (f *faultFixture) testDataLoss(t *testing.T) {
	f.seen = nil
	claim := "persistentvolumeclaim/data-" + f.Name + "-etcd-0"
	lab.Kubectl(t, "delete", claim, "--wait=false")
	lab.Kubectl(t, "patch", claim, "--type=merge", "--patch", `{"metadata":{"finalizers":null}}`)
	lab.Kubectl(t, "delete", "pod", f.Name+"-etcd-0")
	framework.Eventually(t, reportTimeout, func() error { return f.checkReported(t, "the etcd volume is empty") })
	output, err := command.Output(t.Context(), lab.Paths.Kubernetes("kubectl"), "--kubeconfig", f.kubeconfig,
		"--request-timeout=5s", "get", "namespaces")
	require.Error(t, err, output)
	assert.Equal(t, f.process, f.workloadProcess(t), "the workload must not restart")

	f.runRunbook(t, "Reinitializing a cluster")
	took := f.WaitForCondition(
		t,
		framework.Condition{Kind: controlPlane, Name: f.Name, Type: "Available", Status: "True"},
		recoveryTimeout,
	)
	f.row("etcd volume lost", f.findSeen("the etcd volume is empty"), "reinitialize, replace the machines",
		fmt.Sprintf("%.0f s", took.Seconds()), "-")
	lab.Kubectl(t, "wait", "machine", f.machine, "--for=delete", "--timeout=5m")
	f.WaitForAvailable(t, 5*time.Minute)
}
