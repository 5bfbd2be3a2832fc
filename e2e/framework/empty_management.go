// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/machine"
	"github.com/k0smotron/k0smotron/e2e/lab/machines"
)

// CreateEmptyManagement creates a cluster with one node, for scenarios that replace CRDs. After
// [SecondaryLab.InstallClusterAPI], it can create lab machines until the test ends.
func (l *Lab) CreateEmptyManagement(t *testing.T, name string) SecondaryLab {
	t.Helper()
	cluster := l.Create(t, name, withEphemeralStorage())
	cluster.WaitForAvailable(t, 10*time.Minute)
	s := l.attachToNode(t, name, cluster.Machine(t))
	s.ManagerNode = s.Nodes[0]
	s.forwardAgent(t)
	return s
}

// forwardAgent serves the machine agent's socket on the node, through the directory that the node shares with the host.
func (s SecondaryLab) forwardAgent(t *testing.T) {
	t.Helper()
	socket := machines.Socket(s.Paths)
	_, err := s.Exec(t, s.ManagerNode, "sh", "-ec",
		`mkdir -p /var/lib/k0s/agent "$0"; mountpoint -q "$0" || mount --bind /var/lib/k0s/agent "$0"`, filepath.Dir(socket))
	require.NoError(t, err)
	shared := filepath.Join(machine.DefaultConfig(s.Paths).State, s.ManagerNode, "k0s", "agent", filepath.Base(socket))
	require.NoError(t, os.RemoveAll(shared))
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "unix", shared)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "agent"})
	proxy.Transport = &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", socket)
	}}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: proxy, ReadHeaderTimeout: time.Minute}}
	server.Start()
	t.Cleanup(server.Close)
}

// InstallClusterAPI imports the lab's images. It installs the add-ons, Cluster API and the lab's
// infrastructure provider, but no k0smotron provider.
func (s SecondaryLab) InstallClusterAPI(t *testing.T) {
	t.Helper()
	s.importImages(t, s.Nodes)
	_, err := s.SetUpSecondCluster(t.Context(), s.Paths.SecondKubeconfig, "k0smotron", "k0smotron-machines")
	require.NoError(t, err)
	s.Kubectl(t, "delete", "storageclasses", "--field-selector=metadata.name!=disks")
}

// ImportImages imports the image archives in a directory.
func (s SecondaryLab) ImportImages(t *testing.T, dir string) {
	t.Helper()
	archives, err := filepath.Glob(filepath.Join(dir, "*.tar"))
	require.NoError(t, err)
	s.importArchives(t, s.ManagerNode, archives)
}
