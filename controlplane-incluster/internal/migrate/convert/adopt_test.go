// SPDX-License-Identifier: Apache-2.0

package convert_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/convert"
	"github.com/k0smotron/k0smotron/shared/contract"
)

func machinesInput(t *testing.T, replacements ...string) convert.MachinesInput {
	t.Helper()
	objects := func(text string) []*unstructured.Unstructured {
		return []*unstructured.Unstructured{parse(t, strings.NewReplacer(replacements...).Replace(text))}
	}
	return convert.MachinesInput{
		Cluster: objects("{kind: Cluster, metadata: {uid: a}, spec: {clusterNetwork: {pods: {cidrBlocks: [10.1.0.0/16]}}}}")[0],
		ControlPlane: objects(`{kind: K0sControlPlane, metadata: {uid: b}, spec: {replicas: 1},
  status: {upToDateReplicas: 1, readyReplicas: 1, conditions: [{type: Available, status: "True"}]}}`)[0],
		Machines: objects(`{kind: Machine, status: {initialization: {infrastructureProvisioned: true}},
  metadata: {name: m, annotations: {pre-terminate.delete.hook.machine.cluster.x-k8s.io/kcp-cleanup: "", own: a}},
  spec: {bootstrap: {configRef: {name: m}}, infrastructureRef: {name: m}}}`),
		Configs: objects("{kind: Config, metadata: {name: m}, spec: {k0s: {spec: {network: {podCIDR: 10.1.0.0/16}}}}}"),
		Secrets: append(objects("{kind: Secret, metadata: {ownerReferences: [{uid: b, controller: true}]}}"),
			objects("{kind: Secret, metadata: {name: supplied-by-the-user}}")...),
	}
}

func TestAdoptMachines_ExchangesHooksAndOwners(t *testing.T) {
	t.Parallel()
	in := machinesInput(t)
	changed, findings := convert.AdoptMachines(in)
	assert.Empty(t, findings)
	assert.Equal(t, machinesInput(t), in, "the input is not modified")
	require.Len(t, changed, 2)
	assert.Equal(t, map[string]string{contract.LeaveHookAnnotation: "", "k0smotron.io/adopted": "", "own": "a"},
		changed[0].GetAnnotations())
	assert.True(t, metav1.IsControlledBy(changed[1], in.Cluster))
	assert.Len(t, changed[1].GetOwnerReferences(), 1)
}

func TestAdoptMachines_ReportsBlockers(t *testing.T) {
	t.Parallel()
	for want, replacement := range map[string][]string{
		"of which 0 are up to date":          {"upToDateReplicas: 1", "upToDateReplicas: 0"},
		"is 3, but there are 1":              {"eplicas: 1", "eplicas: 3"},
		"(0 of 1 are)":                       {"readyReplicas: 1", "readyReplicas: 0"},
		"must be Available":                  {"True", "False"},
		"is being deleted":                   {"annotations:", "deletionTimestamp: '2026-01-01T00:00:00Z', annotations:"},
		"is not provisioned":                 {"Provisioned: true", "Provisioned: false"},
		"cannot be identified":               {"configRef: {name: m}", "dataSecretName: a"},
		"change that value to 10.244.0.0/16": {"podCIDR: 10.1.0.0/16", ""},
	} {
		_, findings := convert.AdoptMachines(machinesInput(t, replacement...))
		assert.Contains(t, blockers(findings), want)
	}
}
