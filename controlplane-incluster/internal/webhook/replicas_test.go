// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"encoding/json"
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// applied returns a minimal apply configuration without replicas.
func applied(namespace string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"version": "v1.36.3+k0s.2"}}}
	object.SetGroupVersionKind(controlplanev1.GroupVersion.WithKind("K0smotronControlPlane"))
	object.SetNamespace(namespace)
	object.SetName("tiger")
	return object
}

func serverSideApply(
	t *testing.T,
	object *unstructured.Unstructured,
	options ...client.ApplyOption,
) *unstructured.Unstructured {
	t.Helper()
	testenv.RequireAPIServer(t)
	written := object.DeepCopy()
	options = append(options, client.FieldOwner("capi-topology"), client.ForceOwnership)
	require.NoError(t, env.Client.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(written), options...))
	return written
}

func TestApply_DefaultReplicasCauseNoDiff(t *testing.T) {
	t.Parallel()
	request := applied(env.Namespace(t))
	first := serverSideApply(t, request)
	replicas, _, err := unstructured.NestedInt64(first.Object, "spec", "replicas")
	require.NoError(t, err)
	assert.Equal(t, int64(1), replicas)
	for _, entry := range first.GetManagedFields() {
		assert.NotContains(t, entry.FieldsV1.GetRawString(), "f:replicas", "no field manager may own the default")
	}
	assert.Equal(t, first.Object, serverSideApply(t, request, client.DryRunAll).Object)
	assert.Equal(t, first.Object, serverSideApply(t, request).Object)
}

func TestApply_NullsCauseNoDiff(t *testing.T) {
	t.Parallel()
	request := applied(env.Namespace(t))
	config := map[string]any{"metadata": map[string]any{"creationTimestamp": nil}, "spec": map[string]any{
		"api": nil, "network": map[string]any{"provider": "custom", "calico": nil},
	}}
	require.NoError(t, unstructured.SetNestedMap(request.Object, config, "spec", "k0sConfig"))
	first := serverSideApply(t, request)
	assert.Equal(t, first.Object, serverSideApply(t, request).Object)
}

func TestScaleSubresource(t *testing.T) {
	t.Parallel()
	object := &controlplanev1.K0smotronControlPlane{}
	key := client.ObjectKeyFromObject(serverSideApply(t, applied(env.Namespace(t))))
	require.NoError(t, env.Client.Get(t.Context(), key, object))
	scale := &autoscalingv1.Scale{}
	require.NoError(t, env.Client.SubResource("scale").Get(t.Context(), object, scale))
	assert.Equal(t, int32(1), scale.Spec.Replicas)

	for _, replicas := range []int32{3, 0} {
		scale.Spec.Replicas = replicas
		require.NoError(t, env.Client.SubResource("scale").Update(t.Context(), object, client.WithSubResourceBody(scale)))
	}
	scale.Spec.Replicas = -1
	err := env.Client.SubResource("scale").Update(t.Context(), object, client.WithSubResourceBody(scale))
	assert.True(t, apierrors.IsInvalid(err), "%v", err)
}

func TestRestore_RejectsUnsafePathsAndChanges(t *testing.T) {
	t.Parallel()
	restore := &controlplanev1.K0smotronRestore{}
	restore.Namespace, restore.Name, restore.Spec.ClusterName = env.Namespace(t), "outage", "tiger"
	for _, restore.Spec.Snapshot = range []string{"$(ENCRYPTION_KEY)", "../1.db", "/1.db"} {
		require.ErrorContains(t, env.Client.Create(t.Context(), restore), "must be a relative path")
	}
	restore.Spec.Snapshot = "tiger/1.db"
	env.Create(t, restore)
	restore.Spec.Snapshot = "tiger/2.db"
	require.ErrorContains(t, env.Client.Update(t.Context(), restore), "spec is immutable")
}

func TestMove_RequiresBucket(t *testing.T) {
	t.Parallel()
	object := serverSideApply(t, applied(env.Namespace(t)))
	object.SetAnnotations(map[string]string{controlplanev1.MoveAnnotation: ""})
	require.ErrorContains(t, env.Client.Update(t.Context(), object), "spec.backup.bucket")
	created := applied(env.Namespace(t))
	created.SetAnnotations(object.GetAnnotations())
	require.ErrorContains(t, env.Client.Create(t.Context(), created), "spec.backup.bucket")
}

func TestUpdate_RejectsUnsafeRequestsByCondition(t *testing.T) {
	t.Parallel()
	type plane = *controlplanev1.K0smotronControlPlane
	annotated := func(key, value string) func(plane) {
		return func(c plane) { metav1.SetMetaDataAnnotation(&c.ObjectMeta, key, value) }
	}
	stopped := func(reason string) metav1.Condition {
		return metav1.Condition{Type: controlplanev1.AvailableCondition, Status: metav1.ConditionFalse, Reason: reason}
	}
	for name, test := range map[string]struct {
		state       metav1.Condition
		annotations map[string]string
		request     func(plane)
		wantError   string
	}{
		"MoveDuringRollout": {
			state:   metav1.Condition{Type: controlplanev1.RollingOutCondition, Status: metav1.ConditionTrue, Reason: "Test"},
			request: annotated(controlplanev1.MoveAnnotation, ""), wantError: "RollingOut is True",
		},
		"BucketChangeDuringMove": {
			state:       stopped(controlplanev1.MovingReason),
			annotations: map[string]string{controlplanev1.MoveAnnotation: "", stored.MovedData.Key: "tiger/last.db"},
			request:     func(c plane) { c.Spec.Backup.Bucket.URL = "s3://other" }, wantError: "set it again after the change",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			object := &controlplanev1.K0smotronControlPlane{}
			key := client.ObjectKeyFromObject(serverSideApply(t, applied(env.Namespace(t))))
			require.NoError(t, env.Client.Get(t.Context(), key, object))
			env.Change(t, object, func() {
				object.Annotations = test.annotations
				object.Spec.Backup.Bucket = controlplanev1.BucketSpec{URL: "s3://backups", SecretName: "backups"}
			})
			test.state.LastTransitionTime = metav1.NewTime(testenv.Now)
			env.ChangeStatus(t, object, func() { object.Status.Conditions = []metav1.Condition{test.state} })
			updated := object.DeepCopy()
			test.request(updated)
			require.ErrorContains(t, env.Client.Update(t.Context(), updated), test.wantError)
			env.ChangeStatus(t, object, func() { object.Status.Conditions[0].Type = "Other" })
			env.Change(t, object, func() { test.request(object) })
		})
	}
}

func TestPrinterColumns_ShowDefaultReplicas(t *testing.T) {
	t.Parallel()
	object := serverSideApply(t, applied(env.Namespace(t)))
	table := tableOf(t, object)
	require.Len(t, table.Rows, 1)
	for i, column := range table.ColumnDefinitions {
		if column.Name == "Desired" {
			assert.EqualValues(t, 1, table.Rows[0].Cells[i])
			return
		}
	}
	assert.Fail(t, "the Desired column is missing")
}

// tableOf lists the control planes in the object's namespace as a Table, as kubectl does.
func tableOf(t *testing.T, object client.Object) *metav1.Table {
	t.Helper()
	c, err := rest.HTTPClientFor(env.Config)
	require.NoError(t, err)
	address, err := url.JoinPath(env.Config.Host, "apis", controlplanev1.GroupVersion.String(),
		"namespaces", object.GetNamespace(), "k0smotroncontrolplanes")
	require.NoError(t, err)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, http.NoBody)
	require.NoError(t, err)
	request.Header.Set("Accept", "application/json;as=Table;g=meta.k8s.io;v=v1")
	response, err := c.Do(request)
	require.NoError(t, err)
	defer func() { _ = response.Body.Close() }()
	require.Equal(t, http.StatusOK, response.StatusCode)
	table := &metav1.Table{}
	require.NoError(t, json.NewDecoder(response.Body).Decode(table))
	return table
}
