// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

func k0sContainerFor(t *testing.T, spec string) corev1.Container {
	t.Helper()
	var settings controlplanev1.ControlPlaneSettings
	require.NoError(t, yaml.UnmarshalStrict([]byte(spec), &settings))
	return K0s{Settings: settings}.template(Provider{}, k0sconfig.Config{}).Spec.Containers[0]
}

// gcSummary returns the general and API server settings of a container.
func gcSummary(container corev1.Container) string {
	var settings []string
	for _, variable := range container.Env {
		if name := strings.TrimPrefix(variable.Name, "KUBE-APISERVER_"); name == "GOGC" || name == "GOMEMLIMIT" {
			settings = append(settings, strings.Replace(variable.Name, "KUBE-APISERVER", "API", 1)+"="+variable.Value)
		}
	}
	return strings.Join(settings, " ")
}

func TestGCDefaults_FollowK0sResources(t *testing.T) {
	t.Parallel()
	patch := func(fields string) string {
		return `patches: [{target: {kind: Deployment}, patch: {type: strategic,
  content: "spec: {template: {spec: {containers: [{name: k0s, ` + fields + `}]}}}"}}]`
	}
	const limited = "resources: {limits: {memory: 2Gi}}\n"
	for _, test := range []struct{ spec, want string }{
		{"{}", "GOGC=25 API_GOGC=50"},
		{"resources: {requests: {cpu: 1}}", "GOGC=25 API_GOGC=50"},
		{"resources: {requests: {memory: 3Gi}}", "GOGC=75 API_GOGC=150"},
		{"resources: {requests: {memory: 1Ti}}", "GOGC=100 API_GOGC=200"},
		{limited, "GOGC=50 API_GOGC=100 API_GOMEMLIMIT=1229MiB"},
		{"isolation: {mode: Strict}", "GOGC=25 API_GOGC=50 API_GOMEMLIMIT=2458MiB"},
		{patch("resources: {requests: {memory: 2Gi}}"), "GOGC=50 API_GOGC=100"},
		{patch("env: [{name: KUBE-APISERVER_GOGC, value: '21'}]"), "API_GOGC=21 GOGC=25"},
		{limited + patch("env: [{name: GOGC, value: '300'}]"), "GOGC=300 API_GOMEMLIMIT=1229MiB"},
		{limited + patch("env: [{name: GOMEMLIMIT, value: 'off'}]"), "GOMEMLIMIT=off GOGC=50 API_GOGC=100"},
	} {
		assert.Equal(t, test.want, gcSummary(k0sContainerFor(t, test.spec)), test.spec)
	}
}

func TestGCDefaults_FollowEtcdResources(t *testing.T) {
	t.Parallel()
	etcd := corev1.Container{Name: ContainerEtcd, Resources: corev1.ResourceRequirements{
		Requests: resources("1", "512Mi"), Limits: resources("1", "1Gi"),
	}}
	setGCDefaults(&etcd)
	assert.Equal(t, "GOGC=100 GOMEMLIMIT=768MiB", gcSummary(etcd))
}
