// SPDX-License-Identifier: Apache-2.0

// Package etcds runs real members of etcd on this machine for tests, started with the flags of their pods.
package etcds

import (
	"bytes"
	"crypto/rand"
	"net"
	"os"
	"os/exec"
	"path/filepath"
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

// host is where the members reach each other.
const host = "localhost"

// Member is one member of an etcd.
type Member struct {
	// Name is its name, PeerURL where the others reach it, Endpoint where clients do.
	Name, PeerURL, Endpoint string
	// Client reaches it as the API server does.
	Client *clientv3.Client
	// PKI is the folder with the certificates of all members, CA what has signed them.
	PKI string
	CA  pki.CA
	// Data is its data directory.
	Data string

	t     *testing.T
	ports []string
	stop  func()
}

// New is a member that has not started yet. It has the certificates of another one, or new ones.
func New(t *testing.T, name string, like *Member) *Member {
	t.Helper()
	m := &Member{Name: name, t: t, Data: t.TempDir(), ports: FreePorts(t, 4), stop: func() {}}
	m.Endpoint, m.PeerURL = "https://127.0.0.1:"+m.ports[0], "https://"+host+":"+m.ports[1]
	if like != nil {
		m.PKI, m.CA = like.PKI, like.CA
		return m
	}
	m.PKI = t.TempDir()
	m.issue()
	return m
}

// Start runs etcd on the data that there are. joins lists the members that it joins; empty for one that starts a cluster.
// more are variables for etcd.
func (m *Member) Start(quota int64, joins string, more ...string) {
	m.t.Helper()
	binary := filepath.Join(os.Getenv("KUBEBUILDER_ASSETS"), "etcd")
	require.FileExists(m.t, binary, "run `make test`, or set KUBEBUILDER_ASSETS to a folder with etcd")
	replace := strings.NewReplacer(
		etcd.DataDir, m.Data, etcd.CertificatesPath, m.PKI, "0.0.0.0", "127.0.0.1",
		strconv.Itoa(etcd.ClientPort), m.ports[0], strconv.Itoa(etcd.PeerPort), m.ports[1],
		strconv.Itoa(etcd.MetricsPort), m.ports[2], strconv.Itoa(etcd.HTTPPort), m.ports[3],
	)
	flags := etcd.Config{Token: "test", Quota: quota}.Flags()
	for i := range flags {
		flags[i] = replace.Replace(flags[i])
	}
	state := "existing"
	if joins == "" {
		state, joins = "new", m.Name+"="+m.PeerURL
	}
	output := &bytes.Buffer{}
	process := exec.CommandContext(m.t.Context(), binary, flags...)
	process.Stdout, process.Stderr = output, output
	process.Env = append(os.Environ(), etcd.EnvName+"="+m.Name, etcd.EnvPeerURL+"="+m.PeerURL,
		etcd.EnvClientURL+"="+m.Endpoint, etcd.EnvInitialCluster+"="+joins, etcd.EnvInitialClusterState+"="+state)
	process.Env = append(process.Env, more...)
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

// Stop kills it.
func (m *Member) Stop() { m.stop() }

// Alone is a new etcd of one member, which answers.
func StartSingle(t *testing.T, quota int64) *Member {
	t.Helper()
	m := New(t, "m", nil)
	m.StartSingle(quota)
	return m
}

// StartAlone runs the only member on the data that there are, and waits until it answers.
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

// issue makes the certificates of the members, and one of the API server.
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

// FreePorts are ports of this machine that nobody listens at.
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
