// SPDX-License-Identifier: Apache-2.0

package userdata_test

import (
	"encoding/base64"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	goyaml "go.yaml.in/yaml/v3"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/userdata"
	"github.com/k0smotron/k0smotron/shared/testenv/cloudconfig"
	"github.com/k0smotron/k0smotron/shared/testenv/sandbox"
)

func filesOf(t testing.TB, userData []byte) map[string]cloudconfig.File {
	t.Helper()
	files, err := cloudconfig.Files(userData)
	require.NoError(t, err)
	return files
}

func TestEncode_RestrictsSecretFilePermissions(t *testing.T) {
	t.Parallel()
	userData, err := userdata.Encode(build(t, "everything"))
	require.NoError(t, err)
	modes := map[string]string{}
	for _, file := range filesOf(t, userData) {
		modes[file.Path] = file.Permissions
	}
	assert.Equal(t, "0600", modes["/etc/k0s/join-token"])
	assert.Equal(t, "0600", modes["/etc/haproxy/certs/ca.crt"], "control plane files must default to 0600")
	assert.Equal(t, "0640", modes["/etc/haproxy/haproxy.cfg"])
	for path, mode := range modes {
		assert.NotRegexp(t, "[2367]$", mode, "%s is world-writable", path)
	}
}

func TestEncode_RestrictsKeyPermissions(t *testing.T) {
	t.Parallel()
	userData, err := userdata.Encode(build(t, "controller-first"))
	require.NoError(t, err)
	keys := 0
	for _, file := range filesOf(t, userData) {
		if strings.HasSuffix(file.Path, ".key") || file.Path == "/etc/k0s/k0s.yaml" {
			assert.Equal(t, "0600", file.Permissions, file.Path)
			keys++
		}
	}
	assert.Equal(t, 5, keys)
}

var printable = regexp.MustCompile(`^[ -~]*$`)

// FuzzEncode checks that file content is preserved byte for byte.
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
			t.Skip("the CRD schema rejects this path")
		}
		userData, err := userdata.Encode(bootstrapdata.Data{
			Files: []bootstrapdata.File{{Path: path, Content: content, Permissions: "0600"}},
		})
		if strings.Contains(string(content)+path, "{{") {
			return // TestCloudInit_AcceptsGoldenCases covers templates.
		}
		require.NoError(t, err)
		staged := requirePortable(t, userData).WriteFiles
		file := filesOf(t, userData)[path]
		if strings.Contains(staged[len(staged)-1].Content, "\n1 write packed ") {
			file.Content = unpack(t, file.Content)
		}
		assert.Equal(t, cloudconfig.File{Path: path, Permissions: "0600", Content: string(content)}, file)
	})
}

// cloud-init parses user data with PyYAML, which differs from the Go parser.
func TestEncode_ParsesIdenticallyInPyYAML(t *testing.T) {
	t.Parallel()
	python := sandbox.Program(t, "python3")
	if _, err := sandbox.Run(t, nil, python, "-c", "import yaml"); err != nil {
		t.Skip("python3 with PyYAML is not installed")
	}
	data := bootstrapdata.Data{}
	for _, content := range []string{"a\n  b\n\tc\n", "trailing \n\n\n", "on", "für", "\x00", "a\t\n", "---\nx: 1\n...\n", "", "\n"} {
		data.Files = append(data.Files, bootstrapdata.File{Path: "/f", Content: []byte(content), Permissions: "0644"})
	}
	userData, err := userdata.Encode(data)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "user-data")
	require.NoError(t, os.WriteFile(file, userData, 0o600))

	const script = `
import base64, sys, yaml
for f in yaml.safe_load(open(sys.argv[1], "rb"))["write_files"]:
    print(base64.b64encode(f["content"].encode()).decode())
`
	out, err := sandbox.Run(t, nil, python, "-c", script, file)
	require.NoError(t, err, out)
	lines := strings.Split(strings.TrimSuffix(out, "\n"), "\n")
	staged := requirePortable(t, userData).WriteFiles
	require.Len(t, lines, len(staged))
	for i, line := range lines {
		assert.Equal(t, base64.StdEncoding.EncodeToString([]byte(staged[i].Content)), line)
	}
}

// The test uses cloud-init's own code to render instance data and validate the schema.
func TestCloudInit_AcceptsGoldenCases(t *testing.T) {
	t.Parallel()
	all := map[string]bootstrapdata.Data{}
	for _, name := range cases(t) {
		if data := build(t, name); userdata.FormatOf(data.System.Provisioner) == userdata.CloudConfig {
			all[name] = data
		}
	}
	merged := readByCloudInit(t, all)

	custom := merged["custom-user-data"]
	assert.Equal(t, []any{"nfs-common"}, custom["packages"])
	files := contentsOf(t, custom)
	assert.Equal(t, "#!/bin/sh\necho mine >/root/mine\n", files["/etc/k0smotron/custom-user-data"])
	assert.Equal(t, "mine\n", files["/etc/mine"])
	assert.Contains(t, files, "/etc/k0smotron/bootstrap.sh")

	rendered := merged["instance-data"]
	files = contentsOf(t, rendered)
	assert.Contains(t, files["/etc/k0smotron/k0s-arguments"], "\n--kubelet-extra-args=--node-ip=192.0.2.7\n")
	assert.Equal(t, "zone=zone-a\n", files["/etc/zone"])
	assert.Equal(t, "{{ .Values.x }}\n", files["/etc/helm"], "other template syntax must be preserved")
	assert.Equal(t, []any{`echo "{{ .NotOurs }} {% nor this %} {# nor that #}"`}, rendered["bootcmd"])
}

func TestCloudInit_AcceptsCustomUserData(t *testing.T) {
	t.Parallel()
	all := map[string]bootstrapdata.Data{}
	for name, text := range map[string]string{
		"Script":       "#!/bin/sh\necho für {{ v1.availability_zone }} ${#a}\n",
		"Expression":   "## template: jinja\n#cloud-config\nhostname: {{ v1[\"availability_zone\"] | replace('-', '') }}\n",
		"Scalars":      "hostname: y\npackage_update: yes\nbootcmd: &list [a]\npackages: *list\n",
		"CloudConfig":  "#cloud-config\nntp: {servers: [mine]}\nhostname: a\n",
		"Template":     "## template: jinja\n#cloud-config\nhostname: {{ v1.availability_zone }}\n",
		"InstanceData": "hostname: {{ v1.availability_zone }}\nbootcmd: ['echo {{ .Name }} ${#a}']\n",
	} {
		data := bootstrapdata.Data{
			UserData: []byte(text), Files: []bootstrapdata.File{{Path: "/a", Permissions: "0644"}},
		}
		data.System.NTP.Servers = []string{"ours"}
		all[name] = data
	}
	merged := readByCloudInit(t, all)
	assert.Equal(
		t,
		"#!/bin/sh\necho für zone-a ${#a}\n",
		contentsOf(t, merged["Script"])["/etc/k0smotron/custom-user-data"],
	)
	assert.Equal(t, "zonea", merged["Expression"]["hostname"])
	assert.Subset(t, merged["Scalars"], map[string]any{"hostname": "y", "package_update": true, "packages": []any{"a"}})
	assert.Equal(t, map[string]any{"servers": []any{"ours", "mine"}}, merged["CloudConfig"]["ntp"])
	assert.Equal(t, "a", merged["CloudConfig"]["hostname"])
	assert.Equal(t, "zone-a", merged["Template"]["hostname"])
	assert.Equal(t, "zone-a", merged["InstanceData"]["hostname"])
	assert.Equal(t, []any{"echo {{ .Name }} ${#a}"}, merged["InstanceData"]["bootcmd"], "other braces must be preserved")
}

func TestEncode_RejectsInvalidCustomUserData(t *testing.T) {
	t.Parallel()
	aliasBomb := "a: &a " + strings.Repeat("x", 100<<10) + "\nb: [" + strings.Repeat("*a,", 10000) + "]"
	for text, wantErr := range map[string]string{
		"MIME-Version: 1.0\n":                   `starts with "MIME-Version:" is not supported`,
		"#include\nhttp://a":                    `starts with "#include" is not supported`,
		"a: {{ v1.region }}: c":                 "must be a cloud-config or a script",
		"hello":                                 "not a YAML mapping",
		"runcmd: [a]\nruncmd: [b]":              `line 2: duplicate key "runcmd"`,
		"write_files: [{a, a, a}]":              `duplicate key "a"`,
		"runcmd: a":                             "runcmd must be a list",
		"runcmd:\n- echo a: b":                  "runcmd[0] must be a string",
		"write_files: a":                        "must be a list of files",
		`write_files: [{path: "a\nb"}]`:         "write_files[0].path",
		"write_files: [{path: a, owner: a b}]":  "write_files[0].owner",
		"write_files: [{path: a, encoding: x}]": "write_files[0].encoding",
		"## template: jinja\n{% if a %}":        "only single-line Jinja expressions",
		"%TAG ! tag:prefix\n---\na: !b c":       "%TAG directives",
		"a: &a [*a]":                            "the expanded document exceeds",
		aliasBomb:                               "the expanded document exceeds",
		strings.Repeat("a", 300<<10):            "exceeds 256 KiB",
	} {
		_, err := userdata.Encode(bootstrapdata.Data{UserData: []byte(text)})
		require.ErrorContains(t, err, "spec.provisioner.customUserDataRef: ")
		require.ErrorContains(t, err, wantErr)
	}
}

func TestEncode_RejectsCustomFileThatReplacesGeneratedFile(t *testing.T) {
	t.Parallel()
	data := build(t, "controller-first")
	data.UserData = []byte("write_files: [{path: /etc/k0s/../k0s/k0s.yaml}]")
	_, err := userdata.Encode(data)
	require.ErrorContains(t, err, "/etc/k0s/k0s.yaml is already written by k0smotron")
}

// readByCloudInit returns the effective cloud-config that cloud-init computes for each input.
func readByCloudInit(t *testing.T, all map[string]bootstrapdata.Data) map[string]map[string]any {
	t.Helper()
	launcher, err := os.ReadFile(sandbox.Validator(t, "cloud-init"))
	require.NoError(t, err)
	// The interpreter line may have arguments, as in "#!/usr/bin/env python3".
	python, _, _ := strings.Cut(strings.TrimPrefix(string(launcher), "#!"), "\n")
	if !strings.Contains(python, "python") {
		t.Skip("cloud-init is a wrapper, so its Python interpreter is unknown")
	}
	names, directory := slices.Sorted(maps.Keys(all)), t.TempDir()
	resultFile := filepath.Join(directory, "results.json")
	arguments := append(strings.Fields(python), "-B", "testdata/merged.py", resultFile)
	for _, name := range names {
		userData, err := userdata.Encode(all[name])
		require.NoError(t, err)
		file := filepath.Join(directory, name)
		require.NoError(t, os.WriteFile(file, userData, 0o600))
		// The KubeVirt provider parses and rewrites the document before cloud-init renders it.
		var document goyaml.Node
		require.NoError(t, goyaml.Unmarshal(userData, &document), name)
		rewritten, err := goyaml.Marshal(&document)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(file+".rewritten", rewritten, 0o600))
		arguments = append(arguments, file, file+".rewritten")
	}
	log, err := sandbox.Run(t, nil, arguments...)
	require.NoError(t, err, log)
	out, err := os.ReadFile(resultFile)
	require.NoError(t, err)
	var results []map[string]any
	require.NoError(t, yaml.Unmarshal(out, &results))
	require.Len(t, results, 2*len(names))
	merged := map[string]map[string]any{}
	for i, name := range names {
		merged[name] = results[2*i]
		assert.Equal(t, results[2*i], results[2*i+1], name)
	}
	return merged
}

// contentsOf returns the file contents of a cloud-config by path.
func contentsOf(t *testing.T, merged map[string]any) map[string]string {
	t.Helper()
	text, err := yaml.Marshal(map[string]any{"write_files": merged["write_files"]})
	require.NoError(t, err)
	contents := map[string]string{}
	for _, file := range filesOf(t, text) {
		contents[file.Path] = file.Content
	}
	return contents
}
