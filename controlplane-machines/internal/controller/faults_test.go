// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"crypto/rand"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	clocktesting "k8s.io/utils/clock/testing"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/testenv/double"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/faults"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// These tests run hundreds of times and check only the order of reads and writes, so they use fake clients.

// TestReconcile_ConvergesAfterEachFault injects every possible single fault while a control plane is created.
func TestReconcile_ConvergesAfterEachFault(t *testing.T) {
	t.Parallel()
	faults.Run(t, (&faultEnv{}).scenario())
}

// faultEnv is the simulated environment of the fault injection runs.
type faultEnv struct {
	mutex  sync.Mutex
	double *double.Double
	clock  *clocktesting.FakeClock
}

func (p *faultEnv) scenario() faults.Scenario {
	return faults.Scenario{
		NewEnvironment: p.newFixture,
		Start:          p.start,
		Advance:        p.advance,
		Normalize:      normalize,
		Kinds: []client.ObjectList{
			&controlplanev1.K0sControlPlaneList{}, &corev1.SecretList{}, &clusterv1.MachineList{},
			&bootstrapv1.K0sControllerConfigList{}, infrastructureList(testenv.InfraMachineKind),
		},
	}
}

func (p *faultEnv) newFixture(tb testing.TB) faults.Environment {
	tb.Helper()
	const namespace = "faults"
	cluster := testenv.Cluster(namespace, provisioned)
	cluster.UID = "cluster"
	controlPlane := newControlPlane(namespace)
	controlPlane.UID = "control-plane"
	testenv.OwnedBy(controlPlane, cluster, clusterv1.GroupVersion.WithKind("Cluster"))
	infra := &unstructured.Unstructured{}
	infra.SetGroupVersionKind(testenv.InfraGroupVersion.WithKind(testenv.InfraMachineKind))
	scheme := runtime.NewScheme() // A small scheme speeds up the fake client.
	few := runtime.NewSchemeBuilder(corev1.AddToScheme, apiextensionsv1.AddToScheme, clusterv1.AddToScheme,
		controlplanev1.AddToScheme, bootstrapv1.AddToScheme)
	require.NoError(tb, few.AddToScheme(scheme))
	management := fake.NewClientBuilder().WithScheme(scheme).WithReturnManagedFields().
		WithObjects(cluster, controlPlane, testenv.InfraMachineTemplate(namespace, template, map[string]any{"size": "m"})).
		WithObjects(requiredCRDs(tb)...).
		WithStatusSubresource(controlPlane, cluster, &clusterv1.Machine{}, &bootstrapv1.K0sControllerConfig{}, infra).
		Build()
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.clock = testenv.Clock()
	p.double = double.New(double.Options{
		Management: management, Workload: k0scluster.InMemory(), Cluster: client.ObjectKeyFromObject(cluster), Clock: p.clock,
	})
	return faults.Environment{Management: management, Namespace: namespace}
}

// requiredCRDs returns the CRDs that the controller looks up.
func requiredCRDs(tb testing.TB) []client.Object {
	tb.Helper()
	objects := make([]client.Object, 0, 4)
	for _, crd := range testenv.InfrastructureCRDs() {
		objects = append(objects, crd.DeepCopy())
	}
	return append(objects, &apiextensionsv1.CustomResourceDefinition{ObjectMeta: metav1.ObjectMeta{
		Name: configCRD, Labels: map[string]string{"cluster.x-k8s.io/v1beta2": "v1beta2"},
	}})
}

// start returns a reconciler with no in-memory state.
func (p *faultEnv) start(_ testing.TB, clients faults.Clients) faults.Reconcile {
	reconciler := newReconciler(clients.Management, clients.ManagementLive, p.clock, faultWorkloads{p.double})
	reconciler.Random = zeroReader{}
	reconciler.Issuer.Random = rand.Reader
	key := client.ObjectKey{Namespace: clients.Namespace, Name: testenv.ClusterName}
	return func(ctx context.Context) error {
		_, err := reconciler.Reconcile(ctx, ctrl.Request{NamespacedName: key})
		return err
	}
}

// zeroReader makes the generated names deterministic.
type zeroReader struct{}

func (zeroReader) Read(bytes []byte) (int, error) {
	for i := range bytes {
		bytes[i] = 0
	}
	return len(bytes), nil
}

// faultWorkloads connects to the simulated workload cluster of a run.
type faultWorkloads struct{ *double.Double }

func (p faultWorkloads) Ready(context.Context, workloadclient.Access) workloadclient.Readiness {
	if !p.Reachable() {
		return workloadclient.Readiness{ProbeResult: workload.ProbeResult{Message: "the API server cannot be reached"}}
	}
	return workloadclient.Readiness{ProbeResult: workload.ProbeResult{StatusCode: http.StatusOK}}
}

func (p faultWorkloads) Reach(ctx context.Context, access workloadclient.Access, read workloadclient.ReadFunc) error {
	return reach(ctx, p.Double, access, read)
}

func (faultWorkloads) Forget(client.ObjectKey) {}

// advance moves the clock and the simulated components forward between two reconciles.
func (p *faultEnv) advance(ctx context.Context, _ faults.Environment) error {
	p.clock.Step(stepInterval)
	return p.double.Step(ctx)
}

// normalize masks random and time-dependent values.
func normalize(object *unstructured.Unstructured) {
	if object.GetKind() == "Secret" {
		data, _, _ := unstructured.NestedMap(object.Object, "data")
		for key := range data {
			data[key] = "<masked>"
		}
		_ = unstructured.SetNestedMap(object.Object, data, "data")
	}
	if recorded := records.Machine.Get(object); !recorded.CreatedAt.IsZero() {
		recorded.CreatedAt = time.Time{}
		records.Machine.Set(object, recorded)
	}
	if recorded := identity.Annotated(object); len(recorded.Keys) > 0 {
		for purpose := range recorded.Keys {
			recorded.Keys[purpose] = "masked"
		}
		identity.Format().Set(object, recorded)
	}
	annotations := object.GetAnnotations()
	for key := range annotations {
		if strings.HasPrefix(key, "applied.k0smotron.io/") {
			annotations[key] = "<masked>"
		}
	}
	object.SetAnnotations(annotations)
	unstructured.RemoveNestedField(object.Object, "status", "certificatesExpiryDate")
}

// BenchmarkIdle measures one reconcile of a healthy control plane.
func BenchmarkIdle(b *testing.B) {
	p := &faultEnv{}
	environment := p.newFixture(b)
	reconciler := newReconciler(environment.Management, environment.Management, p.clock, faultWorkloads{p.double})
	request := ctrl.Request{NamespacedName: client.ObjectKey{Namespace: environment.Namespace, Name: testenv.ClusterName}}
	for range 20 {
		_, err := reconciler.Reconcile(b.Context(), request)
		require.NoError(b, err)
		require.NoError(b, p.advance(b.Context(), environment))
	}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := reconciler.Reconcile(b.Context(), request); err != nil {
			b.Fatal(err)
		}
	}
}
