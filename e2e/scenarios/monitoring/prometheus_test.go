// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package monitoring

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/api"
	promv1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/rand"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/host"
	"github.com/k0smotron/k0smotron/e2e/lab/kernel"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/monitoring"
)

const (
	shippedDir = "../../testdata/repository/docs/monitoring/"
	timeout    = 8 * time.Minute
)

// prometheus is a Prometheus server in the network namespace of the management cluster's node, where pods are reachable.
type prometheus struct {
	promv1.API

	started time.Time
}

// startPrometheus runs the shipped configuration and rules until the test ends. It also loads a copy of the rules that
// has the label shortened="true" and fires after 30 seconds.
func startPrometheus(t *testing.T) prometheus {
	if _, err := exec.LookPath("prometheus"); err != nil {
		_, err = host.InstallPackages(t.Context(), []string{"prometheus"})
		require.NoError(t, err)
	}
	dir := t.TempDir()
	files := credentials(t)
	config := strings.NewReplacer(monitoring.ClientDir, dir, monitoring.ServiceAccountDir, dir).
		Replace(string(shipped(t, "prometheus.yaml")))
	var parsed map[string]any
	require.NoError(
		t,
		yaml.Unmarshal(
			[]byte(config+"global: {scrape_interval: 20s, scrape_timeout: 20s, evaluation_interval: 5s}"),
			&parsed,
		),
	)
	for _, job := range parsed["scrape_configs"].([]any) {
		replaceDiscovery(t, job.(map[string]any))
	}
	files["prometheus.yaml"] = toYAML(t, parsed)
	for _, job := range monitoring.Managers() {
		name := monitoring.RuleFileName(job)
		files[name] = shipped(t, name)
		var copied monitoring.RuleFile
		require.NoError(t, yaml.UnmarshalStrict(files[name], &copied))
		for i := range copied.Groups[0].Rules {
			rule := &copied.Groups[0].Rules[i]
			rule.For, rule.Labels["shortened"] = "30s", "true"
		}
		files[monitoring.RuleFileName(job+"-shortened")] = toYAML(t, copied)
	}
	for name, content := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}

	address := fmt.Sprint(layout.MgmtIP, ":", rand.IntnRange(19000, 20000))
	args := command.InNetns(layout.MgmtNetns, "prometheus", "--config.file=prometheus.yaml", "--storage.tsdb.path=data",
		"--web.listen-address="+address, "--log.level=error")
	server := exec.CommandContext(t.Context(), args[0], args[1:]...)
	server.Dir, server.Stderr, server.SysProcAttr = dir, os.Stderr, kernel.Supervised(syscall.SIGKILL)
	require.NoError(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() })
	t.Logf("Prometheus is at http://%s", address)
	connection, err := api.NewClient(api.Config{Address: "http://" + address})
	require.NoError(t, err)
	p := prometheus{promv1.NewAPI(connection), time.Now()}
	p.waitFor(t, `count by (job) (k0smotron_manager_leader_info) == 1`, len(monitoring.Managers()))
	return p
}

// credentials returns the files of the client certificate, and a token that may only read /metrics.
func credentials(t *testing.T) map[string][]byte {
	meta := metav1.ObjectMeta{Namespace: framework.Namespace, Name: "prometheus-" + rand.String(5)}
	for _, object := range []client.Object{
		&corev1.ServiceAccount{ObjectMeta: meta},
		&rbacv1.ClusterRole{
			ObjectMeta: meta, Rules: []rbacv1.PolicyRule{{NonResourceURLs: []string{"/metrics"}, Verbs: []string{"get"}}},
		},
		&rbacv1.ClusterRoleBinding{
			ObjectMeta: meta, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: meta.Name},
			Subjects: []rbacv1.Subject{{Kind: "ServiceAccount", Namespace: meta.Namespace, Name: meta.Name}},
		},
	} {
		create(t, object)
	}
	secret := &corev1.Secret{}
	require.NoError(
		t,
		lab.Client.Get(t.Context(), client.ObjectKey{Namespace: monitoring.Hosted, Name: monitoring.ClientSecret}, secret),
	)
	secret.Data["token"] = []byte(lab.Kubectl(t, "create", "token", meta.Name, "--duration=3h"))
	return secret.Data
}

// create creates an object that is deleted when the test ends.
func create(t *testing.T, object client.Object) {
	require.NoError(t, lab.Client.Create(t.Context(), object))
	t.Cleanup(func() { assert.NoError(t, client.IgnoreNotFound(lab.Client.Delete(context.Background(), object))) })
}

func shipped(t *testing.T, name string) []byte {
	content, err := os.ReadFile(shippedDir + name)
	require.NoError(t, err)
	return content
}

func toYAML(t *testing.T, value any) []byte {
	text, err := yaml.Marshal(value)
	require.NoError(t, err)
	return text
}

// waitFor waits until a query returns the given number of series, and returns them.
func (p prometheus) waitFor(t *testing.T, query string, series int) (result model.Vector) {
	t.Helper()
	elapsed := framework.Eventually(t, timeout, func() error {
		time.Sleep(time.Second)
		value, _, err := p.Query(t.Context(), query, time.Now())
		if result, _ = value.(model.Vector); err == nil && len(result) != series {
			return fmt.Errorf("%s returned %d series instead of %d:\n%s", query, len(result), series, result)
		}
		return err
	})
	t.Logf("%s: %d series after %.0f s\n%s", query, series, elapsed.Seconds(), result)
	return result
}

// since returns the series that a query has had since start.
func (p prometheus) since(t *testing.T, start time.Time, query string) model.Matrix {
	t.Helper()
	value, _, err := p.QueryRange(t.Context(), query, promv1.Range{Start: start, End: time.Now(), Step: 5 * time.Second})
	require.NoError(t, err, query)
	return value.(model.Matrix)
}
