// SPDX-License-Identifier: Apache-2.0

package dist_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/monitoring"
)

func TestHelm_RendersMonitoring(t *testing.T) {
	t.Parallel()
	eachProvider(t, func(t *testing.T, p dist.Provider, manifests dist.Manifests) {
		t.Helper()
		args := []string{
			"template", "release", chartArchive(t, p, manifests), "--set",
			"namespace=custom,podMonitor.enabled=true,prometheusRule.enabled=true,prometheusRule.labels.release=main",
		}
		rendered, message, err := helm(t, args...)
		require.NoError(t, err, message)
		assert.NotContains(t, string(rendered), "name: "+monitoring.Components, "scraping tenants must be a separate option")
		if p.Product == monitoring.Hosted {
			rendered, message, err = helm(t, append(args, "--set=componentPodMonitor.enabled=true")...)
			require.NoError(t, err, message)
		}
		objects, err := dist.Parse(rendered)
		require.NoError(t, err)
		assert.Equal(t, map[string]string{"release": "main"}, find(t, objects, "PrometheusRule").GetLabels())

		want := map[string]any{
			"PrometheusRule custom/" + p.Product: monitoring.Rules(p.Product),
			"PodMonitor custom/" + p.Product:     monitoring.ManagerMonitor(p.Product, find(t, objects, "Secret").GetName()),
		}
		if p.Product == monitoring.Hosted {
			want["PodMonitor custom/"+monitoring.Components] = monitoring.ComponentMonitor()
			assert.Contains(t, string(manifests.YAML), "\n  secretName: "+monitoring.ClientSecret+"\n")
		}
		got := map[string]any{}
		for _, object := range objects {
			if object.GetAPIVersion() == "monitoring.coreos.com/v1" {
				got[object.GetKind()+" "+object.GetNamespace()+"/"+object.GetName()] = object.Object["spec"]
			}
		}
		wantJSON, err := json.Marshal(want)
		require.NoError(t, err)
		gotJSON, err := json.Marshal(got)
		require.NoError(t, err)
		assert.JSONEq(t, string(wantJSON), string(gotJSON))
	})
}
