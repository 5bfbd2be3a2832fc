// SPDX-License-Identifier: Apache-2.0

package v1beta2_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// longDomain has the maximum length of 253 characters.
var longDomain = strings.Repeat("a.", 126) + "a"

// longAnnotations has the maximum size of 256 KiB and includes multibyte characters.
var longAnnotations = "a: " + strings.Repeat("€", 21845) + ", b: " + strings.Repeat("b", 65536) +
	", c: " + strings.Repeat("c", 65536) + ", d: " + strings.Repeat("d", 65536-3)

// rejection is an invalid spec and a substring of the expected error.
type rejection struct{ spec, message string }

// workerRejections must have a case for every CEL rule. TestWorkerAdmission_CoversEveryRule enforces this.
var workerRejections = map[string]rejection{
	"VersionNoV":        {`version: 1.36.3`, "version must have the form vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N"},
	"VersionLatest":     {`version: latest`, "version must have the form vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N"},
	"VersionNoPatch":    {`version: v1.36`, "version must have the form vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N"},
	"VersionEmptyBuild": {`version: v1.36.3+k0s.`, "version must have the form vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N"},
	"VersionOther":      {`version: v1.36.3+k3s1`, "version must have the form vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N"},
	"VersionOld":        {`version: v1.35.4+k0s.1`, "version is too old: use v1.35.5 or later"},
	"NodeAddressBoth":   {`nodeAddress: {interface: eth1, cidr: 10.0.0.0/8}`, "mutually exclusive"},
	"NodeAddressCIDR":   {`nodeAddress: {cidr: 10.0.0.1}`, "CIDR notation"},
	"ArgsDuplicate":     {`args: [--debug, --verbose, --debug=true]`, "each flag except --env may be specified only once"},
	"ArgsSeparateValue": {`args: [--profile, gpu]`, "each argument must be one line of the form --flag or --flag=value"},
	"ArgsTwoInOne":      {`args: ["--profile gpu"]`, "each argument must be one line of the form --flag or --flag=value"},
	"ArgsShort":         {`args: ["-l=kubelet=1"]`, "each argument must be one line of the form --flag or --flag=value"},
	"ArgsLineBreak":     {`args: ["--profile=a\nb"]`, "each argument must be one line of the form --flag or --flag=value"},
	"ArgsTemplate": {
		`args: ["--profile={{ x }}"]`,
		"templates may only reference cloud-init instance data",
	},
	"ArgsTemplateOpen": {`args: ["--profile={{ ds.x }} {{"]`, "templates may only reference cloud-init instance data"},
	"ArgsToken":        {`args: [--token-file=/x]`, "the join token is set by k0smotron"},
	"ArgsTokenEnv":     {`args: [--env=K0S_TOKEN=abc]`, "the join token is set by k0smotron"},
	"ArgsLabels":       {`args: ["--labels=a=b,k0smotron.io/c=d"]`, "labels in the k0smotron.io domain are reserved"},
	"ArgsLabelSyntax":  {`args: ["--labels=a=b c"]`, "list of valid labels"},
	"ArgsLabelRole": {
		`args: ["--labels=kubernetes.io/os=linux,node-role.kubernetes.io/worker="]`,
		"the kubelet does not start",
	},
	"ArgsLabelQuoted":   {`args: ["--labels='k0smotron.io/a=b'"]`, "are reserved"},
	"ArgsTaintEffect":   {`args: ["--taints=a=b"]`, "--taints must be"},
	"BundlePlaceholder": {`imageBundles: [{url: "https://a/{os}"}]`, "placeholders other than"},
	"DiskAutoWithIgnition": {
		`{provisioner: {type: ignition}, diskSetup: {filesystems: [{device: /dev/a, filesystem: xfs, partition: auto}]}}`,
		"Ignition does not support",
	},
	"WorkerProfileDots": {`workerProfile: a..b`, "workerProfile must"},
	"ArgsProfile": {
		`{args: [--profile=a], workerProfile: b}`,
		"workerProfile and --profile in args are mutually exclusive; remove one of them",
	},
	"WorkerProfile": {`workerProfile: a_b`, "workerProfile must contain only lowercase letters, digits, dashes and dots"},
	"ArgsForce":     {`args: [--force]`, "--force and --start are reserved by k0smotron"},
	"ArgsStart":     {`args: [--start=true]`, "--force and --start are reserved by k0smotron"},
	"ArgsKubeletLabels": {
		`args: ["--kubelet-extra-args=--v=2 --node-labels=a=b"]`,
		"use spec.nodeLabels instead of the kubelet's --node-labels",
	},
	"ArgsKubeletTaints": {
		`args: ["--kubelet-extra-args=--register-with-taints=a"]`,
		"use spec.nodeTaints instead of the kubelet's --register-with-taints",
	},
	"ArgsDataDir":      {`args: [--data-dir=relative]`, "--data-dir must be an absolute path without a trailing slash"},
	"ArgsDataDirSlash": {`args: [--data-dir=/data/]`, "--data-dir must be an absolute path without a trailing slash"},
	"FileNeither":      {`files: [{path: /a}]`, "exactly one of content and contentFrom must be set for a file"},
	"FileBoth": {
		`files: [{path: /a, content: x, contentFrom: {secretRef: {name: s, key: k}}}]`,
		"exactly one of content and contentFrom must be set for a file",
	},
	"FileDuplicate":  {`files: [{path: /a, content: x}, {path: /a, content: y}]`, "Duplicate value"},
	"FileSourceNone": {`files: [{path: /a, contentFrom: {}}]`, "exactly one of secretRef and configMapRef must be set"},
	"FileSourceBoth": {
		`files: [{path: /a, contentFrom: {secretRef: {name: s, key: k}, configMapRef: {name: s, key: k}}}]`,
		"exactly one of secretRef and configMapRef must be set",
	},
	"FileSourceName": {
		`files: [{path: /a, contentFrom: {secretRef: {name: S_, key: k}}}]`,
		"name must be a valid object name",
	},
	"FileSourceKey": {
		`files: [{path: /a, contentFrom: {configMapRef: {name: s, key: a/b}}}]`,
		"key must contain only letters, digits, dashes, underscores and dots",
	},
	"FileSourceNoKey": {`files: [{path: /a, contentFrom: {configMapRef: {name: s}}}]`, "key: Required value"},
	"FileRelative":    {`files: [{path: a, content: x}]`, "path must be the absolute path of a file"},
	"FileDirectory":   {`files: [{path: /a/, content: x}]`, "path must be the absolute path of a file"},
	"FileDots":        {`files: [{path: /a/../b, content: x}]`, "path must not contain empty, '.' or '..' segments"},
	"FileDoubleSlash": {`files: [{path: //a, content: x}]`, "path must not contain empty, '.' or '..' segments"},
	"FileControl":     {`files: [{path: "/a\nb", content: x}]`, "path must contain only printable ASCII characters"},
	"FileReserved": {
		`files: [{path: /etc/k0smotron/bootstrap.sh, content: x}]`,
		"path is reserved by k0smotron",
	},
	"FileToken": {
		`files: [{path: /etc/k0s/join-token, content: x}]`,
		"files must not include join-token in workingDir (default /etc/k0s)",
	},
	"FileTokenCustomWorkingDir": {
		`{workingDir: /srv/k0s, files: [{path: /srv/k0s/join-token, content: x}]}`,
		"files must not include join-token in workingDir (default /etc/k0s)",
	},
	"FilePermissions": {
		`files: [{path: /a, content: x, permissions: "0888"}]`,
		"permissions must be three or four octal digits, such as 0640",
	},
	"FilePermissionsSymbolic": {
		`files: [{path: /a, content: x, permissions: "u=rw,go=r"}]`,
		"permissions must be three or four octal digits, such as 0640",
	},
	"FileOwner": {`files: [{path: /a, content: x, owner: "a b"}]`, "owner must have the form user or user:group"},
	"FileEncoding": {
		`files: [{path: /a, content: x, encoding: zip}]`,
		`supported values: "base64", "gzip", "gzip+base64"`,
	},
	"URLScheme": {
		`downloadURL: oci://registry/k0s`,
		"downloadURL must start with http:// or https://, or have the form oci://registry/repository@sha256:digest",
	},
	"URLSpace": {
		`downloadURL: "https://a/ b"`,
		"downloadURL must not contain spaces, control characters or non-ASCII characters",
	},
	"URLPlaceholder": {
		`downloadURL: "https://a/{os}"`,
		"downloadURL supports only the placeholders {version} and {arch}",
	},
	"Checksum": {
		`downloadOptions: {checksums: [{arch: amd64, sha256: ABC}]}`,
		"sha256 must be 64 lowercase hexadecimal digits, as printed by sha256sum",
	},
	"ChecksumArch": {
		`downloadOptions: {checksums: [{arch: x86_64, sha256: abc}]}`,
		`supported values: "amd64", "arm64", "arm"`,
	},
	"ChecksumDuplicate": {
		`downloadOptions: {checksums: [{arch: arm, sha256: abc}, {arch: arm, sha256: abc}]}`,
		"Duplicate value",
	},
	"PreInstalledURL": {
		`{preInstalledK0s: true, downloadURL: "https://a/k0s"}`,
		"preInstalledK0s and downloadURL are mutually exclusive",
	},
	"PreInstalledOptions": {
		`{preInstalledK0s: true, downloadOptions: {checksums: [{arch: arm, sha256: abc}]}}`,
		"preInstalledK0s and downloadOptions are mutually exclusive",
	},
	"InstallDirRelative": {`k0sInstallDir: bin`, "k0sInstallDir must be an absolute path"},
	"InstallDirDots":     {`k0sInstallDir: /opt/../bin`, "k0sInstallDir must be an absolute path"},
	"InstallDirSlash":    {`k0sInstallDir: /opt/bin/`, "k0sInstallDir must be an absolute path"},
	"LabelKey":           {`nodeLabels: {"a b": c}`, "label keys must be qualified names"},
	"LabelValue":         {`nodeLabels: {a: "b c"}`, "spec.nodeLabels.a in body should match"},
	"LabelRole": {
		`nodeLabels: {node-role.kubernetes.io/gpu: ""}`,
		"a kubelet cannot set this kubernetes.io or k8s.io label",
	},
	"LabelRestriction": {
		`nodeLabels: {node-restriction.kubernetes.io/a: b}`,
		"a kubelet cannot set this kubernetes.io or k8s.io label",
	},
	"LabelKubernetes": {`nodeLabels: {kubernetes.io/a: b}`, "a kubelet cannot set this kubernetes.io or k8s.io label"},
	"LabelK8s":        {`nodeLabels: {x.k8s.io/a: b}`, "a kubelet cannot set this kubernetes.io or k8s.io label"},
	"LabelLookalike": {
		`nodeLabels: {xnode.kubernetes.io/a: b}`,
		"a kubelet cannot set this kubernetes.io or k8s.io label",
	},
	"LabelReserved": {
		`nodeLabels: {k0smotron.io/machine-name: x}`,
		"labels in the k0smotron.io domain are reserved",
	},
	"TaintKey": {`nodeTaints: [{key: "a b", effect: NoSchedule}]`, "taint keys must be qualified names"},
	"TaintEffect": {
		`nodeTaints: [{key: a, effect: Never}]`,
		`supported values: "NoSchedule", "PreferNoSchedule", "NoExecute"`,
	},
	"TaintValue": {`nodeTaints: [{key: a, value: "b c", effect: NoExecute}]`, "value in body should match"},
	"TaintDuplicate": {
		`nodeTaints: [{key: a, effect: NoExecute}, {key: a, value: b, effect: NoExecute}]`,
		"Duplicate value",
	},
	"TaintReserved": {
		`nodeTaints: [{key: node.cluster.x-k8s.io/uninitialized, effect: NoSchedule}]`,
		"is set by k0smotron and removed by Cluster API",
	},
	"SecretLabelKey": {`secretMetadata: {labels: {"a b": c}}`, "label keys must be qualified names"},
	"SecretLabelReserved": {
		`secretMetadata: {labels: {cluster.x-k8s.io/cluster-name: other}}`,
		"labels in the cluster.x-k8s.io and k0smotron.io domains are reserved",
	},
	"SecretLabelReservedDomain": {
		`secretMetadata: {labels: {k0smotron.io/join-info: ""}}`,
		"labels in the cluster.x-k8s.io and k0smotron.io domains are reserved",
	},
	"SecretLabelDots":      {`secretMetadata: {labels: {a..b/c: d}}`, "label keys must be qualified names"},
	"SecretLabelLong":      {`secretMetadata: {labels: {` + longDomain + `b/c: d}}`, "label keys must be qualified names"},
	"SecretAnnotationKey":  {`secretMetadata: {annotations: {"a b": c}}`, "annotation keys must be qualified names"},
	"SecretAnnotationDots": {`secretMetadata: {annotations: {a.-b/c: d}}`, "annotation keys must be qualified names"},
	"SecretAnnotationLong": {
		`secretMetadata: {annotations: {` + longDomain + `b/c: d}}`,
		"annotation keys must be qualified names",
	},
	"SecretAnnotations": {
		`secretMetadata: {annotations: {` + longAnnotations + `}}`, "annotations must not exceed 255 KiB in total",
	},
	"SecretAnnotationReserved": {
		`secretMetadata: {annotations: {applied.k0smotron.io/x: z}}`,
		"annotations in the k0smotron.io domain are reserved",
	},
	"UnknownField": {`nonsense: {}`, `unknown field "spec.nonsense"`},
	"UnsupportedTunneling": {
		`tunneling: {enabled: false}`,
		"spec.tunneling: Invalid value: tunneling is not supported; remove",
	},
	"UnsupportedIgnition": {
		`ignition: {variant: fcos, version: 1.5.0}`,
		"this field has moved to provisioner.ignition",
	},
	"UnsupportedUserData": {
		`customUserDataRef: {secretRef: {name: s, key: k}}`,
		"this field has moved to provisioner.customUserDataRef",
	},
	"UnsupportedPreCommands": {`preStartCommands: []`, "this field was renamed to preK0sCommands"},
	"UnsupportedCommands":    {`postStartCommands: [a]`, "this field was renamed to postK0sCommands"},
	"WorkingDir":             {`workingDir: etc`, "workingDir must be an absolute path"},
	"BundleURL": {
		`imageBundles: [{url: "ftp://a/b"}]`,
		"url must start with http:// or https://, or have the form oci://registry/repository@sha256:digest",
	},

	"ProvisionerWindows": {
		`provisioner: {type: powershell}`,
		"type must be cloud-config or ignition; Windows machines are not supported",
	},
	"ProvisionerPlatform": {
		`provisioner: {platform: windows}`, "platform must be linux; Windows machines are not supported",
	},
	"ProvisionerIgnition": {
		`provisioner: {ignition: {variant: fcos}}`,
		"the ignition field requires type ignition; set the type or remove the field",
	},
	"ProvisionerVariant": {
		`provisioner: {type: ignition, ignition: {variant: rhcos}}`, "variant must be flatcar, fcos, openshift, r4e or fiot",
	},
	"ProvisionerButane": {
		`provisioner: {type: ignition, ignition: {variant: fcos, version: 1.5.0, additionalConfig: "variant: fcos"}}`,
		"additionalConfig must be Ignition JSON; convert a Butane config with `butane --strict config.bu` and use the output",
	},
	"InstallDirFlatcar": {
		`{provisioner: {type: ignition}, k0sInstallDir: /usr/local/bin}`,
		"k0sInstallDir must not be under /usr, which is read-only on Flatcar",
	},
	"UserName": {`users: [{name: Ada}]`, "name must be a valid user name"},
	"UserPasswords": {
		`users: [{name: a, passwd: x, passwdFrom: {secret: {name: s, key: k}}}]`,
		"passwd and passwdFrom are mutually exclusive",
	},
	"NTPServer": {`ntp: {servers: ["a b"]}`, "each NTP server must be a hostname or an IP address"},
	"Disk":      {`diskSetup: {partitions: [{device: sdb, layout: true}]}`, "device must be a path under /dev"},
	"DiskPartition": {
		`diskSetup: {filesystems: [{device: /dev/sdb, filesystem: ext4, partition: first}]}`,
		"partition must be a number, none, auto or any",
	},
	"Mount": {`mounts: [[/dev/sdb, data]]`, "the second item of a mount must be the absolute path of the mount point"},
	"ProxyPassword": {
		`proxy: {httpProxy: "http://u:p@proxy:3128"}`,
		"must be a URL such as http://proxy.example.com:3128",
	},
	"ProxyExclusionList": {
		`proxy: {noProxy: ["a,b"]}`,
		"each noProxy item must be one host, domain or network, without commas or spaces",
	},
	"CABundleNone": {`caBundle: {}`, "should have at least 1 properties"},
	"CABundleBoth": {
		`caBundle: {content: "-----BEGIN CERTIFICATE-----", contentFrom: {secretRef: {name: s, key: k}}}`,
		"exactly one of content and contentFrom must be set for caBundle",
	},
	"CABundleText": {`caBundle: {content: x}`, "content must contain PEM-encoded certificates"},
}

var validWorkerSpecs = map[string]string{
	"Empty":                 `{}`,
	"EmptyStrings":          `{version: "", k0sInstallDir: "", workingDir: "", preInstalledK0s: true, downloadURL: ""}`,
	"EmptyLists":            `{files: [], args: [], preK0sCommands: [], postK0sCommands: [""]}`,
	"EmptyObjects":          `{provisioner: {}, secretMetadata: {labels: {}, annotations: {}}}`,
	"EmptyConfig":           `provisioner: {type: ignition, ignition: {variant: fcos, version: 1.5.0, additionalConfig: ""}}`,
	"EmptyMode":             `files: [{path: /a, content: "", permissions: ""}]`,
	"Provisioner":           `provisioner: {platform: linux, customUserDataRef: {secretRef: {name: s, key: k}}}`,
	"Names":                 `{useSystemHostname: false, workingDir: /srv/k0s, k0sInstallDir: /opt/k0s}`,
	"FilesCustomWorkingDir": `{workingDir: /srv/k0s, files: [{path: /etc/k0s/join-token, content: x}]}`,
	"VersionPlain":          `version: v1.36.3`,
	"VersionImage":          `version: v1.36.3-k0s.2`,
	"ArgsKubeletDomains":    `args: ["--labels='topology.kubernetes.io/zone=a,a.node.kubernetes.io/b=,x-k8s.io/c'"]`,
	"ArgsTaintList":         `args: ["--taints=a:NoExecute,b.c/d=:NoSchedule", "--labels=a={{ v1.region }}"]`,
	"ArgsQuotes":            `args: ['--kubelet-extra-args="--v=2"', "--taints='a=b:NoSchedule'", --labels=a=b]`,
	"ArgsTemplate":          `args: ["--kubelet-extra-args=--node-ip={{ ds.meta_data.local_ipv4 }} --v={{v1.x}}", "--env=A={b}"]`,
	"OCI":                   `downloadURL: "oci://registry.example.com/k0s/k0s@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"`,
	"VersionSuffix":         `version: v1.36.3+k0s`,
	"VersionBuild":          `version: v1.100.3+k0s.12`,
	"Args":                  `args: [--debug, "--kubelet-extra-args=--node-ip=10.0.0.1 --v=2", --env=A=b, --env=C=d, "--profile=x", --data-dir=/data/k0s]`,
	"ArgsInnerQuotes":       `args: ["--env=A=\"b\" c"]`,
	"Files":                 `files: [{path: /etc/a.conf, content: ""}, {path: /etc/b, contentFrom: {secretRef: {name: s.x, key: a.b_c}}, permissions: "600"}]`,
	"URL":                   `downloadURL: "https://u:p@[fd00::1]:8080/k0s-{version}-{arch}?a=b%20c"`,
	"Checksums":             `downloadOptions: {checksums: [{arch: amd64, sha256: 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef}]}`,
	"NotPreInstalled":       `{preInstalledK0s: false, downloadURL: "https://a/k0s"}`,
	"LabelsUnrestricted":    `nodeLabels: {pool: gpu, example.com/a: "", kubernetes.io.example.com/a: b, node.cluster.x-k8s.io/pool: a}`,
	"LabelsAllowed":         `nodeLabels: {topology.kubernetes.io/zone: a, node.kubernetes.io/instance-type: b, kubelet.kubernetes.io/c: d, x.node.kubernetes.io/e: f, kubernetes.io/os: linux}`,
	"Taints":                `nodeTaints: [{key: a, effect: NoSchedule}, {key: a, value: "", effect: NoExecute}]`,
	"SecretMetadata":        `secretMetadata: {labels: {clusterctl.cluster.x-k8s.io/move: ""}, annotations: {a: "anything at all"}}`,
	"SecretLongest": `secretMetadata: {labels: {` + longDomain + `/c: d}, annotations: {` +
		longAnnotations[:len(longAnnotations)-1024] + `}}`,
	"SecretUpperCase": `secretMetadata: {annotations: {Example.org/A: b}}`,
}

func TestWorkerAdmission_RejectsInvalidSpecs(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	for name, test := range workerRejections {
		for _, object := range []*unstructured.Unstructured{
			config(t, namespace, name, test.spec), template(t, namespace, name, test.spec),
		} {
			t.Run(object.GetKind()+"/"+name, func(t *testing.T) {
				t.Parallel()
				err := env.Client.Create(t.Context(), object, strict)
				testenv.AssertRejected(t, err)
				assert.Contains(t, strings.ReplaceAll(err.Error(), "spec.template.spec.", "spec."), test.message)
			})
		}
	}
}

func TestWorkerAdmission_AcceptsValidSpecs(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	for name, spec := range validWorkerSpecs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, manifest := range []*unstructured.Unstructured{
				config(t, namespace, name, spec), template(t, namespace, name, spec),
			} {
				created := manifest.DeepCopy()
				require.NoError(t, env.Client.Create(t.Context(), created, strict))
				manifest.SetName(created.GetName())
				manifest.SetResourceVersion(created.GetResourceVersion())
				require.NoError(t, env.Client.Update(t.Context(), manifest), "kubectl replace must be accepted")
				assert.Equal(t, created.GetResourceVersion(), manifest.GetResourceVersion(), "and must change nothing")
			}
		})
	}
}

func TestAdmission_AcceptsOnlySupportedVersions(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	for _, text := range []string{"v1.9.9", "v1.29.9", "v1.34.99+k0s.0", "v1.35.40", "v1.36.10-k0s.0", "v1.100.0"} {
		assertVersionAdmission(t, namespace, text)
	}
	for minor := 34; minor < 40; minor++ {
		for patch := range 10 {
			assertVersionAdmission(t, namespace, fmt.Sprintf("v1.%d.%d+k0s.1", minor, patch))
		}
	}
}

func assertVersionAdmission(t *testing.T, namespace, text string) {
	t.Helper()
	version, err := k0sversion.Parse(text)
	require.NoError(t, err)
	for _, object := range []*unstructured.Unstructured{
		config(t, namespace, "version", "version: "+text), controllerConfig(t, namespace, "version", "version: "+text),
	} {
		err := env.Client.Create(t.Context(), object, strict, client.DryRunAll)
		if k0sversion.CheckSupported(version) == nil {
			assert.NoError(t, err, text)
			continue
		}
		testenv.AssertRejected(t, err, text, "too old")
	}
}

func TestWorkerAdmission_CoversEveryRule(t *testing.T) {
	t.Parallel()
	var triggered strings.Builder
	namespace := env.Namespace(t)
	for name, test := range workerRejections {
		if err := env.Client.Create(t.Context(), config(t, namespace, name, test.spec), strict); err != nil {
			triggered.WriteString(err.Error())
		}
	}
	for _, message := range ruleMessages(t, "k0sworkerconfigs") {
		assert.Contains(t, triggered.String(), message)
	}
}

// strict rejects unknown fields, as kubectl does.
var strict = client.FieldValidation("Strict")

func config(t *testing.T, namespace, name, spec string) *unstructured.Unstructured {
	t.Helper()
	return object(t, "K0sWorkerConfig", namespace, name, map[string]any{"spec": parse(t, spec)})
}

func template(t *testing.T, namespace, name, spec string) *unstructured.Unstructured {
	t.Helper()
	return object(t, "K0sWorkerConfigTemplate", namespace, name, map[string]any{
		"spec": map[string]any{"template": map[string]any{"spec": parse(t, spec)}},
	})
}

func object(t *testing.T, kind, namespace, name string, content map[string]any) *unstructured.Unstructured {
	t.Helper()
	u := &unstructured.Unstructured{Object: content}
	u.SetGroupVersionKind(schema.GroupVersionKind{
		Group: bootstrapv1.GroupVersion.Group, Version: bootstrapv1.GroupVersion.Version, Kind: kind,
	})
	u.SetNamespace(namespace)
	u.SetName(strings.ToLower(name))
	return u
}

func parse(t *testing.T, spec string) map[string]any {
	t.Helper()
	var content map[string]any
	require.NoError(t, yaml.Unmarshal([]byte(spec), &content))
	return content
}
