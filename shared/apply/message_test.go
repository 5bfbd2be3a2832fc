// SPDX-License-Identifier: Apache-2.0

package apply_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestOversizedMessage_DoesNotBlockStatusUpdates(t *testing.T) {
	t.Parallel()
	cluster, applier := testenv.Cluster(env.Namespace(t)), apply.New(env.Client, "test")
	env.Create(t, cluster)
	before, message := cluster.DeepCopy(), strings.Repeat("x", 40_000)
	conditions.Set(cluster, "Configured", conditions.False("Rejected", message))
	require.NoError(t, applier.PatchStatus(t.Context(), before, cluster))
	require.NoError(t, applier.ApplyConditions(t.Context(), cluster, metav1.Condition{
		Type: "Healthy", Status: metav1.ConditionFalse, Reason: "Failed", Message: message, LastTransitionTime: metav1.Now(),
	}))
}
