// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/webhook"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/fuzzing"
)

func FuzzAdmission(f *testing.F) {
	const header = `apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlane
metadata: {namespace: default, name: tiger, annotations: {k0smotron.io/identity: "{}", k0smotron.io/move: ""}}
status: {versions: [{version: v1.36.2}], initialization: {controlPlaneInitialized: true}}
spec:
  version: v1.36.3
`
	patch := func(text string) string {
		return header + "  patches: [{target: {kind: Deployment}, patch: " + text + "}]"
	}
	management := fake.NewClientBuilder().WithScheme(testenv.MustScheme(controlplanev1.AddToScheme)).
		WithObjects(testenv.Cluster("default")).Build()
	fuzzing.Admission(f, management, webhook.ControlPlane{}.SetupWithManager,
		`{apiVersion: controlplane.cluster.x-k8s.io/v1beta2, kind: K0smotronRestore, metadata: {namespace: default},
		  spec: {clusterName: tiger, snapshot: a/20261220T101500Z-1.db, confirmation: discard-a}}`,
		patch(`{content: 'spec: {template: {spec: {containers: [name: {a: 1}, name: {a: 1}]}}}'}`),
		patch(`{content: 'spec: {template: {spec: {$setElementOrder/containers: [[1]], $retainKeys: [{}]}}}'}`),
		patch(`{type: json, content: '[{op: copy, from: /spec, path: /spec/a}, {op: test, path: /a, value: [null]}]'}`),
		header+`
  image: example.org/k0s:v1.36.3-k0s.2
  externalAddress: a:443
  service: {type: NodePort, apiPort: 30443}
  resources: {requests: {memory: 1Gi}}
  storage: {etcd: {image: "etcd:v3.6.1", persistence: {size: 2Gi}}}
  isolation: {mode: Strict, allowedEgress: [{cidr: 10.0.0.0/8, except: [10.1.0.0/16], ports: [1]}]}
  backup: {schedule: "0 * * * *", bucket: {url: "s3://a?region=b", secretName: a}}
  restoreFrom: {claimName: a, snapshot: a/b.db}
  controlPlaneFlags: [--disable-components=coredns, --logging=etcd=1]
  mounts: [{path: /a, secret: {secretName: a, items: [{key: a, path: b}]}}]
  manifests: [{name: a, configMap: {name: a}}]
  k0sConfig: {spec: {api: {sans: [a], port: 6443, extraArgs: {audit-policy-file: /a/b}, rawArgs: [--v, "1"]},
    network: {podCIDR: 10.1.0.0/16, dualStack: {enabled: true, IPv6podCIDR: "fd00::/56", IPv6serviceCIDR: "fd01::/112"}},
    featureGates: [{name: A, enabled: true}], workerProfiles: [{name: a, values: {maxPods: 1, containerLogMaxSize: 1Mi}}]}}`)
}

func TestQuantityLimit_CoversAllDecodedTypes(t *testing.T) {
	t.Parallel()
	fuzzing.AssertQuantitiesLimited(t, env.Scheme)
}
