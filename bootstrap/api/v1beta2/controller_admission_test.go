// SPDX-License-Identifier: Apache-2.0

package v1beta2_test

import (
	"maps"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// controllerRejections are the cases specific to controllers. allControllerRejections adds the shared cases.
var controllerRejections = map[string]rejection{
	"RoleMissing":       {`role: null`, "spec.role: Invalid value: role is required; use First"},
	"RoleUnknown":       {`role: Second`, `supported values: "First", "Joining"`},
	"ArgsDuplicate":     {`args: [--debug, --debug=true]`, "each flag except --env may be specified only once"},
	"ArgsSeparateValue": {`args: [--profile, gpu]`, "each argument must be one line of the form --flag or --flag=value"},
	"ArgsShort":         {`args: ["-c=/x"]`, "each argument must be one line of the form --flag or --flag=value"},
	"ArgsTemplate":      {`args: ["--profile={{ x }}"]`, "templates may only reference cloud-init instance data"},
	"ArgsToken":         {`args: [--token-file=/x]`, "the join token is set by k0smotron"},
	"ArgsTokenEnv":      {`args: [--env=K0S_TOKEN=abc]`, "the join token is set by k0smotron"},
	"ArgsConfig":        {`args: [--config=/x]`, "--config is set by k0smotron"},
	"ArgsLabelSyntax":   {`args: ["--labels=a=b c"]`, "list of valid labels"},
	"ArgsLabelRole": {
		`args: ["--labels=kubernetes.io/os=linux,node-role.kubernetes.io/worker="]`,
		"the kubelet does not start",
	},
	"ArgsLabelQuoted": {`args: ["--labels='k0smotron.io/a=b'"]`, "are reserved"},
	"ArgsTaintEffect": {`args: ["--taints=a=b"]`, "--taints must be"},
	"ArgsDynamic": {
		`args: [--enable-dynamic-config=false]`,
		"--enable-dynamic-config is always set by k0smotron; remove the flag",
	},
	"ArgsHostname":     {`args: [--env=AUTOPILOT_HOSTNAME=x]`, "AUTOPILOT_HOSTNAME is set by k0smotron"},
	"ArgsStatusSocket": {`args: [--status-socket=/x]`, "--status-socket is not supported"},
	"ArgsSingle": {
		`args: [--single]`,
		"--single is not supported because the controller could not be joined or replaced",
	},
	"ArgsForce":    {`args: [--force]`, "--force, --start and --init-only are reserved by k0smotron"},
	"ArgsStart":    {`args: [--start=true]`, "--force, --start and --init-only are reserved by k0smotron"},
	"ArgsInitOnly": {`args: [--init-only]`, "--force, --start and --init-only are reserved by k0smotron"},
	"ArgsControlAPI": {
		`args: ["--disable-components=autopilot,control-api"]`,
		"control-api cannot be disabled because controllers join through it; remove it from --disable-components",
	},
	"ArgsReservedLabel": {
		`args: ["--labels=a=b,k0smotron.io/machine-name=x"]`, "labels in the k0smotron.io domain are reserved",
	},
	"ArgsKubeletLabels": {
		`args: ["--kubelet-extra-args=--node-labels=a=b"]`, "use --labels instead of the kubelet's --node-labels",
	},
	"ArgsKubeletTaints": {
		`args: ["--kubelet-extra-args=--register-with-taints=a"]`,
		"use --taints instead of the kubelet's --register-with-taints",
	},
	"ArgsDataDir":     {`args: [--data-dir=relative]`, "--data-dir must be an absolute path without a trailing slash"},
	"NodeAddressBoth": {`nodeAddress: {interface: eth1, cidr: 10.0.0.0/8}`, "mutually exclusive"},
	"NodeAddressCIDR": {`nodeAddress: {cidr: 10.0.0.1}`, "CIDR notation"},
	"NodeAddressName": {`nodeAddress: {interface: "eth1\n/etc"}`, "nodeAddress.interface"},
	"FileK0sYAML": {
		`files: [{path: /etc/k0s/k0s.yaml, content: x}]`, "files must not include k0s.yaml in workingDir (default /etc/k0s)",
	},
	"FileK0sYAMLCustomWorkingDir": {
		`{workingDir: /srv, files: [{path: /srv/k0s.yaml, content: x}]}`,
		"files must not include k0s.yaml in workingDir (default /etc/k0s)",
	},
	"K0sNoObject": {`k0s: text`, "spec.k0s in body must be of type object"},
	"WriteKey":    {`secretsEncryption: {keys: [a], writeKey: b}`, "writeKey must be one of keys"},
	"NodeLabels":  {`nodeLabels: {a: b}`, `unknown field "spec.nodeLabels"`},
}

var validControllerSpecs = map[string]string{
	"First":   `role: First`,
	"Joining": `role: Joining`,
	"K0s":     `k0s: {apiVersion: k0s.k0sproject.io/v1beta1, kind: ClusterConfig, spec: {api: {port: 6443}, anything: [1]}}`,
	"Files":   `{workingDir: /srv/k0s, files: [{path: /etc/k0s/k0s.yaml, content: x}]}`,
	"Worker":  `args: [--enable-worker, --no-taints, "--labels=a=b,c=d", "--taints=a=b:NoSchedule", --data-dir=/data/k0s]`,
	"Args":    `args: ["--disable-components=autopilot,helm", --env=A=b, --env=C=d, "--kubelet-extra-args=--v=2"]`,
}

// sharedRules matches the names of the worker cases that also apply to controllers.
var sharedRules = regexp.MustCompile("^(Version|File|URL|Checksum|PreInstalled|InstallDir|Secret|WorkingDir|Bundle|" +
	"Unsupported|Provisioner|User|NTP|Disk|Mount|Proxy|CABundle)")

func allControllerRejections() map[string]rejection {
	all := maps.Clone(controllerRejections)
	for name, test := range workerRejections {
		if sharedRules.MatchString(name) {
			all[name] = test
		}
	}
	return all
}

// controllerConfig returns a K0sControllerConfig whose role defaults to First. "role: null" omits the role.
func controllerConfig(t *testing.T, namespace, name, spec string) *unstructured.Unstructured {
	t.Helper()
	content := map[string]any{"role": "First"}
	maps.Copy(content, parse(t, spec))
	maps.DeleteFunc(content, func(_ string, value any) bool { return value == nil })
	return object(t, "K0sControllerConfig", namespace, name, map[string]any{"spec": content})
}

func TestControllerAdmission_RejectsInvalidSpecs(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	for name, test := range allControllerRejections() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			err := env.Client.Create(t.Context(), controllerConfig(t, namespace, name, test.spec), strict)
			testenv.AssertRejected(t, err, test.message)
		})
	}
}

func TestControllerAdmission_AcceptsValidSpecs(t *testing.T) {
	t.Parallel()
	namespace := env.Namespace(t)
	for name, spec := range validControllerSpecs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			require.NoError(t, env.Client.Create(t.Context(), controllerConfig(t, namespace, name, spec), strict))
		})
	}
}

func TestControllerAdmission_RejectsRoleChange(t *testing.T) {
	t.Parallel()
	config := controllerConfig(t, env.Namespace(t), "role", `role: Joining`)
	require.NoError(t, env.Client.Create(t.Context(), config, strict))
	require.NoError(t, unstructured.SetNestedField(config.Object, "First", "spec", "role"))
	require.ErrorContains(t, env.Client.Update(t.Context(), config), "role is immutable")
}

func TestControllerAdmission_RejectsEncryptionChange(t *testing.T) {
	t.Parallel()
	config := controllerConfig(t, env.Namespace(t), "keys", `secretsEncryption: {keys: [a]}`)
	require.NoError(t, env.Client.Create(t.Context(), config, strict))
	require.NoError(t, unstructured.SetNestedField(config.Object, "a", "spec", "secretsEncryption", "writeKey"))
	require.ErrorContains(t, env.Client.Update(t.Context(), config), "secretsEncryption is immutable")
}

// Transition rules cannot fail on creation. The two preceding tests cover them.
func TestControllerAdmission_CoversEveryRule(t *testing.T) {
	t.Parallel()
	triggered := strings.Builder{}
	triggered.WriteString("role is immutable; replace the Machine instead")
	triggered.WriteString("secretsEncryption is immutable; replace the Machine instead")
	namespace := env.Namespace(t)
	for name, test := range allControllerRejections() {
		if err := env.Client.Create(t.Context(), controllerConfig(t, namespace, name, test.spec), strict); err != nil {
			triggered.WriteString(err.Error())
		}
	}
	for _, message := range ruleMessages(t, "k0scontrollerconfigs") {
		assert.Contains(t, triggered.String(), message)
	}
}

func TestRunsWorker(t *testing.T) {
	t.Parallel()
	for argument, want := range map[bootstrapv1.ControllerArg]bool{
		"--enable-worker": true, "--enable-worker=true": true, "--enable-worker=1": true, "--enable-worker=t": true,
		`--enable-worker="true"`: true, "--enable-worker=false": false, "--enable-worker=0": false, "--enable-k0s-cloud-provider": false,
	} {
		spec := bootstrapv1.K0sConfigSpec{Args: []bootstrapv1.ControllerArg{"--debug", argument}}
		assert.Equal(t, want, spec.RunsWorker(), argument)
	}
	assert.False(t, (&bootstrapv1.K0sConfigSpec{}).RunsWorker())
}
