// SPDX-License-Identifier: Apache-2.0

package program

import (
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/rest"
)

// Metrics is the result of one scrape, keyed by metric name.
type Metrics map[string]*dto.MetricFamily

// Metrics scrapes the manager.
func (p *Program) Metrics(t testing.TB) Metrics {
	t.Helper()
	return scrape(t, http.DefaultClient, "http://"+p.metrics+"/metrics")
}

// serverMetrics scrapes the API server.
func (p *Program) serverMetrics(t testing.TB) Metrics {
	t.Helper()
	administrator, err := rest.HTTPClientFor(p.environment.Config)
	require.NoError(t, err)
	return scrape(t, administrator, serverOf(t, p.environment.Config).JoinPath("metrics").String())
}

func serverOf(t testing.TB, config *rest.Config) *url.URL {
	t.Helper()
	server, _, err := rest.DefaultServerUrlFor(config)
	require.NoError(t, err)
	return server
}

func scrape(t testing.TB, from *http.Client, address string) Metrics {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, http.NoBody)
	require.NoError(t, err)
	response, err := from.Do(request)
	require.NoError(t, err)
	defer func() { _ = response.Body.Close() }()
	require.Equal(t, http.StatusOK, response.StatusCode, address)
	return parse(t, response.Body)
}

func parse(t testing.TB, text io.Reader) Metrics {
	t.Helper()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	metrics, err := parser.TextToMetricFamilies(text)
	require.NoError(t, err)
	return metrics
}

// writes returns the number of the manager's write requests to host, or to all hosts if host is empty.
func (m Metrics) writes(host string) float64 {
	sum := 0.0
	for _, metric := range m["rest_client_requests_total"].GetMetric() {
		labels := labelsOf(metric)
		if labels["method"] != http.MethodGet && (host == "" || labels["host"] == host) {
			sum += metric.GetCounter().GetValue()
		}
	}
	return sum
}

// writeVerbs returns the values of the API server's verb label that denote writes.
func writeVerbs() []string { return []string{"APPLY", "DELETE", "PATCH", "POST", "PUT"} }

// requests is the number and total duration of a group of requests.
type requests struct{ count, seconds float64 }

// writeTime returns the API server's mean write latency since an earlier scrape, in milliseconds.
func (m Metrics) writeTime(before Metrics) float64 {
	all := requests{}
	for _, w := range m.writtenSince(before) {
		all.count, all.seconds = all.count+w.count, all.seconds+w.seconds
	}
	return 1000 * all.seconds / max(all.count, 1)
}

// written formats the API server's write counts since an earlier scrape.
func (m Metrics) written(before Metrics) string {
	var lines []string
	for kind, w := range m.writtenSince(before) {
		if w.count > 0 {
			lines = append(lines, fmt.Sprintf("%6.0f %s", w.count, kind))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// writtenSince returns the writes since an earlier scrape, by verb, resource and subresource.
func (m Metrics) writtenSince(before Metrics) map[string]requests {
	kinds := map[string]requests{}
	add := func(metrics Metrics, sign float64) {
		for _, metric := range metrics["apiserver_request_duration_seconds"].GetMetric() {
			labels := labelsOf(metric)
			if !slices.Contains(writeVerbs(), labels["verb"]) {
				continue
			}
			kind := strings.TrimSuffix(labels["verb"]+" "+labels["resource"]+"/"+labels["subresource"], "/")
			w, took := kinds[kind], metric.GetHistogram()
			kinds[kind] = requests{w.count + sign*float64(took.GetSampleCount()), w.seconds + sign*took.GetSampleSum()}
		}
	}
	add(m, 1)
	add(before, -1)
	return kinds
}

// reconciles returns the histogram of a controller's reconcile durations.
func (m Metrics) reconciles(controller string) histogram {
	counted := histogram{}
	for _, metric := range m["controller_runtime_reconcile_time_seconds"].GetMetric() {
		if labelsOf(metric)["controller"] != controller {
			continue
		}
		for _, bucket := range metric.GetHistogram().GetBucket() {
			counted[bucket.GetUpperBound()] = float64(bucket.GetCumulativeCount())
		}
		counted[math.Inf(1)] = float64(metric.GetHistogram().GetSampleCount())
	}
	return counted
}

func labelsOf(metric *dto.Metric) map[string]string {
	labels := map[string]string{}
	for _, pair := range metric.GetLabel() {
		labels[pair.GetName()] = pair.GetValue()
	}
	return labels
}

// histogram maps upper bounds in seconds to cumulative counts. The last bound is +Inf.
type histogram map[float64]float64

// since subtracts an earlier state of the histogram.
func (h histogram) since(before histogram) histogram {
	after := histogram{}
	for bound, count := range h {
		after[bound] = count - before[bound]
	}
	return after
}

// count returns the total number of observations.
func (h histogram) count() float64 { return h[math.Inf(1)] }

// quantile interpolates linearly within a bucket, like Prometheus. The result is capped at the highest finite bound.
func (h histogram) quantile(share float64) float64 {
	rank, low, below := share*h.count(), 0.0, 0.0
	for _, bound := range slices.Sorted(maps.Keys(h)) {
		if h[bound] < rank {
			low, below = bound, h[bound]
			continue
		}
		if math.IsInf(bound, 1) || h[bound] == below {
			return low
		}
		return low + (bound-low)*(rank-below)/(h[bound]-below)
	}
	return low
}

func (h histogram) String() string {
	var lines []string
	below := 0.0
	for _, bound := range slices.Sorted(maps.Keys(h)) {
		if h[bound] > below {
			lines = append(lines, fmt.Sprintf("%6.0f up to %v s", h[bound]-below, bound))
		}
		below = h[bound]
	}
	return strings.Join(lines, "\n")
}
