// SPDX-License-Identifier: Apache-2.0

package bootstrapdata_test

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/shared/testenv/sandbox"
)

// onlineWorker returns a worker that downloads the served release from the default URL.
func onlineWorker(proxy string) bootstrapdata.Worker {
	w := officialWorker()
	w.Version, w.Spec.Proxy.HTTPSProxy = w.Version.WithBuild(new(int32(2))), bootstrapv1.ProxyURL(proxy)
	return w
}

// newOnlineMachine returns a machine that trusts g and has a real download tool: "curl", "wget" or "busybox".
func newOnlineMachine(t *testing.T, g *github, tool string, w bootstrapdata.Worker) *machine {
	t.Helper()
	m, program := newMachine(t, "sh", w), sandbox.Program(t, tool)
	m.commands.Remove("curl")
	switch tool {
	case "busybox":
		m.commands.Link("wget", program)
		m.commands.Link("ssl_client", program)
		m.commands.Link("openssl", sandbox.Program(t, "openssl")) // Some builds use it for TLS.
	case "wget":
		if version, _ := sandbox.Run(t, []string{}, program, "--version"); !strings.HasPrefix(version, "GNU Wget 1.") {
			t.Skip("GNU Wget 1 is not installed")
		}
		m.commands.Link(tool, program)
	default:
		m.commands.Link(tool, program)
	}
	// These files also override the configuration of the user who runs the test.
	m.write(t, "ca.crt", g.certificate)
	m.write(t, ".curlrc", `cacert = "`+m.path("ca.crt")+"\"\n")
	m.write(t, ".wgetrc", "ca_certificate = "+m.path("ca.crt")+"\n")
	m.env = []string{"HOME=" + m.root, "SYSTEM_WGETRC=" + os.DevNull, "SSL_CERT_FILE=" + m.path("ca.crt")}
	m.write(t, "max-sleeps", "4") // The script reports the fourth failure.
	return m
}

// failure boots the machine and returns the failure that the script reports.
func (m *machine) failure(t *testing.T) string {
	t.Helper()
	require.Error(t, m.boot(t))
	assert.NoFileExists(t, m.path("/usr/local/bin/k0s"))
	assert.NotContains(t, m.log(t), "hunter2", "credentials must not be logged")
	return m.read(t, "/var/lib/k0smotron/bootstrap/failure")
}

func (m *machine) assertDownloadsRelease(t *testing.T, g *github, arch string) {
	t.Helper()
	require.NoError(t, m.boot(t), m.log(t))
	m.assertJoined(t)
	binary := "k0s-v1.36.3+k0s.2-" + arch
	assert.Equal(t, []string{
		releasePath + "sha256sums.txt", assetPath + "sha256sums.txt", releasePath + binary, assetPath + binary,
	}, g.requested())
	assert.NotContains(t, m.log(t), "hunter2", "credentials must not be logged")
}

// inPrivateNetwork reports whether the test runs in a network namespace in which GitHub's hosts resolve to 127.0.0.1.
// Otherwise it runs the test again in such a namespace.
func inPrivateNetwork(t *testing.T) bool {
	t.Helper()
	const variable = "K0SMOTRON_TEST_PRIVATE_NETWORK"
	if os.Getenv(variable) != "" {
		return true
	}
	sandbox.RequireLinux(t)
	etc := t.TempDir()
	sandbox.WriteFile(t, filepath.Join(etc, "hosts"), "127.0.0.1 github.com "+assetHost+"\n", 0o600)
	sandbox.WriteFile(t, filepath.Join(etc, "nsswitch.conf"), "hosts: files\n", 0o600)
	setUp := sandbox.Quote(sandbox.Program(t, "ip")) + ` link set lo up
		for file in hosts nsswitch.conf; do mount --bind "$0/$file" "/etc/$file"; done
		[ ! -d /run/nscd ] || mount -t tmpfs none /run/nscd
		exec "$@"`
	unshare := []string{sandbox.Program(t, "unshare"), "--map-root-user", "--net", "--mount", "sh", "-ec", setUp, etc}
	if output, err := sandbox.Run(t, nil, unshare...); err != nil {
		t.Skipf("needs user namespaces: %s", strings.TrimSpace(output))
	}
	output, err := sandbox.Run(t, append(os.Environ(), variable+"=1"),
		append(unshare, os.Args[0], "-test.v", "-test.run=^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$")...)
	require.NoError(t, err, output)
	if skipped := regexp.MustCompile(`\.go:\d+: (.*)(?s:.*)--- SKIP`).FindStringSubmatch(output); skipped != nil {
		t.Skip(skipped[1])
	}
	require.Contains(t, output, "--- PASS: "+t.Name())
	return false
}

func TestDownload_DefaultURL(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"curl", "wget", "busybox"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			if !inPrivateNetwork(t) {
				return
			}
			g, w := startGitHub(t, "127.0.0.1:443"), onlineWorker("")
			newOnlineMachine(t, g, tool, w).assertDownloadsRelease(t, g, defaultArch)
			assert.Contains(t, newOnlineMachine(t, g, tool, officialWorker()).failure(t), "404", "build 0 does not exist")

			w.Spec.DownloadURL = "https://mirror.invalid/k0s"
			assert.Regexp(t, "resolve|bad address", newOnlineMachine(t, g, tool, w).failure(t))
		})
	}
}

// BusyBox wget is omitted because it cannot tunnel through a proxy.
func TestDownload_DefaultURLThroughProxy(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"curl", "wget"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			g := startGitHub(t, "127.0.0.1:0")
			m := newOnlineMachine(t, g, tool, onlineWorker(g.startProxy(t)))
			m.commands.Fake("uname", "echo aarch64")
			m.assertDownloadsRelease(t, g, "arm64")
		})
	}
}

func TestDownload_ReportsCause(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		url, proxy, blocked, want string
		untrusted                 bool
	}{
		"NotFound":         {url: "https://user:hunter2@github.com/private/k0s?key=hunter2", want: "404"},
		"UnknownCA":        {untrusted: true, want: "certificate"},
		"BlockedRedirect":  {blocked: assetHost, want: "403|Forbidden"},
		"UnreachableProxy": {proxy: "http://127.0.0.1:1", want: "(?i)connect"},
	} {
		for _, tool := range []string{"curl", "wget"} {
			t.Run(name+"/"+tool, func(t *testing.T) {
				t.Parallel()
				g := startGitHub(t, "127.0.0.1:0")
				w := onlineWorker(cmp.Or(test.proxy, g.startProxy(t, test.blocked)))
				w.Spec.DownloadURL = test.url
				m := newOnlineMachine(t, g, tool, w)
				if test.untrusted {
					m.env = []string{"HOME=" + m.root, "SYSTEM_WGETRC=" + os.DevNull}
					m.write(t, ".curlrc", "")
					m.write(t, ".wgetrc", "")
				}
				failure := m.failure(t)
				assert.Regexp(t, test.want, failure)
				assert.Contains(t, failure, "cannot download from github.com: ")
				assert.NotContains(t, failure, "/private", "any holder of a join token can read the report")
			})
		}
	}
}

func TestDownload_OCIBlobThroughProxy(t *testing.T) {
	t.Parallel()
	g := startGitHub(t, "127.0.0.1:0")
	w := onlineWorker(g.startProxy(t))
	w.Spec.DownloadURL = "oci://ghcr.io/a/k0s@sha256:" + checksum(fakeK0s)
	m := newOnlineMachine(t, g, "curl", w)
	require.NoError(t, m.boot(t), m.log(t))
	m.assertJoined(t)
}

// The test runs the guide's commands up to the download.
func TestDownload_ManualJoinGuide(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("testdata/join-tokens.md")
	require.NoError(t, err)
	commands := regexp.MustCompile(`(?m)^version=(?s:.*?)^curl .*`).Find(guide)
	g := startGitHub(t, "127.0.0.1:0")
	m := newOnlineMachine(t, g, "curl", officialWorker())
	m.env = append(m.env, "https_proxy="+g.startProxy(t))
	m.write(t, "guide.sh", "cd \"$ROOT\" || exit\n"+string(commands))
	require.NoError(t, m.run(t, m.path("guide.sh")))
	assert.Equal(t, fakeK0s, m.read(t, "k0s"))
}
