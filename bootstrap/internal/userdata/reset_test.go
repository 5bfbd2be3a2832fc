// SPDX-License-Identifier: Apache-2.0

package userdata_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
)

const (
	etcdData = "/var/lib/k0s/etcd/member/snap/db"
	caKey    = "/var/lib/k0s/pki/ca.key"
	k0sPath  = "/usr/local/bin/k0s"
	etcdUnit = "/etc/systemd/system/k0smotron-etcd.service"
)

func TestInstaller_Reset(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ k0s, output string }{
		"BeforeDownload": {},
		"Joined":         {k0s: `echo "k0s $*"`, output: "k0s reset --data-dir=/var/lib/k0s\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const volume, hostFile = "/var/lib/k0s/kubelet/pods/volume", "/srv/etc/k0s/retained"
			h := newHost(t)
			removed := withFiles(build(t, "controller-first"), bootstrapdata.File{Path: etcdUnit, Permissions: "0644"},
				bootstrapdata.File{Path: "/etc/k0s/encryption.yaml", Permissions: "0600"})
			data := withFiles(removed, bootstrapdata.File{Path: hostFile, Permissions: "0644"})
			h.provision(data)
			h.write(volume, "")
			if test.k0s != "" {
				h.join()
				h.write(etcdData, "")
				h.write(k0sPath, "#!/bin/sh\n"+test.k0s)
			}
			h.upload(data)

			status, output := h.run(installer, "reset")
			assert.Zero(t, status, output)
			assert.Contains(t, output, test.output)
			for _, file := range removed.Files {
				assert.NoFileExists(t, h.root+file.Path)
			}
			for _, path := range []string{etcdData, sentinel, "/etc/k0smotron/staging/1"} {
				assert.NoFileExists(t, h.root+path)
			}
			for _, unit := range []string{"k0smotron-bootstrap", "k0smotron-etcd", "k0scontroller", "k0sworker"} {
				assert.Contains(t, h.read("/calls"), "disable --now "+unit)
			}
			assert.FileExists(t, h.root+volume)
			assert.FileExists(t, h.root+hostFile)

			status, output = h.run(installer, "reset")
			require.Zero(t, status, output)
			h.provision(data)
			h.assertInstalled(data.Files)
		})
	}
}

func TestInstaller_RetriesFailedReset(t *testing.T) {
	t.Parallel()
	const kubeletKey, encryptionKey = "/srv/kubelet/pki/key", "/etc/k0s/encryption.yaml"
	h := newHost(t)
	data := withFiles(build(t, "controller-first"), bootstrapdata.File{Path: encryptionKey, Permissions: "0600"})
	h.provision(data)
	h.join()
	h.write(etcdData, "")
	h.write(kubeletKey, "")
	h.write("/etc/k0smotron/k0s-arguments", "--kubelet-root-dir=/srv/kubelet\n")
	h.write(k0sPath, "#!/bin/sh\nexit 3")
	for range 2 {
		status, output := h.run(installer, "reset")
		assert.Equal(t, 1, status)
		assert.Contains(t, output, "the reset is incomplete")
		for _, path := range []string{etcdData, caKey, kubeletKey, encryptionKey, sentinel} {
			assert.NoFileExists(t, h.root+path)
		}
	}

	h.write(k0sPath, "#!/bin/sh\necho \"$*\"")
	status, output := h.run(installer, "reset")
	assert.Zero(t, status)
	assert.Equal(t, "reset --data-dir=/var/lib/k0s --kubelet-root-dir=/srv/kubelet\n", output)
	for _, file := range data.Files {
		assert.NoFileExists(t, h.root+file.Path)
	}
}

func TestInstaller_ResetSparesMountedDisks(t *testing.T) {
	t.Parallel()
	for _, files := range [][]string{{etcdData}, {etcdData, caKey, "/var/lib/k0s/pki/admin.conf"}} {
		h := newHost(t)
		h.provision(build(t, "controller-first"))
		for _, path := range files {
			h.write(path, "earlier")
		}
		status, output := h.run(installer, "reset")
		require.Zero(t, status, output)
		for _, path := range files {
			assert.Equal(t, "earlier", h.read(path))
		}
	}
}

func TestInstaller_ResetSparesManualInstallation(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	h.write(etcdData, "")
	h.upload(build(t, "controller-first"))
	status, _ := h.run(installer)
	require.Equal(t, 1, status)
	for _, option := range []string{"", "force"} {
		status, output := h.run(installer, "reset", option)
		require.Zero(t, status, output)
		assert.NoDirExists(t, h.root+"/etc/k0smotron/staging")
	}
	assert.FileExists(t, h.root+etcdData)
	assert.NotContains(t, h.read("/calls"), "disable")
}

func TestInstaller_ResetSparesEarlierMachine(t *testing.T) {
	t.Parallel()
	for name, afterUpload := range map[string]func(host){
		"Rejected":      func(h host) { h.run(installer) },
		"NeverStarted":  func(host) {},
		"PartialUpload": func(h host) { h.remove("/etc/k0smotron/staging/manifest") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t)
			h.provision(build(t, "controller-joining"))
			h.join()
			h.write(etcdData, "")
			h.write(k0sPath, "#!/bin/sh\n")
			h.upload(build(t, "controller-first"))
			afterUpload(h)
			for range 2 {
				status, output := h.run(installer, "reset")
				assert.Equal(t, 1, status)
				assert.Contains(t, output, "reset force")
			}
			assert.NoDirExists(t, h.root+"/etc/k0smotron/staging", "it contains the keys of the rejected Machine")
			assert.FileExists(t, h.root+etcdData)
			assert.NotContains(t, h.read("/calls"), "disable")

			status, output := h.run(installer, "reset", "force")
			assert.Zero(t, status, output)
			assert.NoFileExists(t, h.root+etcdData)
		})
	}
}

func TestInstaller_OverSSH(t *testing.T) {
	t.Parallel()
	const failure = stateDir + "/failure"
	for name, test := range map[string]struct {
		variable, creates, elapsed string
		status                     int
		paused                     bool
	}{
		"Success":             {"SSH_CONNECTION", sentinel, "50\n", 0, false},
		"Slow":                {"SSH_CONNECTION", "/progress", "100\n", 0, false},
		"Failing":             {"SSH_CONNECTION", failure, "50\n", 1, true},
		"FailingWithSudo":     {"SUDO_USER", failure, "50\n", 1, true},
		"FailingAfterInstall": {"SSH_CONNECTION", failure + " " + stateDir + "/install", "50\n", 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHost(t)
			h.provision(build(t, "minimal"))
			h.write(failure, "the previous attempt")
			h.write("/on-sleep", `for f in `+test.creates+`; do mkdir -p "$ROOT${f%/*}"; echo the cause >"$ROOT$f"; done`)
			h.write("/session", test.variable+`=set sh "$ROOT`+installer+`" 2>/dev/null`)
			status, output := h.run("/session")
			assert.Equal(t, test.status, status, output)
			assert.Equal(t, test.status == 1, strings.Contains(output, "the cause"))
			assert.Equal(t, test.elapsed, h.read("/now"))
			assert.Equal(t, test.paused, strings.Contains(h.read("/calls"), "disable --now "+bootstrapdata.Unit))
		})
	}
}
