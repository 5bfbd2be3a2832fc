// SPDX-License-Identifier: Apache-2.0

package events_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

var env *testenv.Environment

func TestMain(m *testing.M) {
	os.Exit(testenv.Main(m, testenv.Options{}, func(e *testenv.Environment) { env = e }))
}

func captureLogs(ctx context.Context) (context.Context, *[]string) {
	var lines []string
	return logr.NewContext(ctx, funcr.New(func(_, line string) { lines = append(lines, line) }, funcr.Options{})), &lines
}

func TestRecorder_KubectlDescribeShowsEveryEventInOrder(t *testing.T) {
	t.Parallel()
	restricted := env.WithRole(t, &rbacv1.ClusterRole{Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{""}, Resources: []string{"events"}, Verbs: []string{"create"}},
	}})
	owner := testenv.Cluster(env.Namespace(t))
	env.Create(t, owner)
	recorder := events.NewRecorder(restricted.Client, "test")
	ctx, logs := captureLogs(t.Context())
	var want []string
	for i := range 60 {
		want = append(want, fmt.Sprint("Created Machine m-", i%40))
		recorder.Normal(ctx, owner, "MachineCreated", want[i])
	}
	assert.Len(t, *logs, len(want))

	dir := t.TempDir()
	kubeconfig := filepath.Join(dir, "kubeconfig")
	require.NoError(t, os.WriteFile(kubeconfig, env.Kubeconfig(), 0o600))
	output, err := exec.Command(filepath.Join(os.Getenv("KUBEBUILDER_ASSETS"), "kubectl"), "describe", "cluster",
		owner.Name, "--namespace", owner.Namespace, "--kubeconfig", kubeconfig, "--cache-dir", dir).CombinedOutput()
	require.NoError(t, err, "%s", output)
	assert.Equal(t, want, regexp.MustCompile(`Created Machine m-\d+`).FindAllString(string(output), -1))
}

func TestRecorder_TruncatesNameAndMessage(t *testing.T) {
	t.Parallel()
	owner := testenv.Secret(env.Namespace(t), strings.Repeat("a.", 126)+"a", nil)
	events.NewRecorder(env.Client, "test").Warning(t.Context(), owner, "Long", strings.Repeat("x\n", 5000))
	recorded := testenv.Events(t, env.Client, owner)
	require.Len(t, recorded, 1)
	assert.Len(t, recorded[0], len("Long: ")+1024)
	assert.NotContains(t, recorded[0], "\n")
}

func TestRecorder_RecordsDuringShutdown(t *testing.T) {
	t.Parallel()
	owner := testenv.Cluster(env.Namespace(t))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	events.NewRecorder(env.Client, "test").Normal(ctx, owner, "Test", "message")
	assert.Equal(t, []string{"Test: message"}, testenv.Events(t, env.Client, owner))
}

func TestRecorder_LogsErrorsUnlessNamespaceIsTerminating(t *testing.T) {
	t.Parallel()
	terminating := env.Namespace(t)
	require.NoError(t, env.Client.Delete(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: terminating}}))
	for namespace, wantLines := range map[string]int{terminating: 1, "missing": 2} {
		ctx, logs := captureLogs(t.Context())
		events.NewRecorder(env.Client, "test").Normal(ctx, testenv.Cluster(namespace), "Test", "message")
		assert.Len(t, *logs, wantLines, namespace)
	}
}

func TestRecorder_NilOnlyLogs(t *testing.T) {
	t.Parallel()
	ctx, logs := captureLogs(t.Context())
	var recorder *events.Recorder
	recorder.Warning(ctx, testenv.Cluster("default"), "Removed", "Removed m", "member", "m")
	assert.Equal(t, []string{
		`"level"=0 "msg"="Event occurred" "type"="Warning" "reason"="Removed" "message"="Removed m" "member"="m"`,
	}, *logs)
}

func TestObserver_RecordsChanges(t *testing.T) {
	t.Parallel()
	owner := testenv.Cluster(env.Namespace(t))
	recorder, applier := events.NewRecorder(env.Client, "test"), apply.New(env.Client, "test")
	secret := testenv.Secret(owner.Namespace, "s", nil)
	require.NoError(t, applier.WithObserver(recorder.Observer(owner, "")).Create(t.Context(), nil, secret))
	require.NoError(t, applier.WithObserver(recorder.Observer(owner, "unused")).Delete(t.Context(), secret))
	assert.Equal(t, []string{"SecretCreated: Created Secret s", "SecretDeleted: Deleted Secret s: unused"},
		testenv.Events(t, env.Client, owner))
}
