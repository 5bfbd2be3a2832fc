// SPDX-License-Identifier: Apache-2.0

// Package framework provides helpers for end-to-end scenarios: it creates clusters in the lab, injects faults and waits
// for conditions.
package framework

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/download"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/lifecycle"
	"github.com/k0smotron/k0smotron/e2e/lab/machine/agent"
	"github.com/k0smotron/k0smotron/e2e/lab/machines"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
)

// Namespace is the namespace of the clusters that scenarios create.
const Namespace = "default"

// ScenarioLabel marks every Cluster that a scenario creates, so that a later run can clean up after an interrupted one.
const ScenarioLabel = "lab.k0smotron.io/scenario"

// Lab is a running lab.
type Lab struct {
	*lifecycle.Lab

	// Config and Client have administrator access to the management cluster.
	Config *rest.Config
	Client client.Client
	// Agent injects machine faults.
	Agent *agent.Client

	providers      []string
	scheduler      scheduler
	extensionUsers extensionUsers
}

// Run starts the lab if necessary, cleans up after interrupted runs, sets *lab, runs the tests and returns their exit
// code. providers lists the provider directories under test; a change in any of them invalidates cached test results.
func Run(m *testing.M, lab **Lab, providers ...string) int {
	log.SetLogger(logr.Discard())
	ctx := context.Background()
	started, err := start(ctx)
	if err == nil && !attachOnly() {
		err = started.reset(ctx)
	}
	if err == nil {
		started.scheduler.free, err = takeOverParallel()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "scenarios:", err)
		return 1
	}
	started.providers = providers
	*lab = started
	return m.Run()
}

// TrackInputs adds the hashes of the lab, the k0s binary and the given providers (see .github/tools/inputs) to Go's test
// cache key. It must be called from a test, because Go does not record environment reads before the first test starts.
func TrackInputs(t *testing.T, providers ...string) {
	t.Helper()
	for _, module := range append([]string{"shared", "e2e", "k0s"}, providers...) {
		os.Getenv("INPUTS_" + strings.ReplaceAll(module, "-", "_"))
	}
}

func start(ctx context.Context) (*Lab, error) {
	lab, err := lifecycle.New(os.Stdout)
	if err != nil {
		return nil, err
	}
	prepare := lab.Up
	if attachOnly() {
		prepare = lab.Attach
	}
	if err := prepare(ctx); err != nil {
		return nil, err
	}
	return attach(lab)
}

// attachOnly reports whether ATTACH is set. The scenarios then use the running lab without updating or cleaning it, so
// that several test processes can share it.
func attachOnly() bool { return os.Getenv("ATTACH") != "" }

// attach connects to a running lab.
func attach(lab *lifecycle.Lab) (*Lab, error) {
	config, err := clientcmd.BuildConfigFromFlags("", lab.Paths.Kubeconfig())
	if err != nil {
		return nil, fmt.Errorf("reading the kubeconfig of the management cluster: %w", err)
	}
	// Lab.Objects sends one request per kind, which exceeds the default rate limit.
	config.QPS, config.Burst = 200, 400
	c, err := client.New(config, client.Options{})
	if err != nil {
		return nil, fmt.Errorf("connecting to the management cluster: %w", err)
	}
	return &Lab{Lab: lab, Config: config, Client: c, Agent: agent.NewClient(machines.Socket(lab.Paths))}, nil
}

// reset reverts the changes that interrupted scenarios left in the lab. It also deletes their clusters unless KEEP is set.
func (l *Lab) reset(ctx context.Context) error {
	if err := l.Agent.SetFaults(ctx, download.Faults{}); err != nil {
		return err
	}
	if _, err := mgmt.Kubectl(ctx, l.Paths, "uncordon", layout.NodeName); err != nil {
		return err
	}
	installed, err := l.installedManagers(ctx)
	if err != nil {
		return err
	}
	for _, manager := range installed {
		if err := l.restoreManager(ctx, manager); err != nil {
			return err
		}
	}
	if KeepClusters() {
		return nil
	}
	if err := errors.Join(l.removeInPlaceExtension(ctx), l.DeleteLeftovers(ctx)); err != nil {
		return err
	}
	// No remaining cluster uses these servers.
	return errors.Join(
		l.removeProgram(ctx, etcdProgram), l.removeProgram(ctx, s3Program), l.removeProgram(ctx, secondaryS3Program),
	)
}

// DeleteLeftovers deletes all clusters created by scenarios and waits until they are gone. It unpauses them first, because
// controllers do not finalize a paused Cluster.
func (l *Lab) DeleteLeftovers(ctx context.Context) error {
	left, err := l.kubectl(ctx, "get", "clusters.cluster.x-k8s.io", "--selector", ScenarioLabel, "-o", "name")
	if err != nil {
		return err
	}
	for name := range strings.FieldsSeq(left) {
		if err := l.unpause(ctx, name); err != nil {
			return err
		}
	}
	_, err = mgmt.Kubectl(ctx, l.Paths, "--namespace", Namespace, "delete", "clusters.cluster.x-k8s.io",
		"--selector", ScenarioLabel, "--ignore-not-found", "--timeout=5m")
	return errors.Join(err, l.deleteSecondary(ctx))
}

// unpause sets spec.paused to false. cluster has the form "<resource>/<name>".
func (l *Lab) unpause(ctx context.Context, cluster string) error {
	_, err := l.kubectl(ctx, "patch", cluster, "--type=merge", "--patch", `{"spec":{"paused":false}}`)
	return err
}

// Kubectl runs kubectl in [Namespace] of the management cluster and returns its output. It retries while a webhook is
// unreachable, because other scenarios kill managers. Any other error fails the test.
func (l *Lab) Kubectl(t *testing.T, args ...string) string {
	t.Helper()
	TrackInputs(t, l.providers...)
	output, err := l.kubectlWithRetry(context.WithoutCancel(t.Context()), args...)
	require.NoError(t, err)
	return output
}

// kubectlWithRetry runs kubectl and retries for up to a minute while a webhook is unreachable.
func (l *Lab) kubectlWithRetry(ctx context.Context, args ...string) (string, error) {
	output, err := l.kubectl(ctx, args...)
	for since := time.Now(); err != nil && time.Since(since) < time.Minute; {
		if !strings.Contains(err.Error(), "failed calling webhook") {
			break
		}
		time.Sleep(time.Second)
		output, err = l.kubectl(ctx, args...)
	}
	return output, err
}

func (l *Lab) kubectl(ctx context.Context, args ...string) (string, error) {
	return mgmt.Kubectl(ctx, l.Paths, append([]string{"--namespace", Namespace}, args...)...)
}

// Apply applies manifests in the management cluster.
func (l *Lab) Apply(t *testing.T, manifests string) {
	t.Helper()
	require.NoError(t, l.kubectlWithInput(t.Context(), manifests, "apply"))
}

// kubectlWithInput runs kubectl with manifests on its standard input.
func (l *Lab) kubectlWithInput(ctx context.Context, manifests string, args ...string) error {
	args = append([]string{"--kubeconfig=" + l.Paths.Kubeconfig()}, append(args, "-f", "-")...)
	return command.RunWithStdin(ctx, strings.NewReader(manifests), l.Paths.Kubernetes("kubectl"), args...)
}

// manifests loads a testdata directory, renames the cluster, applies the changes and adds [ScenarioLabel].
func (l *Lab) manifests(t *testing.T, dir, name string, changes ...Change) string {
	t.Helper()
	manifests, err := machines.Manifests(l.Paths, filepath.Join(l.Paths.Repo, "e2e", "testdata", dir))
	require.NoError(t, err)
	manifests = strings.ReplaceAll(manifests, "demo", name)
	for _, change := range append(changes, Patch("Cluster", `{metadata: {labels: {`+ScenarioLabel+`: ""}}}`)) {
		manifests, err = change(manifests)
		require.NoError(t, err)
	}
	return manifests
}
