// SPDX-License-Identifier: Apache-2.0

// Package etcdclient connects the manager to a managed etcd, to change its members and to read the cluster record.
package etcdclient

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// forwardedTimeout replaces requestTimeout on a remote host, where each connection takes about six round trips.
const forwardedTimeout = 15 * time.Second

// requestTimeout limits each call of a [Client].
const requestTimeout = 3 * time.Second

// Dialer connects to the IP address and port of a pod.
type Dialer func(ctx context.Context, network, address string) (net.Conn, error)

// MaxResponse limits responses from etcd pods, whose images the user controls, in bytes.
const MaxResponse = 64 << 10

// PollInterval applies while etcd has a learner or its record cannot be read.
const PollInterval = 2 * time.Second

// Access describes how to connect to an etcd.
type Access struct {
	// Addresses maps the host:port in each member's certificate to the pod's IP address and port.
	Addresses map[string]string
	CA        pki.CA
	// Dial is nil if the pods are directly reachable.
	Dial Dialer
}

// ErrNotReady means that a request should be retried, for example because a learner has not caught up.
var ErrNotReady = errors.New("etcd is not ready for this request")

// ErrUnconfirmed means that a membership change was sent and may have taken effect, for example after a timeout.
var ErrUnconfirmed = errors.New("etcd did not confirm the membership change")

// Client issues a new client certificate for each call.
type Client struct {
	Issuer pki.Issuer
}

// Change performs one membership change. It returns [ErrNotReady] if etcd's member list differs from members.
func (c Client) Change(
	ctx context.Context,
	access Access,
	members []etcd.Member,
	step plan.MemberChange,
) error {
	ctx, cancel := context.WithTimeout(ctx, access.timeout())
	defer cancel()
	if step.Kind == etcd.TransferLeadership {
		access = access.only(step.PeerURL) // Only the leader accepts this request.
	}
	connection, err := c.connect(access)
	if err != nil {
		return err
	}
	defer func() { _ = connection.Close() }()
	list, err := connection.MemberList(ctx)
	if err != nil {
		return fmt.Errorf("listing etcd members: %w", err)
	}
	current := etcd.MembersOf(list.Members, 0)
	if !etcd.SameMembers(current, members) {
		return ErrNotReady
	}
	switch step.Kind {
	case etcd.Add:
		_, err = connection.MemberAddAsLearner(ctx, []string{step.PeerURL})
	case etcd.Promote:
		_, err = connection.MemberPromote(ctx, step.ID)
	case etcd.Remove:
		_, err = connection.MemberRemove(ctx, step.ID)
	case etcd.TransferLeadership:
		_, err = connection.MoveLeader(ctx, step.Successor)
	default:
		return fmt.Errorf("unsupported etcd membership change %s", step.Kind)
	}
	for _, retryable := range []error{
		rpctypes.ErrMemberLearnerNotReady, rpctypes.ErrUnhealthy, rpctypes.ErrMemberNotEnoughStarted,
		rpctypes.ErrTooManyLearners, rpctypes.ErrNotLeader,
	} {
		if err != nil && errors.Is(rpctypes.Error(err), retryable) {
			return ErrNotReady
		}
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnconfirmed, err)
	}
	return nil
}

// Record reads the cluster identity that a backup stored in etcd. Without one, it only detects the key prefix.
func (c Client) Record(ctx context.Context, access Access) (*snapshots.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, access.timeout())
	defer cancel()
	connection, err := c.connect(access)
	if err != nil {
		return nil, err
	}
	defer func() { _ = connection.Close() }()
	stored, err := connection.Get(ctx, snapshots.RecordKey)
	if err != nil {
		return nil, fmt.Errorf("reading the cluster record from etcd: %w", err)
	}
	record := &snapshots.Record{}
	for _, kv := range stored.Kvs {
		if *record, err = snapshots.RecordFormat().Decode(string(kv.Value)); err != nil {
			return nil, fmt.Errorf("reading the cluster record from etcd: %w", err)
		}
	}
	record.Keys = nil // Only sealed keys are known to come from a backup.
	if record.Prefix != "" {
		return record, nil
	}
	// A snapshot from another tool has no record. All of its keys start with the same /<prefix>/.
	first, err := connection.Get(ctx, "/", clientv3.WithPrefix(), clientv3.WithLimit(1), clientv3.WithKeysOnly())
	if err != nil {
		return nil, fmt.Errorf("detecting the key prefix in etcd: %w", err)
	}
	for _, kv := range first.Kvs {
		prefix, _, _ := strings.Cut(strings.TrimPrefix(string(kv.Key), "/"), "/")
		record.Prefix = "/" + prefix
	}
	return record, nil
}

// Purge runs [rewrite.Purge] with a connection to each member.
func (c Client) Purge(ctx context.Context, access Access) error {
	var members []*clientv3.Client
	defer func() {
		for _, member := range members {
			_ = member.Close()
		}
	}()
	for host, address := range access.Addresses {
		member, err := c.connect(Access{Addresses: map[string]string{host: address}, CA: access.CA, Dial: access.Dial})
		if err != nil {
			return err
		}
		members = append(members, member)
	}
	return rewrite.Purge(ctx, members)
}

func (c Client) connect(access Access) (*clientv3.Client, error) {
	if len(access.Addresses) == 0 {
		return nil, ErrNotReady
	}
	endpoints := make([]string, 0, len(access.Addresses))
	for _, host := range slices.Sorted(maps.Keys(access.Addresses)) {
		endpoints = append(endpoints, "https://"+host)
	}
	if access.Dial == nil {
		access.Dial = (&net.Dialer{}).DialContext
	}
	// Dial the pod's IP address, because DNS records for a new pod appear with a delay.
	dial := grpc.WithContextDialer(func(ctx context.Context, host string) (net.Conn, error) {
		return access.Dial(ctx, "tcp", access.Addresses[host])
	})
	pair, err := c.Issuer.Issue(access.CA, pki.EtcdClient())
	if err != nil {
		return nil, err
	}
	certificate, err := tls.X509KeyPair(pair.Cert, pair.Key)
	if err != nil {
		return nil, fmt.Errorf("parsing the etcd client certificate: %w", err)
	}
	authorities := x509.NewCertPool()
	authorities.AddCert(access.CA.Certificate)
	connection, err := clientv3.New(clientv3.Config{
		Endpoints: endpoints, Logger: zap.NewNop(),
		DialOptions:        []grpc.DialOption{dial, grpc.WithMaxHeaderListSize(MaxResponse)},
		MaxCallSendMsgSize: MaxResponse, MaxCallRecvMsgSize: MaxResponse,
		TLS: &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{certificate}, RootCAs: authorities},
	})
	if err != nil {
		return nil, fmt.Errorf("connecting to etcd: %w", err)
	}
	return connection, nil
}

func (a Access) timeout() time.Duration {
	if a.Dial != nil {
		return forwardedTimeout
	}
	return requestTimeout
}

// only restricts the access to the member with a peer URL.
func (a Access) only(peerURL string) Access {
	a.Addresses = maps.Clone(a.Addresses)
	maps.DeleteFunc(a.Addresses, func(address, _ string) bool {
		host, _, _ := net.SplitHostPort(address)
		return etcd.URL(host, etcd.PeerPort) != peerURL
	})
	return a
}
