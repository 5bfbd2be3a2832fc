// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/e2e/demo/progress"
	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

const (
	// reportTimeout is the maximum time until a condition reports a fault.
	reportTimeout = 30 * time.Second
	// recoveryTimeout is the maximum time until the cluster is healthy again.
	recoveryTimeout = 4 * time.Minute
	// maxBriefOutage is the longest acceptable write outage for changes that should not disrupt the API.
	maxBriefOutage = 5 * time.Second
)

// TestSurvivesFaults deletes or breaks each part of a hosted control plane while a client writes and a Deployment runs. No
// acknowledged write may be lost, and the workload must keep running. If user action is needed, a condition must report the
// fault, and following its advice must fix it.
func TestSurvivesFaults(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	f := newFaultFixture(t, "faults")
	for _, fault := range f.faults(t) { // These affect the whole lab and cannot run in parallel.
		f.runFault(t, fault)
	}
	lab.Parallel(t, 7*time.Minute)
	for _, group := range slices.Sorted(maps.Keys(f.childGroups(t))) {
		if group != etcdClaimGroup { // Covered by claimDeleted.
			f.runFault(t, fault{name: group + " deleted", inject: func(t *testing.T) { f.delete(t, group) }})
		}
	}
	f.writer.Stop(t)
	t.Run("etcd data lost", f.testDataLoss)
}

// TestWrongValues sets each spec field to a wrong value and reverts it, with the same checks as TestSurvivesFaults.
func TestWrongValues(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 6*time.Minute)
	// The test measures how quickly pods fail, so give them a larger CPU share than the pods of other scenarios.
	f := newFaultFixture(t, "wrong", framework.Patch(controlPlane, `{spec: {resources: {requests: {cpu: 300m}}}}`))
	for _, wrong := range wrongValues {
		f.setWrongValue(t, wrong)
	}
	f.writer.Stop(t)
}

// fault is a disruption to inject into a cluster.
type fault struct {
	name   string
	inject func(t *testing.T)
	// want is a substring of the expected condition message. It is empty if no user action is needed.
	want string
	// fixName describes the required user action, and fix performs it.
	fixName string
	fix     func(t *testing.T)
	// maxOutage limits the write outage. 0 means no limit other than recoveryTimeout.
	maxOutage time.Duration
}

// faultFixture is a cluster with a workload and a continuous writer.
type faultFixture struct {
	framework.Cluster

	writer *framework.Writer
	// kubeconfig is the path of a copy made before any fault. It must remain valid.
	kubeconfig string
	// machine runs the workload. process is the workload's PID and start time.
	machine, process string
	// system contains the UIDs of the k0s system workloads.
	system map[string]types.UID
	// kinds are the kinds of the control plane's child objects.
	kinds map[string]schema.GroupVersionKind
	// baseline contains the conditions of the healthy control plane.
	baseline map[string]progress.Status
	// seen lists the conditions that have differed from baseline since the current fault was injected.
	seen []string
	rows []string
}

// newFaultFixture creates the cluster and starts the workload and the writer. It logs a result table when the test ends.
func newFaultFixture(t *testing.T, name string, changes ...framework.Change) *faultFixture {
	t.Helper()
	cluster := lab.Create(t, name, append(changes, fastStart())...)
	cluster.WaitForAvailable(t, 6*time.Minute)
	f := &faultFixture{Cluster: cluster, kubeconfig: kubeconfig(t, cluster.Name), machine: cluster.Machine(t)}
	workload(t, cluster.Name, "apply", "--filename=testdata/workload.yaml")
	workload(t, cluster.Name, "rollout", "status", "deployment/hello", "--timeout=2m", "--request-timeout=0")
	f.kinds = childKinds(cluster.WaitForNoWrites(t, 5*time.Second, 3*time.Minute))
	f.baseline = conditions(f.Get(t, controlPlane, f.Name))
	f.process = f.workloadProcess(t)
	require.NotEmpty(t, f.process)
	f.system = cluster.SystemWorkloads(t)
	f.writer = cluster.StartWriter(t)
	framework.Eventually(t, 2*time.Minute, func() error { return f.checkRecovered(t, nil) })
	t.Cleanup(func() { t.Log("fault results:\n" + f.table()) })
	return f
}

// runFault injects a fault, applies its fix, waits for recovery and records the result.
func (f *faultFixture) runFault(t *testing.T, tc fault) {
	t.Helper()
	passed := t.Run(tc.name, func(t *testing.T) {
		before := f.childGroups(t)
		f.seen = nil
		tc.inject(t)
		if tc.want != "" {
			timeout := reportTimeout
			if strings.Contains(tc.want, "stopped running") {
				timeout += time.Minute // The component's lease must expire first.
			}
			took := framework.Eventually(t, timeout, func() error { return f.checkReported(t, tc.want) })
			t.Logf("after %.0f s a condition reported: %s", took.Seconds(), f.findSeen(tc.want))
		} else if tc.fix != nil {
			framework.Eventually(t, recoveryTimeout, func() error { return f.checkRecovered(t, before) })
		}
		if tc.fix != nil {
			tc.fix(t)
		}
		took := framework.Eventually(t, recoveryTimeout, func() error { return f.checkRecovered(t, before) })
		assert.Equal(t, f.process, f.workloadProcess(t), "the workload must not restart")
		assert.Equal(t, f.system, f.SystemWorkloads(t), "system workloads must not be recreated")
		f.recordResult(t, tc, took)
	})
	if !passed { // Recover first, so that the remaining subtests are meaningful.
		framework.Eventually(t, recoveryTimeout, func() error { return f.checkRecovered(t, nil) })
	}
}

func (f *faultFixture) recordResult(t *testing.T, tc fault, took time.Duration) {
	t.Helper()
	gap := f.writer.LongestOutage(t, recoveryTimeout)
	if tc.maxOutage > 0 {
		assert.LessOrEqual(t, gap, tc.maxOutage, "longest write outage")
	}
	f.row(tc.name, f.findSeen(tc.want), cmp.Or(tc.fixName, "nothing"),
		fmt.Sprintf("%.0f s", took.Seconds()), fmt.Sprintf("%.1f s", gap.Seconds()))
	t.Log(f.rows[len(f.rows)-1])
}

func (f *faultFixture) row(cells ...string) {
	f.rows = append(f.rows, "| "+strings.ReplaceAll(strings.Join(cells, " ¦ "), "|", `\|`)+" |")
}

// findSeen returns the first recorded condition that contains text, or "nothing".
func (f *faultFixture) findSeen(text string) string {
	for _, condition := range f.seen {
		if strings.Contains(condition, text) {
			return condition
		}
	}
	return "nothing"
}

func (f *faultFixture) table() string {
	return strings.ReplaceAll(strings.Join(append([]string{
		"| fault | message | user action | recovery time | write outage |",
		"|---|---|---|---|---|",
	}, f.rows...), "\n"), " ¦ ", " | ")
}

// childKinds returns the kinds of the control plane's child objects by resource name. It excludes Cluster API objects,
// whose deletion is a deliberate action, and ControllerRevisions.
func childKinds(objects framework.Objects) map[string]schema.GroupVersionKind {
	kinds := map[string]schema.GroupVersionKind{}
	for key, object := range objects {
		kind, _, _ := strings.Cut(key, "/")
		if !strings.HasSuffix(kind, ".cluster.x-k8s.io") && kind != "controllerrevisions.apps" {
			kinds[strings.TrimSuffix(kind, ".")] = object.GroupVersionKind()
		}
	}
	return kinds
}

// childGroups groups child objects by kind and role, because some get a new name when they are recreated.
type childGroups map[string][]metav1.PartialObjectMetadata

// childGroups returns the current child objects, excluding bootstrap data.
func (f *faultFixture) childGroups(t *testing.T) childGroups {
	t.Helper()
	found := childGroups{}
	for name, kind := range f.kinds {
		for _, object := range f.Metadata(t, kind) {
			owner := metav1.GetControllerOf(&object)
			if owner != nil && owner.Kind == "K0sWorkerConfig" || object.DeletionTimestamp != nil {
				continue
			}
			group := name + " " + cmp.Or(object.Labels["k0smotron.io/role"], object.Name)
			found[group] = append(found[group], object)
		}
	}
	return found
}

// delete deletes all objects in a group and waits until they are gone.
func (f *faultFixture) delete(t *testing.T, group string) {
	t.Helper()
	kind, _, _ := strings.Cut(group, " ")
	for _, object := range f.childGroups(t)[group] {
		lab.Kubectl(t, "delete", kind, object.GetName(), "--wait=false", "--ignore-not-found")
		framework.Eventually(t, time.Minute, func() error {
			if slices.ContainsFunc(f.childGroups(t)[group], func(now metav1.PartialObjectMetadata) bool {
				return now.GetUID() == object.GetUID()
			}) {
				return errors.New(object.GetName() + " is still there")
			}
			return nil
		})
	}
}

// checkReported returns an error unless a condition has contained text.
func (f *faultFixture) checkReported(t *testing.T, text string) error {
	t.Helper()
	now := f.checkConditions(t)
	if f.findSeen(text) == "nothing" {
		return errors.Join(fmt.Errorf("no condition contains %q; seen: %q", text, f.seen), now)
	}
	return nil
}

// checkConditions records conditions that differ from baseline. It returns an error if a status differs or is stale.
func (f *faultFixture) checkConditions(t *testing.T) error {
	t.Helper()
	object := f.Get(t, controlPlane, f.Name)
	var first error
	for kind, now := range conditions(object) {
		condition := kind + "=" + now.Status + ": " + now.Message
		if now.Status != f.baseline[kind].Status && first == nil {
			first = errors.New(condition)
		}
		// Available only summarizes the other conditions.
		if now != f.baseline[kind] && now.Message != "" && kind != "Available" && !slices.Contains(f.seen, condition) {
			f.seen = append(f.seen, condition)
		}
	}
	observed, _, _ := unstructured.NestedInt64(object.Object, "status", "observedGeneration")
	if first == nil && observed != object.GetGeneration() {
		first = errors.New("the current generation has not been observed yet")
	}
	return first
}

// checkRecovered returns an error unless the conditions are healthy, all groups in before exist and pod logs are readable.
func (f *faultFixture) checkRecovered(t *testing.T, before childGroups) error {
	t.Helper()
	if err := f.checkConditions(t); err != nil {
		return err
	}
	if err := f.CheckCondition(
		t,
		framework.Condition{Kind: "Cluster", Name: f.Name, Type: "Available", Status: "True"},
	); err != nil {
		return err
	}
	now := f.childGroups(t)
	for group := range before {
		if len(now[group]) == 0 {
			return errors.New("not recreated yet: " + group)
		}
	}
	// The log comes through konnectivity.
	log, err := command.Output(t.Context(), lab.Paths.Kubernetes("kubectl"), "--kubeconfig", f.kubeconfig,
		"--request-timeout=5s", "logs", "deployment/hello")
	if err == nil && !strings.Contains(log, "hello from") {
		err = errors.New("unexpected workload log: " + log)
	}
	return err
}

// workloadProcess returns the PID and start time of each workload process.
func (f *faultFixture) workloadProcess(t *testing.T) string {
	t.Helper()
	processes, err := lab.Exec(t, f.machine, "sh", "-c",
		`for p in /proc/[0-9]*; do [ "$(cat $p/comm 2>/dev/null)" != hello ] || cut -d' ' -f1,22 $p/stat; done`)
	require.NoError(t, err)
	return processes
}

func conditions(object *unstructured.Unstructured) map[string]progress.Status {
	found := map[string]progress.Status{}
	entries, _, _ := unstructured.NestedSlice(object.Object, "status", "conditions")
	for _, entry := range entries {
		kind, _ := entry.(map[string]any)["type"].(string)
		found[kind], _ = progress.Condition(object, kind)
	}
	return found
}
