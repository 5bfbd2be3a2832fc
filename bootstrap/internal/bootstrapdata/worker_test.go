// SPDX-License-Identifier: Apache-2.0

package bootstrapdata_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// These errors cannot be detected by the CRD schema.
func TestBuildWorker_RejectsInvalidInput(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change  func(*bootstrapdata.Worker)
		wantErr string
	}{
		"OverwritesControlPlaneFile": {
			change: func(w *bootstrapdata.Worker) {
				w.Join.Files = []contract.JoinFile{{Path: "/etc/haproxy.cfg"}}
				w.Files = []bootstrapdata.File{{Path: "/etc/haproxy.cfg"}}
			},
			wantErr: "spec.files: /etc/haproxy.cfg is already written by k0smotron or the control plane provider",
		},
		"OverwritesGeneratedFile": {
			change: func(w *bootstrapdata.Worker) {
				w.Files = []bootstrapdata.File{{Path: "/etc/k0smotron/bootstrap.sh"}}
			},
			wantErr: "spec.files: /etc/k0smotron/bootstrap.sh",
		},
		"ParentOfUserFile": {
			change: func(w *bootstrapdata.Worker) {
				w.Files = []bootstrapdata.File{{Path: "/etc/a/b"}, {Path: "/etc/a"}}
			},
			wantErr: "spec.files: /etc/a cannot be a file because it is a parent directory of /etc/a/b",
		},
		"ParentOfGeneratedFile": {
			change:  func(w *bootstrapdata.Worker) { w.Files = []bootstrapdata.File{{Path: "/etc/k0s"}} },
			wantErr: "spec.files: /etc/k0s cannot be a file because it is a parent directory of /etc/k0s/join-token",
		},
		"ParentOfSentinelFile": {
			change:  func(w *bootstrapdata.Worker) { w.Files = []bootstrapdata.File{{Path: "/run/cluster-api"}} },
			wantErr: "spec.files: /run/cluster-api cannot be a file",
		},
		"LineBreakInArgument": {
			change:  func(w *bootstrapdata.Worker) { w.Spec.Args = []bootstrapv1.WorkerArg{"--a=b\nc"} },
			wantErr: "must not contain line breaks",
		},
		"LineBreakInParameter": {
			change:  func(w *bootstrapdata.Worker) { w.Spec.DownloadURL = "http://a/\nmarker=/tmp/x" },
			wantErr: "must not contain line breaks",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := officialWorker()
			test.change(&w)
			_, err := bootstrapdata.BuildWorker(w)
			require.ErrorContains(t, err, test.wantErr)
		})
	}
}

func TestBuildWorker_KeepsUserInputOutOfScript(t *testing.T) {
	t.Parallel()
	plain, full := officialWorker(), fullWorker()
	full.Spec.Args = []bootstrapv1.WorkerArg{"--env=X=$(reboot)"}
	full.Spec.K0sInstallDir = "/opt/bin"
	assert.Equal(t, content(t, plain, "/etc/k0smotron/bootstrap.sh"), content(t, full, "/etc/k0smotron/bootstrap.sh"))
	assert.Equal(t, content(t, plain, "/etc/systemd/system/"+bootstrapdata.Unit),
		content(t, full, "/etc/systemd/system/"+bootstrapdata.Unit))
}

// The script fails on unknown parameters.
func TestBuildWorker_UsesOnlyKnownParameters(t *testing.T) {
	t.Parallel()
	script := content(t, officialWorker(), "/etc/k0smotron/bootstrap.sh")
	for _, w := range []bootstrapdata.Worker{officialWorker(), fullWorker()} {
		for line := range strings.Lines(content(t, w, "/etc/k0smotron/parameters")) {
			name, _, _ := strings.Cut(line, "=")
			name = regexp.MustCompile("^sha256_.*").ReplaceAllString(name, "sha256_*")
			assert.Contains(t, script, "    "+name+") ")
		}
	}
}

func TestBuildWorker_JoinedFileFollowsDataDir(t *testing.T) {
	t.Parallel()
	w := officialWorker()
	assert.Contains(t, content(t, w, "/etc/k0smotron/parameters"), "\njoined_file=/var/lib/k0s/kubelet.conf\n")
	w.Spec.Args = []bootstrapv1.WorkerArg{"--debug", "--data-dir=/data/k0s"}
	assert.Contains(t, content(t, w, "/etc/k0smotron/parameters"), "\njoined_file=/data/k0s/kubelet.conf\n")
}

func content(t *testing.T, w bootstrapdata.Worker, path string) string {
	t.Helper()
	data, err := bootstrapdata.BuildWorker(w)
	require.NoError(t, err)
	for _, file := range data.Files {
		if file.Path == path {
			return string(file.Content)
		}
	}
	require.Failf(t, "no such file", "%s", path)
	return ""
}

func TestBuildWorker_PassesNodeNameToAutopilot(t *testing.T) {
	t.Parallel()
	for argument, want := range map[bootstrapv1.WorkerArg]string{
		"--debug":                      officialWorker().MachineName,
		"--env=AUTOPILOT_HOSTNAME=own": "own",
		`--kubelet-extra-args="--hostname-override={{ v1.local_hostname }} --v=2"`: "{{ v1.local_hostname }}",
	} {
		w := officialWorker()
		w.Spec.UseSystemHostname, w.Spec.Args = new(false), []bootstrapv1.WorkerArg{argument}
		data, err := bootstrapdata.BuildWorker(w)
		require.NoError(t, err)
		var content []byte
		for _, file := range data.Files {
			content = append(content, file.Content...)
		}
		require.Contains(t, string(content), "\n--env=AUTOPILOT_HOSTNAME="+want+"\n")
	}
}
