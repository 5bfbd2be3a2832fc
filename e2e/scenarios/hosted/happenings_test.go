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

// claims is the part with the only volume of etcd.
const claims = "persistentvolumeclaims etcd"

// happenings are those that are more than the deletion of an object.
func (o *ordeal) happenings(t *testing.T) []happening {
	t.Helper()
	pods := "--selector=k0smotron.io/role,cluster.x-k8s.io/cluster-name=" + o.Name
	return []happening{
		{
			what: "all pods killed at once",
			does: func(t *testing.T) { lab.Kubectl(t, "delete", "pods", pods, "--grace-period=0", "--force") },
		},
		{
			what: "the node drained, and no other there",
			does: func(t *testing.T) {
				t.Cleanup(func() { lab.Kubectl(t, "uncordon", layout.NodeName) })
				lab.Kubectl(t, "drain", layout.NodeName, "--pod-selector="+strings.TrimPrefix(pods, "--selector="),
					"--delete-emptydir-data", "--timeout=2m")
			},
			says: "cannot be scheduled", mend: "a node on which pods may run",
			mends: func(t *testing.T) { lab.Kubectl(t, "uncordon", layout.NodeName) },
		},
		{
			what: "no manager while all pods are deleted",
			does: func(t *testing.T) {
				start := lab.StopManager(t, framework.ControlPlaneManager)
				lab.Kubectl(t, "delete", "pods", pods)
				o.writer.LongestOutage(t, recovery)
				start()
			},
		},
		o.addressTaken(t),
		o.imageGone(t),
		o.claimDeleted(t),
	}
}

// addressTaken: somebody else has the address by the time the Service is made again.
func (o *ordeal) addressTaken(t *testing.T) happening {
	t.Helper()
	address := lab.Kubectl(t, "get", "k0smotroncontrolplane", o.Name, "-o", "jsonpath={.spec.controlPlaneEndpoint.host}")
	free := func(t *testing.T) { lab.Kubectl(t, "delete", "service", "thief", "--ignore-not-found") }
	return happening{
		what: "the address taken by another Service",
		does: func(t *testing.T) {
			// The manager runs on, and so do the connections that it has.
			lab.Kubectl(t, "patch", "cluster", o.Name, "--type=merge", "--patch", `{"spec":{"paused":true}}`)
			defer o.Unpause(t)
			o.WaitForCondition(t, framework.Condition{Kind: controlPlane, Name: o.Name, Type: "Paused", Status: "True"}, noticed)
			lab.Kubectl(t, "delete", "service", o.Name+"-api")
			t.Cleanup(func() { free(t) })
			require.NoError(t, mgmt.Apply(t.Context(), lab.Paths, fmt.Sprintf(`{apiVersion: v1, kind: Service,
				metadata: {name: thief, namespace: %s},
				spec: {type: LoadBalancer, loadBalancerIP: %s, ports: [{port: 80}]}}`, framework.Namespace, address)))
			lab.Kubectl(t, "wait", "service/thief", "--for=jsonpath={.status.loadBalancer.ingress}", "--timeout=1m")
		},
		says: "make " + address + " free", mend: "make it free, delete the Service",
		mends: func(t *testing.T) {
			free(t)
			lab.Kubectl(t, "delete", "service", o.Name+"-api")
		},
	}
}

// imageGone: a pod has to start again, and neither its node nor a registry has the image.
func (o *ordeal) imageGone(t *testing.T) happening {
	t.Helper()
	const kept = "lab.k0smotron.io/kept:v1"
	image := lab.Kubectl(t, "get", "pods", "--selector="+podsOf(o.Cluster), "-o",
		`jsonpath={.items[0].spec.containers[?(@.name=="k0s")].image}`)
	back := func(t *testing.T) { images(t, "tag", "--force", kept, image) }
	return happening{
		what: "the image gone, and the pod deleted",
		does: func(t *testing.T) {
			images(t, "tag", "--force", image, kept)
			images(t, "remove", image)
			lab.Kubectl(t, "delete", "pods", "--selector="+podsOf(o.Cluster))
		},
		says: "ImagePullBackOff", mend: "the image in the registry", mends: back,
	}
}

// images does something to those of the management cluster's node.
func images(t *testing.T, args ...string) {
	t.Helper()
	args = append([]string{"--address", lab.Paths.ContainerdSocket(), "--namespace", "k8s.io", "images"}, args...)
	require.NoError(t, command.Run(t.Context(), "ctr", args...))
}

// claimDeleted: the claim of etcd goes as soon as its pod does.
func (o *ordeal) claimDeleted(t *testing.T) happening {
	t.Helper()
	return happening{
		what: "the claim of etcd deleted",
		does: func(t *testing.T) {
			lab.Kubectl(t, "delete", "persistentvolumeclaim", "data-"+o.Name+"-etcd-0", "--wait=false")
		},
		says: "is being deleted", mend: "a new claim for the volume, as documented",
		mends: func(t *testing.T) { o.documented(t, "When the claim was deleted") },
	}
}

// documented does what the page about storage says below a heading.
func (o *ordeal) documented(t *testing.T, heading string) {
	t.Helper()
	commands := page.Commands(t, filepath.Join(lab.Paths.Repo, "docs", "troubleshooting", "hosted.md"), heading)
	require.NoError(t, command.Run(t.Context(), "env", "KUBECONFIG="+lab.Paths.Kubeconfig(),
		"PATH="+filepath.Dir(lab.Paths.Kubernetes("kubectl"))+":"+os.Getenv("PATH"),
		"sh", "-ec", strings.ReplaceAll(commands, "<cluster>", o.Name)))
}

// getsWrong gives a field a wrong value. Either that is refused, or a condition says what is wrong, and the value is put back.
func (o *ordeal) getsWrong(t *testing.T, w wrong) {
	t.Helper()
	what := "`" + w.field + ": " + strings.Join(strings.Fields(w.value), " ") + "`"
	patch := []string{
		"--namespace", framework.Namespace, "patch", "k0smotroncontrolplane", o.Name, "--type=merge",
		"--patch", `{"spec":{"` + w.field + `":` + w.value + `}}`,
	}
	_, err := mgmt.Kubectl(t.Context(), lab.Paths, append(patch, "--dry-run=server")...)
	if err != nil {
		t.Run(what, func(t *testing.T) {
			require.NotEmpty(t, w.says, err.Error())
			assert.ErrorContains(t, err, w.says)
			o.row(what, "refused: "+strings.Join(strings.Fields(err.Error()), " "), "nothing", "0 s", "0.0 s")
		})
		return
	}
	spec, err := json.Marshal(o.Get(t, controlPlane, o.Name).Object["spec"])
	require.NoError(t, err)
	back := func(t *testing.T) {
		lab.Kubectl(t, "patch", "k0smotroncontrolplane", o.Name, "--type=json", "--patch",
			`[{"op":"replace","path":"/spec","value":`+string(spec)+`}]`)
	}
	most := blink
	if w.says == "" {
		most = 0 // It is rolled out, and the only member of etcd with it.
	}
	o.survives(t, happening{
		what: what,
		does: func(t *testing.T) {
			t.Cleanup(func() { back(t) })
			lab.Kubectl(t, patch[2:]...)
		},
		says: w.says, mend: "the old value", mends: back, most: most,
	})
}

// losesData: the volume of etcd is gone for good. No empty cluster is served under the same name, workloads run on, and only
// the documented act starts anew.
func (o *ordeal) losesData(t *testing.T) {
	o.seen = nil
	claim := "persistentvolumeclaim/data-" + o.Name + "-etcd-0"
	lab.Kubectl(t, "delete", claim, "--wait=false")
	lab.Kubectl(t, "patch", claim, "--type=merge", "--patch", `{"metadata":{"finalizers":null}}`)
	lab.Kubectl(t, "delete", "pod", o.Name+"-etcd-0")
	framework.Eventually(t, noticed, func() error { return o.told(t, "the volume of etcd is empty") })
	output, err := command.Output(t.Context(), lab.Paths.Kubernetes("kubectl"), "--kubeconfig", o.kubeconfig,
		"--request-timeout=5s", "get", "namespaces")
	require.Error(t, err, output)
	assert.Equal(t, o.process, o.hello(t), "the process of the workload, and when it started")

	o.documented(t, "A new start")
	took := o.WaitForCondition(
		t,
		framework.Condition{Kind: controlPlane, Name: o.Name, Type: "Available", Status: "True"},
		recovery,
	)
	o.row("the volume of etcd lost", o.saw("the volume of etcd is empty"), "a new start as documented, new machines",
		fmt.Sprintf("%.0f s", took.Seconds()), "-")
	lab.Kubectl(t, "wait", "machine", o.machine, "--for=delete", "--timeout=5m")
	o.WaitForAvailable(t, 5*time.Minute)
}
