// SPDX-License-Identifier: Apache-2.0

package userdata_test

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/userdata"
	"github.com/k0smotron/k0smotron/shared/testenv/sandbox"
)

const (
	installer  = "/etc/k0smotron/install.sh"
	sentinel   = "/run/cluster-api/bootstrap-success.complete"
	stateDir   = "/var/lib/k0smotron/bootstrap"
	workerUnit = "/etc/systemd/system/k0sworker.service"
	joinToken  = "/etc/k0s/join-token"
)

// host is a directory in which the real installer runs. systemd and the clock are simulated.
type host struct {
	t        *testing.T
	root     string
	commands *sandbox.Sandbox
}

func newHost(t *testing.T) host {
	t.Helper()
	h := host{t, t.TempDir(), sandbox.New(t, "sh", "base64", "cat", "chmod", "chown", "cp", "cut", "grep", "gunzip",
		"gzip", "mkdir", "mv", "rm", "sed", "sha256sum", "tee")}
	for name, text := range map[string]string{
		"systemctl": `echo "$*" >>"$ROOT/calls"; [ "$1" != is-active ] || [ -e "$ROOT/active/$3" ]`,
		"sleep":     `echo $(($(cat "$ROOT/now") + 50)) >"$ROOT/now"; [ ! -e "$ROOT/on-sleep" ] || . "$ROOT/on-sleep"`,
		"date":      `cat "$ROOT/now"`,
		"sync":      "",
	} {
		h.commands.Fake(name, text)
	}
	h.write("/now", "0\n")
	return h
}

func (h host) write(path, content string) {
	h.t.Helper()
	sandbox.WriteFile(h.t, h.root+path, content, 0o700)
}

func (h host) read(path string) string {
	h.t.Helper()
	content, err := os.ReadFile(h.root + path)
	require.NoError(h.t, err)
	return string(content)
}

func (h host) remove(paths ...string) {
	h.t.Helper()
	for _, path := range paths {
		require.NoError(h.t, os.RemoveAll(h.root+path))
	}
}

func (h host) upload(data bootstrapdata.Data) {
	h.t.Helper()
	userData, err := userdata.Encode(data)
	require.NoError(h.t, err)
	files := requirePortable(h.t, userData).WriteFiles
	// The Docker provider drops the final newline of a module.
	last := &files[len(files)-1]
	last.Content = strings.TrimSuffix(last.Content, "\n")
	for _, file := range files {
		h.write(file.Path, file.Content)
	}
}

func (h host) run(script string, arguments ...string) (status int, output string) {
	output, err := h.commands.Run([]string{"ROOT=" + h.root}, append([]string{h.root + script}, arguments...)...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode(), output
	}
	require.NoError(h.t, err)
	return 0, output
}

func (h host) start() {
	h.t.Helper()
	status, output := h.run(installer, "start")
	require.Zero(h.t, status, output)
}

func (h host) provision(data bootstrapdata.Data) {
	h.t.Helper()
	h.upload(data)
	h.start()
}

// join creates the state of a completed bootstrap.
func (h host) join() {
	h.t.Helper()
	for _, path := range []string{stateDir + "/install", stateDir + ".done", sentinel, workerUnit} {
		h.write(path, "success\n")
	}
	h.remove(joinToken)
}

func (h host) assertInstalled(files []bootstrapdata.File) {
	h.t.Helper()
	for _, file := range files {
		assert.Equal(h.t, string(file.Content), h.read(file.Path), file.Path)
		info, err := os.Stat(h.root + file.Path)
		require.NoError(h.t, err)
		assert.Equal(h.t, file.Permissions, fmt.Sprintf("%04o", info.Mode().Perm()), file.Path)
	}
}

func withFiles(data bootstrapdata.Data, files ...bootstrapdata.File) bootstrapdata.Data {
	result := data
	result.Files = append(result.Files, files...)
	return result
}

func unusualFiles() []bootstrapdata.File {
	binary := make([]byte, 200<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(binary)
	return []bootstrapdata.File{
		{Path: "/srv/binary", Content: binary, Permissions: "0755"},
		{Path: "/srv/long-line", Content: []byte(strings.Repeat("x", 100<<10)), Permissions: "0644"},
		{Path: `/srv/a b/$(id) * 'x' \n `, Content: []byte("für\r\n"), Permissions: "0640"},
		{Path: "/empty", Permissions: "0600"},
		{Path: "/srv/yaml", Content: []byte("runcmd:\n- kubeadm join\n\n\n"), Permissions: "0644"},
		{Path: "/srv/appended", Content: []byte("more\n"), Permissions: "0644", Append: true},
	}
}

func TestInstaller_PassesShellcheck(t *testing.T) {
	t.Parallel()
	out, err := sandbox.Run(t, nil, sandbox.Validator(t, "shellcheck"), "--norc", "--shell=sh", "--enable=all",
		"--exclude=SC2250,SC2310,SC2311,SC2312", "install.sh")
	assert.NoError(t, err, out)
}

func TestInstaller_InstallsFiles(t *testing.T) {
	t.Parallel()
	h, data := newHost(t), withFiles(build(t, "controller-first"), unusualFiles()...)
	h.provision(data)
	h.assertInstalled(data.Files)
	assert.Contains(t, h.read("/calls"), "enable "+bootstrapdata.Unit+"\nstart --no-block "+bootstrapdata.Unit)
	assert.NoDirExists(t, h.root+"/etc/k0smotron/staging")
	assert.NoDirExists(t, h.root+"/etc/k0smotron/pending")
	info, err := os.Stat(h.root + "/var/lib/k0s")
	require.NoError(t, err)
	assert.Equal(t, fs.FileMode(0o755), info.Mode().Perm(), "k0s components do not run as root")
}

func TestInstaller_RepeatedRunChangesNothing(t *testing.T) {
	t.Parallel()
	h, data := newHost(t), withFiles(build(t, "minimal"), unusualFiles()...)
	h.write("/srv/appended", "#more\n")
	h.provision(data)
	h.write("/srv/yaml", "edited by a command")
	h.provision(data)
	h.join()
	h.write("/active/k0sworker.service", "")
	h.provision(data)
	assert.Equal(t, "#more\nmore\n", h.read("/srv/appended"))
	assert.Equal(t, "edited by a command", h.read("/srv/yaml"))
	assert.FileExists(t, h.root+stateDir+".done")
	assert.NoFileExists(t, h.root+joinToken)
	assert.NoDirExists(t, h.root+"/etc/k0smotron/staging")
	assert.NotContains(t, h.read("/calls"), "disable")
}

func TestInstaller_RetriesFailedFiles(t *testing.T) {
	t.Parallel()
	h, data := newHost(t), withFiles(build(t, "minimal"), unusualFiles()...)
	data = withFiles(data, bootstrapdata.File{Path: "/blocked/file", Permissions: "0644"})
	h.write("/blocked", "")
	h.provision(data)
	status, output := h.run(installer, "files")
	assert.NotZero(t, status)
	assert.Contains(t, output, "/blocked")

	h.remove("/blocked")
	status, output = h.run(installer, "files")
	require.Zero(t, status, output)
	h.assertInstalled(data.Files)
}

func TestInstaller_DefersUnknownOwners(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	h.provision(
		withFiles(build(t, "minimal"), bootstrapdata.File{Path: "/srv/a b", Permissions: "0600", Owner: "created-later"}),
	)
	assert.NoDirExists(t, h.root+"/etc/k0smotron/pending", "an unknown owner must not block preK0sCommands")
	status, output := h.run(installer, "owners")
	assert.NotZero(t, status)
	assert.Contains(t, output, "created-later")

	h.commands.Fake("chown", `echo "$1,$2"`)
	status, output = h.run(installer, "owners")
	require.Zero(t, status, output)
	assert.Equal(t, "created-later,"+h.root+"/srv/a b\n", output)
}

func TestInstaller_ReusesResetHost(t *testing.T) {
	t.Parallel()
	for _, previous := range []string{"controller-first-worker", "minimal"} {
		t.Run(previous, func(t *testing.T) {
			t.Parallel()
			h := newHost(t)
			old := withFiles(build(t, previous), unusualFiles()...)
			if previous != "minimal" {
				old.UserData = []byte("runcmd: [date]")
				old = withFiles(old, bootstrapdata.File{Path: "/srv/retained", Permissions: "0644"})
				defer assert.FileExists(t, h.root+"/srv/retained")
			}
			h.provision(old)
			h.join()
			h.remove(workerUnit)

			data := withFiles(build(t, "minimal"), unusualFiles()...)
			h.provision(data)
			h.assertInstalled(data.Files)
			for _, path := range []string{
				sentinel, stateDir + ".done", stateDir + "/install", "/etc/k0smotron/pre-k0s/000.sh", "/etc/k0s/k0s.yaml",
				"/etc/systemd/system/k0scontroller.service.d/k0smotron.conf",
			} {
				assert.NoFileExists(t, h.root+path)
			}
		})
	}
}

func TestInstaller_RejectsHostWithK0sData(t *testing.T) {
	t.Parallel()
	for _, path := range []string{
		"/active/k0scontroller.service", "/var/lib/k0s/etcd/member", "/var/lib/k0s/kubelet.conf", "/data/db/state.db",
	} {
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			h, old, data := newHost(t), build(t, "controller-first"), build(t, "controller-joining")
			data.DataDir = "/data"
			h.provision(old)
			h.join()
			h.write(path, "data")
			h.upload(data)
			status, output := h.run(installer)
			assert.Equal(t, 1, status)
			assert.Contains(t, output, "this host has an earlier k0s installation")
			h.assertInstalled(old.Files)
			assert.Equal(t, "data", h.read(path))
			assert.NoFileExists(t, h.root+sentinel)
			assert.NotContains(t, h.read("/calls"), "disable")

			h.remove(path)
			h.start()
			h.assertInstalled(data.Files)
			assert.NoFileExists(t, h.root+"/var/lib/k0s/pki/etcd/ca.key", "k0s would keep the previous cluster's CA")
		})
	}
}

func TestInstaller_WaitsForResult(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		creates, elapsed   string
		status, waitStatus int
	}{
		"Success": {sentinel, "50\n", 0, 0},
		"Slow":    {"/progress", "200\n", 0, 2},
		"Failing": {stateDir + "/failure", "200\n", 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t)
			h.upload(build(t, "minimal"))
			h.write("/on-sleep", `f=$ROOT`+test.creates+`; mkdir -p "${f%/*}"; echo the cause >"$f"`)
			status, output := h.run(installer)
			assert.Equal(t, test.status, status, output)
			assert.Equal(t, test.status == 1, strings.Contains(output, "the cause"))
			assert.Equal(t, test.elapsed, h.read("/now"))
			status, _ = h.run(installer, "wait", "0")
			assert.Equal(t, test.waitStatus, status)
		})
	}
}

func TestInstaller_DoesNotBlockCloudInit(t *testing.T) {
	t.Parallel()
	const runcmd = "/var/lib/cloud/instance/scripts/runcmd"
	h := newHost(t)
	h.upload(build(t, "minimal"))
	h.write(runcmd, "#!/bin/sh\nsh "+sandbox.Quote(h.root+installer)+"\nexit\n")
	status, output := h.run(runcmd)
	require.Zero(t, status, output)
	assert.Contains(t, h.read("/calls"), "start --no-block")
	assert.Equal(t, "0\n", h.read("/now"))
}

func TestInstaller_InstallsCustomUserData(t *testing.T) {
	t.Parallel()
	h, data := newHost(t), build(t, "minimal")
	data.UserData = []byte(`#cloud-config
write_files:
- {path: /a, encoding: gz+b64, content: H4sIAAAAAAAAAytITM5OTeECAEPgQS8HAAAA, permissions: 0640}
- {path: /a, encoding: b64, content: AP8=, append: true, permissions: "0640"}
- {path: /b, encoding: gzip, content: !!binary H4sIAAAAAAAAAytITM5OTeECAEPgQS8HAAAA}
runcmd:
- name=für
- &twice echo $name
- *twice
- [echo, "it's $name", 1.10, 0644, yes]
`)
	h.provision(data)
	h.provision(data)
	h.assertInstalled([]bootstrapdata.File{
		{Path: "/a", Content: []byte("packed\n\x00\xff"), Permissions: "0640"},
		{Path: "/b", Content: []byte("packed\n"), Permissions: "0644"},
	})
	_, output := h.run("/etc/k0smotron/custom-user-data")
	assert.Equal(t, "für\nfür\nit's $name 1.10 0644 yes\n", output)
}
