// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/planner"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// simulator plays the controllers, kubelets and providers of a management cluster after each write of the command.
type simulator struct {
	t          *testing.T
	admin      *Migration
	client     client.Client
	transport  http.RoundTripper
	components planner.Objects
	dir        string

	// writes counts the requests that can change an object. afterWrite is optional.
	writes     int
	afterWrite func()
	// revision advances while the old API servers of the cluster "hosted" run. saved is that of its final snapshot.
	revision, saved int
	failSnapshots   bool
}

func newSimulator(t *testing.T) *simulator {
	t.Helper()
	testenv.RequireAPIServer(t)
	env, err := testenv.Start(testenv.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, env.Stop()) })
	s := &simulator{t: t, components: newComponents(t)}
	s.admin = &Migration{Client: env.Client, Out: io.Discard, Timeout: time.Minute, Interval: 50 * time.Millisecond}
	oldObjects(t, func(object planner.Object) {
		status := object.Object["status"]
		require.NoError(t, s.admin.until(t.Context(), func() error { return env.Client.Create(t.Context(), object) }))
		if status != nil {
			planned := reference(object)
			planned.Object["status"] = status
			require.NoError(t, env.Client.Status().Patch(t.Context(), planned, client.Merge))
		}
	})
	s.react()
	config := rest.CopyConfig(env.Config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		s.transport = next
		return s
	})
	s.client, err = client.New(config, client.Options{})
	require.NoError(t, err)
	return s
}

var watched = regexp.MustCompile(
	`/(deployments|statefulsets|jobs|persistentvolumeclaims)|/cluster.x-k8s.io/.*/clusters`,
)

func (s *simulator) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := s.transport.RoundTrip(request)
	if err == nil && request.Method != http.MethodGet {
		if s.writes++; watched.MatchString(request.URL.Path) {
			s.react()
		}
		if s.afterWrite != nil {
			s.afterWrite()
		}
	}
	return response, err
}

// command returns a new process of the command, which shares only the directory with earlier ones.
func (s *simulator) command(out io.Writer) *Migration {
	return &Migration{
		Client: s.client, Out: out, Dir: s.dir, Timeout: time.Minute, Interval: 50 * time.Millisecond,
		Logs: func(context.Context, *corev1.Pod, string) ([]byte, error) {
			return []byte("log\n{\"totalSize\":1}\n"), nil
		},
	}
}

func (s *simulator) list(kinds ...planner.Kind) planner.Objects {
	objects, err := s.admin.list(s.t.Context(), kinds)
	require.NoError(s.t, err)
	return objects
}

func (s *simulator) find(kind planner.Kind, name string) planner.Object {
	return s.list(kind).Find(kind, namespace, name)
}

func (s *simulator) patch(object planner.Object, text string) {
	require.NoError(s.t, s.admin.patch(text)(s.t.Context(), object))
}

func (s *simulator) setStatus(object client.Object, status string) {
	patch := client.RawPatch(types.MergePatchType, []byte(`{"status":`+status+`}`))
	require.NoError(s.t, s.admin.Client.Status().Patch(s.t.Context(), object, patch))
}

func (s *simulator) react() {
	running := map[string]bool{}
	for _, workload := range s.list(planner.Deployment, planner.StatefulSet) {
		running[workload.GetName()] = planner.Number(workload, "spec", "replicas") > 0
		s.runPods(workload)
	}
	require.False(s.t, running["old-manager"] && running["new-manager"], "both projects manage the same kinds")
	if running["kmc-hosted"] {
		s.revision++
		require.Nil(s.t, s.find(planner.Claim, "data-hosted-etcd-0"), "two copies of the cluster exist")
	}
	for _, job := range s.list(planner.Job) {
		require.True(s.t, running["kmc-hosted-etcd"], "a snapshot requires etcd")
		s.runJob(planner.As[batchv1.Job](job))
	}
	for _, claim := range s.list(planner.Claim) {
		if claim.GetDeletionTimestamp() != nil {
			s.patch(claim, `{"metadata":{"finalizers":null}}`)
		}
	}
	s.runProviders(running)
}

func (s *simulator) runProviders(running map[string]bool) {
	for _, cluster := range s.list(planner.CAPICluster) {
		spec := planner.As[clusterv1.Cluster](cluster).Spec
		if !running["new-manager"] || spec.Paused != nil {
			continue
		}
		ref := spec.ControlPlaneRef
		controlPlane := s.find(planner.Kind(ref.Kind+".v1beta2."+ref.APIGroup), ref.Name)
		if _, paused := controlPlane.GetAnnotations()[clusterv1.PausedAnnotation]; !paused {
			require.False(s.t, running["kmc-"+cluster.GetName()], "the old API servers still run")
			s.runProvider(controlPlane)
		}
	}
}

// runPods never deletes the pod of an old API server, so that the command must wait for it.
func (s *simulator) runPods(workload planner.Object) {
	if planner.Number(workload, "status", "observedGeneration") == workload.GetGeneration() {
		return
	}
	spec := planner.As[appsv1.StatefulSet](workload).Spec
	pod := &corev1.Pod{ObjectMeta: spec.Template.ObjectMeta, Spec: spec.Template.Spec}
	pod.Namespace, pod.Name = namespace, workload.GetName()+"-0"
	if *spec.Replicas > 0 {
		require.NoError(s.t, client.IgnoreAlreadyExists(s.admin.Client.Create(s.t.Context(), pod)))
	} else if pod.Labels["component"] != "cluster" {
		require.NoError(s.t, client.IgnoreNotFound(s.admin.Client.Delete(s.t.Context(), pod)))
	}
	s.setStatus(
		workload,
		fmt.Sprintf(`{"observedGeneration":%d,"replicas":%d,"readyReplicas":%[2]d,"updatedReplicas":%[2]d}`,
			workload.GetGeneration(), *spec.Replicas),
	)
}

func (s *simulator) runJob(job *batchv1.Job) {
	attempts, exitCode := 1, 0
	if s.failSnapshots {
		attempts, exitCode = 3, 1
	}
	for i := range attempts {
		pod := &corev1.Pod{ObjectMeta: job.Spec.Template.ObjectMeta, Spec: job.Spec.Template.Spec}
		pod.Namespace, pod.Name = namespace, fmt.Sprint(job.Name, "-", job.UID, i)
		if s.find(planner.Pod, pod.Name) != nil {
			return
		}
		require.NoError(s.t, s.admin.Client.Create(s.t.Context(), pod))
		s.setStatus(pod, fmt.Sprintf(`{"phase":"Succeeded","containerStatuses":[{"name":"status",
			"state":{"terminated":{"exitCode":%d,"message":"disk full"}}}]}`, exitCode))
	}
	if exitCode == 0 && strings.Contains(job.String(), planner.FinalSnapshot) {
		require.Nil(s.t, s.find(planner.Pod, "kmc-hosted-0"), "a terminating API server can still write")
		s.saved = s.revision
	}
}

func (s *simulator) runProvider(controlPlane planner.Object) {
	name := controlPlane.GetName()
	if identity.Annotated(controlPlane).Initialized() {
		return
	}
	if name == "standalone" {
		location := instance.Hash(k0sconfig.Database("postgres://db/standalone"))
		require.Equal(s.t, instance.AdoptionToken(location, ""), controlPlane.GetAnnotations()["k0smotron.io/adopt-database"],
			"the provider rejects a database that contains data")
	}
	if name == "hosted" {
		require.Equal(s.t, planner.FinalSnapshot, planner.Text(controlPlane, "spec", "restoreFrom", "snapshot"))
		require.Equal(s.t, s.revision, s.saved, "the final snapshot lacks acknowledged writes")
		const meta = "namespace: default, finalizers: [k0smotron.io/data], " +
			"labels: {cluster.x-k8s.io/cluster-name: hosted, k0smotron.io/role: etcd}"
		for _, child := range mustParse(s.t, `{apiVersion: v1, kind: Secret, metadata: {name: hosted-etcd-server, `+meta+`}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-hosted-etcd-0, `+meta+`},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`) {
			require.NoError(s.t, s.admin.Client.Create(s.t.Context(), child))
		}
	}
	s.patch(planner.Service.New(namespace, "kmc-"+name+"-lb"), `{"spec":{"selector":{"cluster":"new"}}}`)
	s.patch(planner.Secret.New(namespace, name+"-kubeconfig"), `{"data":{"value":"bmV3"}}`)
	s.patch(planner.Secret.New(namespace, name+"-ca"), `{"metadata":{"finalizers":["k0smotron.io/data"]}}`)
	s.patch(controlPlane, fmt.Sprintf(`{"metadata":{"finalizers":["k0smotron.io/new"],"annotations":{%q:%q}}}`,
		identity.Annotation, identity.Record{Storage: name}))
	s.setStatus(controlPlane, `{"conditions":[{"type":"Available","status":"True","reason":"Available","message":"",
		"lastTransitionTime":"2026-01-01T00:00:00Z"}]}`)
}

// state returns the objects of the management cluster without the fields that a rollback cannot restore.
func (s *simulator) state() map[string]any {
	state := map[string]any{}
	for _, object := range s.list(append(planner.UpstreamKinds(), planner.CAPICluster, planner.Machine, planner.Secret,
		planner.Service, planner.StatefulSet, planner.Deployment, planner.Claim, planner.ValidatingWebhooks, planner.CRD)...) {
		kind, name := planner.KindOf(object), object.GetName()
		if name == "hosted-migration" ||
			kind == planner.CRD && !planner.IsUpstreamKind(planner.DefinedBy(object).New("", "")) {
			continue
		}
		if name == "hosted-etcd-server" || kind == planner.ValidatingWebhooks {
			object.SetUID("")
		}
		if !planner.IsUpstreamKind(object) {
			delete(object.Object, "status")
		}
		object.SetManagedFields(nil)
		object.SetResourceVersion("")
		object.SetGeneration(0)
		object.SetCreationTimestamp(metav1.Time{})
		state[string(kind)+" "+name] = object.Object
	}
	return state
}
