// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"fmt"
	"strings"
	"testing"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

// A labeled ClusterRole gives the manager access to an infrastructure provider in another API group.
func TestAggregatedRole(t *testing.T) {
	const role, manager = "other-infrastructure", framework.MachinesManager
	defer lab.Kubectl(t, "delete", "clusterrole", role, "--ignore-not-found")
	lab.Apply(t, `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: `+role+`, labels: {k0smotron.io/aggregate-to-controlplane-machines: "true"}}
rules: [{apiGroups: [example.com], resources: [servers], verbs: [create]}]
`)
	user := "--as=system:serviceaccount:" + manager + ":" + manager + "-manager"
	framework.Eventually(t, conditionTimeout, func() error {
		if allowed := lab.Kubectl(t, "auth", "can-i", "--list", user); !strings.Contains(allowed, "servers.example.com") {
			return fmt.Errorf("the role is not aggregated:\n%s", allowed)
		}
		return nil
	})
}
