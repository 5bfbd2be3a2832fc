// SPDX-License-Identifier: Apache-2.0

package bootstrapdata_test

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	certificatesv1 "k8s.io/api/certificates/v1"
	"sigs.k8s.io/yaml"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv/sandbox"
)

func TestScript_PassesShellcheck(t *testing.T) {
	t.Parallel()
	out, err := sandbox.Run(t, nil, sandbox.Validator(t, "shellcheck"), "--norc", "--shell=sh", "--enable=all",
		"--exclude=SC2250,SC2310,SC2311,SC2312", "machine/bootstrap.sh")
	assert.NoError(t, err, out)
}

func TestScript_BootstrapsWorker(t *testing.T) {
	t.Parallel()
	for _, shell := range sandbox.Shells() {
		t.Run(shell, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, shell, fullWorker())
			require.NoError(t, m.boot(t), m.log(t))

			m.assertJoined(t)
			assert.Equal(t, []string{
				"pre 1", "pre 2", "k0s installed", "k0s started", "post 1",
			}, m.events(t))
		})
	}
}

func TestScript_DoesNotExpandArguments(t *testing.T) {
	t.Parallel()
	w := fullWorker()
	w.Spec.Args = []bootstrapv1.WorkerArg{
		"--kubelet-extra-args=--node-ip=10.0.0.1 --v=2",
		`--env=A=$(id) ` + "`id`" + ` "x" 'y' \ * ~ ; & |`,
		"--env=B=  two  ",
	}
	for _, shell := range sandbox.Shells() {
		m := newMachine(t, shell, w)
		require.NoError(t, m.boot(t), m.log(t))
		assert.Equal(t, strings.Join([]string{
			"install", "worker", "--force", "--token-file=/etc/k0s/join-token",
			"--labels=k0smotron.io/machine-name=workers-x7k2p", "--taints=node.cluster.x-k8s.io/uninitialized:NoSchedule",
			string(w.Spec.Args[0]), string(w.Spec.Args[1]), string(w.Spec.Args[2]), "",
		}, "\n"), m.read(t, "k0s-arguments-seen"), shell)
	}
}

func TestScript_OnlyWritesSentinelAfterReboot(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "sh", fullWorker())
	require.NoError(t, m.boot(t), m.log(t))
	m.powerCut(t)
	assert.NoFileExists(t, m.path(sentinel), "a reboot must clear /run")
	before := m.events(t)

	require.NoError(t, m.boot(t), m.log(t))
	assert.FileExists(t, m.path(sentinel))
	assert.Equal(t, before, m.events(t), "no step may run twice")
}

func TestScript_RetriesDownloads(t *testing.T) {
	t.Parallel()
	for _, shell := range sandbox.Shells() {
		m := newMachine(t, shell, fullWorker())
		m.write(t, "failures", "2")
		require.NoError(t, m.boot(t), m.log(t))
		m.assertJoined(t)
		assert.Equal(t, 2, strings.Count(m.log(t), "the download failed"), shell)
		assert.Equal(t, "5\n10", strings.TrimSpace(m.read(t, "sleeps")), "the delay must grow")
	}
}

func TestScript_RejectsWrongChecksum(t *testing.T) {
	t.Parallel()
	for name, setUp := range map[string]func(*testing.T, *machine){
		"FromConfig": func(t *testing.T, m *machine) {
			t.Helper()
			m.served["/k0s-v1.36.3%2Bk0s.0-"+defaultArch] = "#!/bin/sh\necho evil\n"
		},
		"Published": func(t *testing.T, m *machine) {
			t.Helper()
			m.install(t, officialWorker())
			m.served[officialBinary(defaultArch)] = "#!/bin/sh\necho evil\n"
		},
		"PublishedForOtherArchitecture": func(t *testing.T, m *machine) {
			t.Helper()
			m.install(t, officialWorker())
			m.served[officialSums] = strings.Repeat("0", 64) + " *k0s-v1.36.3+k0s.0-riscv64\n"
		},
		"ListedForOtherArchitecture": func(t *testing.T, m *machine) {
			t.Helper()
			w := fullWorker()
			w.Spec.DownloadOptions.Checksums = []bootstrapv1.Checksum{{Arch: "riscv64", SHA256: strings.Repeat("0", 64)}}
			m.install(t, w)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, "sh", fullWorker())
			setUp(t, m)
			m.write(t, "max-sleeps", "3") // The script retries indefinitely, so kill it at the third sleep.
			require.Error(t, m.boot(t))

			assert.NoFileExists(t, m.path("/usr/local/bin/k0s"))
			assert.NoFileExists(t, m.path(marker))
			assert.NoFileExists(t, m.path(sentinel))
			assert.Contains(t, m.log(t), "checksum")
			assert.NotContains(t, m.events(t), "k0s installed")
		})
	}
}

func TestScript_VerifiesOfficialRelease(t *testing.T) {
	t.Parallel()
	for _, missing := range []string{"curl", "wget"} {
		m := newMachine(t, "sh", officialWorker())
		m.commands.Remove(missing)
		require.NoError(t, m.boot(t), m.log(t))
		m.assertJoined(t)
	}
}

func TestScript_ResumesAtFailedCommand(t *testing.T) {
	t.Parallel()
	w := fullWorker()
	w.Spec.PreK0sCommands = []string{
		"echo first; echo pre 1 >>\"$EVENTS\"",
		"test -e \"$ROOT/fixed\"",
		"echo pre 3 >>\"$EVENTS\"",
	}
	for _, shell := range sandbox.Shells() {
		m := newMachine(t, shell, w)
		require.Error(t, m.boot(t), "%s: set -e must apply within steps", shell)
		assert.Equal(t, []string{"pre 1"}, m.events(t))
		assert.NoFileExists(t, m.path(sentinel))

		m.write(t, "fixed", "")
		require.NoError(t, m.boot(t), m.log(t))
		assert.Equal(t, []string{"pre 1", "pre 3", "k0s installed", "k0s started", "post 1"}, m.events(t),
			"a command that succeeded must not run again")
	}
}

// When a command reboots the machine, systemd sends SIGTERM to the script during or right after the command.
func TestScript_RunsRebootingCommandOnce(t *testing.T) {
	t.Parallel()
	w := fullWorker()
	w.Spec.PreK0sCommands = []string{
		"echo reboots >>\"$EVENTS\"; kill -TERM \"$(cut -d ' ' -f 5 /proc/self/stat)\"", "echo pre 2 >>\"$EVENTS\"",
	}
	for _, shell := range sandbox.Shells() {
		m := newMachine(t, shell, w)
		require.NoError(t, m.boot(t), m.log(t))
		assert.Equal(t, []string{"reboots"}, m.events(t), shell)
		require.NoError(t, m.boot(t), m.log(t))
		assert.Equal(t, []string{"reboots", "pre 2", "k0s installed", "k0s started", "post 1"}, m.events(t), shell)
	}
}

// No checksum is configured, and a proxy responds with a login page or an empty body.
func TestScript_RetriesInvalidBinary(t *testing.T) {
	t.Parallel()
	w := fullWorker()
	w.Spec.DownloadOptions.Checksums = nil
	for _, shell := range sandbox.Shells() {
		m := newMachine(t, shell, w)
		url := "/k0s-v1.36.3%2Bk0s.0-" + defaultArch
		for _, page := range []string{"<html>Please log in</html>\n", ""} {
			m.served[url] = page
			m.write(t, "max-sleeps", "3")
			require.Error(t, m.boot(t))
			assert.NoFileExists(t, m.path("/usr/local/bin/k0s"), shell)
		}
		assert.Contains(t, m.log(t), "is not a working k0s binary", shell)

		m.served[url] = fakeK0s
		m.write(t, "max-sleeps", "1000")
		require.NoError(t, m.boot(t), m.log(t))
		m.assertJoined(t)
	}
}

func TestScript_AddsK0sToPath(t *testing.T) {
	t.Parallel()
	w := fullWorker()
	w.Spec.K0sInstallDir = "/opt/k0s/bin"
	w.Spec.PostK0sCommands = []string{"command -v k0s >>\"$EVENTS\""}
	m := newMachine(t, "sh", w)
	require.NoError(t, m.boot(t), m.log(t))
	assert.Contains(t, m.events(t), m.path("/opt/k0s/bin/k0s"))
}

func TestScript_StopsWhenInstallFails(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "sh", fullWorker())
	m.write(t, "fail-install", "")
	require.Error(t, m.boot(t))
	assert.NotContains(t, m.events(t), "k0s started")
	assert.NoFileExists(t, m.path(sentinel))
}

func TestScript_RequiresPreInstalledBinary(t *testing.T) {
	t.Parallel()
	w := fullWorker()
	w.Spec.DownloadURL, w.Spec.DownloadOptions = "", bootstrapv1.DownloadOptions{}
	w.Spec.PreInstalledK0s = new(true)
	m := newMachine(t, "sh", w)
	require.Error(t, m.boot(t))
	assert.Contains(t, m.log(t), "/usr/local/bin/k0s does not exist")

	m.put(t, "/usr/local/bin/k0s", fakeK0s, 0o700)
	require.NoError(t, m.boot(t), m.log(t))
	m.assertJoined(t)
}

func TestScript_WaitsForJoin(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "sh", fullWorker())
	m.write(t, "join-after", "4")
	require.NoError(t, m.boot(t), m.log(t))
	m.assertJoined(t)
	assert.GreaterOrEqual(t, strings.Count(m.read(t, "sleeps"), "2\n"), 2)
}

func TestScript_DownloadsImageBundles(t *testing.T) {
	t.Parallel()
	w := fullWorker()
	w.Spec.ImageBundles = []bootstrapv1.ImageBundle{
		{URL: "https://mirror/{version}-{arch}", SHA256: checksum("images")}, {URL: "https://mirror/others"},
	}
	m := newMachine(t, "sh", w)
	m.served["https://mirror/v1.36.3%2Bk0s.0-"+defaultArch], m.served["https://mirror/others"] = "images", "others"
	require.NoError(t, m.boot(t), m.log(t))
	m.assertJoined(t)
	assert.Equal(t, "images", m.read(t, "var/lib/k0s/images/k0smotron-1.tar"))
	assert.Equal(t, "others", m.read(t, "var/lib/k0s/images/k0smotron-2.tar"))
}

// Public registries serve blobs either directly or with an anonymous token.
func TestScript_DownloadsOCIBlobs(t *testing.T) {
	t.Parallel()
	for _, shell := range sandbox.Shells() {
		for _, challenge := range []string{
			"", "HTTP/2 401\r\nwww-authenticate: Bearer realm=\"https://auth/token\",service=\"reg\",scope=\"pull\"\r\n",
		} {
			w := fullWorker()
			w.Spec.DownloadOptions = bootstrapv1.DownloadOptions{}
			w.Spec.DownloadURL = "oci://registry:5000/k0s/k0s@sha256:" + checksum(fakeK0s)
			m := newMachine(t, shell, w)
			m.served["https://registry:5000/v2/k0s/k0s/blobs/sha256:"+checksum(fakeK0s)] = fakeK0s
			m.served["https://auth/token"] = `{"expires_in": 300, "token": "secret"}`
			if challenge != "" {
				m.write(t, "challenge", challenge)
			}
			require.NoError(t, m.boot(t), m.log(t))
			m.assertJoined(t)
		}
	}
}

func TestScript_InstallsCABundle(t *testing.T) {
	t.Parallel()
	w := fullWorker()
	w.CABundle = []byte("a certificate\n")
	m := newMachine(t, "sh", w)
	require.NoError(t, os.MkdirAll(m.path("/usr/local/share/ca-certificates"), 0o700))
	require.NoError(t, m.boot(t), m.log(t))
	assert.Equal(t, "a certificate\n", m.read(t, "usr/local/share/ca-certificates/k0smotron.crt"))
	assert.Equal(t, []string{"trust store updated", "pre 1"}, m.events(t)[:2], "the CA must be trusted first")
}

func TestScript_UsesProxy(t *testing.T) {
	t.Parallel()
	w := fullWorker()
	w.Spec.Proxy = bootstrapv1.Proxy{HTTPSProxy: "http://proxy:3128", NoProxy: []string{"a", "b"}}
	w.Spec.PreK0sCommands = []string{`echo "$HTTPS_PROXY $https_proxy $NO_PROXY" >>"$EVENTS"`}
	m := newMachine(t, "sh", w)
	require.NoError(t, m.boot(t), m.log(t))
	assert.Contains(t, m.events(t), "http://proxy:3128 http://proxy:3128 a,b")
	assert.Contains(t, m.read(t, "k0s-arguments-seen"),
		"\n--env=CONTAINERD_HTTPS_PROXY=http://proxy:3128\n--env=CONTAINERD_NO_PROXY=a,b\n")
}

func TestScript_ReportsFailureBeforeJoin(t *testing.T) {
	t.Parallel()
	const caCert = "-----BEGIN CERTIFICATE-----\nZXhhbXBsZQ==\n-----END CERTIFICATE-----\n"
	for _, shell := range sandbox.Shells() {
		w := fullWorker()
		w.Spec.PreK0sCommands = []string{"echo \"it's \\\"broken\\\"\" >&2; exit 3"}
		join, err := jointoken.Join{
			Role: jointoken.Worker, URL: "https://10.0.0.10:6443", CA: []byte(caCert),
			Token: jointoken.Token{ID: "abcdef", Secret: "0123456789abcdef"},
		}.Encode()
		require.NoError(t, err)
		w.JoinToken = join
		m := newMachine(t, shell, w)
		require.NoError(t, os.MkdirAll(m.path("/dev"), 0o700))
		require.Error(t, m.boot(t))

		console := m.read(t, "dev/console")
		assert.Equal(t, "k0smotron: pre-k0s-001: its broken \n", console, shell)
		report := m.read(t, "report")
		assert.Contains(t, report, `header = "Authorization: Bearer abcdef.0123456789abcdef"`, shell)
		assert.Contains(t, report, "\nhttps://10.0.0.10:6443/apis/certificates.k8s.io/v1/certificatesigningrequests\n", shell)
		assert.Equal(t, caCert, m.read(t, "var/lib/k0smotron/bootstrap/cluster-ca.crt"), shell)

		_, body, _ := strings.Cut(report, `data-binary = "`)
		body, _, _ = strings.Cut(body, "\"\n")
		var request certificatesv1.CertificateSigningRequest
		require.NoError(t, yaml.UnmarshalStrict([]byte(body), &request), body)
		assert.Equal(t, "workers-x7k2p", request.Labels[contract.MachineNameLabel])
		assert.Contains(t, request.Annotations[bootstrapdata.ErrorAnnotation], "broken")
		block, _ := pem.Decode(request.Spec.Request)
		require.NotNil(t, block)
		_, err = x509.ParseCertificateRequest(block.Bytes)
		require.NoError(t, err)

		require.NoError(t, os.Remove(m.path("/report")))
		require.Error(t, m.boot(t))
		assert.False(t, m.exists("/report"), "the same failure must be reported only once")
	}
}

func TestScript_ReportsFailureOnNodeAfterJoin(t *testing.T) {
	t.Parallel()
	controller := firstController("--enable-worker")
	for _, shell := range sandbox.Shells() {
		for role, newNode := range map[string]func([]string) *machine{
			"worker": func(commands []string) *machine {
				w := fullWorker()
				w.Spec.PostK0sCommands = commands
				return newMachine(t, shell, w)
			},
			"controller": func(commands []string) *machine {
				controller.Spec.PostK0sCommands = commands
				return newController(t, shell, controller)
			},
		} {
			m := newNode([]string{"echo broken; test -e \"$ROOT/fixed\""})
			require.Error(t, m.boot(t))
			report := m.read(t, "kubectl")
			assert.Contains(t, report, m.path("/var/lib/k0s/kubelet.conf"), role)
			assert.Contains(
				t,
				report,
				"annotate --overwrite node otter k0smotron.io/bootstrap-error=post-k0s-001: broken \n",
				role,
			)

			m.write(t, "fixed", "")
			require.NoError(t, m.boot(t), m.log(t))
			assert.True(t, strings.HasSuffix(m.read(t, "kubectl"), "node otter k0smotron.io/bootstrap-error-\n"), role)
			assert.FileExists(t, m.path(marker))
		}
	}
}

func TestScript_ReportsMissingSystemd(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "sh", fullWorker())
	m.commands.Remove("systemctl")
	require.NoError(t, os.MkdirAll(m.path("/dev"), 0o700))
	require.Error(t, m.boot(t))
	assert.Contains(t, m.read(t, "dev/console"), "k0smotron: start: error: systemd is not installed")
	assert.Contains(t, m.log(t), "systemd is not installed")
	assert.Equal(t, []string{""}, m.events(t))
}

func TestScript_RejectsUnknownParameters(t *testing.T) {
	t.Parallel()
	m := newMachine(t, "sh", fullWorker())
	parameters := m.read(t, "etc/k0smotron/parameters")
	m.write(t, "etc/k0smotron/parameters", parameters+"from_the_future=1\n")
	require.Error(t, m.boot(t))
}

// The test cuts the power in every distinct state of the machine and reboots. The result must equal an uninterrupted
// bootstrap.
func TestScript_WorkerSurvivesPowerCuts(t *testing.T) {
	t.Parallel()
	baseline := newMachine(t, "sh", officialWorker())
	baseline.write(t, "states", "")
	require.NoError(t, baseline.boot(t), baseline.log(t))
	calls, states, tried := baseline.calls(t), baseline.states(t), map[string]bool{}
	require.Greater(t, len(calls), 25, "the wrappers did not see the script's commands")

	for k := 1; k <= len(calls); k++ {
		for _, moment := range []string{"before", "after"} {
			state := states[fmt.Sprintf("%d-%s", k, moment)]
			if tried[state] {
				continue
			}
			tried[state] = true
			t.Run(fmt.Sprintf("%s-%02d-%s", moment, k, filepath.Base(calls[k-1])), func(t *testing.T) {
				t.Parallel()
				m := newMachine(t, "sh", officialWorker())
				m.cutAt, m.cutWhen = k, moment
				require.Error(t, m.boot(t), "the power cut did not happen")
				if !m.exists(marker) {
					assert.NoFileExists(t, m.path(sentinel), "success was reported before the bootstrap completed")
				}
				m.cutAt = 0
				m.powerCut(t)

				require.NoError(t, m.boot(t), m.log(t))
				m.assertJoined(t)
				assert.Equal(t, baseline.files(t), m.files(t))
				assert.Equal(t, unique(baseline.events(t)), unique(m.events(t)), "every step must run")
			})
		}
	}
}

// unique removes duplicates, because a step that is interrupted before it is marked as done runs again.
func unique(events []string) []string {
	seen := map[string]bool{}
	var list []string
	for _, event := range events {
		if !seen[event] {
			list = append(list, event)
		}
		seen[event] = true
	}
	return list
}
