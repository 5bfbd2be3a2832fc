// SPDX-License-Identifier: Apache-2.0

package pod_test

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/pod"
	"github.com/k0smotron/k0smotron/shared/backup/etcdsnapshot"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
)

const quota = 8 << 20

// environment is a real etcd cluster behind an API server that forwards ports like a kubelet. A Node is named after the
// client address of its member.
type environment struct {
	t     *testing.T
	dir   string
	nodes []string
	// plain is a client URL of the first member without TLS.
	plain string
	etcd  *clientv3.Client
}

func newEnvironment(t *testing.T, members int) *environment {
	t.Helper()
	if testing.Short() {
		t.Skip("requires etcd; run without -short")
	}
	e, issuer := &environment{t: t, dir: t.TempDir()}, pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}
	pair, err := issuer.Pair(pki.EtcdCA)
	require.NoError(t, err)
	for _, purpose := range pki.Purposes() {
		e.write(purpose.Files().Cert, pair.Cert)
		e.write(purpose.Files().Key, pair.Key)
	}
	ca, err := pki.ParseCA(pair)
	require.NoError(t, err)
	serving, err := issuer.Issue(ca, pki.EtcdServer("127.0.0.1"))
	require.NoError(t, err)
	e.write("server.crt", serving.Cert)
	e.write("server.key", serving.Key)
	certificate, err := tls.X509KeyPair(serving.Cert, serving.Key)
	require.NoError(t, err)
	server := httptest.NewUnstartedServer(e)
	server.TLS, server.EnableHTTP2 = &tls.Config{Certificates: []tls.Certificate{certificate}}, true
	server.StartTLS()
	t.Cleanup(server.Close)
	admin, err := kubeconfig.Build(issuer, ca, kubeconfig.Admin{Cluster: "tiger", Server: server.URL})
	require.NoError(t, err)
	e.write("kubeconfig", admin)
	e.startEtcd(members)
	return e
}

func (e *environment) write(name string, content []byte) {
	file := filepath.Join(e.dir, name)
	require.NoError(e.t, errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, content, 0o600)))
}

func (e *environment) startEtcd(members int) {
	var peers []string
	for i := range members {
		peers = append(peers, fmt.Sprintf("m%d=unix://localhost:%d", i, i+1))
	}
	for i, peer := range peers {
		name, peerURL, _ := strings.Cut(peer, "=")
		secure, plain := httptest.NewServer(nil), httptest.NewServer(nil) // They only reserve ports.
		secure.Close()
		plain.Close()
		e.nodes, e.plain = append(e.nodes, secure.Listener.Addr().String()), cmp.Or(e.plain, plain.URL)
		process := exec.CommandContext(
			e.t.Context(),
			filepath.Join(os.Getenv("KUBEBUILDER_ASSETS"), "etcd"),
			"--name="+name,
			"--initial-cluster="+strings.Join(
				peers,
				",",
			),
			"--listen-peer-urls="+peerURL,
			"--initial-advertise-peer-urls="+peerURL,
			"--listen-client-urls=https://"+e.nodes[i]+","+plain.URL,
			"--advertise-client-urls="+plain.URL,
			"--cert-file=server.crt",
			"--key-file=server.key",
			"--trusted-ca-file=ca.crt",
			"--client-cert-auth",
			"--unsafe-no-fsync",
			"--backend-batch-limit=1",
			fmt.Sprint("--quota-backend-bytes=", quota),
		)
		process.Dir = e.dir
		require.NoError(e.t, process.Start())
		e.t.Cleanup(func() { _ = process.Wait() })
	}
	var err error
	e.etcd, err = clientv3.New(clientv3.Config{Endpoints: []string{e.plain}, Logger: zap.NewNop()})
	require.NoError(e.t, err)
	e.t.Cleanup(func() { _ = e.etcd.Close() })
	require.Eventually(e.t, func() bool {
		_, err := e.etcd.Put(e.t.Context(), "/registry/namespaces/kube-system", "..tiger..")
		return err == nil
	}, time.Minute, time.Second)
}

func (e *environment) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	switch path.Base(r.URL.Path) {
	case "kube-system":
		_, _ = io.WriteString(w, `{"metadata": {"uid": "tiger"}}`)
	case "pods":
		list := corev1.PodList{}
		node, _ := fields.ParseSelectorOrDie(r.FormValue("fieldSelector")).RequiresExactMatch("spec.nodeName")
		for _, name := range []string{"127.0.0.1:1", node} { // The first pod is broken.
			if node != "bare" {
				list.Items = append(list.Items, corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: name}})
			}
		}
		assert.NoError(e.t, json.NewEncoder(w).Encode(list))
	default:
		forward(w, r, path.Base(path.Dir(r.URL.Path)))
	}
}

func forward(w http.ResponseWriter, r *http.Request, address string) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	defer conn.Close()
	socket, err := (&websocket.Upgrader{}).Upgrade(w, r, nil)
	if err != nil {
		return
	}
	defer socket.Close()
	go func() {
		buffer := make([]byte, 32<<10)
		for n := 2; n > 0; n, _ = conn.Read(buffer[1:]) { // The first message is the port.
			_ = socket.WriteMessage(websocket.BinaryMessage, buffer[:1+n])
		}
	}()
	for _, message, err := socket.ReadMessage(); err == nil; _, message, err = socket.ReadMessage() {
		_, _ = conn.Write(message[1:])
	}
}

func (e *environment) run(name string, nodes []string, args ...string) error {
	return pod.Commands().Run(e.t.Context(), append([]string{
		name, "--kubeconfig=" + e.dir + "/kubeconfig", "--pki=" + e.dir, "--storage=tiger", "--report=" + e.dir + "/report",
		"--nodes=" + strings.Join(nodes, ","),
	}, args...))
}

func (e *environment) maintain(nodes []string, defragment bool) etcddb.Maintenance {
	require.NoError(e.t, e.run(steps.ContainerMaintain, nodes, fmt.Sprint("--defragment=", defragment)))
	text, err := os.ReadFile(e.dir + "/report")
	require.NoError(e.t, err)
	result, err := etcddb.MaintenanceFormat().Decode(string(text))
	require.NoError(e.t, err)
	return result
}

// fill overwrites one key until the file has the given size or etcd rejects the write.
func (e *environment) fill(size int64) (revision int64, err error) {
	for {
		written, err := e.etcd.Put(e.t.Context(), "filler", string(make([]byte, 64<<10)))
		if err != nil {
			return 0, err
		}
		if status, err := e.etcd.Status(e.t.Context(), e.plain); err != nil || status.DbSize > size {
			return written.Header.Revision, err
		}
	}
}

func TestSnapshot_PassesThroughPortForwarding(t *testing.T) {
	e := newEnvironment(t, 1)
	take := func(storage string, nodes ...string) error {
		return e.run(
			steps.ContainerSnapshot,
			nodes,
			"--storage="+storage,
			"--prefix=/registry",
			"--dir=a",
			"--label=",
			"--volume="+e.dir,
			"--work="+e.dir,
		)
	}
	require.ErrorContains(t, take("lion", e.nodes...), "another cluster responds")
	require.ErrorContains(t, take("tiger", "bare"), "no pod with hostNetwork")
	require.ErrorContains(t, take("tiger", "127.0.0.1:1"), "status 502")
	for version := range 2 { // Only a new age key rewrites the record.
		key, err := age.GenerateX25519Identity()
		require.NoError(t, err)
		t.Setenv(snapshots.EnvEncryptionKey, key.String()+"\n"+os.Getenv(snapshots.EnvEncryptionKey))
		require.NoError(t, errors.Join(take("tiger", "bare", e.nodes[0]), take("tiger", e.nodes[0])))
		found, err := e.etcd.Get(t.Context(), snapshots.RecordKey)
		require.NoError(t, err)
		assert.EqualValues(t, version+1, found.Kvs[0].Version)
		stored, err := snapshots.RecordFormat().Decode(string(found.Kvs[0].Value))
		require.NoError(t, err)
		assert.Empty(t, stored.Pairs, "the CAs must be encrypted")
	}
	require.NoError(t, etcdsnapshot.CheckCluster(filepath.Join(e.dir, etcdsnapshot.File), "tiger"))

	verify := func(prefix, storage string) error {
		return pod.Commands().Run(t.Context(),
			[]string{
				steps.ContainerVerify,
				"--endpoint=" + e.plain,
				"--work=" + e.dir,
				"--prefix=" + prefix,
				"--storage=" + storage,
			})
	}
	require.NoError(t, verify("/registry", "tiger"))
	require.ErrorContains(t, verify("/registry", "lion"), "another cluster")
	require.ErrorContains(t, verify("/other", "tiger"), "no kube-system namespace")
	require.NoError(t, snapshots.Info{Keys: 3}.Write(e.dir))
	require.ErrorContains(t, verify("/registry", "tiger"), "has 2 keys")
	require.NoError(t, snapshots.Info{Keys: 2, RecordHash: "other"}.Write(e.dir))
	require.ErrorContains(t, verify("/registry", "tiger"), "changed the key")
}

func TestMaintain_DefragmentsOnlyWhileAllMembersRespond(t *testing.T) {
	t.Parallel()
	e := newEnvironment(t, 3)
	assert.Empty(t, e.maintain(e.nodes, true).Defragmented)
	revision, err := e.fill(quota * 88 / 100)
	require.NoError(t, err)
	_, err = e.etcd.Compact(t.Context(), revision, clientv3.WithCompactPhysical())
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		_, err := e.etcd.Put(t.Context(), "a", "") // Later commits release the compacted pages.
		return err == nil && !slices.ContainsFunc(e.nodes, func(node string) bool {
			return !e.maintain([]string{node}, false).Usage.Fragmented()
		})
	}, time.Minute, 100*time.Millisecond)
	result := e.maintain(e.nodes[:2], true)
	assert.Contains(t, result.Problem, "only 2 of 3 members")
	assert.Empty(t, result.Defragmented)
	result = e.maintain(e.nodes, true)
	assert.Empty(t, result.Problem)
	assert.Equal(t, e.nodes, result.Defragmented)
	assert.Less(t, result.Usage.File, int64(quota/4))

	_, err = e.fill(2 * quota)
	require.ErrorIs(t, err, rpctypes.ErrNoSpace)
	assert.Empty(t, e.maintain(e.nodes, false).Problem)
	_, err = e.fill(0)
	assert.NoError(t, err, "a full database must accept writes again")
}
