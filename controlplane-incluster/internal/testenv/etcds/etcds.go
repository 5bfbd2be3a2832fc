// SPDX-License-Identifier: Apache-2.0

// Package etcds runs local etcd processes for tests, with the same flags as in production pods.
package etcds

import (
	"bytes"
	"crypto/rand"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// host is the host name in peer URLs.
const host = "localhost"

// Member is a local etcd process.
type Member struct {
	// Name, PeerURL and Endpoint are the member name, peer URL and client URL.
	Name, PeerURL, Endpoint string
	// Client uses the same kind of certificate as the API server.
	Client *clientv3.Client
	// PKI is the directory with the certificates, which CA has signed.
	PKI string
	CA  pki.CA
	// Data is the data directory.
	Data string

	t     *testing.T
	ports []string
	stop  func()
}

// New returns a member that is not started. It shares the certificates of peer, or gets new ones if peer is nil.
func New(t *testing.T, name string, peer *Member) *Member {
	t.Helper()
	if testing.Short() {
		t.Skip("requires etcd; run without -short")
	}
	m := &Member{Name: name, t: t, Data: t.TempDir(), ports: FreePorts(t, 4), stop: func() {}}
	m.Endpoint, m.PeerURL = "https://127.0.0.1:"+m.ports[0], "https://"+host+":"+m.ports[1]
	if peer != nil {
		m.PKI, m.CA = peer.PKI, peer.CA
		return m
	}
	m.PKI = t.TempDir()
	m.issue()
	return m
}

// Command returns the command that runs etcd with the given pod flags, adapted to the member's paths and ports.
func (m *Member) Command(podFlags []string, initialCluster string) *exec.Cmd {
	m.t.Helper()
	binary := filepath.Join(os.Getenv("KUBEBUILDER_ASSETS"), "etcd")
	require.FileExists(m.t, binary, "run `make test`, or set KUBEBUILDER_ASSETS to a directory with etcd")
	replace := strings.NewReplacer(
		etcd.DataDir, m.Data, etcd.CertificatesPath, m.PKI, "0.0.0.0", "127.0.0.1",
		strconv.Itoa(etcd.ClientPort), m.ports[0], strconv.Itoa(etcd.PeerPort), m.ports[1],
		strconv.Itoa(etcd.MetricsPort), m.ports[2], strconv.Itoa(etcd.HTTPPort), m.ports[3],
	)
	flags := slices.Clone(podFlags)
	for i := range flags {
		flags[i] = replace.Replace(flags[i])
	}
	state := "existing"
	if initialCluster == "" {
		state, initialCluster = "new", m.Name+"="+m.PeerURL
	}
	process := exec.CommandContext(m.t.Context(), binary, flags...)
	process.Env = append(os.Environ(), etcd.EnvName+"="+m.Name, etcd.EnvPeerURL+"="+m.PeerURL,
		etcd.EnvClientURL+"="+m.Endpoint, etcd.EnvInitialCluster+"="+initialCluster, etcd.EnvInitialClusterState+"="+state)
	return process
}

// Start runs etcd on the member's data directory. initialCluster lists the members to join, or is empty for a new cluster.
// env contains additional environment variables.
func (m *Member) Start(quota int64, initialCluster string, env ...string) {
	m.t.Helper()
	process := m.Command(etcd.WithoutDataCheck(etcd.Config{Token: "test", Quota: quota}.Flags()), initialCluster)
	output := &bytes.Buffer{}
	process.Stdout, process.Stderr = output, output
	process.Env = append(process.Env, env...)
	require.NoError(m.t, process.Start())
	m.stop = sync.OnceFunc(func() {
		_ = process.Process.Kill()
		_ = process.Wait()
		if m.t.Failed() {
			m.t.Log(output.String())
		}
	})
	m.t.Cleanup(m.stop)
	m.connect()
}

// Stop kills the etcd process.
func (m *Member) Stop() { m.stop() }

// StartSingle starts a new single-member cluster and waits until it serves reads.
func StartSingle(t *testing.T, quota int64) *Member {
	t.Helper()
	m := New(t, "m", nil)
	m.StartSingle(quota)
	return m
}

// StartSingle starts m as a single-member cluster with its existing data and waits until it serves reads.
func (m *Member) StartSingle(quota int64) {
	m.t.Helper()
	m.Start(quota, "")
	require.Eventually(m.t, func() bool { _, err := m.Client.Get(m.t.Context(), "a"); return err == nil },
		30*time.Second, 50*time.Millisecond)
}

func (m *Member) connect() {
	m.t.Helper()
	certificates := transport.TLSInfo{
		CertFile: filepath.Join(m.PKI, "client.crt"), KeyFile: filepath.Join(m.PKI, "client.key"),
		TrustedCAFile: filepath.Join(m.PKI, etcd.FileCA),
	}
	tlsConfig, err := certificates.ClientConfig()
	require.NoError(m.t, err)
	m.Client, err = clientv3.New(clientv3.Config{Endpoints: []string{m.Endpoint}, TLS: tlsConfig})
	require.NoError(m.t, err)
	m.t.Cleanup(func() { _ = m.Client.Close() })
	require.Eventually(m.t, func() bool {
		_, err := m.Client.Status(m.t.Context(), m.Endpoint)
		return err == nil
	}, 30*time.Second, 50*time.Millisecond)
}

// issue generates the CA and the server, peer and client certificates.
func (m *Member) issue() {
	m.t.Helper()
	issuer := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}
	pair, err := issuer.Pair(pki.EtcdCA)
	require.NoError(m.t, err)
	m.CA, err = pki.ParseCA(pair)
	require.NoError(m.t, err)
	files := map[string][]byte{etcd.FileCA: pair.Cert}
	for name, leaf := range map[string]pki.Leaf{
		"server": pki.EtcdServer(host, "127.0.0.1", "etcd.example.org"), "peer": pki.EtcdPeer("m", host), "client": pki.EtcdClient(),
	} {
		issued, err := issuer.Issue(m.CA, leaf)
		require.NoError(m.t, err)
		files[name+".crt"], files[name+".key"] = issued.Cert, issued.Key
	}
	for name, content := range files {
		require.NoError(m.t, os.WriteFile(filepath.Join(m.PKI, name), content, 0o600))
	}
}

// FreePorts returns unused local TCP ports.
func FreePorts(t *testing.T, count int) []string {
	t.Helper()
	ports := make([]string, 0, count)
	for range count {
		listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer func() { _ = listener.Close() }()
		_, port, err := net.SplitHostPort(listener.Addr().String())
		require.NoError(t, err)
		ports = append(ports, port)
	}
	return ports
}
