// SPDX-License-Identifier: Apache-2.0

//go:build k0scontract

package k0scontract

import (
	"crypto/rand"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/pki"
)

func TestInvalidInputIsRejected(t *testing.T) {
	n := newNode(t, "checks", nil, nil)
	markRun(CaseFlagsAreChecked)
	t.Run(string(CaseFlagsAreChecked), func(t *testing.T) {
		for _, arguments := range [][]string{
			{"controller", "--bogus"},
			{"controller", "--disable-components=bogus"},
			{"controller", "--logging=bogus=1"},
			{"worker", "--bogus"},
			{"install", "worker", "--bogus"},
			{"bogus"},
			{"controller", "--config=/missing.yaml"},
		} {
			code, output := n.exitCode(t, append([]string{"k0s"}, arguments...)...)
			assert.Equal(t, 1, code, "k0s %v: %s", arguments, output)
		}
	})
	markRun(CaseConfigIsChecked)
	t.Run(string(CaseConfigIsChecked), func(t *testing.T) {
		for name, hosted := range goldenHosted(t) {
			golden := hosted.Config[configFile]
			assert.Zero(t, n.validate(t, golden), name)
			for _, parent := range []string{"", "spec", "spec.konnectivity"} {
				assert.Equal(t, 1, n.validate(t, withKey(t, golden, parent, "bogus", "x")), "%s: unknown key in %q", name, parent)
			}
			for parent, value := range map[string]string{"spec.storage": "tape", "spec.network": "string"} {
				key := map[string]string{"spec.storage": "type", "spec.network": "provider"}[parent]
				assert.Equal(t, 1, n.validate(t, withKey(t, golden, parent, key, value)), "%s: %s.%s: %s", name, parent, key, value)
			}
		}
	})
}

// validate returns the exit code of "k0s config validate" for a configuration.
func (n *node) validate(t *testing.T, content string) int {
	t.Helper()
	n.write(t, "etc/k0s/k0s.yaml", content, 0o600)
	code, _ := n.exitCode(t, "k0s", "config", "validate", "--config=/etc/k0s/k0s.yaml")
	return code
}

// withKey returns a YAML document with key set in the object at the dotted path parent.
func withKey(t *testing.T, document, parent, key, value string) string {
	t.Helper()
	var root map[string]any
	require.NoError(t, yaml.Unmarshal([]byte(document), &root))
	object := root
	for step := range strings.SplitSeq(parent, ".") {
		if step == "" {
			continue
		}
		if _, found := object[step]; !found {
			object[step] = map[string]any{}
		}
		object = object[step].(map[string]any)
	}
	object[key] = value
	changed, err := yaml.Marshal(root)
	require.NoError(t, err)
	return string(changed)
}

// TestWorkerInstalls runs "k0s install" with the arguments from each golden worker user data file.
func TestWorkerInstalls(t *testing.T) {
	for name, user := range goldenWorkers(t) {
		t.Run(name, func(t *testing.T) {
			markRun(CaseWorkerInstalls)
			n := newNode(t, "worker", nil, nil)
			n.assertInstalls(t, user)
		})
	}
}

// assertInstalls runs "k0s install" and checks the resulting systemd unit.
func (n *node) assertInstalls(t *testing.T, user UserData) {
	t.Helper()
	code, output := n.exitCode(t, append([]string{"k0s"}, user.Arguments...)...)
	require.Zero(t, code, output)
	unit := n.read(t, path.Join("/etc/systemd/system", user.Parameters["unit"]))
	for _, flag := range user.flags() {
		switch {
		case flag == "--force":
		case strings.HasPrefix(flag, "--env="):
			assert.Contains(t, unit, "Environment=", flag)
			assert.Contains(t, unit, strings.TrimPrefix(flag, "--env="))
		default:
			assert.Contains(t, unit, flagName(flag)+"=", "the unit must contain %s", flag)
		}
	}
	for _, line := range []string{"Restart=always", "KillMode=process"} {
		assert.Contains(t, unit, line)
	}
	code, output = n.exitCode(t, append([]string{"k0s"}, user.Arguments...)...)
	assert.Zero(t, code, "reinstalling with --force must succeed: %s", output)
	code, _ = n.exitCode(t, "k0s", "install", user.Role())
	assert.Equal(t, 1, code, "reinstalling without --force must fail")
}

// TestWorkerJoins checks that k0s joins with a worker token from package jointoken and rejects other tokens.
func TestWorkerJoins(t *testing.T) {
	hosted := goldenHosted(t)["etcd-loadbalancer"]
	require.NotNil(t, hosted)
	user := goldenWorkers(t)["minimal"]
	c := prepareControlPlane(t, hosted)
	c.startK0s(t)
	markRun(CaseWorkerJoins)
	t.Run(string(CaseWorkerJoins), func(t *testing.T) {
		for name, content := range map[string]string{
			"controller": c.token(t, jointoken.Controller), "broken": "%", "empty": "",
		} {
			w := newNode(t, "rejected", nil, c.node)
			w.write(t, "etc/k0s/join-token", content, 0o600)
			code, output := w.exitCode(
				t,
				"k0s",
				"worker",
				"--ignore-pre-flight-checks",
				"--token-file=/etc/k0s/join-token",
			)
			assert.Equal(t, 1, code, "%s token: %s", name, output)
		}
		token := user.Parameters["token_file"]
		w := newNode(t, "joins", nil, c.node)
		w.write(t, token, c.token(t, jointoken.Worker), user.Files[token].Mode)
		w.start(t, "worker", "k0s", "worker", "--ignore-pre-flight-checks", "--token-file="+token)
		require.Eventually(t, func() bool { return w.run(t.Context(), "test", "-s", user.Parameters["joined_file"]) == nil },
			waitTimeout, time.Second, "the kubelet must get its kubeconfig")
		assert.Contains(t, w.read(t, user.Parameters["joined_file"]), "server: "+c.url(), "must use the token's server")
	})
}

// token creates a bootstrap token in the cluster and returns the encoded join token.
func (c *controlPlane) token(t *testing.T, role jointoken.Role) string {
	t.Helper()
	token, err := jointoken.New(rand.Reader)
	require.NoError(t, err)
	secret := jointoken.BootstrapSecret(token, role, time.Now().Add(time.Hour))
	_, err = c.kube(t).CoreV1().Secrets(secret.Namespace).Create(t.Context(), secret, metav1.CreateOptions{})
	require.NoError(t, err)
	text, err := jointoken.Join{Role: role, URL: c.url(), CA: c.pairs[pki.KubernetesCA].Cert, Token: token}.Encode()
	require.NoError(t, err)
	return text
}
