// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

const managementAPI = layout.MgmtIP + ":6443"

// TestIsolation runs a control plane in each isolation mode while kube-router enforces NetworkPolicies. The mode None
// shows that the blocked ports are otherwise reachable.
func TestIsolation(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.EnforceNetworkPolicies(t)
	server := framework.NewUnstartedServer(t, http.NotFoundHandler())
	server.StartTLS()
	allowed := server.Listener.Addr().(*net.TCPAddr)
	lab.Kubectl(t, "apply", "--filename=testdata/snapshots.yaml")
	// With its own memory limit, etcd does not restart when the mode changes.
	cluster := lab.Create(t, "isolated", fastStart(), framework.Patch(controlPlane, fmt.Sprintf(`{spec: {
		backup: {claimName: snapshots}, storage: {etcd: {replicas: 3, resources: {limits: {memory: 300Mi}}}},
		isolation: {mode: Strict, allowedEgress: [{cidr: %s/32, ports: [%d]}, {toNamespace: capi-system}]}}}`,
		allowed.IP, allowed.Port)))
	cluster.WaitForAvailable(t, 12*time.Minute)

	t.Run("EtcdMembersJoin", func(t *testing.T) {
		framework.Eventually(t, 5*time.Minute, func() error {
			ready := lab.Kubectl(t, "get", "statefulsets", "-l", hostedPods(cluster, "etcd"), "-o",
				"jsonpath={.items[*].status.readyReplicas}")
			return requireText(ready, "1 1 1")
		})
	})
	t.Run("StrictEgress", func(t *testing.T) {
		assertIngress(t, cluster, false)
		for _, role := range []string{"controlplane", "etcd"} {
			assertReaches(t, lab.PodNetwork(t, framework.Namespace, hostedPods(cluster, role)), map[string]bool{
				allowed.String(): true, managementAPI: false, layout.APIServiceIP + ":443": false,
			})
		}
	})
	t.Run("WebhookURLs", func(t *testing.T) {
		const connected, rejected = "x509", "not in spec.isolation.allowedEgress"
		for address, want := range map[string]string{
			allowed.String(): connected, "capi-webhook-service.capi-system.svc": connected,
			managementAPI: rejected, "localhost:10257": rejected, "169.254.169.254": rejected,
		} {
			assertWebhookFails(t, cluster, address, want)
		}
	})
	t.Run("ServiceWebhook", func(t *testing.T) { cluster.InstallWriteWebhook(t) })
	t.Run("Backup", func(t *testing.T) { cluster.BackUp(t) })
	t.Run("Default", func(t *testing.T) {
		before := cluster.SystemWorkloads(t)
		setIsolation(t, cluster, "null")
		assertIngress(t, cluster, false)
		assertWebhookFails(t, cluster, managementAPI, "x509")
		assert.Equal(t, before, cluster.SystemWorkloads(t))
	})
	t.Run("None", func(t *testing.T) {
		setIsolation(t, cluster, `{"mode":"None","allowedEgress":null}`)
		assertIngress(t, cluster, true)
	})
	t.Run("StrictIgnoresTenantFlags", func(t *testing.T) { ignoreTenantFlags(t, cluster) })
}

func requireText(text, want string) error {
	if !strings.Contains(text, want) {
		return fmt.Errorf("%q does not contain %q", text, want)
	}
	return nil
}

func setIsolation(t *testing.T, cluster framework.Cluster, isolation string) {
	generation := lab.Kubectl(
		t,
		"patch",
		controlPlane,
		cluster.Name,
		"--type=merge",
		"-o",
		"jsonpath={.metadata.generation}",
		"-p",
		`{"spec":{"isolation":`+isolation+`}}`,
	)
	lab.Kubectl(
		t,
		"wait",
		controlPlane,
		cluster.Name,
		"--for=jsonpath={.status.observedGeneration}="+generation,
		"--timeout=3m",
	)
	cluster.WaitForCondition(t, controlPlaneCondition(cluster, "RollingOut", "False"), 6*time.Minute)
	cluster.WaitForCondition(t, controlPlaneCondition(cluster, "ConfigurationApplied", "True"), 3*time.Minute)
	cluster.WaitForCondition(t, controlPlaneCondition(cluster, "Available", "True"), 3*time.Minute)
}

// assertIngress connects from an unrelated pod to the public and the internal ports.
func assertIngress(t *testing.T, cluster framework.Cluster, internal bool) {
	k0s := lab.PodNetwork(t, framework.Namespace, hostedPods(cluster, "controlplane")).IP
	etcd := lab.PodNetwork(t, framework.Namespace, hostedPods(cluster, "etcd")).IP
	want := map[string]bool{
		k0s + ":9444": internal, k0s + ":9445": internal,
		etcd + ":2379": internal, etcd + ":2380": internal, etcd + ":2381": internal, etcd + ":2382": internal,
	}
	for port := range strings.FieldsSeq(lab.Kubectl(t, "get", "pods", "-l", hostedPods(cluster, "controlplane"), "-o",
		"jsonpath={.items[0].spec.containers[0].ports[*].containerPort}")) {
		want[k0s+":"+port] = true
	}
	// This pod has the same label as the hosted provider's manager, in another namespace.
	assertReaches(t, lab.PodNetwork(t, "capi-system", "control-plane=controller-manager"), want)
}

func assertReaches(t *testing.T, from framework.PodNetwork, addresses map[string]bool) {
	framework.Eventually(t, 2*time.Minute, func() error {
		for address, want := range addresses {
			if got := from.Dial(t.Context(), address) == nil; got != want {
				return fmt.Errorf("%s reaches %s: %t, want %t", from.IP, address, got, want)
			}
		}
		return nil
	})
}

// assertWebhookFails registers a webhook without a CA. A certificate error shows that the API server reached the address.
func assertWebhookFails(t *testing.T, cluster framework.Cluster, address, want string) {
	tenant, meta := cluster.Workload(t), metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "probe"}
	webhook := &admissionv1.ValidatingWebhookConfiguration{ObjectMeta: meta, Webhooks: []admissionv1.ValidatingWebhook{{
		Name: "probe.lab.k0smotron.io", AdmissionReviewVersions: []string{"v1"},
		SideEffects:  new(admissionv1.SideEffectClassNone),
		ClientConfig: admissionv1.WebhookClientConfig{URL: new("https://" + address)},
		Rules: []admissionv1.RuleWithOperations{
			{
				Operations: []admissionv1.OperationType{admissionv1.Create},
				Rule: admissionv1.Rule{
					APIGroups:   []string{""},
					APIVersions: []string{"v1"},
					Resources:   []string{"limitranges"},
				},
			},
		},
	}}}
	require.NoError(t, tenant.Create(t.Context(), webhook))
	defer func() { assert.NoError(t, tenant.Delete(t.Context(), webhook)) }()
	framework.Eventually(t, time.Minute, func() error {
		result := fmt.Sprint(tenant.Create(t.Context(), &corev1.LimitRange{ObjectMeta: meta}, client.DryRunAll))
		if err := requireText(result, address); err != nil {
			return err
		}
		return requireText(result, want)
	})
}

func ignoreTenantFlags(t *testing.T, cluster framework.Cluster) {
	running := func() error { return command.Run(t.Context(), "pgrep", "--full", "--", "--cluster-name=set-by-tenant") }
	setIsolation(t, cluster, "null")
	workload(t, cluster.Name, "-n", metav1.NamespaceSystem, "patch", "clusterconfig", "k0s", "--type=merge",
		"-p", `{"spec":{"controllerManager":{"extraArgs":{"cluster-name":"set-by-tenant"}}}}`)
	framework.Eventually(t, 2*time.Minute, running)

	setIsolation(t, cluster, `{"mode":"Strict"}`)
	// The ServiceAccount shows that the new pod runs a controller manager.
	require.Eventually(t, func() bool { return running() != nil }, 2*time.Minute, time.Second)
	workload(t, cluster.Name, "create", "namespace", "strict")
	workload(t, cluster.Name, "-n", "strict", "wait", "--for=create", "serviceaccount/default", "--timeout=3m")
	assert.Error(t, running())
}
