// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/docker"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/podusage"
)

// sharedRepository is the image repository in docs/hosted/density.md.
const sharedRepository = "registry.example.com/k0s"

// TestSharedComponents follows docs/hosted/density.md and checks that no pod has its own copy of the k0s components. With
// LONG=1, it also prints the memory usage of an idle control plane.
func TestSharedComponents(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 4*time.Minute)
	_, err := lab.InstallPackages(t.Context(), []string{docker.Package})
	require.NoError(t, err)
	require.NoError(t, docker.Start(t.Context(), lab.Paths))

	t.Run("two control planes", testSwitchToSharedImage)
	t.Run("previous minor version", func(t *testing.T) {
		previous, _ := lab.MinorUpgrade(t)
		image := buildSharedImage(t, previous.Version)
		cluster := lab.Create(t, "dense3", fastStart(), withoutWorkers(), framework.WithRelease(previous),
			framework.Patch(controlPlane, fmt.Sprintf(`{spec: {image: %q}}`, image)))
		waitForComponents(t, cluster, sharedRepository).assertNoCopy(t)
	})
}

func testSwitchToSharedImage(t *testing.T) {
	buildSharedImage(t, lab.K0s().Version)
	version := framework.Patch(controlPlane, fmt.Sprintf(`{spec: {version: %q}}`, lab.K0s().Version))
	one := lab.Create(t, "dense1", fastStart(), withoutWorkers(), version)
	two := lab.Create(t, "dense2", fastStart(), withoutWorkers(), version)
	first, second := waitForComponents(t, one, k0s.ImageName), waitForComponents(t, two, k0s.ImageName)
	for name, file := range first.files {
		assert.NotEqual(t, file.Inode, second.files[name].Inode, "with the official image, each pod unpacks %s", name)
	}
	logIdleUsage(t, two, second)

	for _, cluster := range []framework.Cluster{one, two} {
		runWithDocker(t, strings.Replace(densityGuide(t, "Using the image"), " example ", " "+cluster.Name+" ", 1))
	}
	first, second = waitForComponents(t, one, sharedRepository), waitForComponents(t, two, sharedRepository)
	for name, file := range first.files {
		assert.Equal(t, file.Inode, second.files[name].Inode, "both pods must execute the same %s", name)
	}
	first.assertNoCopy(t)
	second.assertNoCopy(t)
	assertBaselineAdmits(t, second.pod)
	logIdleUsage(t, two, second)
}

func densityGuide(t *testing.T, heading string) string {
	t.Helper()
	return page.Commands(t, filepath.Join("..", "..", "testdata", "repository", "docs", "hosted", "density.md"), heading)
}

// runWithDocker runs a script in the repository, with docker, ctr and kubectl configured for the lab.
func runWithDocker(t *testing.T, script string) {
	t.Helper()
	shell := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", script)
	shell.Dir = lab.Paths.Repo
	shell.Env = append(os.Environ(),
		"PATH="+lab.Paths.ClientPath()+":/usr/bin:"+os.Getenv("PATH"), "KUBECONFIG="+lab.Paths.Kubeconfig(),
		"DOCKER_HOST=unix://"+docker.Socket(lab.Paths), "DOCKER_CONFIG="+t.TempDir(),
		"CONTAINERD_ADDRESS="+lab.Paths.ContainerdSocket(), "CONTAINERD_NAMESPACE=k8s.io")
	output, err := shell.CombinedOutput()
	t.Logf("%s", output)
	require.NoError(t, err)
}

// buildSharedImage runs the guide's build command and returns the image name. The lab has no registry, so images are
// copied between the node and Docker.
func buildSharedImage(t *testing.T, version string) string {
	t.Helper()
	tag := k0s.ImageTag(version)
	provider := lab.Kubectl(t, "get", "deployments", "--namespace", framework.ControlPlaneManager,
		"--output=jsonpath={.items[0].spec.template.spec.containers[0].image}")
	runWithDocker(t, fmt.Sprintf("ctr images export - %s:%s %s | docker load --quiet", k0s.ImageName, tag, provider))
	runWithDocker(t, k0s.ReplaceVersions(densityGuide(t, "Building the image"), version))
	image := sharedRepository + ":" + tag
	runWithDocker(t, "docker save "+image+" | ctr images import -")
	return image
}

// runningComponents describes the components in a k0s pod.
type runningComponents struct {
	pod corev1.Pod
	// files contains the memory mapping of each component's executable, by process name.
	files map[string]*procfs.ProcMap
	// dataDir is the host path of the k0s data directory.
	dataDir string
}

// waitForComponents waits until the control plane is available and its only pod runs all components from a repository.
func waitForComponents(t *testing.T, cluster framework.Cluster, repository string) (running runningComponents) {
	t.Helper()
	framework.Eventually(t, 10*time.Minute, func() error {
		pods := &corev1.PodList{}
		err := lab.Client.List(t.Context(), pods,
			client.MatchingLabels{"cluster.x-k8s.io/cluster-name": cluster.Name, "k0smotron.io/role": "controlplane"})
		if err != nil {
			return err
		}
		if len(pods.Items) != 1 || !strings.HasPrefix(pods.Items[0].Spec.Containers[0].Image, repository+":") {
			return fmt.Errorf("the rollout of %s has not finished", repository)
		}
		if running, err = inspectComponents(pods.Items[0]); err != nil {
			return err
		}
		return cluster.CheckCondition(t, available(cluster))
	})
	return running
}

func inspectComponents(pod corev1.Pod) (runningComponents, error) {
	running := runningComponents{pod: pod, files: map[string]*procfs.ProcMap{}}
	processes, err := podusage.Processes(pod)
	if err != nil {
		return running, err
	}
	pids := map[string]int{}
	for _, process := range processes {
		pids[process.Name] = process.PID
	}
	running.dataDir = fmt.Sprintf("/proc/%d/root/var/lib/k0s", pids["k0s"])
	for _, name := range []string{"kube-apiserver", "kube-controller", "kube-scheduler", "konnectivity-se"} {
		process, err := procfs.NewProc(pids[name])
		if err != nil {
			return running, fmt.Errorf("%s is not running: %w", name, err)
		}
		mappings, _ := process.ProcMaps()
		if len(mappings) == 0 {
			return running, fmt.Errorf("%s has exited", name)
		}
		running.files[name] = mappings[0]
	}
	return running, nil
}

func (r runningComponents) diskMiB(t *testing.T) int {
	t.Helper()
	output, err := command.Output(t.Context(), "du", "-sm", r.dataDir)
	require.NoError(t, err)
	size, err := strconv.Atoi(strings.Fields(output)[0])
	require.NoError(t, err)
	return size
}

func (r runningComponents) assertNoCopy(t *testing.T) {
	t.Helper()
	for name, file := range r.files {
		assert.Equal(t, "/usr/local/lib/k0s", filepath.Dir(file.Pathname), "%s must run from the image", name)
	}
	assert.Less(t, r.diskMiB(t), 10, "MiB in the data directory")
}

// assertBaselineAdmits checks that a namespace that enforces the baseline Pod Security Standard would admit the pod.
func assertBaselineAdmits(t *testing.T, pod corev1.Pod) {
	t.Helper()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
		GenerateName: "baseline-", Labels: map[string]string{"pod-security.kubernetes.io/enforce": "baseline"},
	}}
	require.NoError(t, lab.Client.Create(t.Context(), namespace))
	defer func() { assert.NoError(t, lab.Client.Delete(t.Context(), namespace)) }()
	pod.ObjectMeta = metav1.ObjectMeta{Namespace: namespace.Name, Name: pod.Name}
	framework.Eventually(t, time.Minute, func() error { // The default ServiceAccount is created asynchronously.
		return lab.Client.Create(t.Context(), &pod, client.DryRunAll)
	})
}

// logIdleUsage prints the usage of the k0s and etcd pods of a control plane, in long runs.
func logIdleUsage(t *testing.T, cluster framework.Cluster, running runningComponents) {
	t.Helper()
	if !framework.LongRun() {
		return
	}
	time.Sleep(150 * time.Second) // Go forces a garbage collection every two minutes.
	pods := &corev1.PodList{}
	require.NoError(t,
		lab.Client.List(t.Context(), pods, client.MatchingLabels{"cluster.x-k8s.io/cluster-name": cluster.Name}))
	processes, err := podusage.Processes(pods.Items...)
	require.NoError(t, err)
	usage := podusage.Total(processes)
	t.Logf("%s: %.0f MiB of private memory, of which %.0f MiB is anonymous; %d MiB in the data directory",
		running.pod.Spec.Containers[0].Image, usage.Private, usage.Anonymous, running.diskMiB(t))
}
