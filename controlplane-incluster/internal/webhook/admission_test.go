// SPDX-License-Identifier: Apache-2.0

package webhook_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// minimal is the shortest spec that is accepted.
const minimal = "version: v1.36.3+k0s.2\n"

// object returns a control plane with the given YAML spec.
func object(t *testing.T, namespace, spec string) *unstructured.Unstructured {
	t.Helper()
	var fields map[string]any
	require.NoError(t, yaml.Unmarshal([]byte(spec), &fields))
	o := &unstructured.Unstructured{Object: map[string]any{"spec": fields}}
	o.SetGroupVersionKind(controlplanev1.GroupVersion.WithKind("K0smotronControlPlane"))
	o.SetNamespace(namespace)
	o.SetGenerateName("tiger-")
	return o
}

func create(t *testing.T, spec string) (*unstructured.Unstructured, error) {
	t.Helper()
	testenv.RequireAPIServer(t)
	o := object(t, metav1.NamespaceDefault, spec)
	return o, env.Client.Create(t.Context(), o)
}

// update creates an object with one spec and changes it to another.
func update(t *testing.T, before, after string) error {
	t.Helper()
	o, err := create(t, before)
	require.NoError(t, err)
	var fields map[string]any
	require.NoError(t, yaml.Unmarshal([]byte(after), &fields))
	o.Object["spec"] = fields
	return env.Client.Update(t.Context(), o)
}

// TestCreate covers every validation rule that applies on creation.
func TestCreate(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		spec string
		// want lists substrings of the expected error. It is nil if the object must be accepted.
		want []string
	}{
		"Minimal":                    {spec: minimal},
		"NoVersion":                  {spec: "image: example.org/k0s", want: []string{"spec.version"}},
		"VersionFromImage":           {spec: "image: example.org/k0s:v1.36.3-k0s.2"},
		"VersionWithoutBuild":        {spec: "version: v1.36.3+k0s"},
		"VersionPlain":               {spec: "version: v1.36.3"},
		"VersionInTagFormat":         {spec: "version: v1.36.3-k0s.2"},
		"VersionMalformed":           {spec: "version: latest", want: []string{"spec.version", "v1.36.3+k0s.2"}},
		"VersionTooOld":              {spec: "version: v1.34.14+k0s.0", want: []string{"spec.version", "v1.35.5"}},
		"VersionOtherBuild":          {spec: "version: v1.36.3+other.1", want: []string{"spec.version"}},
		"OneReplica":                 {spec: minimal + "replicas: 1"},
		"ThreeReplicas":              {spec: minimal + "replicas: 3"},
		"Hibernates":                 {spec: minimal + "replicas: 0"},
		"NegativeReplicas":           {spec: minimal + "replicas: -1", want: []string{"spec.replicas"}},
		"ImageRepository":            {spec: minimal + "image: registry.example.org:5000/k0s"},
		"ImageOtherBuild":            {spec: "version: v1.36.3+k0s\nimage: example.org/k0s:v1.36.3-k0s.2"},
		"ImageWithUnprefixedVersion": {spec: "version: 1.36.3\nimage: example.org/k0s:v1.36.3-k0s.2"},
		"ImageOtherPatch": {
			spec: minimal + "image: example.org/k0s:v1.36.4-k0s.0",
			want: []string{"spec.image", "same vX.Y.Z"},
		},
		"ImageLongerPatch": {spec: minimal + "image: example.org/k0s:v1.36.33-k0s.0", want: []string{"spec.image"}},
		"ImageLatest": {
			spec: minimal + "image: example.org/k0s:latest",
			want: []string{"spec.image", "must be a k0s version"},
		},
		"ImageDigest": {
			spec: minimal + "image: example.org/k0s@sha256:abc",
			want: []string{"spec.image", "digest"},
		},
		"EndpointComplete": {spec: minimal + "controlPlaneEndpoint: {host: a.example.org, port: 443}"},
		"EndpointWithoutPort": {
			spec: minimal + "controlPlaneEndpoint: {host: a.example.org}",
			want: []string{"both host and port"},
		},
		"AddressHost":     {spec: minimal + "externalAddress: a.example.org"},
		"AddressHostPort": {spec: minimal + "externalAddress: a.example.org:443"},
		"AddressIPv6":     {spec: minimal + `externalAddress: "[2001:db8::1]:6443"`},
		"AddressURL": {
			spec: minimal + "externalAddress: https://a.example.org",
			want: []string{"spec.externalAddress", "without scheme"},
		},
		"AddressMalformed": {
			spec: minimal + "externalAddress: a b",
			want: []string{"spec.externalAddress", "DNS name"},
		},
		"AddressMatchesEndpoint": {
			spec: minimal + "externalAddress: a.example.org:443\ncontrolPlaneEndpoint: {host: a.example.org, port: 443}",
		},
		"AddressHostMatchesEndpoint": {
			spec: minimal + "externalAddress: a.example.org\ncontrolPlaneEndpoint: {host: a.example.org, port: 443}",
		},
		"AddressIPv6MatchesEndpoint": {
			spec: minimal + "externalAddress: \"[2001:db8::1]:443\"\ncontrolPlaneEndpoint: {host: \"2001:db8::1\", port: 443}",
		},
		"AddressDiffersFromEndpoint": {
			spec: minimal + "externalAddress: b.example.org\ncontrolPlaneEndpoint: {host: a.example.org, port: 443}",
			want: []string{"spec.externalAddress", "must match controlPlaneEndpoint"},
		},
		"AddressPortDiffers": {
			spec: minimal + "externalAddress: a.example.org:444\ncontrolPlaneEndpoint: {host: a.example.org, port: 443}",
			want: []string{"spec.externalAddress", "must match controlPlaneEndpoint"},
		},
		"ServiceUnknownType": {
			spec: minimal + "service: {type: ExternalName}",
			want: []string{"spec.service.type", "LoadBalancer"},
		},
		"ServiceSamePorts": {
			spec: minimal + "service: {apiPort: 443, konnectivityPort: 443}",
			want: []string{"konnectivityPort", "differ"},
		},
		"ServicePortRange": {spec: minimal + "service: {apiPort: 70000}", want: []string{"spec.service.apiPort"}},
		"ServiceClass":     {spec: minimal + "service: {type: LoadBalancer, loadBalancerClass: example.org/a}"},
		"ServiceClassWithNodePort": {
			spec: minimal + "service: {type: NodePort, loadBalancerClass: example.org/a}",
			want: []string{"loadBalancerClass", "LoadBalancer"},
		},
		"BackupInBucket": {
			spec: minimal + `backup: {bucket: {url: "s3://backups?region=eu-central-1&prefix=a/", secretName: a}}`,
		},
		"BackupWithoutLocation": {
			spec: minimal + `backup: {schedule: "@daily"}`,
			want: []string{"spec.backup", "exactly one of claimName and bucket"},
		},
		"BackupWithTwoLocations": {
			spec: minimal + "backup: {claimName: a, bucket: {url: gs://a, secretName: a}}",
			want: []string{"spec.backup", "exactly one of"},
		},
		"BackupInvalidSchedule": {
			spec: minimal + `backup: {claimName: a, schedule: every day}`,
			want: []string{"spec.backup.schedule", "five cron fields"},
		},
		"BackupTimeZone": {
			spec: minimal + `backup: {claimName: a, schedule: TZ=UTC}`,
			want: []string{"spec.backup.schedule", "time zones"},
		},
		"BackupImpossibleDate": {
			spec: minimal + `backup: {claimName: a, schedule: "0 0 30 2 *"}`,
			want: []string{"spec.backup.schedule", "never occurs"},
		},
		"BackupTooFrequent": {
			spec: minimal + `backup: {claimName: a, schedule: "@every 1s"}`,
			want: []string{"spec.backup.schedule", "one minute"},
		},
		"BackupSharedServiceAccount": {
			spec: minimal + `backup: {claimName: a, serviceAccount: default}`,
			want: []string{"spec.backup.serviceAccount", "must differ"},
		},
		"BackupFileURL": {
			spec: minimal + "backup: {bucket: {url: file:///etc, secretName: a}}",
			want: []string{"spec.backup.bucket.url", "s3://name"},
		},
		"BackupUnencrypted": {
			spec: minimal + "backup: {bucket: {url: gs://a}}", want: []string{"spec.backup.bucket.secretName"},
		},
		"StorageUnknown": {
			spec: minimal + "storage: {type: nats}",
			want: []string{"spec.storage.type", "etcd", "kine"},
		},
		"StorageExternal": {
			spec: minimal + `storage: {type: external, external: {endpoints: ["https://etcd:2379"], secretName: a}}`,
		},
		"StorageExternalMissing": {
			spec: minimal + "storage: {type: external}", want: []string{"spec.storage", "and forbidden otherwise"},
		},
		"StorageExternalPlain": {
			spec: minimal + `storage: {type: external, external: {endpoints: ["http://etcd:2379"], secretName: a}}`,
			want: []string{"endpoints", "https://host:port"},
		},
		"StorageKine": {spec: minimal + "storage: {type: kine, kine: {dataSourceSecretName: db}}"},
		"StorageKineMissing": {
			spec: minimal + "storage: {type: kine}",
			want: []string{"spec.storage", "and forbidden otherwise"},
		},
		"StorageKineWithTypeEtcd": {
			spec: minimal + "storage: {type: etcd, kine: {dataSourceSecretName: db}}",
			want: []string{"spec.storage", "and forbidden otherwise"},
		},
		"StorageEtcdWithTypeKine": {
			spec: minimal + "storage: {type: kine, etcd: {image: a}, kine: {dataSourceSecretName: db}}",
			want: []string{"spec.storage", "storage.type etcd"},
		},
		"StorageKineInline": {
			spec: minimal + "storage: {type: kine, kine: {dataSourceURL: \"postgres://u:p@h/d\"}}",
			want: []string{"dataSourceURL", "K0SMOTRON_KINE_DATASOURCE_URL", "dataSourceSecretName"},
		},
		"StorageKineEmpty": {spec: minimal + "storage: {type: kine, kine: {}}", want: []string{"spec.storage.kine"}},
		"StorageSizeTooSmall": {
			spec: minimal + "storage: {etcd: {persistence: {size: 100Mi}}}",
			want: []string{"size", "1Gi"},
		},
		"StorageOldEtcd": {
			spec: minimal + "storage: {etcd: {image: \"example.org/etcd:v3.5.13\"}}",
			want: []string{"spec.storage.etcd.image", "too old"},
		},
		"StorageSizeNumber":  {spec: minimal + "storage: {etcd: {persistence: {size: 1073741824}}}"},
		"MountWithoutSource": {spec: minimal + "mounts: [{path: /etc/a}]", want: []string{"spec.mounts[0]", "exactly one"}},
		"MountOverK0s": {
			spec: minimal + "mounts: [{path: /var/lib/k0s/pki, secret: {secretName: a}}]",
			want: []string{"spec.mounts[0].path", "dedicated directory"},
		},
		"Manifests": {
			spec: minimal + "manifests: [{name: cni, configMap: {name: cni}}, {name: big, persistentVolumeClaim: {claimName: big}}]",
		},
		"ManifestWithoutSource": {
			spec: minimal + "manifests: [{name: cni}]",
			want: []string{"spec.manifests[0]", "exactly one"},
		},
		"Placement": {
			spec: minimal + "nodeSelector: {a: b}\ntolerations: [{operator: Exists}]\npriorityClassName: high\n" +
				"podMetadata: {labels: {team: cats}}\nimagePullSecrets: [{name: login}]\nserviceAccount: tiger",
		},
		"Flags": {spec: minimal + "controlPlaneFlags: [--debug, \"--disable-components=coredns\"]"},
		"FlagsInTwoParts": {
			spec: minimal + "controlPlaneFlags: [\"--logging kubelet=1\"]",
			want: []string{"controlPlaneFlags", "--flag=value"},
		},
		"FlagsReserved": {
			spec: minimal + "controlPlaneFlags: [\"--config=/etc/k0s.yaml\"]",
			want: []string{"controlPlaneFlags", "use k0sConfig"},
		},
		"FlagsReservedWithoutValue": {
			spec: minimal + "controlPlaneFlags: [--enable-dynamic-config]",
			want: []string{"controlPlaneFlags", "must not contain --config"},
		},
		"FlagsForWorkers": {
			spec: minimal + "controlPlaneFlags: [--enable-worker]",
			want: []string{"controlPlaneFlags", "Machines"},
		},
		"ConfigUnknownKey": {
			spec: minimal + "k0sConfig: {spec: {nonsense: 1}}",
			want: []string{"spec.k0sConfig", "spec.nonsense"},
		},
		"ConfigOtherKind": {spec: minimal + "k0sConfig: {kind: Pod}", want: []string{"spec.k0sConfig", "kind"}},
		"ConfigOK": {
			spec: minimal + "k0sConfig: {apiVersion: k0s.k0sproject.io/v1beta1, kind: ClusterConfig, spec: {network: {podCIDR: 10.1.0.0/16}}}",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := create(t, tc.spec)
			if tc.want == nil {
				require.NoError(t, err)
				return
			}
			testenv.AssertRejected(t, err, tc.want...)
		})
	}
}

func TestCreate_AddsVersionPrefix(t *testing.T) {
	t.Parallel()
	o, err := create(t, "version: 1.36.3+k0s.2")
	require.NoError(t, err)
	version, _, err := unstructured.NestedString(o.Object, "spec", "version")
	require.NoError(t, err)
	assert.Equal(t, "v1.36.3+k0s.2", version)
	assert.Equal(t, map[string]any{"version": "v1.36.3+k0s.2", "replicas": int64(1)}, o.Object["spec"],
		"only version and replicas may be defaulted")
}

func TestTemplate_ValidatesSettings(t *testing.T) {
	t.Parallel()
	testenv.RequireAPIServer(t)
	cases := map[string]struct {
		spec string
		want string
	}{
		"Empty":        {spec: "{}"},
		"Settings":     {spec: "{service: {type: LoadBalancer}, storage: {etcd: {persistence: {size: 2Gi}}}}"},
		"InlineSource": {spec: `{storage: {type: kine, kine: {dataSourceURL: "a"}}}`, want: "dataSourceSecretName"},
		"WorkerFlag":   {spec: "{controlPlaneFlags: [--single]}", want: "controlPlaneFlags"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := object(t, metav1.NamespaceDefault, "template: {metadata: {labels: {a: b}}, spec: "+tc.spec+"}")
			o.SetKind("K0smotronControlPlaneTemplate")
			err := env.Client.Create(t.Context(), o)
			if tc.want == "" {
				require.NoError(t, err)
				return
			}
			testenv.AssertRejected(t, err, tc.want)
		})
	}
}

func TestUpdate_AllowsFinalizerRemoval(t *testing.T) {
	t.Parallel()
	o, err := create(t, minimal)
	require.NoError(t, err)
	o.SetFinalizers([]string{"example.org/wait"})
	require.NoError(t, env.Client.Update(t.Context(), o))
	require.NoError(t, env.Client.Delete(t.Context(), o))
	require.NoError(t, env.Client.Get(t.Context(), client.ObjectKeyFromObject(o), o))
	o.SetFinalizers(nil)
	require.NoError(t, env.Client.Update(t.Context(), o))
}
