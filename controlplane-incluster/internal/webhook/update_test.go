// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/webhook"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// TestUpdate covers every validation rule that compares the old and the new object.
func TestUpdate(t *testing.T) {
	t.Parallel()
	const endpoint = "\ncontrolPlaneEndpoint: {host: a.example.org, port: 443}"
	cases := map[string]struct {
		before, after string
		want          []string
	}{
		"Patch":          {before: "version: v1.36.3+k0s.2", after: "version: v1.36.4+k0s.0"},
		"PatchDowngrade": {before: "version: v1.36.3+k0s.2", after: "version: v1.36.2+k0s.0"},
		"MinorUp":        {before: "version: v1.35.7+k0s.0", after: "version: v1.36.3+k0s.2"},
		"EndpointSet":    {before: minimal, after: minimal + endpoint},
		"ImageWithOlderBuild": {
			before: "version: v1.36.3+k0s.2",
			after:  "version: v1.36.3+k0s.2\nimage: example.org/k0s:v1.36.3-k0s.0",
			want:   []string{"spec.version"},
		},
		"EndpointChanged": {
			before: minimal + endpoint,
			after:  minimal + "controlPlaneEndpoint: {host: b.example.org, port: 443}",
			want:   []string{"controlPlaneEndpoint", "new Cluster"},
		},
		"AddressAfterEndpoint": {
			before: minimal + endpoint,
			after:  minimal + endpoint + "\nexternalAddress: b.example.org",
			want:   []string{"externalAddress"},
		},
		"ServiceTypeBeforeEndpoint": {before: minimal, after: minimal + "service: {type: NodePort}"},
		"ServiceTypeAfterEndpoint": {
			before: minimal + endpoint,
			after:  minimal + endpoint + "\nservice: {type: NodePort}",
			want:   []string{"service.type", "externalAddress"},
		},
		"ServiceTypeWithExternalAddress": {
			before: minimal + endpoint + "\nexternalAddress: a.example.org",
			after:  minimal + endpoint + "\nexternalAddress: a.example.org\nservice: {type: NodePort}",
		},
		"PortBeforeEndpoint": {before: minimal, after: minimal + "service: {apiPort: 7443}"},
		"PortAfterEndpoint": {
			before: minimal + "controlPlaneEndpoint: {host: 10.0.0.1, port: 6443}",
			after:  minimal + "controlPlaneEndpoint: {host: 10.0.0.1, port: 6443}\nservice: {apiPort: 7443}",
			want:   []string{"service.apiPort", "externalAddress"},
		},
		"LoadBalancerDefaultsMadeExplicit": {
			before: minimal + endpoint + "\nservice: {type: LoadBalancer}",
			after:  minimal + endpoint + "\nservice: {type: LoadBalancer, apiPort: 30443, konnectivityPort: 30132}",
		},
		"LoadBalancerPortsRemoved": {
			before: minimal + endpoint + "\nservice: {type: LoadBalancer, apiPort: 6443, konnectivityPort: 8132}",
			after:  minimal + endpoint + "\nservice: {type: LoadBalancer}",
			want:   []string{"service.apiPort", "service.konnectivityPort"},
		},
		"PortRevertedToEndpoint": {
			before: minimal + "controlPlaneEndpoint: {host: 10.0.0.1, port: 443}\nservice: {apiPort: 7443}",
			after:  minimal + "controlPlaneEndpoint: {host: 10.0.0.1, port: 443}\nservice: {apiPort: 443}",
		},
		"KonnectivityPort": {
			before: minimal + endpoint,
			after:  minimal + endpoint + "\nservice: {konnectivityPort: 9132}",
			want:   []string{"service.konnectivityPort", "externalAddress"},
		},
		"PortWithExternalAddress": {
			before: minimal + endpoint + "\nexternalAddress: a.example.org",
			after:  minimal + endpoint + "\nexternalAddress: a.example.org\nservice: {apiPort: 7443}",
		},
		"ServiceClass": {
			before: minimal + "service: {type: LoadBalancer}",
			after:  minimal + "service: {type: LoadBalancer, loadBalancerClass: example.org/a}",
			want:   []string{"loadBalancerClass", "new Cluster"},
		},
		"StorageType": {
			before: minimal,
			after:  minimal + "storage: {type: kine, kine: {dataSourceSecretName: db}}",
			want:   []string{"storage.type", "new Cluster"},
		},
		"StorageTypeExplicitDefault": {before: minimal, after: minimal + "storage: {type: etcd}"},
		"StorageTypeDropped": {
			before: minimal + "storage: {type: kine, kine: {dataSourceSecretName: db}}",
			after:  minimal,
			want:   []string{"storage.type"},
		},
		"StorageSecret": {
			before: minimal + "storage: {type: kine, kine: {dataSourceSecretName: db}}",
			after:  minimal + "storage: {type: kine, kine: {dataSourceSecretName: other}}",
		},
		"StorageClass": {
			before: minimal,
			after:  minimal + "storage: {etcd: {persistence: {storageClass: fast}}}",
			want:   []string{"storageClass", "backup"},
		},
		"StorageSize":        {before: minimal, after: minimal + "storage: {etcd: {persistence: {size: 9Gi}}}"},
		"StorageSizeRemoved": {before: minimal + "storage: {etcd: {persistence: {size: 9Gi}}}", after: minimal},
		"EtcdImage":          {before: minimal, after: minimal + "storage: {etcd: {image: example.org/etcd:v3.6.14}}"},
		"ConfigValue":        {before: minimal, after: minimal + "k0sConfig: {spec: {telemetry: {enabled: false}}}"},
		"ConfigFileMissing": {
			before: minimal,
			after:  minimal + "k0sConfig: {spec: {api: {extraArgs: {audit-policy-file: /var/lib/k0s/audit/policy.yaml}}}}",
			want:   []string{"audit-policy-file", "spec.mounts"},
		},
		"ConfigEncryptionFileMissing": {
			before: minimal,
			after: minimal +
				"k0sConfig: {spec: {api: {extraArgs: {encryption-provider-config: /var/lib/k0s/encryption/config.yaml}}}}",
			want: []string{"encryption-provider-config", "spec.mounts"},
		},
		"ConfigFileMounted": {
			before: minimal,
			after: minimal + "k0sConfig: {spec: {api: {extraArgs: {audit-policy-file: /var/lib/k0s/audit/policy.yaml}}}}\n" +
				"mounts: [{path: /var/lib/k0s/audit, configMap: {name: audit, defaultMode: 420, items: [{key: p, path: policy.yaml}]}}]",
		},
		"ConfigPods": {
			before: minimal,
			after:  minimal + "k0sConfig: {spec: {network: {podCIDR: 10.1.0.0/16}}}",
			want:   []string{"spec.k0sConfig", "podCIDR", "10.244.0.0/16"},
		},
		"ConfigPodsExplicitDefault": {
			before: minimal,
			after:  minimal + "k0sConfig: {spec: {network: {podCIDR: 10.244.0.0/16}}}",
		},
		"ConfigServices": {
			before: minimal + "k0sConfig: {spec: {network: {serviceCIDR: 10.1.0.0/16}}}",
			after:  minimal + "k0sConfig: {spec: {network: {serviceCIDR: 10.2.0.0/16}}}",
			want:   []string{"serviceCIDR"},
		},
		"ConfigServiceDomain": {
			before: minimal,
			after:  minimal + "k0sConfig: {spec: {network: {clusterDomain: jungle.local}}}",
			want:   []string{"clusterDomain", "new Cluster"},
		},
		"ConfigProvider": {
			before: minimal,
			after:  minimal + "k0sConfig: {spec: {network: {provider: calico}}}",
			want:   []string{"provider"},
		},
		"ConfigUnknownKey": {
			before: minimal,
			after:  minimal + "k0sConfig: {spec: {nonsense: true}}",
			want:   []string{"spec.nonsense"},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			err := update(t, tc.before, tc.after)
			if tc.want == nil {
				require.NoError(t, err)
				return
			}
			testenv.AssertRejected(t, err, tc.want...)
		})
	}
}

func TestUpdate_WarnsAboutLoadBalancerAnnotations(t *testing.T) {
	t.Parallel()
	warnings := func(host, external string) []string {
		before := controlPlane("v1.36.3+k0s.2", "")
		before.Spec.ControlPlaneEndpoint.Host, before.Spec.ExternalAddress = host, external
		before.Spec.Service.Type = controlplanev1.ServiceTypeLoadBalancer
		after := before.DeepCopy()
		after.Spec.Service.Annotations = map[string]string{"scheme": "internal"}
		warnings, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, after)
		require.NoError(t, err)
		return warnings
	}
	assert.Len(t, warnings("a.example.org", ""), 1)
	assert.Empty(t, warnings("a.example.org", "a.example.org"))
	assert.Empty(t, warnings("", ""), "no endpoint is published yet")
}

func TestUpdate_ValidatesAgainstRunningVersions(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		running       []string
		before, after string
		want          string
	}{
		"NothingRuns":           {before: "v1.37.1+k0s.0", after: "v1.35.7+k0s.0"},
		"RevertedBeforeRollout": {running: []string{"v1.36.3+k0s.2"}, before: "v1.37.0+k0s.0", after: "v1.36.3+k0s.2"},
		"NextMinor":             {running: []string{"v1.35.7+k0s.0"}, before: "v1.35.7+k0s.0", after: "v1.36.3+k0s.2"},
		"TwoQuickEdits": {
			running: []string{"v1.35.7+k0s.0"},
			before:  "v1.36.3+k0s.2",
			after:   "v1.37.1+k0s.0",
			want:    "v1.36 first",
		},
		"Downgrade": {
			running: []string{"v1.36.3+k0s.2"},
			before:  "v1.36.3+k0s.2",
			after:   "v1.35.7+k0s.0",
			want:    "downgraded",
		},
		"RevertedDuringRollout": {
			running: []string{"v1.35.7", "v1.36.3"},
			before:  "v1.36.3",
			after:   "v1.35.7",
		},
		"TooOld":         {before: "v1.36.3+k0s.2", after: "v1.36.0+k0s.0", want: "use v1.36.1 or later"},
		"PatchDowngrade": {running: []string{"v1.36.3+k0s.2"}, before: "v1.36.3+k0s.2", after: "v1.36.2+k0s.0"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			before, after := controlPlane(tc.before, ""), controlPlane(tc.after, "")
			for _, version := range tc.running {
				before.Status.Versions = append(before.Status.Versions, clusterv1.StatusVersion{Version: version})
			}
			_, err := webhook.ControlPlane{}.ValidateUpdate(t.Context(), before, after)
			if tc.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, tc.want)
			assert.ErrorContains(t, err, "spec.version")
		})
	}
}

func TestValidateCreate_WarnsAboutSettingsOfNewerK0s(t *testing.T) {
	t.Parallel()
	c := controlPlane("v1.37.1", "")
	c.Spec.K0sConfig.Raw = []byte(`{"spec":{"nonsense":1}}`)
	c.Spec.ControlPlaneFlags = []string{"--future"}
	warnings, err := webhook.ControlPlane{}.ValidateCreate(t.Context(), c)
	require.NoError(t, err)
	require.Len(t, warnings, 2)
	assert.Contains(t, warnings[0], "spec.nonsense")
	assert.Contains(t, warnings[1], "controlPlaneFlags[0]")
}
