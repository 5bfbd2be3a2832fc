// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"k8s.io/klog/v2"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/etcddb/maintenance"
)

const (
	// statusInterval is the interval between database status checks.
	statusInterval = 10 * time.Second
	// listTimeout limits a member list request, which blocks without quorum.
	listTimeout = time.Second
	// checksPerDefrag limits routine defragmentation to once per hour.
	checksPerDefrag = 360
)

func maintainCommand(flags *pflag.FlagSet) func(context.Context) error {
	endpoint := flags.String("endpoint", "", "Client URL of the etcd member in this pod.")
	pkiDir := flags.String("pki", "", "Directory with the etcd certificates.")
	listen := flags.String("listen", "", "Listen address for status requests from the manager.")
	return func(ctx context.Context) error {
		maintainer, err := NewMaintainer(*endpoint, *pkiDir)
		if err != nil {
			return err
		}
		defer maintainer.close()
		go maintainer.run(ctx)
		return runAll(nil, func() error { return listenAndServe(ctx, *listen, maintainer) }, func() error {
			<-ctx.Done()
			if err := maintainer.TransferLeadership(context.WithoutCancel(ctx)); err != nil {
				klog.FromContext(ctx).Info("Failed to transfer etcd leadership before shutdown", "err", err.Error())
			}
			return nil
		})
	}
}

// Maintainer defragments the database of one etcd member when needed, clears the NOSPACE alarm once space is available,
// and reports the member's status over HTTP.
type Maintainer struct {
	maintenance.Member

	tls      *tls.Config
	report   atomic.Pointer[etcd.Report]
	usage    atomic.Value // etcd.Usage
	requests coalescer[etcd.Report]
}

// NewMaintainer returns the Maintainer of a member.
func NewMaintainer(endpoint, pkiDir string) (*Maintainer, error) {
	config, err := EtcdConfig(endpoint, pkiDir)
	if err != nil {
		return nil, err
	}
	client, err := clientv3.New(config)
	if err != nil {
		return nil, fmt.Errorf("connecting to etcd: %w", err)
	}
	maintainer := &Maintainer{Member: maintenance.For(client), tls: config.TLS}
	maintainer.report.Store(&etcd.Report{})
	return maintainer, nil
}

// ConnectToEtcd returns an etcd client that authenticates with the member's server certificate. The certificate is reloaded
// for each connection.
func ConnectToEtcd(endpoint, pkiDir string) (*clientv3.Client, error) {
	config, err := EtcdConfig(endpoint, pkiDir)
	if err != nil {
		return nil, err
	}
	client, err := clientv3.New(config)
	if err != nil {
		return nil, fmt.Errorf("connecting to etcd: %w", err)
	}
	return client, nil
}

// EtcdConfig returns the client configuration that ConnectToEtcd uses.
func EtcdConfig(endpoint, pkiDir string) (clientv3.Config, error) {
	certificates := transport.TLSInfo{
		CertFile:      filepath.Join(pkiDir, etcd.FileServerCert),
		KeyFile:       filepath.Join(pkiDir, etcd.FileServerKey),
		TrustedCAFile: filepath.Join(pkiDir, etcd.FileCA),
	}
	tlsConfig, err := certificates.ClientConfig()
	if err != nil {
		return clientv3.Config{}, fmt.Errorf("reading the certificates of etcd: %w", err)
	}
	return clientv3.Config{Endpoints: []string{endpoint}, TLS: tlsConfig, Logger: zap.NewNop()}, nil
}

// Report returns the result of the last successful Check.
func (m *Maintainer) Report() etcd.Report { return *m.report.Load() }

func (m *Maintainer) close() { _ = m.Client.Close() }

// run starts at a random offset in the hourly cycle, so that members started together do not defragment at the same time.
func (m *Maintainer) run(ctx context.Context) {
	ticker := time.NewTicker(statusInterval)
	defer ticker.Stop()
	for check := rand.N(checksPerDefrag); ctx.Err() == nil; check++ { //nolint:gosec // Jitter needs no secure source.
		err := m.Check(ctx)
		if err == nil && check%checksPerDefrag == 0 {
			err = m.Defragment(ctx)
		}
		if err != nil {
			klog.FromContext(ctx).Info("Failed to maintain etcd", "err", err.Error())
		}
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}
}

// TransferLeadership hands over the leadership if this member has it, which avoids an election when the pod terminates.
// etcd does this itself only after the last API server watch has closed. A transfer to a member that is down would block
// writes, so the target must complete a TLS handshake first; a member that is still starting also accepts TCP connections.
func (m *Maintainer) TransferLeadership(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	status, err := m.Status(ctx)
	if err != nil || status.Leader != status.Header.MemberId {
		return err
	}
	list, err := m.Client.MemberList(ctx, clientv3.WithSerializable())
	if err != nil {
		return err
	}
	for _, other := range etcd.MembersOf(list.Members, status.Leader) {
		if other.Leader || other.Learner {
			continue
		}
		dialer := &tls.Dialer{NetDialer: &net.Dialer{Timeout: listTimeout / 3}, Config: m.tls}
		if conn, err := dialer.DialContext(ctx, "tcp", strings.TrimPrefix(other.PeerURL, "https://")); err == nil {
			_, err = m.API.MoveLeader(ctx, other.ID)
			return errors.Join(err, conn.Close())
		}
	}
	return nil
}

// Check updates the report. If the NOSPACE alarm is active, it first tries to reclaim space.
func (m *Maintainer) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, maintenance.Timeout)
	defer cancel()
	status, err := m.Status(ctx)
	if err == nil && maintenance.AlarmOf(status) == etcddb.AlarmNoSpace {
		status, err = m.ReclaimSpace(ctx, status.Header)
	}
	if err != nil {
		return err
	}
	m.usage.Store(maintenance.UsageOf(status))
	m.report.Store(
		&etcd.Report{
			Alarm:       maintenance.AlarmOf(status),
			FullPercent: maintenance.UsageOf(status).FullPercent(m.Report().FullPercent),
		},
	)
	return nil
}

// ServeHTTP serves the current [etcd.Report] as JSON.
func (m *Maintainer) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	report, err := m.requests.do(request.Context(), func(ctx context.Context) (etcd.Report, error) {
		current := m.Report()
		current.Usage, _ = m.usage.Load().(etcd.Usage)
		current.Members, current.Index = m.members(ctx)
		return current, nil
	})
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(w).Encode(report); err != nil {
		klog.Background().V(4).Info("Failed to write etcd report", "err", err.Error())
	}
}

func (m *Maintainer) members(ctx context.Context) ([]etcd.Member, uint64) {
	list, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	listed, err := m.Client.MemberList(list)
	status, statusErr := m.Status(ctx)
	switch {
	case statusErr != nil:
		return nil, 0
	case err == nil:
		return etcd.MembersOf(listed.Members, status.Leader), 0
	default:
		return nil, status.RaftIndex
	}
}
