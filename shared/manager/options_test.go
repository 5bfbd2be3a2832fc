// SPDX-License-Identifier: Apache-2.0

package manager_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/manager"
)

func parse(t *testing.T, args ...string) *manager.Options {
	t.Helper()
	options := manager.NewOptions("k0sworkerconfig")
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	options.AddFlags(flags)
	require.NoError(t, flags.Parse(args))
	return options
}

// Manifests and Helm charts depend on these names and defaults.
func TestFlags(t *testing.T) {
	t.Parallel()
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	manager.NewOptions("k0sworkerconfig").AddFlags(flags)
	got := map[string]string{}
	flags.VisitAll(func(f *pflag.Flag) {
		got[f.Name] = f.DefValue
		assert.NotEmpty(t, f.Usage, f.Name)
	})
	assert.Equal(t, map[string]string{
		"leader-elect":                "false",
		"leader-election-namespace":   "",
		"leader-elect-lease-duration": "15s",
		"leader-elect-renew-deadline": "10s",
		"leader-elect-retry-period":   "2s",
		"diagnostics-address":         ":8443",
		"insecure-diagnostics":        "false",
		"health-addr":                 ":9440",
		"webhook-port":                "9443",
		"webhook-cert-dir":            "/tmp/k8s-webhook-server/serving-certs/",
		"watch-filter":                "",
		"namespace":                   "",
		"kube-api-qps":                "100",
		"kube-api-burst":              "200",
		"clustercache-client-qps":     "20",
		"clustercache-client-burst":   "30",
		"profiler-address":            "",
		"cache-limit-mib":             "128",
		"sync-period":                 "10m0s",
		"v":                           "2",
		"logging-format":              "json",
		"k0sworkerconfig-concurrency": "10",
	}, got)
}

func TestConcurrency(t *testing.T) {
	t.Parallel()
	options := parse(t, "--k0sworkerconfig-concurrency=9")
	assert.Equal(t, 9, options.Concurrency("k0sworkerconfig").MaxConcurrentReconciles)
	assert.Equal(t, 10, options.Concurrency("another").MaxConcurrentReconciles)
}

func TestLogger(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		args    []string
		enabled int
		err     string
	}{
		"Default":   {enabled: 2},
		"Text":      {args: []string{"--logging-format=text", "--v=4"}, enabled: 4},
		"Terse":     {args: []string{"--v=0"}, enabled: 0},
		"BadFormat": {args: []string{"--logging-format=xml"}, err: `"xml" is neither json nor text`},
		"BadLevel":  {args: []string{"--v=11"}, err: "11 is not between 0 and 10"},
		"Negative":  {args: []string{"--v=-1"}, err: "-1 is not between 0 and 10"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			logger, err := parse(t, tc.args...).Logger()
			if tc.err != "" {
				require.ErrorContains(t, err, tc.err)
				return
			}
			require.NoError(t, err)
			assert.True(t, logger.V(tc.enabled).Enabled())
			assert.False(t, logger.V(tc.enabled+1).Enabled())
		})
	}
}

// This test replaces os.Stderr, so it cannot be parallel.
func TestLogger_OutputFormat(t *testing.T) {
	cases := map[string][]string{
		"json": {
			`{"level":"info","time":"`, `"msg":"terse","v":0,"name":"a"}`,
			`{"level":"debug","time":"`, `"msg":"normal","v":2}`,
			`{"level":"error","time":"`, `"msg":"failed","error":"boom"`,
		},
		"text": {"\tinfo\t", "terse\t{\"v\": 0, \"name\": \"a\"}", "\tdebug\t", "normal\t{\"v\": 2}", "\terror\t", "boom"},
	}
	for format, want := range cases {
		t.Run(format, func(t *testing.T) {
			text := captureStderr(t, func() {
				logger, err := parse(t, "--logging-format="+format).Logger()
				require.NoError(t, err)
				logger.Info("terse", "name", "a")
				logger.V(2).Info("normal")
				logger.V(3).Info("too verbose")
				logger.Error(errors.New("boom"), "failed")
			})
			for _, part := range want {
				assert.Contains(t, text, part)
			}
			assert.NotContains(t, text, "Level(")
			assert.NotContains(t, text, "too verbose")
		})
	}
}

// captureStderr returns the output that f writes to standard error.
func captureStderr(t *testing.T, f func()) string {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	require.NoError(t, err)
	before := os.Stderr
	os.Stderr = file
	defer func() { os.Stderr = before }()
	f()
	require.NoError(t, file.Close())
	text, err := os.ReadFile(file.Name())
	require.NoError(t, err)
	return string(text)
}
