// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/process"
)

const (
	// etcdProgram names the process, its log file and its data directory.
	etcdProgram = "external-etcd"
	// etcdURL is the client URL. It is reachable only from the lab network.
	etcdURL = "http://" + layout.HostIP + ":8482"
	// etcdPeerURL is required by etcd, although this member has no peers.
	etcdPeerURL = "http://127.0.0.1:8483"
)

// Etcd is an external etcd server, which k0s does not manage.
type Etcd struct {
	client http.Client
	// Endpoint is the client URL. It does not use TLS.
	Endpoint string
}

// StartEtcd starts an empty etcd on the host and stops it when the test ends. Call it before creating the cluster, so that
// the cluster is cleaned up first. If KEEP is set, etcd keeps running and the next run reuses it.
func (l *Lab) StartEtcd(t *testing.T) *Etcd {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	if !KeepClusters() {
		require.NoError(t, l.removeProgram(ctx, etcdProgram))
		t.Cleanup(func() { require.NoError(t, l.removeProgram(ctx, etcdProgram)) })
	}
	require.NoError(t, mgmt.Start(ctx, l.Paths, externalEtcd(l.Paths)))
	etcd := &Etcd{client: http.Client{Timeout: requestTimeout}, Endpoint: etcdURL}
	Eventually(t, time.Minute, func() error {
		_, err := etcd.CountKeys(ctx, "/")
		return err
	})
	return etcd
}

// externalEtcd disables fsync because no scenario needs the data to survive a host crash.
func externalEtcd(p layout.Paths) process.Spec {
	return process.Spec{Name: etcdProgram, Args: []string{
		p.Bin("etcd", layout.EtcdVersion, "etcd"),
		"--name=external",
		"--data-dir=" + filepath.Join(p.State, etcdProgram),
		"--unsafe-no-fsync",
		"--listen-client-urls=" + etcdURL,
		"--advertise-client-urls=" + etcdURL,
		"--listen-peer-urls=" + etcdPeerURL,
		"--initial-advertise-peer-urls=" + etcdPeerURL,
		"--initial-cluster=external=" + etcdPeerURL,
		"--log-level=warn",
	}}
}

// removeProgram stops a process started by a test, if it is running, and deletes its data.
func (l *Lab) removeProgram(ctx context.Context, name string) error {
	programs := process.Set{PIDs: l.Paths.Run, Logs: l.Paths.Logs()}
	if err := programs.Stop(ctx, name, 5*time.Second); err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(l.Paths.State, name)); err != nil {
		return fmt.Errorf("removing the data of %s: %w", name, err)
	}
	return nil
}

// CountKeys returns the number of keys with the given prefix, which must not be empty.
func (e *Etcd) CountKeys(ctx context.Context, prefix string) (int64, error) {
	var result struct {
		Count int64 `json:"count,string"`
	}
	if err := e.post(ctx, "/v3/kv/range", countKeys(prefix), &result); err != nil {
		return 0, fmt.Errorf("counting keys of %s: %w", e.Endpoint, err)
	}
	return result.Count, nil
}

// rangeRequest is the JSON form of etcd's RangeRequest.
type rangeRequest struct {
	Key       []byte `json:"key"`
	RangeEnd  []byte `json:"range_end"`
	CountOnly bool   `json:"count_only"`
}

// countKeys returns a request that counts all keys with the given prefix.
func countKeys(prefix string) rangeRequest {
	end := []byte(prefix)
	end[len(end)-1]++
	return rangeRequest{Key: []byte(prefix), RangeEnd: end, CountOnly: true}
}

func (e *Etcd) post(ctx context.Context, path string, payload, result any) error {
	body, err := json.Marshal(payload)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, e.Endpoint+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := e.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("unexpected HTTP status %s", response.Status)
	}
	return json.NewDecoder(response.Body).Decode(result)
}
