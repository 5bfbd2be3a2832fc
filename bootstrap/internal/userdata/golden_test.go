// SPDX-License-Identifier: Apache-2.0

package userdata_test

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"flag"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/controller/filesource"
	"github.com/k0smotron/k0smotron/bootstrap/internal/userdata"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// input is testdata/<case>/in.yaml.
type input struct {
	// Kind is the kind of the config. Defaults to K0sWorkerConfig.
	Kind    string `json:"kind"`
	Machine struct {
		Name    string `json:"name"`
		Version string `json:"version"`
	} `json:"machine"`
	Join struct {
		URL      string              `json:"url"`
		Files    []contract.JoinFile `json:"files"`
		Commands []string            `json:"commands"`
	} `json:"join"`
	// Secrets contains the data of the Secrets that the spec references.
	Secrets map[string]map[string]string `json:"secrets"`
	Spec    json.RawMessage              `json:"spec"`
}

// Each testdata/<case>/in.yaml is rendered to user-data.yaml, or to user-data.ign for Ignition. To cover every field in
// both formats, cloud-config cases are also rendered for Ignition; as-ignition.txt contains the output or the error.
func TestEncode_Golden(t *testing.T) {
	t.Parallel()
	for _, name := range cases(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data := build(t, name)
			encoded, err := userdata.Encode(data)
			require.NoError(t, err)
			if userdata.FormatOf(data.System.Provisioner) == userdata.Ignition {
				golden(t, name, "user-data.ign", readable(t, data, indented(t, encoded)))
				return
			}
			golden(t, name, "user-data.yaml", readable(t, data, encoded))

			data.System.Provisioner.Type = string(userdata.Ignition)
			if encoded, err = userdata.Encode(data); err != nil {
				golden(t, name, "as-ignition.txt", "rejected: "+err.Error()+"\n")
				return
			}
			golden(t, name, "as-ignition.txt", readable(t, data, indented(t, encoded)))
		})
	}
}

func golden(t *testing.T, name, file, got string) {
	t.Helper()
	path := filepath.Join("testdata", name, file)
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(got), 0o600))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	assert.Empty(t, cmp.Diff(string(want), got), "run the test with -update and review the diff")
}

// readable replaces the embedded scripts with their names and decompresses all other packed content.
func readable(t *testing.T, data bootstrapdata.Data, userData []byte) string {
	t.Helper()
	index := slices.IndexFunc(data.Files, func(file bootstrapdata.File) bool { return file.Path == bootstrapdata.Script })
	script := data.Files[index].Content
	source, err := os.ReadFile("install.sh")
	require.NoError(t, err)
	source = bootstrapdata.StripComments(source)
	text := strings.NewReplacer(
		base64.StdEncoding.EncodeToString(source), "<install.sh>",
		regexp.MustCompile(`(?m)^.`).ReplaceAllString(string(source), "    $0"), "    <install.sh>\n",
	).Replace(string(userData))
	return regexp.MustCompile(`H4sI([A-Za-z0-9+/=]|%2F|%0A|\n {4})+`).
		ReplaceAllStringFunc(text, func(packed string) string {
			content := unpack(t, strings.NewReplacer("%2F", "/", "%0A", "", " ", "").Replace(packed))
			if content == string(script) {
				return "<bootstrap.sh>"
			}
			return "<" + strconv.Quote(content) + ">"
		})
}

func unpack(t testing.TB, packed string) string {
	t.Helper()
	decoded, err := base64.StdEncoding.DecodeString(packed)
	require.NoError(t, err)
	return unzip(t, decoded)
}

func unzip(t testing.TB, packed []byte) string {
	t.Helper()
	reader, err := gzip.NewReader(bytes.NewReader(packed))
	require.NoError(t, err)
	content, err := io.ReadAll(reader)
	require.NoError(t, err)
	return string(content)
}

func indented(t *testing.T, text []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	require.NoError(t, json.Indent(&out, text, "", " "))
	return append(out.Bytes(), '\n')
}

// BenchmarkEncode measures rendering the user data of one machine. The target is less than a millisecond.
func BenchmarkEncode(b *testing.B) {
	for _, name := range []string{"minimal", "controller-joining", "ignition"} {
		b.Run(name, func(b *testing.B) {
			build := builder(b, name)
			for b.Loop() {
				data, err := build()
				require.NoError(b, err)
				_, err = userdata.Encode(data)
				require.NoError(b, err)
			}
		})
	}
}

func cases(t testing.TB) []string {
	t.Helper()
	entries, err := os.ReadDir("testdata")
	require.NoError(t, err)
	names := make([]string, 0, len(entries))
	for _, entry := range entries {
		if _, err := os.Stat(filepath.Join("testdata", entry.Name(), "in.yaml")); err == nil {
			names = append(names, entry.Name())
		}
	}
	require.NotEmpty(t, names)
	return names
}

func build(t testing.TB, name string) bootstrapdata.Data {
	t.Helper()
	data, err := builder(t, name)()
	require.NoError(t, err)
	return data
}

// builder reads a test case and returns a function that builds its bootstrap data.
func builder(t testing.TB, name string) func() (bootstrapdata.Data, error) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name, "in.yaml"))
	require.NoError(t, err)
	var in input
	require.NoError(t, yaml.UnmarshalStrict(text, &in))
	if in.Kind == "K0sControllerConfig" {
		controller := controllerOf(t, in)
		return func() (bootstrapdata.Data, error) { return bootstrapdata.BuildController(controller) }
	}
	var spec bootstrapv1.K0sWorkerConfigSpec
	in.read(t, &spec)
	version, err := bootstrapdata.ResolveVersion(spec.Version, in.Machine.Version, spec.InstallSpec)
	require.NoError(t, err)
	worker := bootstrapdata.Worker{
		MachineName: in.Machine.Name,
		Version:     version,
		Spec:        spec,
		Inputs:      in.resolve(t, spec.InstallSpec),
		Join:        contract.JoinInfo{WorkerURL: in.Join.URL, Files: in.Join.Files, Commands: in.Join.Commands},
		JoinToken:   token(t, jointoken.Worker, in.Join.URL),
	}
	return func() (bootstrapdata.Data, error) { return bootstrapdata.BuildWorker(worker) }
}

func controllerOf(t testing.TB, in input) bootstrapdata.Controller {
	t.Helper()
	var spec bootstrapv1.K0sControllerConfigSpec
	in.read(t, &spec)
	version, err := bootstrapdata.ResolveVersion(spec.Version, in.Machine.Version, spec.InstallSpec)
	require.NoError(t, err)
	document, err := k0sconfig.Parse(spec.K0s.Raw)
	require.NoError(t, err)
	joinToken := ""
	if bootstrapdata.NeedsToken(spec.Role, document) {
		joinToken = token(t, jointoken.Controller, in.Join.URL)
	}
	return bootstrapdata.Controller{
		MachineName: in.Machine.Name,
		Version:     version,
		Spec:        spec,
		K0s:         document,
		Inputs:      in.resolve(t, spec.InstallSpec),
		Pairs:       examplePairs(),
		APIServer:   "10.0.0.10:6443",
		JoinToken:   joinToken,
	}
}

// examplePairs returns PEM blocks with placeholder content.
func examplePairs() map[pki.Purpose]pki.Pair {
	pairs := map[pki.Purpose]pki.Pair{}
	for _, purpose := range pki.Purposes() {
		public := "CERTIFICATE"
		if !purpose.IsCA() {
			public = "PUBLIC KEY"
		}
		pairs[purpose] = pki.Pair{Cert: examplePEM(public, purpose), Key: examplePEM("EC PRIVATE KEY", purpose)}
	}
	return pairs
}

func examplePEM(kind string, purpose pki.Purpose) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: []byte("example of " + purpose)})
}

func (in input) read(t testing.TB, spec any) {
	t.Helper()
	require.NoError(t, yaml.UnmarshalStrict(in.Spec, spec))
}

// resolve reads the Secrets that the spec references.
func (in input) resolve(t testing.TB, spec bootstrapv1.InstallSpec) bootstrapdata.Inputs {
	t.Helper()
	builder := fake.NewClientBuilder()
	for name, data := range in.Secrets {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}, Data: map[string][]byte{}}
		for key, value := range data {
			secret.Data[key] = []byte(value)
		}
		builder.WithObjects(secret)
	}
	inputs, err := filesource.Resolve(t.Context(), builder.Build(), "default", spec)
	require.NoError(t, err)
	return inputs
}

func token(t testing.TB, role jointoken.Role, url string) string {
	t.Helper()
	text, err := jointoken.Join{
		Role:  role,
		URL:   url,
		CA:    []byte("-----BEGIN CERTIFICATE-----\nZXhhbXBsZQ==\n-----END CERTIFICATE-----\n"),
		Token: jointoken.Token{ID: "abcdef", Secret: "0123456789abcdef"},
	}.Encode()
	require.NoError(t, err)
	return text
}
