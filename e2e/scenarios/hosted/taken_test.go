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
	// noticed is how soon a condition says what is wrong.
	noticed = 30 * time.Second
	// recovery is how soon everything is as before.
	recovery = 4 * time.Minute
	// blink is how long the API may be away when somebody only gets a field wrong.
	blink = 5 * time.Second
)

// TestTaken takes away everything that a hosted control plane is made of, while a client writes and a Deployment runs. Nothing
// that was acknowledged is lost, the workload does not notice, a condition says what is wrong if somebody has to do something,
// and that mends it.
func TestTaken(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	o := newOrdeal(t, "taken")
	for _, happening := range o.happenings(t) { // The node, the managers and the image are not this cluster's alone.
		o.survives(t, happening)
	}
	lab.Parallel(t, 7*time.Minute)
	for _, part := range slices.Sorted(maps.Keys(o.parts(t))) {
		if part != claims { // It has a happening of its own.
			o.survives(t, happening{what: part + " deleted", does: func(t *testing.T) { o.delete(t, part) }})
		}
	}
	o.writer.Stop(t)
	t.Run("everything lost", o.losesData)
}

// TestWrongValues changes every field of spec to something wrong and back, with the same demands.
func TestWrongValues(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 6*time.Minute)
	// Its pods come first when they share the processors with those of other scenarios: how soon they fail is measured.
	o := newOrdeal(t, "wrong", framework.Patch(controlPlane, `{spec: {resources: {requests: {cpu: 300m}}}}`))
	for _, wrong := range wrongValues {
		o.getsWrong(t, wrong)
	}
	o.writer.Stop(t)
}

// happening is something that is done to a cluster.
type happening struct {
	what string
	does func(t *testing.T)
	// says is part of what a condition says. Nothing: nobody has to do anything.
	says string
	// mend is what a person does then, and mends does it.
	mend  string
	mends func(t *testing.T)
	// most is how long the API may be away; 0 is as long as the recovery takes.
	most time.Duration
}

// ordeal is a cluster to which things happen.
type ordeal struct {
	framework.Cluster

	writer *framework.Writer
	// kubeconfig is a copy that a user has.
	kubeconfig string
	// machine runs the workload, process is how it is known there.
	machine, process string
	// system is what k0s runs in the cluster.
	system map[string]types.UID
	// kinds are those of its parts.
	kinds map[string]schema.GroupVersionKind
	// well are all conditions when everything is well.
	well map[string]progress.Status
	// seen are the conditions that said something else since the last happening began.
	seen []string
	rows []string
}

// newOrdeal makes a cluster, runs a Deployment in it and begins to write to it. The log ends with a table of what happened.
func newOrdeal(t *testing.T, name string, changes ...framework.Change) *ordeal {
	t.Helper()
	cluster := lab.Create(t, name, append(changes, quick())...)
	cluster.WaitForAvailable(t, 6*time.Minute)
	o := &ordeal{Cluster: cluster, kubeconfig: kubeconfig(t, cluster.Name), machine: cluster.Machine(t)}
	workload(t, cluster.Name, "apply", "--filename=testdata/workload.yaml")
	workload(t, cluster.Name, "rollout", "status", "deployment/hello", "--timeout=2m", "--request-timeout=0")
	o.kinds = kindsOfParts(cluster.WaitForNoWrites(t, 5*time.Second, 3*time.Minute))
	o.well = conditions(o.Get(t, controlPlane, o.Name))
	o.process = o.hello(t)
	require.NotEmpty(t, o.process)
	o.system = cluster.SystemWorkloads(t)
	o.writer = cluster.StartWriter(t)
	framework.Eventually(t, 2*time.Minute, func() error { return o.asBefore(t, nil) })
	t.Cleanup(func() { t.Log("what happened to the cluster:\n" + o.table()) })
	return o
}

// survives lets something happen, does what a condition says, waits until everything is as before, and takes down a row.
func (o *ordeal) survives(t *testing.T, h happening) {
	t.Helper()
	passed := t.Run(h.what, func(t *testing.T) {
		before := o.parts(t)
		o.seen = nil
		h.does(t)
		if h.says != "" {
			took := framework.Eventually(t, noticed, func() error { return o.told(t, h.says) })
			t.Logf("after %.0f s a condition says: %s", took.Seconds(), o.saw(h.says))
		} else if h.mends != nil {
			framework.Eventually(t, recovery, func() error { return o.asBefore(t, before) })
		}
		if h.mends != nil {
			h.mends(t)
		}
		took := framework.Eventually(t, recovery, func() error { return o.asBefore(t, before) })
		assert.Equal(t, o.process, o.hello(t), "the process of the workload, and when it started")
		assert.Equal(t, o.system, o.SystemWorkloads(t), "what k0s runs in the cluster")
		o.takeDown(t, h, took)
	})
	if !passed { // Others tell more when the cluster works.
		framework.Eventually(t, recovery, func() error { return o.asBefore(t, nil) })
	}
}

func (o *ordeal) takeDown(t *testing.T, h happening, took time.Duration) {
	t.Helper()
	gap := o.writer.LongestOutage(t, recovery)
	if h.most > 0 {
		assert.LessOrEqual(t, gap, h.most, "nothing could be written")
	}
	o.row(h.what, o.saw(h.says), cmp.Or(h.mend, "nothing"),
		fmt.Sprintf("%.0f s", took.Seconds()), fmt.Sprintf("%.1f s", gap.Seconds()))
	t.Log(o.rows[len(o.rows)-1])
}

func (o *ordeal) row(cells ...string) {
	o.rows = append(o.rows, "| "+strings.ReplaceAll(strings.Join(cells, " ¦ "), "|", `\|`)+" |")
}

// saw is the first thing that a condition said and that has a text in it.
func (o *ordeal) saw(text string) string {
	for _, said := range o.seen {
		if strings.Contains(said, text) {
			return said
		}
	}
	return "nothing"
}

func (o *ordeal) table() string {
	return strings.ReplaceAll(strings.Join(append([]string{
		"| what happened | what the user saw | what it took | all as before after | no write for |",
		"|---|---|---|---|---|",
	}, o.rows...), "\n"), " ¦ ", " | ")
}

// kindsOfParts are those of the objects that the control plane is made of, by the names that kubectl knows. Objects of Cluster API
// are none of them: who deletes a Machine wants it to go. Nor are the records of Kubernetes' own controllers.
func kindsOfParts(objects framework.Objects) map[string]schema.GroupVersionKind {
	kinds := map[string]schema.GroupVersionKind{}
	for key, object := range objects {
		kind, _, _ := strings.Cut(key, "/")
		if !strings.HasSuffix(kind, ".cluster.x-k8s.io") && kind != "controllerrevisions.apps" {
			kinds[strings.TrimSuffix(kind, ".")] = object.GroupVersionKind()
		}
	}
	return kinds
}

// parts are the objects of the control plane by kind and role: some change their names.
type parts map[string][]metav1.PartialObjectMetadata

// parts are those that there are now. What a machine has booted with is none of them.
func (o *ordeal) parts(t *testing.T) parts {
	t.Helper()
	found := parts{}
	for name, kind := range o.kinds {
		for _, object := range o.Metadata(t, kind) {
			owner := metav1.GetControllerOf(&object)
			if owner != nil && owner.Kind == "K0sWorkerConfig" || object.DeletionTimestamp != nil {
				continue
			}
			part := name + " " + cmp.Or(object.Labels["k0smotron.io/role"], object.Name)
			found[part] = append(found[part], object)
		}
	}
	return found
}

// delete deletes all objects of a part, and waits until they are gone.
func (o *ordeal) delete(t *testing.T, part string) {
	t.Helper()
	kind, _, _ := strings.Cut(part, " ")
	for _, object := range o.parts(t)[part] {
		lab.Kubectl(t, "delete", kind, object.GetName(), "--wait=false", "--ignore-not-found")
		framework.Eventually(t, time.Minute, func() error {
			if slices.ContainsFunc(o.parts(t)[part], func(now metav1.PartialObjectMetadata) bool {
				return now.GetUID() == object.GetUID()
			}) {
				return errors.New(object.GetName() + " is still there")
			}
			return nil
		})
	}
}

// told says that no condition has said something.
func (o *ordeal) told(t *testing.T, text string) error {
	t.Helper()
	now := o.look(t)
	if o.saw(text) == "nothing" {
		return errors.Join(fmt.Errorf("no condition says %q, but %q", text, o.seen), now)
	}
	return nil
}

// look takes down what conditions say when not everything is well, and returns the first that is not as it should be.
func (o *ordeal) look(t *testing.T) error {
	t.Helper()
	object := o.Get(t, controlPlane, o.Name)
	var first error
	for kind, now := range conditions(object) {
		said := kind + "=" + now.Status + ": " + now.Message
		if now.Status != o.well[kind].Status && first == nil {
			first = errors.New(said)
		}
		// Available only repeats the others.
		if now != o.well[kind] && now.Message != "" && kind != "Available" && !slices.Contains(o.seen, said) {
			o.seen = append(o.seen, said)
		}
	}
	observed, _, _ := unstructured.NestedInt64(object.Object, "status", "observedGeneration")
	if first == nil && observed != object.GetGeneration() {
		first = errors.New("nobody has looked at the spec yet")
	}
	return first
}

// asBefore says what is not as it was before something happened: conditions, objects, and what a user can do.
func (o *ordeal) asBefore(t *testing.T, before parts) error {
	t.Helper()
	if err := o.look(t); err != nil {
		return err
	}
	if err := o.CheckCondition(t, framework.Condition{Kind: "Cluster", Name: o.Name, Type: "Available", Status: "True"}); err != nil {
		return err
	}
	now := o.parts(t)
	for part := range before {
		if len(now[part]) == 0 {
			return errors.New("there is no longer anything of " + part)
		}
	}
	// The log comes through konnectivity.
	log, err := command.Output(t.Context(), lab.Paths.Kubernetes("kubectl"), "--kubeconfig", o.kubeconfig,
		"--request-timeout=5s", "logs", "deployment/hello")
	if err == nil && !strings.Contains(log, "hello from") {
		err = errors.New("the log of the workload is " + log)
	}
	return err
}

// hello names the processes of the workload by number and start.
func (o *ordeal) hello(t *testing.T) string {
	t.Helper()
	processes, err := lab.Exec(t, o.machine, "sh", "-c",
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
