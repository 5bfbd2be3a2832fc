// SPDX-License-Identifier: Apache-2.0

package bootstrapdata_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv/sandbox"
)

func TestScript_BootstrapsController(t *testing.T) {
	t.Parallel()
	for _, shell := range sandbox.Shells() {
		for cluster, c := range map[string]bootstrapdata.Controller{
			"created": firstController(), "joined": joiningController(),
		} {
			t.Run(shell+"-"+cluster, func(t *testing.T) {
				t.Parallel()
				m := newController(t, shell, c)
				require.NoError(t, m.boot(t), m.log(t))
				m.assertIsController(t)
				assert.Equal(t, []string{cluster}, m.clusters(t))
				assert.Equal(t, []string{"pre 1", "k0s installed", "k0s started", "post 1"}, m.events(t))
				assert.NoFileExists(t, m.path("/etc/k0s/join-token"), "the token must be deleted after the join")
			})
		}
	}
}

// A joining controller reports to the Kubernetes API, not to the k0s join API. The first controller has only its console.
func TestScript_ReportsControllerFailure(t *testing.T) {
	t.Parallel()
	first, joining := firstController(), joiningController()
	join, err := jointoken.Join{
		Role: jointoken.Controller, URL: "https://10.0.0.11:9443",
		CA:    []byte("-----BEGIN CERTIFICATE-----\nZXhhbXBsZQ==\n-----END CERTIFICATE-----\n"),
		Token: jointoken.Token{ID: "abcdef", Secret: "0123456789abcdef"},
	}.Encode()
	require.NoError(t, err)
	joining.JoinToken = join
	for _, c := range []bootstrapdata.Controller{first, joining} {
		c.Spec.PreK0sCommands = []string{"echo broken; exit 3"}
		m := newController(t, "sh", c)
		require.NoError(t, os.MkdirAll(m.path("/dev"), 0o700))
		require.Error(t, m.boot(t))
		assert.Equal(t, "k0smotron: pre-k0s-001: broken \n", m.read(t, "dev/console"))
		report := m.read(t, "report")
		if c.JoinToken == "" {
			assert.Empty(t, report)
			continue
		}
		assert.Contains(t, report, "Authorization: Bearer abcdef.0123456789abcdef")
		assert.Contains(t, report, "\nhttps://10.0.0.10:6443/apis/certificates.k8s.io/v1/certificatesigningrequests\n")
		assert.Contains(t, report, contract.MachineNameLabel+": 'tiger-x7k2p'")
	}
}

// The presence of etcd data is not sufficient, because kube-apiserver starts much later.
func TestScript_WaitsForK0sStatus(t *testing.T) {
	t.Parallel()
	m := newController(t, "sh", firstController())
	m.write(t, "joined", `mkdir -p "$ROOT/var/lib/k0s/etcd/member/snap" && echo data >"$ROOT`+etcdData+`"`)
	m.write(t, "max-sleeps", "5")
	require.Error(t, m.boot(t))
	assert.NoFileExists(t, m.path(sentinel))
	assert.NotContains(t, m.events(t), "post 1")

	m.write(t, "joined", joinedController)
	m.write(t, "max-sleeps", "1000")
	require.NoError(t, m.boot(t), m.log(t))
	m.assertIsController(t)
}

// Without the certificates, k0s would silently generate a new CA.
func TestScript_FailsWithoutCertificates(t *testing.T) {
	t.Parallel()
	c := firstController()
	c.Spec.PreK0sCommands = []string{"rm -r \"$ROOT/var/lib/k0s\""}
	m := newController(t, "sh", c)
	require.Error(t, m.boot(t))
	assert.Contains(t, m.log(t), "/var/lib/k0s/pki does not exist; do not mount a disk over it")
	assert.NotContains(t, m.events(t), "k0s installed")
}

func TestScript_DoesNotStartControllerAfterDataLoss(t *testing.T) {
	t.Parallel()
	for cluster, c := range map[string]bootstrapdata.Controller{
		"created": firstController(), "joined": joiningController(),
	} {
		m := newController(t, "sh", c)
		require.NoError(t, m.boot(t), m.log(t))
		require.NoError(t, m.reboot(t), m.log(t))
		assert.True(t, m.runsK0s(), "k0s must start when etcd data exists")

		require.NoError(t, os.RemoveAll(m.path("/var/lib/k0s/etcd")))
		require.NoError(t, m.reboot(t), "the bootstrap must remain complete")
		assert.False(t, m.runsK0s())
		assert.Equal(t, []string{cluster}, m.clusters(t))
	}
}

// The first controller is reinstalled with its original user data, and the load balancer still routes some connections
// to it.
func TestScript_DoesNotCreateSecondCluster(t *testing.T) {
	t.Parallel()
	const respondsOnThirdAttempt = `[ "$(grep -c '^1$' "$ROOT/sleeps")" = 2 ]`
	for _, shell := range sandbox.Shells() {
		m := newController(t, shell, firstController())
		m.write(t, "sleeps", "")
		m.write(t, "endpoint", respondsOnThirdAttempt)
		require.Error(t, m.boot(t))
		assert.Contains(t, m.log(t), "a cluster already exists at https://10.0.0.10:6443 ")
		assert.Empty(t, m.clusters(t), shell)

		m.write(t, "endpoint", "false")
		require.NoError(t, m.boot(t), "the bootstrap must continue once the endpoint no longer responds")
		m.assertIsController(t)
	}
	m := newController(t, "sh", joiningController())
	m.write(t, "endpoint", "true")
	require.NoError(t, m.boot(t), m.log(t))
	m.assertIsController(t)
}

// The test cuts the power in every distinct state of the machine. The result must equal an uninterrupted bootstrap, with
// one exception: if k0s had started but had no data yet, it must not start again. Even after data loss, the machine must
// not create or join a cluster twice.
func TestScript_ControllerSurvivesPowerCuts(t *testing.T) {
	t.Parallel()
	for cluster, c := range map[string]bootstrapdata.Controller{
		"created": firstController(), "joined": joiningController(),
	} {
		baseline := newController(t, "sh", c)
		baseline.write(t, "states", "")
		require.NoError(t, baseline.boot(t), baseline.log(t))
		states, tried := baseline.states(t), map[string]bool{}
		for k, program := range baseline.calls(t) {
			for _, cut := range cuts(cluster) {
				state := cut.resume + states[fmt.Sprintf("%d-%s", k+1, cut.moment)]
				if tried[state] {
					continue
				}
				tried[state] = true
				t.Run(fmt.Sprintf("%s-%s-%02d-%s-%s", cluster, cut.moment, k+1, program, cut.resume), func(t *testing.T) {
					t.Parallel()
					m := newController(t, "sh", c)
					m.cutAt, m.cutWhen = k+1, cut.moment
					require.Error(t, m.boot(t), "the power cut did not happen")
					m.resumeAfterCut(t, cut.resume)
					assert.LessOrEqual(t, len(m.clusters(t)), 1, "a machine must create or join a cluster at most once")
					if m.exists(marker) && cut.resume != resumeWithoutData {
						assert.Equal(t, []string{cluster}, m.clusters(t))
						assert.Equal(t, unique(baseline.events(t)), unique(m.events(t)), "every step must run")
						assert.Equal(t, baseline.files(t), m.files(t))
					}
				})
			}
		}
	}
}

// Ways in which a machine resumes after the script is killed.
const (
	resumeByReboot    = "reboot"
	resumeWithoutData = "reboot-without-data"
	resumeByRestart   = "restart-script"
)

// cuts returns when to interrupt a command and how to resume. The script behaves the same for both roles, so only the
// first controller is tested with every combination.
func cuts(cluster string) []struct{ moment, resume string } {
	if cluster == "joined" {
		return []struct{ moment, resume string }{{"after", resumeWithoutData}}
	}
	return []struct{ moment, resume string }{
		{"before", resumeByReboot}, {"after", resumeByReboot}, {"after", resumeWithoutData}, {"before", resumeByRestart},
	}
}

// resumeAfterCut reboots the machine, with or without its etcd data, or restarts only the script.
func (m *machine) resumeAfterCut(t *testing.T, resume string) {
	t.Helper()
	switch resume {
	case resumeByRestart:
		m.cutAt = 0
		m.write(t, "join-after", "3\n")
		require.NoError(t, m.boot(t), m.log(t))
		m.assertIsController(t)
		return
	case resumeWithoutData:
		require.NoError(t, os.RemoveAll(m.path("/var/lib/k0s/etcd")))
	}
	started := m.exists("/var/lib/k0smotron/bootstrap/first-start")
	hadData := m.exists(etcdData)
	hadJoined := m.exists("/var/lib/k0smotron/bootstrap/join")
	assert.False(t, hadJoined && m.exists("/run/k0smotron/first-start"), "the permit file must be removed after the join")
	err := m.reboot(t)
	if !started || hadData || hadJoined {
		require.NoError(t, err, m.log(t))
		assert.Equal(t, !started || hadData, m.runsK0s())
		return
	}
	require.Error(t, err, "an interrupted first start must not be resumed")
	assert.False(t, m.runsK0s())
	assert.Contains(t, m.log(t), "cannot resume: k0s was started before")
	assert.NoFileExists(t, m.path(sentinel))
}

func TestScript_RejectsEtcdDataOfPreviousMachine(t *testing.T) {
	t.Parallel()
	for _, controller := range []bootstrapdata.Controller{firstController(), joiningController()} {
		m := newController(t, "sh", controller)
		m.write(t, etcdData, "old")
		require.Error(t, m.boot(t))
		assert.Contains(t, m.log(t), "belongs to an earlier k0s installation")
		assert.False(t, m.runsK0s())
		assert.Equal(t, "old", m.read(t, etcdData))
	}
}

func TestScript_RetriesPendingFilesAndRecordsFailure(t *testing.T) {
	t.Parallel()
	const failureFile = "/var/lib/k0smotron/bootstrap/failure"
	m := newController(t, "sh", firstController())
	m.write(t, "/etc/k0smotron/pending/1", "")
	m.write(t, "/etc/k0smotron/install.sh", "echo invalid user; exit 1")
	require.Error(t, m.boot(t))
	assert.Contains(t, m.read(t, failureFile), "files: invalid user")

	m.write(t, "/etc/k0smotron/install.sh", "exit 7")
	require.Error(t, m.boot(t))
	assert.Contains(t, m.read(t, failureFile), "files: exited with status 7")

	m.write(t, "/etc/k0smotron/install.sh", "")
	require.NoError(t, m.boot(t), m.log(t))
	assert.NoFileExists(t, m.path(failureFile))
}

func TestScript_RejectsOtherKubernetesVersion(t *testing.T) {
	t.Parallel()
	c := withVersion(t, joiningController(), "v1.36.30")
	c.Spec.PreInstalledK0s = new(true)
	m := newController(t, "sh", c)
	m.put(t, "/usr/local/bin/k0s", fakeK0s, 0o700)
	require.Error(t, m.boot(t))
	assert.Contains(t, m.log(t), "k0s is v1.36.3+k0s.2 instead of v1.36.30+k0s.0")
	assert.NotContains(t, m.events(t), "k0s installed")
}
