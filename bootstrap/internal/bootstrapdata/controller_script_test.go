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
)

// TestScriptMakesAController runs the script for real, in every shell there is.
func TestScriptMakesAController(t *testing.T) {
	t.Parallel()
	for _, shell := range shells() {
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
				assert.NoFileExists(t, m.path("/etc/k0s/join-token"), "the token is not needed any more")
			})
		}
	}
}

// TestControllersTellWhatGoesWrong where there is a cluster to tell: at its API server, not at the one of k0s that they join.
func TestControllersTellWhatGoesWrong(t *testing.T) {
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
		told := m.read(t, "told")
		if c.JoinToken == "" {
			assert.Empty(t, told)
			continue
		}
		assert.Contains(t, told, "Authorization: Bearer abcdef.0123456789abcdef")
		assert.Contains(t, told, "\nhttps://10.0.0.10:6443/apis/certificates.k8s.io/v1/certificatesigningrequests\n")
		assert.Contains(t, told, contract.MachineNameLabel+": 'tiger-x7k2p'")
	}
}

// TestScriptAsksK0sWhetherItIsUp holds because etcd has data long before kube-apiserver answers.
func TestScriptAsksK0sWhetherItIsUp(t *testing.T) {
	t.Parallel()
	m := newController(t, "sh", firstController())
	m.write(t, "joined", `mkdir -p "$ROOT/var/lib/k0s/etcd/member/snap" && echo data >"$ROOT`+etcdData+`"`)
	m.write(t, "patience", "5")
	require.Error(t, m.boot(t))
	assert.NoFileExists(t, m.path(sentinel))
	assert.NotContains(t, m.events(t), "post 1")

	m.write(t, "joined", joinedController)
	m.write(t, "patience", "1000")
	require.NoError(t, m.boot(t), m.log(t))
	m.assertIsController(t)
}

// TestScriptWantsItsCertificates holds because k0s would make a CA of its own, and nobody would know it.
func TestScriptWantsItsCertificates(t *testing.T) {
	t.Parallel()
	c := firstController()
	c.Spec.PreK0sCommands = []string{"rm -r \"$ROOT/var/lib/k0s\""}
	m := newController(t, "sh", c)
	require.Error(t, m.boot(t))
	assert.Contains(t, m.log(t), "/var/lib/k0s/pki is gone: mount disks at directories below it, not above")
	assert.NotContains(t, m.events(t), "k0s installed")
}

// TestControllerNeverStartsWithoutItsData holds for every later boot: the disk may be lost, the machine and its user data
// are not.
func TestControllerNeverStartsWithoutItsData(t *testing.T) {
	t.Parallel()
	for cluster, c := range map[string]bootstrapdata.Controller{
		"created": firstController(), "joined": joiningController(),
	} {
		m := newController(t, "sh", c)
		require.NoError(t, m.boot(t), m.log(t))
		require.NoError(t, m.reboot(t), m.log(t))
		assert.True(t, m.runsK0s(), "with its data it starts at every boot")

		require.NoError(t, os.RemoveAll(m.path("/var/lib/k0s/etcd")))
		require.NoError(t, m.reboot(t), "it stays what it was made")
		assert.False(t, m.runsK0s())
		assert.Equal(t, []string{cluster}, m.clusters(t))
	}
}

// TestNoClusterIsCreatedBesideTheOneThatAnswers holds for a machine that is installed anew with its old user data,
// when the load balancer still leads some connections to it.
func TestNoClusterIsCreatedBesideTheOneThatAnswers(t *testing.T) {
	t.Parallel()
	const answersLater = `[ "$(grep -c '^1$' "$ROOT/sleeps")" = 2 ]`
	for _, shell := range shells() {
		m := newController(t, shell, firstController())
		m.write(t, "sleeps", "")
		m.write(t, "endpoint", answersLater)
		require.Error(t, m.boot(t))
		assert.Contains(t, m.log(t), "the cluster exists: https://10.0.0.10:6443 answers. ")
		assert.Empty(t, m.clusters(t), shell)

		m.write(t, "endpoint", "false")
		require.NoError(t, m.boot(t), "the other cluster is gone")
		m.assertIsController(t)
	}
	m := newController(t, "sh", joiningController())
	m.write(t, "endpoint", "true")
	require.NoError(t, m.boot(t), m.log(t))
	m.assertIsController(t)
}

// TestScriptOfAControllerSurvivesPowerCutsAnywhere cuts the power in every state that the commands of the script lead the
// machine through, and boots again. The machine ends like one that was never disturbed, unless k0s had been started and had no
// data yet: then it is never started again. With the disk lost as well, the machine never does a second time what it has
// done once.
func TestScriptOfAControllerSurvivesPowerCutsAnywhere(t *testing.T) {
	t.Parallel()
	for cluster, c := range map[string]bootstrapdata.Controller{
		"created": firstController(), "joined": joiningController(),
	} {
		undisturbed := newController(t, "sh", c)
		undisturbed.write(t, "states", "")
		require.NoError(t, undisturbed.boot(t), undisturbed.log(t))
		states, tried := undisturbed.states(t), map[string]bool{}
		for k, program := range undisturbed.calls(t) {
			for _, cut := range cuts(cluster) {
				state := cut.then + states[fmt.Sprintf("%d-%s", k+1, cut.moment)]
				if tried[state] {
					continue
				}
				tried[state] = true
				t.Run(fmt.Sprintf("%s-%s-%02d-%s-%s", cluster, cut.moment, k+1, program, cut.then), func(t *testing.T) {
					t.Parallel()
					m := newController(t, "sh", c)
					m.cutAt, m.cutWhen = k+1, cut.moment
					require.Error(t, m.boot(t), "the power cut did not happen")
					m.afterTheCut(t, cut.then)
					assert.LessOrEqual(t, len(m.clusters(t)), 1, "once in the life of a machine")
					if m.exists(marker) && cut.then != withoutData {
						assert.Equal(t, []string{cluster}, m.clusters(t))
						assert.Equal(t, unique(undisturbed.events(t)), unique(m.events(t)), "every step happened")
						assert.Equal(t, undisturbed.files(t), m.files(t))
					}
				})
			}
		}
	}
}

// What may happen after a power cut, or what was taken for one.
const (
	boots       = "boots"
	withoutData = "boots-without-data"
	goesOn      = "goes-on"
)

// cuts are the moments of a power cut at a command, and what happens then. The roles differ in what k0s does, not in what
// the script does, so one of them is tried in every way.
func cuts(cluster string) []struct{ moment, then string } {
	if cluster == "joined" {
		return []struct{ moment, then string }{{"after", withoutData}}
	}
	return []struct{ moment, then string }{
		{"before", boots}, {"after", boots}, {"after", withoutData}, {"before", goesOn},
	}
}

// afterTheCut lets the machine boot again, with or without its data; or only the script is started again.
func (m *machine) afterTheCut(t *testing.T, then string) {
	t.Helper()
	switch then {
	case goesOn:
		m.cutAt = 0
		m.write(t, "join-after", "3\n")
		require.NoError(t, m.boot(t), m.log(t))
		m.assertIsController(t)
		return
	case withoutData:
		require.NoError(t, os.RemoveAll(m.path("/var/lib/k0s/etcd")))
	}
	started := m.exists("/var/lib/k0smotron/bootstrap/first-start")
	hadData := m.exists(etcdData)
	hadJoined := m.exists("/var/lib/k0smotron/bootstrap/join")
	assert.False(t, hadJoined && m.exists("/run/k0smotron/first-start"), "from now on k0s starts with its data alone")
	err := m.reboot(t)
	if !started || hadData || hadJoined {
		require.NoError(t, err, m.log(t))
		assert.Equal(t, !started || hadData, m.runsK0s())
		return
	}
	require.Error(t, err, "k0s may have begun to create or join a cluster")
	assert.False(t, m.runsK0s())
	assert.Contains(t, m.log(t), "this one is not resumed")
	assert.NoFileExists(t, m.path(sentinel))
}

func TestScript_RejectsEtcdDataOfPreviousMachine(t *testing.T) {
	t.Parallel()
	m := newController(t, "sh", joiningController())
	m.write(t, etcdData, "old")
	require.Error(t, m.boot(t))
	assert.Contains(t, m.log(t), "belongs to an earlier k0s installation")
	assert.False(t, m.runsK0s())
	assert.Equal(t, "old", m.read(t, etcdData))
}

func TestScript_RetriesPendingFilesAndRecordsFailure(t *testing.T) {
	t.Parallel()
	const problem = "/var/lib/k0smotron/bootstrap/problem"
	m := newController(t, "sh", firstController())
	m.write(t, "/etc/k0smotron/pending/1", "")
	m.write(t, "/etc/k0smotron/install.sh", "echo invalid user; exit 1")
	require.Error(t, m.boot(t))
	assert.Contains(t, m.read(t, problem), "files: invalid user")

	m.write(t, "/etc/k0smotron/install.sh", "")
	require.NoError(t, m.boot(t), m.log(t))
	assert.NoFileExists(t, m.path(problem))
}
