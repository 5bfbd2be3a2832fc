// SPDX-License-Identifier: Apache-2.0

package inplace_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	hooksv1 "sigs.k8s.io/cluster-api/api/runtime/hooks/v1alpha1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/inplace"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const oldVersion, newVersion = "v1.35.7+k0s", "v1.36.3+k0s"

var key = client.ObjectKey{Namespace: "ns", Name: "a"}

func mirror(digit string) string {
	return `{downloadURL: "http://m/{version}", downloadOptions: {checksums: [{arch: amd64, sha256: ` +
		strings.Repeat(digit, 64) + `}]}}`
}

func inTemplate(spec string) string { return "{spec: {template: {spec: " + spec + "}}}" }

func machineSpec(version, kind string) string {
	return `{clusterName: a, version: ` + version +
		`, bootstrap: {configRef: {apiGroup: bootstrap.cluster.x-k8s.io, kind: ` + kind + `, name: a}}}`
}

// fixture contains a worker that Cluster API has marked for an update. All objects have the same name.
type fixture struct {
	t                  *testing.T
	management, remote client.Client
	clock              *clocktesting.FakeClock
	objects            map[string]*unstructured.Unstructured
	hooks              *http.ServeMux
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	f := &fixture{
		t:       t,
		clock:   testenv.Clock(),
		objects: map[string]*unstructured.Unstructured{},
		hooks:   http.NewServeMux(),
	}
	scheme := testenv.MustScheme(bootstrapv1.AddToScheme) // A fake client modifies its scheme.
	f.management = fake.NewClientBuilder().WithScheme(scheme).Build()
	node := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: "a", Labels: map[string]string{corev1.LabelArchStable: "amd64"}},
	}
	f.remote = fake.NewClientBuilder().WithScheme(scheme).
		WithObjects(node, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}}).
		WithIndex(&corev1.Pod{}, "spec.nodeName", func(client.Object) []string { return []string{"a"} }).Build()
	f.runKubelet(oldVersion, corev1.ConditionTrue)
	f.create("", "Cluster",
		`{spec: {controlPlaneRef: {apiGroup: controlplane.cluster.x-k8s.io, kind: K0smotronControlPlane, name: a}}}`)
	f.create("controlplane.", "K0smotronControlPlane",
		`{spec: {version: v1.36.3, workerUpdateStrategy: InPlace}, status: {version: v1.36.3}}`)
	f.create("bootstrap.", "K0sWorkerConfig", `{spec: `+mirror("a")+`}`)
	f.create("bootstrap.", "K0sWorkerConfigTemplate", inTemplate(mirror("a")))
	f.create("", "MachineDeployment", inTemplate(machineSpec(newVersion, "K0sWorkerConfigTemplate")))
	f.create("", "Machine", `{metadata: {finalizers: [a/b], ownerReferences: [{name: a, controller: true}],
		labels: {cluster.x-k8s.io/cluster-name: a, cluster.x-k8s.io/deployment-name: a},
		annotations: {`+clusterv1.UpdateInProgressAnnotation+`: "", runtime.cluster.x-k8s.io/pending-hooks: UpdateMachine}},
		spec: `+machineSpec(newVersion, "K0sWorkerConfig")+`,
		status: {nodeRef: {name: a}, nodeInfo: {architecture: amd64, kubeletVersion: `+oldVersion+`}}}`)
	inplace.Hooks{Cache: f.management, Live: f.management}.Register(f.hooks.Handle)
	return f
}

func toJSON(t *testing.T, text string) []byte {
	t.Helper()
	encoded, err := yaml.YAMLToJSON([]byte(text))
	require.NoError(t, err)
	return encoded
}

func (f *fixture) create(groupPrefix, kind, content string) {
	object := &unstructured.Unstructured{}
	require.NoError(f.t, yaml.Unmarshal([]byte(content), &object.Object))
	object.SetAPIVersion(groupPrefix + clusterv1.GroupVersion.String())
	object.SetKind(kind)
	object.SetNamespace(key.Namespace)
	object.SetName(key.Name)
	require.NoError(f.t, f.management.Create(f.t.Context(), object))
	f.objects[kind] = object
}

func (f *fixture) patch(kind, content string) {
	patch := client.RawPatch(types.MergePatchType, toJSON(f.t, content))
	if kind == "Node" {
		require.NoError(f.t, f.remote.Patch(f.t.Context(), f.node(), patch))
		return
	}
	require.NoError(f.t, f.management.Patch(f.t.Context(), f.objects[kind], patch))
}

func (f *fixture) node() *corev1.Node {
	node := &corev1.Node{}
	require.NoError(f.t, f.remote.Get(f.t.Context(), client.ObjectKey{Name: "a"}, node))
	return node
}

func (f *fixture) runKubelet(version string, ready corev1.ConditionStatus) {
	node := f.node()
	node.Status.NodeInfo.KubeletVersion = version
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}
	require.NoError(f.t, f.remote.Status().Update(f.t.Context(), node))
}

func (f *fixture) plan() autopilot.Plan {
	plan, err := autopilot.ReadPlan(f.t.Context(), f.remote)
	require.NoError(f.t, err)
	return plan
}

// signal reports a stage of the current Plan as k0s would.
func (f *fixture) signal(stage autopilot.Stage) {
	require.True(f.t, f.plan().Exists)
	data := fmt.Sprintf(`{"planId":%q,"command":{},"status":{"status":%q,"timestamp":%q}}`,
		f.plan().ID, stage, f.clock.Now().Format(time.RFC3339))
	f.patch("Node", fmt.Sprintf(`{metadata: {annotations: {%s: %q}}, spec: {unschedulable: %t}}`,
		autopilot.SignalAnnotation, data, stage == autopilot.Cordoning || stage.Active() && !stage.Abortable()))
}

// reconcile uses a new Reconciler, as after a restart.
func (f *fixture) reconcile() {
	reconciler := &inplace.Reconciler{
		Cache: f.management, Live: f.management, Applier: apply.New(f.management, inplace.Name),
		Recorder: events.NewRecorder(f.management, inplace.Name), Clock: f.clock, DownloadTimeout: 30 * time.Minute,
		Connect: func(context.Context, *clusterv1.Cluster) (client.Client, func(), error) {
			return f.remote, func() {}, nil
		},
	}
	_, err := reconciler.Reconcile(f.t.Context(), ctrl.Request{NamespacedName: key})
	require.NoError(f.t, err)
}

// after advances the clock, reconciles until the state is stable, and returns the result of progress.
func (f *fixture) after(elapsed time.Duration) string {
	f.clock.Step(elapsed)
	for range 6 {
		f.reconcile()
	}
	return f.progress()
}

// progress returns the message of UpdateMachine, or "done".
func (f *fixture) progress() string {
	request, response := &hooksv1.UpdateMachineRequest{}, &hooksv1.UpdateMachineResponse{}
	require.NoError(f.t, f.management.Get(f.t.Context(), key, &request.Desired.Machine))
	f.call("updatemachine/update", request, response)
	require.Equal(f.t, hooksv1.ResponseStatusSuccess, response.Status)
	if response.RetryAfterSeconds == 0 {
		return "done"
	}
	return response.Message
}

func (f *fixture) call(path string, request, response any) {
	body, err := json.Marshal(request)
	require.NoError(f.t, err)
	recorder := httptest.NewRecorder()
	f.hooks.ServeHTTP(recorder, httptest.NewRequestWithContext(f.t.Context(), http.MethodPost,
		"/hooks.runtime.cluster.x-k8s.io/v1alpha1/"+path, bytes.NewReader(body)))
	require.NoError(f.t, json.Unmarshal(recorder.Body.Bytes(), response))
}

// reach returns a fixture whose update has reached a stage.
func reach(t *testing.T, stage autopilot.Stage) *fixture {
	t.Helper()
	f := newFixture(t)
	f.after(0)
	f.signal(stage)
	f.after(0)
	return f
}

func (f *fixture) requireNoAttempt() {
	require.Zero(f.t, f.plan())
	require.Zero(f.t, autopilot.ParseSignal(f.node()))
}
