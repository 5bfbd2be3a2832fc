// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/webhook"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/fuzzing"
)

func FuzzAdmission(f *testing.F) {
	scaled := &controlplanev1.K0sControlPlane{}
	scaled.Namespace, scaled.Name = "default", "tiger"
	management := fake.NewClientBuilder().WithScheme(testenv.MustScheme(controlplanev1.AddToScheme)).
		WithObjects(scaled, testenv.Cluster("default")).Build()
	fuzzing.Admission(f, management, webhook.ControlPlane{}.SetupWithManager,
		`{apiVersion: controlplane.cluster.x-k8s.io/v1beta2, kind: K0sRestore, metadata: {namespace: default},
		  spec: {clusterName: tiger, mode: Rollback, snapshot: a/20261220T101500Z-1.db, confirmation: discard-a}}`,
		`{apiVersion: autoscaling/v1, kind: Scale, spec: {replicas: 2}}`, `
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0sControlPlane
metadata: {namespace: default, name: tiger, labels: {cluster.x-k8s.io/cluster-name: tiger}}
status: {versions: [{version: v1.36.2}], initialization: {controlPlaneInitialized: true}}
spec:
  version: v1.36.3
  replicas: 3
  machineTemplate:
    metadata: {labels: {a: b}, annotations: {a: b}}
    spec: {infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: ATemplate, name: a}}
  k0sConfigSpec:
   args: [--enable-worker, --labels=a=b, "--taints=a:NoSchedule", --disable-components=coredns]
   downloadURL: https://example.org/{version}
   files: [{path: /a/b, content: H4sIAAAAAAAAAytITM5OTeECAEPgQS8HAAAA, encoding: gzip+base64}]
   k0s: {spec: {api: {sans: [a], port: 6443, extraArgs: {audit-policy-file: /a/b}, rawArgs: [--v, "1"]},
    network: {podCIDR: 10.1.0.0/16, dualStack: {enabled: true, IPv6podCIDR: "fd00::/56", IPv6serviceCIDR: "fd01::/112"}},
    featureGates: [{name: A, enabled: true}], workerProfiles: [{name: a, values: {maxPods: 1, containerLogMaxSize: 1Mi}}]}}`)
}

func TestQuantityLimit_CoversAllDecodedTypes(t *testing.T) {
	t.Parallel()
	fuzzing.AssertQuantitiesLimited(t, env.Scheme)
}
