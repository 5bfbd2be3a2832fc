// SPDX-License-Identifier: Apache-2.0

package program

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestQuantile(t *testing.T) {
	t.Parallel()
	before := histogram{0.1: 5, 0.2: 5, math.Inf(1): 5}
	after := histogram{0.1: 95, 0.2: 104, math.Inf(1): 105}.since(before)
	assert.InDelta(t, 100, after.count(), 0)
	assert.InDelta(t, 0.05, after.quantile(0.45), 1e-9)
	assert.InDelta(t, 0.2, after.quantile(0.99), 1e-9)
	assert.InDelta(t, 0.2, after.quantile(0.995), 1e-9, "the result should be capped at the highest finite bound")
	assert.Zero(t, histogram{}.quantile(0.99))
}

func TestStolenSince(t *testing.T) {
	t.Parallel()
	before := cpuTimes{stolen: 5, all: 100}
	assert.InDelta(t, 10, cpuTimes{stolen: 25, all: 300}.stolenSince(before), 1e-9)
	assert.Zero(t, cpuTimes{}.stolenSince(cpuTimes{}), "the result should be 0 without /proc")
}

func TestWrites_ExcludesReadsAndFiltersByHost(t *testing.T) {
	t.Parallel()
	metrics := parse(t, strings.NewReader(`# TYPE rest_client_requests_total counter
rest_client_requests_total{code="200",host="127.0.0.1:1",method="GET"} 100
rest_client_requests_total{code="200",host="127.0.0.1:1",method="PATCH"} 3
rest_client_requests_total{code="409",host="127.0.0.1:1",method="PATCH"} 1
rest_client_requests_total{code="201",host="127.0.0.1:2",method="POST"} 5
`))
	assert.InDelta(t, 9, metrics.writes(""), 0)
	assert.InDelta(t, 4, metrics.writes("127.0.0.1:1"), 0)
	assert.Empty(t, metrics.reconciles("unknown"))
}

func TestWritten_GroupsByVerbAndResource(t *testing.T) {
	t.Parallel()
	const text = `# TYPE apiserver_request_duration_seconds histogram
apiserver_request_duration_seconds_sum{resource="secrets",scope="resource",subresource="",verb="APPLY"} 0.5
apiserver_request_duration_seconds_count{resource="secrets",scope="resource",subresource="",verb="APPLY"} 10
apiserver_request_duration_seconds_sum{resource="secrets",scope="cluster",subresource="",verb="APPLY"} 0.1
apiserver_request_duration_seconds_count{resource="secrets",scope="cluster",subresource="",verb="APPLY"} 2
apiserver_request_duration_seconds_sum{resource="pods",scope="resource",subresource="status",verb="PUT"} 0.4
apiserver_request_duration_seconds_count{resource="pods",scope="resource",subresource="status",verb="PUT"} 8
apiserver_request_duration_seconds_sum{resource="pods",scope="resource",subresource="",verb="GET"} 9
apiserver_request_duration_seconds_count{resource="pods",scope="resource",subresource="",verb="GET"} 9
`
	metrics := parse(t, strings.NewReader(text))
	assert.Equal(t, "     8 PUT pods/status\n    12 APPLY secrets", metrics.written(Metrics{}))
	assert.InDelta(t, 50, metrics.writeTime(Metrics{}), 1e-9)
	assert.Empty(t, metrics.written(metrics))
}
