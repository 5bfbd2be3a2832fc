// SPDX-License-Identifier: Apache-2.0

package steps_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/shared/backup/steps"
)

func TestInitProblem_NamesInjectedContainer(t *testing.T) {
	t.Parallel()
	for status, blocks := range map[string]bool{
		"name: agent, started: true": true, "name: proxy": true, "name: proxy, started: true": false, "name: download": false,
	} {
		pod := &corev1.Pod{}
		require.NoError(t, yaml.UnmarshalStrict([]byte(`{metadata: {labels: {batch.kubernetes.io/job-name: a}},
  spec: {initContainers: [{name: proxy, restartPolicy: Always}]},
  status: {initContainerStatuses: [{state: {running: {}}, `+status+`}]}}`), pod))
		assert.Empty(t, steps.InitProblem(pod, time.Time{}), status)
		assert.Equal(t, blocks, steps.InitProblem(pod, time.Time{}.Add(time.Minute)) != "", status)
	}
}
