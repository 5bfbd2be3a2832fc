// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/demo/progress"
	"github.com/k0smotron/k0smotron/e2e/framework"
)

// untouched matches the objects that a change to spec.resources must not affect: etcd, CAs and machines.
var untouched = regexp.MustCompile(
	`^pods\./[^/]+-etcd-\d+$|^statefulsets\.apps/[^/]+-etcd$|^persistentvolumeclaims\.|` +
		`^secrets\./[^/]+-(ca|etcd|proxy|sa)$|^machine|^k0sworkerconfig|^labmachine`,
)

// testProviderUpgrade checks that a new pod template from a provider upgrade is reported, but not rolled out until the next
// spec change. An additional environment variable simulates the new provider version.
func testProviderUpgrade(t *testing.T, cluster framework.Cluster) {
	const variable = "LAB_RELEASE"
	before := cluster.WaitForNoWrites(t, 10*time.Second, 3*time.Minute)
	rollingOut := framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "RollingOut", Status: "False"}
	ofK0s := func(field string) string {
		return lab.Kubectl(t, "get", "pod", "--selector", podsOf(cluster), "-o",
			`jsonpath={.items[*].spec.containers[?(@.name=="k0s")].`+field+`}`)
	}
	env := func() string { return ofK0s(`env[?(@.name=="` + variable + `")].value`) }

	lab.RestartManagersWithArgs(t, map[string][]string{
		framework.ControlPlaneManager: {"--pod-env=" + variable + "=next"}, framework.BootstrapManager: nil,
	})
	cluster.WaitForMessage(t, rollingOut, "has an updated pod template for k0s", time.Minute)
	after := cluster.WaitForNoWrites(t, 10*time.Second, 3*time.Minute)
	require.Empty(
		t,
		cmp.Diff(before.WithoutStatus(), after.WithoutStatus()),
		"a provider upgrade must not change any object",
	)
	require.Empty(t, env())

	lab.Kubectl(t, "patch", "k0smotroncontrolplane", cluster.Name, "--type=merge", "--patch",
		`{"spec":{"resources":{"requests":{"cpu":"150m","memory":"768Mi"}}}}`)
	framework.Eventually(t, 3*time.Minute, func() error {
		if got := env(); got != "next" {
			return fmt.Errorf("the pod has %s=%q", variable, got)
		}
		if cpu := ofK0s("resources.requests.cpu"); cpu != "150m" {
			return errors.New("the user's change is not in the pod: it requests CPU " + cpu)
		}
		return nil
	})
	cluster.WaitForCondition(
		t,
		framework.Condition{Kind: controlPlane, Name: cluster.Name, Type: "Available", Status: "True"},
		5*time.Minute,
	)
	cluster.WaitForAvailable(t, 5*time.Minute)
	changed := cluster.WaitForNoWrites(t, 10*time.Second, 3*time.Minute)
	status, _ := progress.Condition(cluster.Get(t, rollingOut.Kind, rollingOut.Name), rollingOut.Type)
	assert.Equal(t, "False", status.Status)
	assert.Empty(t, status.Message, "no template change may be pending")

	compared, have := 0, changed.WithoutStatus()
	for key, was := range before.WithoutStatus() {
		if untouched.MatchString(key) {
			compared++
			assert.Empty(t, cmp.Diff(was, have[key]), key)
		}
	}
	assert.GreaterOrEqual(t, compared, 12, "too few objects were compared")
}
