// SPDX-License-Identifier: Apache-2.0

package userdata_test

import (
	"encoding/base64"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/userdata"
)

// decoded is how cloud-init sees the user data.
type decoded struct {
	WriteFiles []struct {
		Path        string `json:"path"`
		Permissions string `json:"permissions"`
		Encoding    string `json:"encoding"`
		Content     string `json:"content"`
	} `json:"write_files"`
	RunCmd [][]string `json:"runcmd"`
}

func decode(t testing.TB, userData []byte) decoded {
	t.Helper()
	require.True(t, strings.HasPrefix(string(userData), "#cloud-config\n"), "cloud-init goes by the first line")
	var d decoded
	require.NoError(t, yaml.Unmarshal(userData, &d))
	return d
}

func (d decoded) content(t testing.TB, i int) string {
	t.Helper()
	file := d.WriteFiles[i]
	if file.Encoding == "" {
		return file.Content
	}
	if file.Encoding == "gz+b64" {
		return unpack(t, file.Content)
	}
	require.Equal(t, "b64", file.Encoding)
	content, err := base64.StdEncoding.DecodeString(file.Content)
	require.NoError(t, err)
	return string(content)
}

func TestCloudConfigStartsOneUnitAndNothingElse(t *testing.T) {
	t.Parallel()
	userData, err := userdata.Encode(build(t, "everything"))
	require.NoError(t, err)
	require.Len(t, decode(t, userData).RunCmd, 1)
	command := decode(t, userData).RunCmd[0]

	shell, err := exec.LookPath("sh")
	require.NoError(t, err)
	for _, program := range []string{"systemctl", "sh"} { // Where there is no systemd, the script is left to say so.
		bin := t.TempDir()
		text := "#!" + shell + "\necho \"${0##*/} $*\"\n"
		require.NoError(t, os.WriteFile(filepath.Join(bin, program), []byte(text), 0o700))
		cmd := exec.CommandContext(t.Context(), shell, command[1:]...)
		cmd.Env = []string{"PATH=" + bin}
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, string(out))
		assert.Equal(t, map[string]string{
			"systemctl": "systemctl enable --now " + bootstrapdata.Unit + "\n",
			"sh":        "sh " + bootstrapdata.Script + "\n",
		}[program], string(out))
	}
}

func TestEncodeKeepsSecretsPrivate(t *testing.T) {
	t.Parallel()
	userData, err := userdata.Encode(build(t, "everything"))
	require.NoError(t, err)
	modes := map[string]string{}
	for _, file := range decode(t, userData).WriteFiles {
		modes[file.Path] = file.Permissions
	}
	assert.Equal(t, "0600", modes["/etc/k0s/join-token"])
	assert.Equal(t, "0600", modes["/etc/haproxy/certs/ca.crt"], "the control plane asked for nothing: private")
	assert.Equal(t, "0640", modes["/etc/haproxy/haproxy.cfg"])
	for path, mode := range modes {
		assert.NotRegexp(t, "[2367]$", mode, "%s is writable by everybody", path)
	}
}

// TestEncodeKeepsKeysPrivate holds for whoever may log in to a controller.
func TestEncodeKeepsKeysPrivate(t *testing.T) {
	t.Parallel()
	userData, err := userdata.Encode(build(t, "controller-first"))
	require.NoError(t, err)
	keys := 0
	for _, file := range decode(t, userData).WriteFiles {
		if strings.HasSuffix(file.Path, ".key") || file.Path == "/etc/k0s/k0s.yaml" {
			assert.Equal(t, "0600", file.Permissions, file.Path)
			keys++
		}
	}
	assert.Equal(t, 5, keys)
}

var printable = regexp.MustCompile(`^[ -~]*$`)

// FuzzEncode proves that every content reaches the machine byte by byte.
func FuzzEncode(f *testing.F) {
	for _, seed := range []string{
		"", "\n", "plain\n", " blank", "\ttab", "a\n  b\n\tc\n", "trailing \n\n\n", "on", "~", "- x", "a: b", "# c", "'", `"`,
		strings.Repeat("{{ ds.x }} {{", 200), "{{ ds.a }}", "{{'{{'}}", "für", "\xff\xfe", "\x00", "\u0085", "\u2028", "\ufeffbom", "\r\n", "{{ x }}", "%TAG", "---\n...\n", "|", ">", "!!binary x",
		strings.Repeat("long words ", 100), "\x1b[0m", "😀", "a\n\n b\n", "a\t\n",
	} {
		f.Add("/etc/file", []byte(seed))
	}
	f.Fuzz(func(t *testing.T, path string, content []byte) {
		if !printable.MatchString(path) {
			t.Skip("refused by the schema")
		}
		userData, err := userdata.Encode(bootstrapdata.Data{
			Files: []bootstrapdata.File{{Path: path, Content: content, Permissions: "0600"}}, Unit: "a.service",
		})
		if strings.Contains(string(content)+path, "{{") {
			return // What is a template is for cloud-init to read: TestCloudInitReadsUserData.
		}
		require.NoError(t, err)
		d := decode(t, userData)
		require.Len(t, d.WriteFiles, 1)
		assert.Equal(t, path, d.WriteFiles[0].Path)
		assert.Equal(t, "0600", d.WriteFiles[0].Permissions)
		assert.Equal(t, string(content), d.content(t, 0))
	})
}

// TestPythonReadsTheSame holds because cloud-init's parser is not Go's.
func TestPythonReadsTheSame(t *testing.T) {
	t.Parallel()
	python, err := exec.LookPath("python3")
	if err != nil || exec.CommandContext(t.Context(), python, "-c", "import yaml").Run() != nil {
		t.Skip("python3 with PyYAML is not installed")
	}
	data := bootstrapdata.Data{Unit: bootstrapdata.Unit}
	for _, content := range []string{"a\n  b\n\tc\n", "trailing \n\n\n", "on", "für", "\x00", "a\t\n", "---\nx: 1\n...\n", "", "\n"} {
		data.Files = append(data.Files, bootstrapdata.File{Path: "/f", Content: []byte(content), Permissions: "0644"})
	}
	userData, err := userdata.Encode(data)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "user-data")
	require.NoError(t, os.WriteFile(file, userData, 0o600))

	const script = `
import base64, sys, yaml
for f in yaml.safe_load(open(sys.argv[1]))["write_files"]:
    content = f["content"].encode()
    print(base64.b64encode(base64.b64decode(content) if f.get("encoding") == "b64" else content).decode())
`
	out, err := exec.CommandContext(t.Context(), python, "-c", script, file).CombinedOutput()
	require.NoError(t, err, string(out))
	lines := strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")
	require.Len(t, lines, len(data.Files))
	for i, line := range lines {
		assert.Equal(t, base64.StdEncoding.EncodeToString(data.Files[i].Content), line)
	}
}

// TestCloudInitReadsUserData lets cloud-init's own code merge the parts, fill in instance data, and check the schema.
func TestCloudInitReadsUserData(t *testing.T) {
	t.Parallel()
	all := map[string]bootstrapdata.Data{}
	for _, name := range cases(t) {
		if data := build(t, name); userdata.FormatOf(data.System.Provisioner) == userdata.CloudConfig {
			all[name] = data
		}
	}
	merged := readByCloudInit(t, all)

	own := merged["own-user-data"]
	assert.Equal(t, []any{
		"echo mine >/root/mine",
	}, own["runcmd"].([]any)[1:], "the user's commands add to ours")
	assert.Equal(t, []any{"nfs-common"}, own["packages"])
	files := contentsOf(t, own)
	assert.Equal(t, "mine\n", files["/etc/mine"])
	assert.Contains(t, files, "/etc/k0smotron/bootstrap.sh")

	filled := merged["instance-data"]
	files = contentsOf(t, filled)
	assert.Contains(t, files["/etc/k0smotron/k0s-arguments"], "\n--kubelet-extra-args=--node-ip=192.0.2.7\n")
	assert.Equal(t, "zone=zone-a\n", files["/etc/zone"])
	assert.Equal(t, "{{ .Values.x }}\n", files["/etc/helm"], "what is no instance data is left alone")
	assert.Equal(t, []any{`echo "{{ .NotOurs }} {% nor this %} {# nor that #}"`}, filled["bootcmd"])
}

// TestCloudInitTakesWhatPeopleHave: any kind of user data that cloud-init knows by its first line, and some without.
func TestCloudInitTakesWhatPeopleHave(t *testing.T) {
	t.Parallel()
	all := map[string]bootstrapdata.Data{}
	for name, text := range map[string]string{
		"Script":       "#!/bin/sh\necho für\n",
		"CloudConfig":  "#cloud-config\nntp: {servers: [mine]}\nhostname: a\n",
		"Template":     "## template: jinja\n#cloud-config\nhostname: {{ v1.availability_zone }}\n",
		"InstanceData": "hostname: {{ v1.availability_zone }}\nbootcmd: ['echo {{ .Name }} ${#a}']\n",
	} {
		data := bootstrapdata.Data{
			Unit: "a.service", UserData: []byte(text), Files: []bootstrapdata.File{{Path: "/a", Permissions: "0644"}},
		}
		data.System.NTP.Servers = []string{"ours"}
		all[name] = data
	}
	merged := readByCloudInit(t, all)
	assert.Len(t, merged["Script"]["scripts"], 1)
	assert.Equal(t, map[string]any{"servers": []any{"ours", "mine"}}, merged["CloudConfig"]["ntp"])
	assert.Equal(t, "a", merged["CloudConfig"]["hostname"])
	assert.Equal(t, "zone-a", merged["Template"]["hostname"])
	assert.Equal(t, "zone-a", merged["InstanceData"]["hostname"])
	assert.Equal(t, []any{"echo {{ .Name }} ${#a}"}, merged["InstanceData"]["bootcmd"], "other braces stay as they are")
}

func TestUserDataThatCannotBeAdded(t *testing.T) {
	t.Parallel()
	for text, problem := range map[string]string{
		"MIME-Version: 1.0\nContent-Type: multipart/mixed\n": "a MIME message cannot be added to ours: give one of its parts",
		"a: b: c":               "this is no cloud-config, nor anything else that cloud-init knows",
		"a: {{ v1.region }}: c": "this is no cloud-config",
		"hello":                 "this is no cloud-config",
	} {
		_, err := userdata.Encode(bootstrapdata.Data{Unit: "a.service", UserData: []byte(text)})
		require.ErrorContains(t, err, "spec.provisioner.customUserDataRef: "+problem)
	}
}

// readByCloudInit is the cloud-config that cloud-init works on, for each of the data.
func readByCloudInit(t *testing.T, all map[string]bootstrapdata.Data) map[string]map[string]any {
	t.Helper()
	launcher, err := os.ReadFile(program(t, "cloud-init"))
	require.NoError(t, err)
	python := strings.TrimPrefix(strings.SplitN(string(launcher), "\n", 2)[0], "#!")
	names, directory, arguments := slices.Sorted(maps.Keys(all)), t.TempDir(), []string{"-B", "testdata/merged.py"}
	for _, name := range names {
		userData, err := userdata.Encode(all[name])
		require.NoError(t, err)
		file := filepath.Join(directory, name)
		require.NoError(t, os.WriteFile(file, userData, 0o600))
		arguments = append(arguments, file)
	}
	read := exec.CommandContext(t.Context(), python, arguments...)
	var complaints strings.Builder
	read.Stderr = &complaints
	out, err := read.Output()
	require.NoError(t, err, complaints.String())
	var results []map[string]any
	require.NoError(t, yaml.Unmarshal(out, &results))
	require.Len(t, results, len(names))
	merged := map[string]map[string]any{}
	for i, name := range names {
		merged[name] = results[i]
	}
	return merged
}

// contentsOf are the files of a cloud-config by their paths.
func contentsOf(t *testing.T, merged map[string]any) map[string]string {
	t.Helper()
	text, err := yaml.Marshal(map[string]any{"write_files": merged["write_files"]})
	require.NoError(t, err)
	var d decoded
	require.NoError(t, yaml.Unmarshal(text, &d))
	contents := map[string]string{}
	for i, file := range d.WriteFiles {
		contents[file.Path] = d.content(t, i)
	}
	return contents
}

// program is one that a package of the system brings. Without it there is nothing to check, which CI does not accept.
func program(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err == nil {
		return path
	}
	if os.Getenv("CI") != "" {
		t.Fatalf("%s is not installed, but CI needs it: see prepare in .ci/run", name)
	}
	t.Skipf("NOT CHECKED: %s is not installed", name)
	return ""
}
