// SPDX-License-Identifier: Apache-2.0

package convert_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/convert"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func stream(t *testing.T, in string) (string, []convert.Finding) {
	t.Helper()
	out, findings, err := convert.Stream([]byte(in))
	require.NoError(t, err)
	return string(out), findings
}

func parse(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	object := &unstructured.Unstructured{}
	require.NoError(t, yaml.Unmarshal([]byte(text), object))
	return object
}

func blockers(findings []convert.Finding) string {
	var lines []string
	for _, finding := range findings {
		if finding.Blocker {
			lines = append(lines, finding.String())
		}
	}
	return strings.Join(lines, "\n")
}

func TestStream_Golden(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"hosted", "machines", "class"} {
		in, err := os.ReadFile(filepath.Join("testdata", name+".yaml"))
		require.NoError(t, err)
		out, findings := stream(t, string(in))
		assert.Empty(t, blockers(findings))
		again, _ := stream(t, out)
		assert.Equal(t, out, again, "a second conversion changes nothing")
		golden := []byte(out)
		for _, finding := range findings {
			golden = fmt.Appendln(golden, "# Warning:", finding)
		}
		testenv.Golden(t, filepath.Join("testdata", name+".golden"), golden)
	}
}

const (
	named    = "metadata: {name: a, namespace: b}\nspec: {"
	provider = "apiVersion: controlplane.cluster.x-k8s.io/v1beta2\nkind: "
	hosted   = provider + "K0smotronControlPlane\n" + named + "version: v1.36.3, "
	machines = provider + "K0sControlPlane\n" + named +
		"version: v1.36.3, machineTemplate: {infrastructureRef: {apiVersion: a/v1, kind: A, name: a}}, "
	worker = "apiVersion: bootstrap.cluster.x-k8s.io/v1beta1\nkind: K0sWorkerConfig\n" + named
	token  = "apiVersion: k0smotron.io/v1beta1\nkind: JoinTokenRequest\n" + named
	class  = "apiVersion: cluster.x-k8s.io/v1beta2\nkind: ClusterClass\n" + named + "patches: [{definitions: [{selector: " +
		"{apiVersion: controlplane.cluster.x-k8s.io/v1beta2, kind: K0sControlPlaneTemplate}, " +
		"jsonPatches: [{op: add, path: /spec/template/spec/k0sConfigSpec"
)

func TestStream_ReportsBlockers(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		hosted + "storage: {type: nats}":                                   "spec.storage.type: embedded NATS",
		hosted + "kineDataSourceURL: 'sqlite://${FILE}'":                   "is not a valid URL of an external database",
		hosted + "storage: {type: etcd}, kineDataSourceURL: a":             "storage.kine is also set",
		hosted + "etcd: {args: [--a]}":                                     "spec.storage.etcd.args: is not supported",
		hosted + "certificateRefs: [{type: ca, name: own}]":                "copy Secret own",
		hosted + "mounts: [{path: /a, hostPath: {path: /a}}]":              "spec.mounts[0]: has an unsupported volume",
		hosted + "kubeconfigRef: {name: a, namespace: c}":                  "refers to namespace c",
		hosted + "controlPlaneFlags: [--enable-worker]":                    "is not supported in a pod",
		hosted + "k0sConfig: {spec: {typo: 1}}":                            "spec.k0sConfig.spec.typo",
		hosted + "service: ${SERVICE}":                                     "set it to 30443",
		machines + "replicas: 2":                                           "scale the control plane to 3",
		machines + "k0sConfigSpec: {args: [--single]}":                     "--single is not supported",
		machines + "k0sConfigSpec: {args: ${ARGS}}":                        "is not a list",
		machines + "k0sConfigSpec: {tunneling: {enabled: true}}":           "tunneling is not supported",
		machines + "k0sConfigSpec: {k0s: {spec: {storage: {type: kine}}}}": "SQLite",
		worker + "version: v1.30.0+k0s.0":                                  "v1.35.5",
		worker + "args: ['--labels=a=$(hostname -s)']":                     "is not expanded by a shell",
		worker + "provisioner: {platform: windows}":                        "Windows",
		worker + "ignition: {additionalConfig: 'variant: fcos'}":           "butane",
		worker + "downloadURL: 'oci://a/b:v1'":                             "digest",
		worker + "preStartCommands: [a], preK0sCommands: [b]":              "merge the two fields",
		worker + "version: {{ .Values.version }}":                          "render it first",
		worker + "args: &a [*a]":                                           "invalid aliases",
		token + "role: controller":                                         "controller tokens",
		token + "clusterRef: {name: a, namespace: c}":                      "refers to namespace c",
		class + "/args/-, value: --enable-worker}]}]}]":                    "patch the complete list",
		class + "/args, valueFrom: {variable: a}}]}]}]":                    "now defaults to true",
		class + "/tunneling/enabled, value: true}]}]}]":                    "remove the patch",
		class + ", value: {}}]}]}]":                                        "patch its fields individually",
	} {
		_, findings := stream(t, in+"}\n")
		assert.Contains(t, blockers(findings), want, in)
	}
}

func TestStream_CopiesOtherDocuments(t *testing.T) {
	t.Parallel()
	const in = "# K0sControlPlane\n--- # comment\r\nkind:   ConfigMap\r\n\r\ndata: {a: K0sControlPlane}\r\n---\n---\n" +
		"{{ if .Values.a }}\n...\n--- {apiVersion: infrastructure.cluster.x-k8s.io/v1beta1, kind: RemoteMachine}"
	out, findings := stream(t, in)
	assert.Equal(t, in, out)
	assert.Empty(t, findings)
}

func TestStream_AddsNoDefaultsToAnOverlay(t *testing.T) {
	t.Parallel()
	const in = provider + "K0sControlPlane\n" + named + "replicas: 3}\n"
	out, findings := stream(t, in)
	assert.Equal(t, in, out)
	assert.Empty(t, blockers(findings))
}

func TestLive_Golden(t *testing.T) {
	t.Parallel()
	in, err := os.ReadFile("testdata/live.yaml")
	require.NoError(t, err)
	var golden []byte
	for document := range strings.SplitSeq(string(in), "---\n") {
		live := parse(t, document)
		results, findings := convert.Live(live)
		assert.Empty(t, blockers(findings))
		assert.Equal(t, parse(t, document), live, "the input is not modified")
		again, _ := convert.Live(results[0])
		assert.Equal(t, results[:1], again)
		encoded, err := yaml.Marshal(results)
		require.NoError(t, err)
		golden = append(golden, encoded...)
	}
	testenv.Golden(t, "testdata/live.golden", golden)
}

func FuzzStream(f *testing.F) {
	for _, seed := range []string{hosted + "etcd: a}", machines + "k0sConfigSpec: [a]}", worker + "<<: {args: [[]]}}"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, in string) {
		if out, _, err := convert.Stream([]byte(in)); err == nil {
			stream(t, string(out))
		}
	})
}
