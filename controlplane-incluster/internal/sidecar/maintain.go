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
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/pflag"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"k8s.io/klog/v2"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
)

const (
	// lookPeriod is the pause between two looks at the database.
	lookPeriod = 10 * time.Second
	// listTime bounds the question who the members are: without a quorum there is no answer.
	listTime = time.Second
	// looksPerTidying makes an hour between two defragmentations.
	looksPerTidying = 360
	// workTime bounds what is done after a look. The largest database is defragmented in less.
	workTime = 10 * time.Minute
)

func maintainCommand(flags *pflag.FlagSet) func(context.Context) error {
	endpoint := flags.String("endpoint", "", "URL of the member of etcd in this pod.")
	pkiDir := flags.String("pki", "", "Folder with its certificates.")
	listen := flags.String("listen", "", "Address on which the manager asks how the database is.")
	return func(ctx context.Context) error {
		maintainer, err := NewMaintainer(*endpoint, *pkiDir)
		if err != nil {
			return err
		}
		defer maintainer.close()
		go maintainer.work(ctx)
		return together(nil, func() error { return listenAndServe(ctx, *listen, maintainer) }, func() error {
			<-ctx.Done()
			if err := maintainer.TransferLeadership(context.WithoutCancel(ctx)); err != nil {
				klog.FromContext(ctx).Info("The other members will elect a leader", "problem", err.Error())
			}
			return nil
		})
	}
}

// Maintainer looks after the database of one member of etcd: it is defragmented when that pays, and once a full one has room
// again, it takes writes again.
type Maintainer struct {
	client   *clientv3.Client
	member   clientv3.Maintenance
	tls      *tls.Config
	report   atomic.Pointer[etcd.Report]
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
	// Its own client would make a new connection for each question.
	remote := etcdserverpb.NewMaintenanceClient(client.ActiveConnection())
	maintainer := &Maintainer{
		client: client, member: clientv3.NewMaintenanceFromMaintenanceClient(remote, client), tls: config.TLS,
	}
	maintainer.report.Store(&etcd.Report{})
	return maintainer, nil
}

// ConnectToEtcd shows the certificate of a member, which is made for that, too, and reads it again for each connection.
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

// EtcdConfig is what ConnectToEtcd connects with.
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

// Report is what the last look has found.
func (m *Maintainer) Report() etcd.Report { return *m.report.Load() }

func (m *Maintainer) close() { _ = m.client.Close() }

// work begins at a random moment of the hour, so that members that were started together are not defragmented together.
func (m *Maintainer) work(ctx context.Context) {
	ticker := time.NewTicker(lookPeriod)
	defer ticker.Stop()
	for look := rand.N(looksPerTidying); ctx.Err() == nil; look++ { //nolint:gosec // It is no secret.
		err := m.Check(ctx)
		if err == nil && look%looksPerTidying == 0 {
			err = m.Defragment(ctx)
		}
		if err != nil {
			klog.FromContext(ctx).Info("Maintaining etcd", "problem", err.Error())
		}
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}
}

// Resign lets another member lead, if this one does, so that nobody waits for an election when its pod ends. etcd itself gets to
// that only after the last watch of an API server has ended. A member that is down would hold up all writes for as long as an
// election takes, so only one is asked that answers a handshake: one that is starting takes connections, too.
func (m *Maintainer) TransferLeadership(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, listTime)
	defer cancel()
	status, err := m.status(ctx)
	if err != nil || status.Leader != status.Header.MemberId {
		return err
	}
	list, err := m.client.MemberList(ctx, clientv3.WithSerializable())
	if err != nil {
		return err
	}
	for _, other := range etcd.MembersOf(list.Members, status.Leader) {
		if other.Leader || other.Learner {
			continue
		}
		dialer := &tls.Dialer{NetDialer: &net.Dialer{Timeout: listTime / 3}, Config: m.tls}
		if conn, err := dialer.DialContext(ctx, "tcp", strings.TrimPrefix(other.PeerURL, "https://")); err == nil {
			_, err = m.member.MoveLeader(ctx, other.ID)
			return errors.Join(err, conn.Close())
		}
	}
	return nil
}

// Tidy defragments the database if that pays.
func (m *Maintainer) Defragment(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, workTime)
	defer cancel()
	status, err := m.status(ctx)
	if err != nil || !usageOf(status).Fragmented() {
		return err
	}
	_, err = m.member.Defragment(ctx, "")
	return err
}

// Look learns how the database is, and makes room in a full one.
func (m *Maintainer) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, workTime)
	defer cancel()
	status, err := m.status(ctx)
	if err == nil && alarmOf(status) == etcd.AlarmNoSpace {
		status, err = m.makeRoom(ctx, status.Header)
	}
	if err != nil {
		return err
	}
	m.report.Store(&etcd.Report{Alarm: alarmOf(status), FullPercent: usageOf(status).FullPercent(m.Report().FullPercent)})
	return nil
}

// makeRoom does what a person would do who has deleted something from a full database. Its history is dropped, too: the API
// server, which does that at other times, cannot, because it would have to write.
func (m *Maintainer) makeRoom(
	ctx context.Context, at *etcdserverpb.ResponseHeader,
) (*clientv3.StatusResponse, error) {
	_, err := m.client.Compact(ctx, at.Revision, clientv3.WithCompactPhysical())
	if err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
		return nil, fmt.Errorf("compacting: %w", err)
	}
	if err := m.Defragment(ctx); err != nil {
		return nil, fmt.Errorf("defragmenting: %w", err)
	}
	status, err := m.status(ctx)
	if err != nil || !usageOf(status).HasFreeSpace() {
		return status, err
	}
	if err := m.disarm(ctx, at.MemberId); err != nil {
		return nil, fmt.Errorf("disarming the alarm: %w", err)
	}
	return m.status(ctx)
}

// disarm takes the alarm of this member back, and those of members that are gone, as after a restore: nobody else would.
func (m *Maintainer) disarm(ctx context.Context, own uint64) error {
	alarms, err := m.member.AlarmList(ctx)
	if err != nil {
		return err
	}
	list, err := m.client.MemberList(ctx)
	if err != nil {
		return err
	}
	for _, alarm := range alarms.Alarms {
		others := alarm.MemberID != own && slices.ContainsFunc(list.Members, func(member *etcdserverpb.Member) bool {
			return member.ID == alarm.MemberID
		})
		if others || alarm.Alarm != etcdserverpb.AlarmType_NOSPACE {
			continue
		}
		if _, err := m.member.AlarmDisarm(ctx, (*clientv3.AlarmMember)(alarm)); err != nil {
			return err
		}
	}
	return nil
}

func (m *Maintainer) status(ctx context.Context) (*clientv3.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, questionTime)
	defer cancel()
	return m.member.Status(ctx, "")
}

func usageOf(status *clientv3.StatusResponse) etcd.Usage {
	return etcd.Usage{File: status.DbSize, InUse: status.DbSizeInUse, Quota: status.DbSizeQuota}
}

// alarmOf reads the alarms out of the status: a question for them alone would be a write in etcd.
func alarmOf(status *clientv3.StatusResponse) string {
	problems := strings.Join(status.Errors, " ")
	for _, alarm := range []string{etcd.AlarmCorrupt, etcd.AlarmNoSpace} {
		if strings.Contains(problems, alarm) {
			return alarm
		}
	}
	return ""
}

// ServeHTTP tells the manager how the database is, and who the members are, if a quorum of them works.
func (m *Maintainer) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	report, err := m.requests.do(request.Context(), func(ctx context.Context) (etcd.Report, error) {
		current := m.Report()
		current.Members, current.Index = m.members(ctx)
		return current, nil
	})
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(w).Encode(report); err != nil {
		klog.Background().V(4).Info("Telling how the database is", "problem", err.Error())
	}
}

func (m *Maintainer) members(ctx context.Context) ([]etcd.Member, uint64) {
	list, cancel := context.WithTimeout(ctx, listTime)
	defer cancel()
	listed, err := m.client.MemberList(list)
	status, silent := m.status(ctx)
	switch {
	case silent != nil:
		return nil, 0
	case err == nil:
		return etcd.MembersOf(listed.Members, status.Leader), 0
	default:
		return nil, status.RaftIndex
	}
}
