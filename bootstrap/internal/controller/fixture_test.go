// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	certificatesv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/uuid"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	k0smotronv1 "github.com/k0smotron/k0smotron/bootstrap/api/k0smotron/v1beta2"
	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/cloudconfig"
	"github.com/k0smotron/k0smotron/shared/workload"
)

const fieldOwner = "k0smotron-bootstrap"

// clusters is a fake workload.Clusters for one cluster. The cluster is disconnected if connected is nil.
type clusters struct{ connected client.Client }

var _ workload.Clusters = (*clusters)(nil)

func (c *clusters) Client(context.Context, client.ObjectKey) (client.Client, error) {
	if c.connected == nil {
		return nil, conditions.Waiting(workload.NotConnected, "waiting for the connection to workload cluster tiger", 1)
	}
	return c.connected, nil
}

func (c *clusters) Live(ctx context.Context, key client.ObjectKey) (client.Client, error) {
	return c.Client(ctx, key)
}

// Watch does nothing, because the tests call Reconcile directly.
func (*clusters) Watch(context.Context, client.ObjectKey, clustercache.Watcher) error { return nil }

// fakeScheme returns only the required groups, because each write of a fake client takes time for every known kind.
// Fake clients modify their scheme, so they cannot share one.
func fakeScheme() *runtime.Scheme {
	scheme, groups := runtime.NewScheme(), runtime.NewSchemeBuilder(corev1.AddToScheme, certificatesv1.AddToScheme,
		clusterv1.AddToScheme, bootstrapv1.AddToScheme, k0smotronv1.AddToScheme)
	utilruntime.Must(groups.AddToScheme(scheme))
	return scheme
}

// newManagement returns an empty fake management cluster. It assigns UIDs, on which ownership and the init lock depend.
func newManagement() client.WithWatch {
	return fake.NewClientBuilder().WithScheme(fakeScheme()).WithReturnManagedFields().WithStatusSubresource(
		&clusterv1.Cluster{}, &clusterv1.Machine{}, &bootstrapv1.K0sWorkerConfig{}, &bootstrapv1.K0sControllerConfig{},
		&k0smotronv1.JoinTokenRequest{},
	).WithInterceptorFuncs(interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.CreateOption) error {
			object.SetUID(uuid.NewUUID())
			object.SetCreationTimestamp(metav1.NewTime(testenv.Now.Add(-time.Hour)))
			return c.Create(ctx, object, options...)
		},
	}).Build()
}

// newWorkload returns an empty fake workload cluster.
func newWorkload() client.WithWatch {
	return fake.NewClientBuilder().WithScheme(fakeScheme()).WithReturnManagedFields().Build()
}

// tokens returns the bootstrap token Secrets in the workload cluster.
func tokens(ctx context.Context, t testing.TB, cluster client.Reader) []corev1.Secret {
	t.Helper()
	list := &corev1.SecretList{}
	require.NoError(t, cluster.List(ctx, list, client.InNamespace(jointoken.Namespace)))
	return list.Items
}

// conditionOf formats a condition as "Status Reason: message". It returns "" if the condition is not set.
func conditionOf(object conditions.Getter, conditionType string) string {
	condition := conditions.Get(object, conditionType)
	if condition == nil {
		return ""
	}
	text := string(condition.Status) + " " + condition.Reason
	if condition.Message != "" {
		text += ": " + condition.Message
	}
	return text
}

// filesIn returns the file contents in user data by path.
func filesIn(t testing.TB, userData string) map[string]string {
	t.Helper()
	parsed, err := cloudconfig.Files([]byte(userData))
	require.NoError(t, err)
	files := map[string]string{}
	for path, file := range parsed {
		files[path] = file.Content
	}
	return files
}

// joinIn decodes the join token file.
func joinIn(t testing.TB, files map[string]string) jointoken.Join {
	t.Helper()
	join, err := jointoken.Decode(strings.TrimSpace(files["/etc/k0s/join-token"]))
	require.NoError(t, err)
	return join
}

// hideRandom masks the random values in a Secret: tokens, certificates and their hashes.
func hideRandom(object *unstructured.Unstructured) {
	if object.GetKind() != "Secret" {
		return
	}
	data, _, _ := unstructured.NestedMap(object.Object, "data")
	for key := range data {
		data[key] = "random"
	}
	_ = unstructured.SetNestedMap(object.Object, data, "data")
	if object.GetNamespace() == jointoken.Namespace {
		object.SetName("bootstrap-token-random")
	}
	annotations := object.GetAnnotations()
	for key := range annotations {
		annotations[key] = "random"
	}
	object.SetAnnotations(annotations)
}

// eachItem calls visit for every object of a list.
func eachItem(t testing.TB, list client.ObjectList, visit func(client.Object)) {
	t.Helper()
	require.NoError(t, meta.EachListItem(list, func(item runtime.Object) error {
		object, ok := item.(client.Object)
		require.True(t, ok)
		visit(object)
		return nil
	}))
}
