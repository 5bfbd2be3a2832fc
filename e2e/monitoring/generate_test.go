// SPDX-License-Identifier: Apache-2.0

package monitoring_test

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/monitoring"
	"github.com/k0smotron/k0smotron/e2e/monitoring/dashboards"
	"github.com/k0smotron/k0smotron/shared/metrics"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const docsDir = "../testdata/repository/docs/"

// make generate runs this test with -update.
func TestGeneratedFiles(t *testing.T) {
	t.Parallel()
	files := map[string][]byte{"prometheus.yaml": toYAML(t, monitoring.Config())}
	for _, job := range monitoring.Managers() {
		files[monitoring.RuleFileName(job)] = toYAML(t, monitoring.Rules(job))
	}
	for name, build := range map[string]func() (dashboard.Dashboard, error){
		"dashboard-fleet.json": dashboards.Fleet, "dashboard-cluster.json": dashboards.Cluster,
	} {
		built, err := build()
		require.NoError(t, err)
		text, err := json.MarshalIndent(built, "", "  ")
		require.NoError(t, err)
		files[name] = append(text, '\n')
	}
	page := reference()
	testenv.Golden(t, docsDir+"reference/metrics.md", []byte(page))
	used := regexp.MustCompile(`\b(k0smotron_\w+?)(_sum|_count)?\b`)
	for name, content := range files {
		testenv.Golden(t, docsDir+"monitoring/"+name, content)
		for _, match := range used.FindAllStringSubmatch(string(content), -1) {
			assert.Contains(t, page, "`"+match[1]+"`", "%s uses an undefined metric", name)
		}
	}
}

func TestAlerts_HaveRunbooks(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(docsDir + "monitoring/runbooks.md")
	require.NoError(t, err)
	for _, job := range monitoring.Managers() {
		for _, rule := range monitoring.Rules(job).Groups[0].Rules {
			_, section, _ := strings.Cut(string(page), "\n## "+rule.Alert+"\n")
			section, _, _ = strings.Cut(section, "\n## ")
			assert.Contains(t, strings.ToLower(section), "**"+rule.Labels["severity"]+"**", rule.Alert)
			assert.Contains(t, section, "for "+strings.TrimSuffix(rule.For, "m")+" minutes", rule.Alert)
		}
	}
}

func toYAML(t *testing.T, value any) []byte {
	t.Helper()
	text, err := yaml.Marshal(value)
	require.NoError(t, err)
	return append([]byte("# SPDX-License-Identifier: Apache-2.0\n"+
		"# Generated from e2e/monitoring by `make generate`. Do not edit.\n"), text...)
}

func reference() string {
	var page strings.Builder
	page.WriteString(`# Metrics

<!-- Generated from shared/metrics by make generate. Do not edit. -->

The leading replica of each manager exports these metrics, in addition to the standard metrics of controller-runtime and Go.
See [Monitoring](../monitoring/setup.md) for how to scrape them.

Gauges are labeled with the namespace and name of the Cluster, and disappear with it. While a Cluster is paused, most keep their
last values. Histograms cover all clusters and restart with the manager. They also count objects that were moved, restored or re-created.
`)
	for _, group := range metrics.Definitions() {
		fmt.Fprintf(&page, "\n## %s\n\n| Metric | Type | Labels | Description |\n|---|---|---|---|\n", group.Title)
		for _, d := range group.Metrics {
			kind, labels := "gauge", "`"+strings.Join(d.Labels, "`, `")+"`"
			if d.Histogram {
				kind, labels = "histogram", "None"
			}
			fmt.Fprintf(&page, "| `%s` | %s | %s | %s |\n", d.Name, kind, labels, d.Help)
		}
	}
	return page.String()
}
