// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
)

func TestNewConfiguration_MergesBothParts(t *testing.T) {
	t.Parallel()
	p := params(
		version,
		`{"spec":{"api":{"sans":["a"]},"network":{"provider":"calico","calico":{"mode":"vxlan"}},"telemetry":{"enabled":false}}}`,
	)
	configuration, err := desired.NewConfiguration(p)
	require.NoError(t, err)
	want := map[string]any{
		"apiVersion": "k0s.k0sproject.io/v1beta1", "kind": "ClusterConfig", "metadata": map[string]any{"name": "k0s"},
		"spec": map[string]any{
			"api": map[string]any{
				"externalAddress": "192.0.2.10", "port": int64(6443), "sans": []any{"a"},
				"extraArgs": map[string]any{"anonymous-auth": "true"},
			},
			"network":   map[string]any{"provider": "calico", "calico": map[string]any{"mode": "vxlan"}},
			"storage":   map[string]any{"etcd": map[string]any{"extraArgs": map[string]any{"max-learners": "5"}}},
			"telemetry": map[string]any{"enabled": false},
		},
	}
	assert.Empty(t, cmp.Diff(want, configuration.Document))
	assert.True(t, configuration.ManagesEtcd)
	assert.Equal(t, 6443, configuration.Ports.API)
	assert.NotContains(t, configuration.ClusterWide["spec"], "storage", "the cluster-wide part is not modified")
}

func TestNewConfiguration_APISettings(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		port     int32
		document string
		want     map[string]any
	}{
		"PublishedAt443": {port: 443, want: map[string]any{
			"externalAddress": "192.0.2.10:6443", "port": int64(443), "extraArgs": map[string]any{"anonymous-auth": "true"},
		}},
		"PortOverride": {
			port: 443, document: `{"spec":{"api":{"port":7443}}}`,
			want: map[string]any{
				"externalAddress": "192.0.2.10:6443", "port": int64(7443), "extraArgs": map[string]any{"anonymous-auth": "true"},
			},
		},
		"LoadBalancingOnNodes": {
			document: `{"spec":{"network":{"nodeLocalLoadBalancing":{"enabled":true}}}}`,
			want: map[string]any{
				"sans": []any{"192.0.2.10"}, "extraArgs": map[string]any{"anonymous-auth": "true"},
			},
		},
		"NoAnonymousRequests": {
			document: `{"spec":{"api":{"extraArgs":{"anonymous-auth":"false"}}}}`,
			want: map[string]any{
				"externalAddress": "192.0.2.10", "port": int64(6443), "extraArgs": map[string]any{"anonymous-auth": "false"},
			},
		},
		"AuthenticationConfiguration": {
			document: `{"spec":{"api":{"extraArgs":{"authentication-config":"/a"}}}}`,
			want: map[string]any{
				"externalAddress": "192.0.2.10", "port": int64(6443), "extraArgs": map[string]any{"authentication-config": "/a"},
			},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := params(version, tc.document)
			p.Cluster.Spec.ClusterNetwork.APIServerPort = tc.port
			configuration, err := desired.NewConfiguration(p)
			require.NoError(t, err)
			api, _, err := unstructured.NestedMap(configuration.Document, "spec", "api")
			require.NoError(t, err)
			assert.Empty(t, cmp.Diff(tc.want, api))
		})
	}
}

func TestControllerConfig_NoWorkerWithVirtualServers(t *testing.T) {
	t.Parallel()
	for servers, isNode := range map[string]bool{`[]`: true, `[{"ipAddress":"192.0.2.10"}]`: false} {
		p := params(
			version,
			`{"spec":{"network":{"controlPlaneLoadBalancing":{"enabled":true,"type":"Keepalived","keepalived":{
			"vrrpInstances":[{"virtualIPs":["192.0.2.10/24"],"authPass":"tiger"}],"virtualServers":`+servers+`}}}}}`,
		)
		configuration, err := desired.NewConfiguration(p)
		require.NoError(t, err)
		config, err := desired.ControllerConfig(p, "tiger-x7k2p", "", configuration)
		require.NoError(t, err)
		assert.Contains(t, string(config.Spec.K0s.Raw), "192.0.2.10/24")
		assert.Equal(t, isNode, config.Spec.RunsWorker(), servers)
	}
}

func TestRunsKonnectivity(t *testing.T) {
	t.Parallel()
	for argument, want := range map[string]bool{
		"--disable-components=konnectivity-server": false, "--disable-components=autopilot,konnectivity-server": false,
		"--disable-components=autopilot": true, "--debug": true,
	} {
		spec := bootstrapv1.K0sConfigSpec{Args: []bootstrapv1.ControllerArg{bootstrapv1.ControllerArg(argument)}}
		assert.Equal(t, want, desired.RunsKonnectivity(spec), argument)
	}
}

func TestNewConfiguration_RejectsInvalidInput(t *testing.T) {
	t.Parallel()
	cases := map[string]struct{ version, document, want string }{
		"Version":       {"latest", "", "spec.version"},
		"Document":      {version, "{", "spec.k0sConfigSpec.k0s"},
		"UnknownKey":    {version, `{"spec":{"nonsense":1}}`, "spec.nonsense"},
		"Contradiction": {version, `{"spec":{"api":{"externalAddress":"other.example.org"}}}`, "spec.api.externalAddress"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := desired.NewConfiguration(params(tc.version, tc.document))
			require.ErrorContains(t, err, tc.want)
		})
	}
}

func TestControllerConfig_DoesNotAliasSpec(t *testing.T) {
	t.Parallel()
	p := params(version, `{"spec":{"api":{"sans":["a"]}}}`)
	p.ControlPlane.Spec.K0sConfigSpec.Args = []bootstrapv1.ControllerArg{"--debug"}
	before := p.ControlPlane.DeepCopy()
	configuration, err := desired.NewConfiguration(p)
	require.NoError(t, err)
	config, err := desired.ControllerConfig(p, "m1", bootstrapv1.ControllerRoleFirst, configuration)
	require.NoError(t, err)
	config.Spec.Args[0] = "--verbose"
	config.Spec.K0s = runtime.RawExtension{}
	assert.Empty(t, cmp.Diff(before, p.ControlPlane))
}

func TestControllerConfig_UsesIgnitionBinaryPath(t *testing.T) {
	t.Parallel()
	p := params(version, `{}`)
	p.ControlPlane.Spec.K0sConfigSpec.Provisioner.Type = "ignition"
	configuration, err := desired.NewConfiguration(p)
	require.NoError(t, err)
	config, err := desired.ControllerConfig(p, "m1", bootstrapv1.ControllerRoleFirst, configuration)
	require.NoError(t, err)
	for _, file := range config.Spec.Files {
		if file.Path == "/etc/systemd/system/k0smotron-etcd.service" {
			assert.Contains(t, *file.Content, " /opt/bin/k0s ")
			return
		}
	}
	t.Error("the service is missing")
}

func TestNewConfiguration_MaxLearners(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		document string
		want     any
	}{
		"Default":  {`{}`, map[string]any{"max-learners": "5"}},
		"Override": {learners("2"), map[string]any{"max-learners": "2"}},
		"Kine":     {`{"spec":{"storage":{"type":"kine"}}}`, nil},
		"External": {
			`{"spec":{"storage":{"etcd":{"externalCluster":{"endpoints":["https://a:2379"],"etcdPrefix":"a"}}}}}`, nil,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			configuration, err := desired.NewConfiguration(params(version, tc.document))
			require.NoError(t, err)
			arguments, found, err := unstructured.NestedFieldNoCopy(
				configuration.Document, "spec", "storage", "etcd", "extraArgs")
			require.NoError(t, err)
			assert.Equal(t, tc.want != nil, found)
			if found {
				assert.Equal(t, tc.want, arguments)
			}
		})
	}
}

func TestControllerConfig_DisablesKonnectivity(t *testing.T) {
	t.Parallel()
	type args = []bootstrapv1.ControllerArg
	const worker, disable = "--enable-worker", "--disable-components="
	for argument, want := range map[bootstrapv1.ControllerArg]args{
		"--debug":                       {worker, "--debug", disable + "konnectivity-server"},
		disable:                         {worker, disable + "konnectivity-server"},
		disable + `"helm"`:              {worker, disable + "helm,konnectivity-server"},
		disable + "konnectivity-server": {worker, disable + "konnectivity-server"},
	} {
		p := params(version, "")
		p.ControlPlane.Spec.Konnectivity, p.ControlPlane.Spec.K0sConfigSpec.Args = "Disabled", args{argument}
		config, err := desired.ControllerConfig(p, "tiger-x7k2p", "", desired.Configuration{})
		require.NoError(t, err)
		assert.Equal(t, want, config.Spec.Args)
		assert.Equal(t, args{argument}, p.ControlPlane.Spec.K0sConfigSpec.Args, "the spec is not modified")
	}
}
