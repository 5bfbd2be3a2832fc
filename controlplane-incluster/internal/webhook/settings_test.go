// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/webhook"
	"github.com/k0smotron/k0smotron/shared/identity"
)

func patchOf(kind, content string) string {
	return fmt.Sprintf("patches: [{target: {kind: %s}, patch: {content: %q}}]", kind, content)
}

func podPatch(fields string) string {
	return patchOf("Deployment", "spec: {template: {spec: {"+fields+"}}}")
}

func withSpec(t *testing.T, fields string) *controlplanev1.K0smotronControlPlane {
	t.Helper()
	c := controlPlane("v1.36.3", "")
	require.NoError(t, yaml.UnmarshalStrict([]byte("{"+fields+"}"), &c.Spec))
	return c
}

func TestPatches_UnsafeSettingsRequireFlag(t *testing.T) {
	t.Parallel()
	for _, fields := range []string{
		podPatch("hostPID: true"),
		podPatch("hostNetwork: true"),
		podPatch("automountServiceAccountToken: true"),
		podPatch("automountServiceAccountToken: null"),
		podPatch("volumes: [{name: a, hostPath: {path: /}}]"),
		podPatch("volumes: [{name: a, nfs: {server: localhost, path: /}}]"),
		podPatch("volumes: [{name: a, projected: {sources: [serviceAccountToken: {path: a}]}}]"),
		podPatch("initContainers: [{name: a, image: a, securityContext: {privileged: true}}]"),
		podPatch("containers: [{name: etcd, securityContext: {capabilities: {add: [SYS_ADMIN]}}}]"),
		podPatch("containers: [{name: k0s, ports: [{containerPort: 1, hostPort: 443}]}]"),
		podPatch("containers: [{name: k0s, livenessProbe: {httpGet: {host: 169.254.169.254}}}]"),
		patchOf("Service", "spec: {externalIPs: [192.0.2.1]}"),
		"podMetadata: {annotations: {container.apparmor.security.beta.kubernetes.io/k0s: unconfined}}",
	} {
		unsafe := withSpec(t, fields)
		_, err := webhook.ControlPlane{}.ValidateCreate(t.Context(), unsafe)
		assert.ErrorContains(t, err, "--allow-unsafe-patches", fields)
		_, err = webhook.ControlPlane{}.ValidateUpdate(t.Context(), withSpec(t, ""), unsafe)
		assert.ErrorContains(t, err, "--allow-unsafe-patches", fields)
		_, err = webhook.ControlPlane{}.ValidateUpdate(t.Context(), unsafe, withSpec(t, fields+", replicas: 0"))
		assert.NoError(t, err, "an existing control plane must remain editable: %s", fields)
		_, err = webhook.ControlPlane{AllowUnsafePatches: true}.ValidateCreate(t.Context(), unsafe)
		assert.NoError(t, err, fields)
	}
}

func TestSettings_RejectedIfIneffective(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]string{
		patchOf("Deployment", "spec: {replicas: 3}"):                              "use spec.replicas",
		patchOf("Deployment", "spec: {strategy: {rollingUpdate: {maxSurge: 0}}}"): "maxUnavailable",
		patchOf("StatefulSet", "metadata: {annotations: {k0smotron.io/a: b}}"):    "manages that prefix",
		patchOf("Service", "spec: {selector: {a: b}}"):                            "selector",
		patchOf("Service", "spec: {ports: null}"):                                 "required port api",
		podPatch("containers: [{name: k0s, image: 'k0s:v1.36.1-k0s.0'}]"):         "spec.image and spec.version",
		podPatch("restartPolicy: Never"):                                          "spec.patches",
		"controlPlaneFlags: [--disable-components=metric-server]":                 "not a k0s component",
		"k0sConfig: {spec: {storage: {etcd: {extraArgs: {a: b}}}}}":               "does not start etcd",
		"controlPlaneFlags: [--env=A=b]":                                          "spec.patches",
		"controlPlaneFlags: [--oidc-client-id=a]":                                 "extraArgs",
		"k0sConfig: {spec: {api: {extraArgs: {client-ca-file: /a}}}}":             "client-ca-file",
		"k0sConfig: {spec: {storage: {type: kine}}}":                              "use spec.storage.type",
		"k0sConfig: {spec: {api: {externalAddress: a.example.org}}}":              "use spec.externalAddress",
		"k0sConfig: {spec: {scheduler: {extraArgs: {config: /a/b}}}}":             "spec.mounts",

		"controlPlaneFlags: [--disable-components=applier-manager], manifests: [{name: a, configMap: {name: a}}]": "requires",
	} {
		_, err := admit(t, fields)
		assert.ErrorContains(t, err, want, fields)
	}
}

func TestSettings_Warnings(t *testing.T) {
	t.Parallel()
	before := withSpec(t, "k0sBuild: 2, storage: {etcd: {persistence: {size: 8Gi}}}")
	before.Status.Initialization.ControlPlaneInitialized = new(true)
	for fields, want := range map[string]string{
		"service: {type: NodePort, apiPort: 443}":                   "node port range",
		"version: v1.36.4, k0sBuild: 2":                             "k0s:v1.36.4-k0s.2 exists",
		"storage: {etcd: {persistence: {size: 2Gi}}}":               "never shrink",
		"controlPlaneFlags: [--disable-components=coredns]":         "does not uninstall coredns",
		patchOf("Deployment", "spec: {strategy: {type: Recreate}}"): "interrupts the API server",
	} {
		warnings, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, withSpec(t, fields))
		require.NoError(t, err, fields)
		assert.Contains(t, strings.Join(warnings, "\n"), want)
	}
}

func TestAdvice_ServiceKeepsPublishedEndpoint(t *testing.T) {
	t.Parallel()
	const balancer = "service: {type: LoadBalancer}, "
	before := withSpec(t, balancer)
	before.Annotations = map[string]string{identity.Annotation: desired.Identity{Endpoint: desired.Endpoint{
		Host: "192.0.2.1", Port: 30443, KonnectivityPort: 30132, Source: desired.SourceService,
	}}.String()}
	for fields, rejected := range map[string]bool{
		"externalAddress: 192.0.2.1, service: {type: NodePort}":                    true,
		"externalAddress: 192.0.2.1, service: {type: LoadBalancer, apiPort: 443}":  true,
		balancer + patchOf("Service", "spec: {type: ClusterIP}"):                   true,
		balancer + patchOf("Service", "spec: {ports: [{name: https, port: 443}]}"): false,
	} {
		after := withSpec(t, fields)
		after.Annotations = before.Annotations
		_, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, after)
		assert.Equal(t, rejected, err != nil, "%s: %v", fields, err)
	}
}

// The controller advises removing a CIDR that contradicts the Cluster, although CIDRs are otherwise immutable.
func TestAdvice_ContradictingCIDRCanBeRemoved(t *testing.T) {
	t.Parallel()
	before := withSpec(t, "k0sConfig: {spec: {network: {podCIDR: 10.1.0.0/16}}}")
	before.Status.Conditions = []metav1.Condition{
		{Type: controlplanev1.ConfigurationAppliedCondition, Reason: controlplanev1.InvalidConfigurationReason},
	}
	_, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, withSpec(t, ""))
	require.NoError(t, err)
}
