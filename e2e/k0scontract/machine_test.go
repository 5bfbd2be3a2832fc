// SPDX-License-Identifier: Apache-2.0

//go:build k0scontract

package k0scontract

import (
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/clock"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/lab/kernel"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// dataDir is the only k0s data directory that the sandbox supports.
const dataDir = "/var/lib/k0s"

// isStandIn reports whether the k0s under test is the lab's stand-in.
func isStandIn(t *testing.T) bool {
	t.Helper()
	paths, err := layout.Default(repoRoot(t))
	require.NoError(t, err)
	return strings.Contains(testedK0s(t, paths).Origin, "stand-in")
}

func (u UserData) has(flag string) bool {
	return slices.ContainsFunc(u.flags(), func(argument string) bool { return flagName(argument) == flag })
}

// TestControllerInstalls runs "k0s install" with the arguments from each golden controller user data file.
func TestControllerInstalls(t *testing.T) {
	markRun(CaseControllerInstalls)
	for name, user := range goldenControllers(t) {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, "controller", nil, nil)
			for target, file := range user.Files {
				if strings.HasPrefix(target, "/etc/") {
					n.write(t, target, file.Content, file.Mode)
				}
			}
			if isStandIn(t) && user.has("--token-file") {
				code, output := n.exitCode(t, append([]string{"k0s"}, user.Arguments...)...)
				assert.Equal(t, 1, code)
				assert.Contains(t, output, "K0S_BINARY", "the stand-in must explain its limitation")
				t.Skip("skipped: the stand-in cannot join a cluster")
			}
			n.assertInstalls(t, user)
			for target, file := range user.Files {
				if strings.HasPrefix(target, unitDir) {
					assert.Equal(t, file.Content, n.read(t, target), "installing k0s must not modify %s", target)
				}
			}
		})
	}
}

// TestMachineController runs k0s with the golden user data of each initial controller.
func TestMachineController(t *testing.T) {
	markRun(CaseMachineController)
	markRun(CaseMachineFiles)
	for name, user := range goldenControllers(t) {
		t.Run(name, func(t *testing.T) {
			if user.has("--enable-worker") || user.has("--token-file") || path.Dir(user.Parameters["pki_dir"]) != dataDir {
				t.Skip("skipped: requires an initial controller without a kubelet")
			}
			c := prepareMachine(t, user)
			if c.config.Spec.Storage.Type == "kine" || len(c.config.Spec.Storage.Etcd.ExternalCluster.Endpoints) > 0 {
				t.Skip("skipped: TestController covers external datastores")
			}
			code, _ := c.exitCode(t, "k0s", "status")
			assert.Equal(t, 1, code, "k0s status must fail before k0s runs")
			c.startMachine(t, user)
			invocationID := c.invocationID(t)
			runCase(t, CaseMachineController, func(t *testing.T) { t.Helper(); c.caseMachineController(t, user) })
			runCase(t, CaseMachineFiles, func(t *testing.T) { t.Helper(); c.caseMachineFiles(t, user) })
			require.Zero(t, c.k0s.stop(t))
			c.startMachine(t, user)
			require.Eventually(t, func() bool { return c.invocationID(t) != invocationID }, waitTimeout, time.Second,
				"each start must publish a new invocation ID")
			c.k0s.stop(t) // Ignore the exit code, which is 1 if k0s is still starting components.
		})
	}
}

// prepareMachine creates a node with the files from user data. Its host name deliberately differs from the Machine name.
func prepareMachine(t *testing.T, user UserData) *controlPlane {
	t.Helper()
	c := &controlPlane{pairs: map[pki.Purpose]pki.Pair{}}
	require.NoError(t, yaml.Unmarshal([]byte(user.Files[configPath].Content), &c.config))
	if c.config.Spec.API.Port == 0 {
		c.config.Spec.API.Port = 6443
	}
	issuer := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}
	c.node = newNode(t, "another-name", c.hosts(), nil)
	for target, file := range user.Files {
		if strings.HasPrefix(target, "/etc/") {
			c.write(t, target, file.Content, file.Mode)
		}
	}
	for _, purpose := range pki.Purposes() {
		pair, err := issuer.Pair(purpose)
		require.NoError(t, err)
		c.pairs[purpose] = pair
		for name, content := range map[string][]byte{purpose.Files().Cert: pair.Cert, purpose.Files().Key: pair.Key} {
			if file, provided := user.Files[user.Parameters["pki_dir"]+"/"+name]; provided {
				c.write(t, path.Join("data/pki", name), string(content), file.Mode)
			}
		}
	}
	c.configureAdminTLS(t, issuer)
	return c
}

// startMachine starts k0s with the flags and environment of its systemd unit and waits for "k0s status" to succeed.
func (c *controlPlane) startMachine(t *testing.T, user UserData) {
	t.Helper()
	command, arguments := []string{"env"}, []string{"k0s", "controller"}
	for _, flag := range user.flags() {
		if variable, found := strings.CutPrefix(flag, "--env="); found {
			command = append(command, variable)
		} else if flag != "--force" {
			arguments = append(arguments, flag)
		}
	}
	c.k0s = c.start(t, "k0s", append(command, arguments...)...)
	require.Eventually(t, func() bool { return c.status(c.client(asAdmin), "/readyz") == http.StatusOK },
		2*time.Minute, 100*time.Millisecond, "the API server did not become ready")
	require.Eventually(t, func() bool { return c.run(t.Context(), "k0s", "status") == nil },
		waitTimeout, time.Second, "k0s status must succeed once k0s runs")
}

// invocationID returns the ID of the current k0s process, as published on its EtcdMember.
func (c *controlPlane) invocationID(t *testing.T) string {
	t.Helper()
	member := c.object(t, members, c.config.Spec.Storage.Etcd.ExtraArgs["name"])
	return member.GetLabels()["k0s.k0sproject.io/shutdown-on-leave"]
}

var (
	members      = schema.GroupVersionResource{Group: "etcd.k0sproject.io", Version: "v1beta1", Resource: "etcdmembers"}
	controlNodes = schema.GroupVersionResource{
		Group: "autopilot.k0sproject.io", Version: "v1beta2", Resource: "controlnodes",
	}
)

// object waits for a cluster-scoped object to have a status and returns it.
func (c *controlPlane) object(
	t *testing.T,
	resource schema.GroupVersionResource,
	name string,
) *unstructured.Unstructured {
	t.Helper()
	var object *unstructured.Unstructured
	require.Eventually(t, func() (exists bool) {
		var err error
		object, err = c.dynamic(t).Resource(resource).Get(t.Context(), name, metav1.GetOptions{})
		return err == nil && object.Object["status"] != nil
	}, waitTimeout, time.Second, "%s %s", resource.Resource, name)
	return object
}

func (c *controlPlane) caseMachineController(t *testing.T, user UserData) {
	t.Helper()
	arguments := c.config.Spec.Storage.Etcd.ExtraArgs
	require.NotEmpty(t, arguments["name"])
	etcd := c.commandLine(t.Context(), "etcd")
	for flag, value := range arguments {
		assert.Contains(t, etcd, "--"+flag+"="+value+"\n")
	}
	require.NoError(t, c.run(t.Context(), "test", "-s", user.Parameters["joined_file"]), "the etcd database must exist")

	member := c.object(t, members, arguments["name"])
	conditions, _, err := unstructured.NestedSlice(member.Object, "status", "conditions")
	require.NoError(t, err)
	require.Len(t, conditions, 1)
	assert.Equal(
		t,
		"Joined True",
		fmt.Sprint(conditions[0].(map[string]any)["type"], " ", conditions[0].(map[string]any)["status"]),
	)
	lease := member.GetLabels()["k0s.k0sproject.io/controller-lease"]
	require.NotEmpty(t, lease)
	c.assertRenewed(t, lease, member.GetLabels()["k0s.k0sproject.io/shutdown-on-leave"])

	for _, flag := range user.flags() {
		if name, found := strings.CutPrefix(flag, "--env=AUTOPILOT_HOSTNAME="); found {
			node := c.object(t, controlNodes, name)
			version, _, err := unstructured.NestedString(node.Object, "status", "k0sVersion")
			require.NoError(t, err)
			assert.Equal(t, strings.TrimSpace(c.output(t, "k0s", "version")), version)
		}
	}
	if !isStandIn(t) {
		connection, err := c.dial(t.Context(), "tcp", "127.0.0.1:9443")
		require.NoError(t, err, "the join API must listen")
		require.NoError(t, connection.Close())
	}
}

// assertRenewed checks that the current k0s process holds the controller lease, and renews it before the provider would
// consider the controller unhealthy.
func (c *controlPlane) assertRenewed(t *testing.T, name, invocationID string) {
	t.Helper()
	leases := c.kube(t).CoordinationV1().Leases("kube-node-lease")
	first, err := leases.Get(t.Context(), name, metav1.GetOptions{})
	require.NoError(t, err)
	require.NotNil(t, first.Spec.HolderIdentity)
	assert.Equal(t, invocationID, *first.Spec.HolderIdentity)
	require.Eventually(t, func() bool {
		now, err := leases.Get(t.Context(), name, metav1.GetOptions{})
		return err == nil && now.Spec.RenewTime.After(first.Spec.RenewTime.Time)
	}, 30*time.Second, time.Second, "the lease is renewed")
}

func (c *controlPlane) caseMachineFiles(t *testing.T, user UserData) {
	t.Helper()
	for _, purpose := range pki.Purposes() {
		for name, content := range map[string][]byte{
			purpose.Files().Cert: c.pairs[purpose].Cert, purpose.Files().Key: c.pairs[purpose].Key,
		} {
			target := user.Parameters["pki_dir"] + "/" + name
			if _, provided := user.Files[target]; provided {
				assert.Equal(t, string(content), c.read(t, target), "k0s must not replace %s", target)
			}
		}
	}
	exposed := c.output(t, "find", dataDir+"/pki", "-name", "*.key", "-perm", "/037")
	assert.Empty(t, exposed, "keys that others can read")
	assert.Equal(t, "600\n", c.output(t, "stat", "-c", "%a", configPath))
	for _, name := range []string{"server.crt", "k0s-api.crt", "etcd/peer.crt"} {
		assert.Contains(t, c.serials(t), name)
	}
}

// TestControllerJoins checks that k0s sends the token to the join API at the token's URL.
func TestControllerJoins(t *testing.T) {
	markRun(CaseControllerJoins)
	for name, user := range goldenControllers(t) {
		t.Run(name, func(t *testing.T) {
			if !user.has("--token-file") || user.has("--enable-worker") || path.Dir(user.Parameters["pki_dir"]) != dataDir {
				t.Skip("skipped: requires a joining controller without a kubelet")
			}
			c := prepareMachine(t, user)
			token, err := jointoken.New(rand.Reader)
			require.NoError(t, err)
			text, err := jointoken.Join{
				Role: jointoken.Controller, URL: "https://127.0.0.1:9443", CA: c.pairs[pki.KubernetesCA].Cert, Token: token,
			}.Encode()
			require.NoError(t, err)
			c.write(t, joinPath, text, user.Files[joinPath].Mode)
			requests := c.serveJoins(t)
			if isStandIn(t) {
				code, output := c.exitCode(t, "k0s", "controller", "--config="+configPath, "--token-file="+joinPath)
				assert.Equal(t, 1, code)
				assert.Contains(t, output, "K0S_BINARY", "the stand-in must explain its limitation")
				return
			}
			c.k0s = c.start(t, "k0s", "k0s", "controller", "--config="+configPath, "--token-file="+joinPath,
				"--ignore-pre-flight-checks")
			select {
			case request := <-requests:
				assert.Equal(t, "GET /v1beta1/ca Bearer "+token.String(), request)
			case <-time.After(waitTimeout):
				assert.Fail(t, "k0s sent no join request")
			}
		})
	}
}

// serveJoins runs a fake join API on port 9443. It fails every request and sends it to the returned channel.
func (c *controlPlane) serveJoins(t *testing.T) <-chan string {
	t.Helper()
	ca, err := pki.ParseCA(c.pairs[pki.KubernetesCA])
	require.NoError(t, err)
	issuer := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}
	leaf, err := issuer.Issue(ca, pki.EtcdServer("127.0.0.1"))
	require.NoError(t, err)
	certificate, err := tls.X509KeyPair(leaf.Cert, leaf.Key)
	require.NoError(t, err)
	requests := make(chan string, 100)
	server := &http.Server{
		ReadHeaderTimeout: 10 * time.Second,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			requests <- r.Method + " " + r.URL.Path + " " + r.Header.Get("Authorization")
			http.Error(w, "fake join API", http.StatusInternalServerError)
		}),
	}
	listener := tls.NewListener(c.listen(t, "127.0.0.1:9443"), &tls.Config{
		Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS12,
	})
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return requests
}

// listen opens a port in the node's network namespace.
func (n *node) listen(t *testing.T, target string) net.Listener {
	t.Helper()
	type result struct {
		listener net.Listener
		err      error
	}
	done := make(chan result, 1)
	go func() {
		// Never unlock the thread, so that Go discards it instead of reusing it in the wrong network namespace.
		runtime.LockOSThread()
		namespace, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", n.pid))
		if err == nil {
			defer namespace.Close()
			err = kernel.EnterNetns(namespace)
		}
		if err != nil {
			done <- result{err: err}
			return
		}
		listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", target)
		done <- result{listener, err}
	}()
	r := <-done
	require.NoError(t, r.err)
	return r.listener
}
