// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/planner"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func printed(plan *planner.Plan) string {
	var out strings.Builder
	(&Migration{Out: &out, plan: plan}).printPlan()
	return out.String()
}

func TestPlan_Golden(t *testing.T) {
	t.Parallel()
	plan := planner.New(planner.Input{Objects: offlineObjects(t), Components: newComponents(t)})
	plan.Validate(t.Context())
	require.False(t, plan.Blocked(), printed(plan))
	assert.Equal(t, offlineObjects(t), plan.Objects, "planning must not modify the backup")
	testenv.Golden(t, "testdata/plan.txt", []byte(printed(plan)))

	hosted := plan.Clusters[0]
	text, err := yaml.Marshal([]any{
		hosted.ControlPlane, hosted.SnapshotClaim(), hosted.SnapshotJob(planner.FinalSnapshot), plan.Created,
	})
	require.NoError(t, err)
	testenv.Golden(t, "testdata/objects.yaml", text)
	assert.ErrorContains(t, hosted.CheckSize(3<<30), "spec.storage.etcd.persistence.size")
}

func TestPlan_ReportsBlockers(t *testing.T) {
	t.Parallel()
	const source = "spec: {externalAddress"
	components := newComponents(t)
	for want, replacement := range map[string][]string{
		"spec.ingress cannot":           {source, "spec: {ingress: {apiHost: a}, externalAddress"},
		"spec.remoteHostCluster cannot": {source, "spec: {remoteHostCluster: {kubeconfigRef: {name: a}}, externalAddress"},
		"nats cannot":                   {source, "spec: {storage: {type: nats}, externalAddress"},
		"an external database":          {"postgres://user:password@db", "sqlite://"},
		"DATASOURCE_URL is missing":     {`dataSourceURL: "postgres://user:password@db/standalone"`, "dataSourceSecretName: a"},
		"too old":                       {"v3.7.1", "v3.5.13"},
		"2 of 3 pods":                   {"readyReplicas: 3", "readyReplicas: 2"},
		"it is paused":                  {"spec: {controlPlaneRef", "spec: {paused: true, controlPlaneRef"},
		"its phase":                     {"phase: Provisioned", "phase: Deleting"},
		"hosted-sa: it does not exist":  {"hosted-sa", "other"},
		"port api would change":         {"port: 30443", "port: 443"},
		"no such field":                 {"args: [--debug]", "unknown: a"},
		"no Cluster refers":             {"kind: K0sControlPlane, name: machines", "kind: K0sControlPlane, name: other"},
		"an earlier installation":       {"etcd-0, labels: {", "etcd-0, labels: {k0smotron.io/role: etcd, "},
		"would restart it":              {"name: old-manager", "name: old-manager, ownerReferences: [{kind: Operator}]"},
		"etcd-2: it is missing":         {"etcd-data-kmc-hosted-etcd-2", "other"},
		"ConfigMap files":               {"metadata: {name: files}", "metadata: {name: other}"},
		"which is ReadWriteOnce":        {"configMap: {name: files}", "persistentVolumeClaim: {claimName: etcd-data-kmc-hosted-etcd-0}"},
		"default/hosted.*podCIDR": {
			"spec: {controlPlaneRef", "spec: {clusterNetwork: {pods: {cidrBlocks: [10.244.0.0/16]}}, controlPlaneRef",
			"replicas: 3, external", "k0sConfig: {spec: {network: {podCIDR: 10.1.0.0/16}}}, external",
		},
		"no Deployment serves": {"selector: {app: old}", "selector: {app: other}"},
	} {
		plan := planner.New(planner.Input{Objects: offlineObjects(t, replacement...), Components: components})
		if !plan.Blocked() {
			plan.Validate(t.Context())
		}
		assert.True(t, plan.Blocked(), want)
		assert.Regexp(t, "Blocker: .*"+want, printed(plan))
	}
	assert.Contains(t, printed(planner.New(planner.Input{Objects: offlineObjects(t)})), "all three providers")
}

func TestPlan_WarnsAboutGitOps(t *testing.T) {
	t.Parallel()
	objects := offlineObjects(t, "name: old-manager", "name: old-manager, labels: {kustomize.toolkit.fluxcd.io/name: a}")
	assert.Regexp(t, "Warning: .*another tool manages it", printed(planner.New(planner.Input{Objects: objects})))
}

func TestPlan_KeepsSSHProviderAndUpdatesInventory(t *testing.T) {
	t.Parallel()
	old, ssh := planner.Provider.New(namespace, "old"), planner.Provider.New(namespace, "infrastructure")
	plan := planner.New(planner.Input{
		Objects:    append(offlineObjects(t), old, ssh, oldCRD(t, "RemoteMachine.v1beta2.infrastructure.cluster.x-k8s.io")),
		Components: newComponents(t),
	})
	manager := planner.As[appsv1.Deployment](plan.Upstream.Managers[0].After).Spec
	assert.Nil(t, manager.Replicas)
	assert.Equal(t, []string{"--leader-elect", planner.InfrastructureOnly}, manager.Template.Spec.Containers[0].Args)
	assert.Equal(t, planner.Objects{old}, plan.Upstream.Registrations.Of(planner.Provider))
	assert.Subset(t, plan.Providers().Of(planner.Provider)[0].Object,
		map[string]any{"providerName": "k0smotron", "type": "ControlPlaneProvider", "version": "v0.1.0"})
}

func TestPlan_RejectsRollbackOfChangedControlPlanes(t *testing.T) {
	t.Parallel()
	plan := planner.New(planner.Input{Objects: offlineObjects(t), Components: newComponents(t)})
	require.NoError(t, plan.CheckRevertible(append(offlineObjects(t), plan.Created...)))
	for want, replacement := range map[string][]string{
		"another version":   {"v1.36.3", "v1.37.0"},
		"the old pods":      {"name: standalone, finalizers", "name: other, finalizers"},
		"other Machines":    {"cluster.x-k8s.io/control-plane", "worker"},
		"encrypts Secrets":  {"k0sConfigSpec: {}", "secretsEncryption: {keyGeneration: 1}"},
		"provider-config":   {"k0sConfigSpec: {}", "k0sConfigSpec: {k0s: {encryption-provider-config: /a}}"},
		"another kine":      {"k0sConfigSpec: {}", "k0sConfigSpec: {kineDataSourceSecret: {name: a}}"},
		"was created after": {"name: machines, finalizers", "name: other, finalizers"},
		"was deleted after": {"name: machines, finalizers", "name: other, finalizers"},
	} {
		assert.ErrorContains(t, plan.CheckRevertible(append(offlineObjects(t, replacement...), plan.Created...)), want)
	}
}

func TestRecords(t *testing.T) {
	t.Parallel()
	objects := planner.Objects{planner.Secret.New("a", "b")}
	testenv.GoldenRecord(t, backupFormat, planner.Input{Objects: objects, Components: objects})
	testenv.GoldenRecord(
		t,
		progressFormat,
		progress{
			ManagementCluster:  "uid",
			Steps:              map[string]string{stepPause: done, stepRelax: started},
			StoppedGenerations: map[string]int64{"a/b": 2},
		},
	)
}

func TestRun(t *testing.T) {
	t.Parallel()
	const config = "{apiVersion: bootstrap.cluster.x-k8s.io/v1beta1, kind: K0sWorkerConfig, metadata: {name: a}, spec: "
	for _, tc := range []struct{ args, in, out, err string }{
		{args: "", err: "a command is required"},
		{args: "move", err: "unknown command"},
		{args: "apply", err: "--dir is required"},
		{args: "plan --components a b", err: "unexpected argument"},
		{args: "rollback --help", out: "--discard-writes"},
		{args: "convert testdata/components.yaml -", in: config + "{preStartCommands: [a]}}", out: "preK0sCommands"},
		{args: "convert", in: config + "{version: v1.27.1+k0s.0}}", out: "Blocker: ", err: "resolve the blockers"},
	} {
		var out strings.Builder
		err := Run(t.Context(), strings.Fields(tc.args), Streams{In: strings.NewReader(tc.in), Out: &out, Err: &out})
		if tc.err == "" {
			assert.NoError(t, err, tc.args)
		} else {
			assert.ErrorContains(t, err, tc.err, tc.args)
		}
		assert.Contains(t, out.String(), tc.out, tc.args)
	}
}
