// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// membersPause is the pause before a step about members is tried again that etcd has put off.
const membersPause = 2 * time.Second

// EtcdMembers changes who the members of an etcd are.
type EtcdMembers interface {
	// Change takes a step. Members are those that it was decided on: when etcd lists others, nothing is changed.
	Change(ctx context.Context, access EtcdAccess, members []etcd.Member, step MemberStep) error
	// Record reads what an etcd keeps besides the data of its cluster; it is empty when nobody has put it there.
	Record(ctx context.Context, access EtcdAccess) (*snapshots.Record, error)
}

// EtcdAccess leads to an etcd.
type EtcdAccess struct {
	// Addresses are where members answer, by the host and port that their certificates are for.
	Addresses map[string]string
	// CA is the one of that etcd.
	CA pki.CA
}

// MemberStep is one change: a member is added at a peer URL, or something is done to the one with an ID.
type MemberStep struct {
	Kind    etcd.Kind
	PeerURL string
	ID      uint64
}

// changeMembers takes the step that the plan has for the members of etcd. What is decided about a member that leaves is recorded
// first.
func (r *Reconciler) changeMembers(ctx context.Context, s *state, p *plan) {
	const part = controlplanev1.EtcdClusterHealthyCondition
	if p.members.Kind == "" || p.failed[part] != nil {
		return
	}
	if err := r.changeMember(ctx, s, p); err != nil {
		p.failed[part] = err
	}
}

func (r *Reconciler) changeMember(ctx context.Context, s *state, p *plan) error {
	names := s.names()
	step := MemberStep{Kind: p.members.Kind}
	one := s.seat(names.EtcdStatefulSet(p.members.Ordinal))
	if member := s.member(one); member != nil {
		step.ID = member.ID
	}
	switch p.members.Kind {
	case etcd.Add:
		step.PeerURL = etcd.URL(names.EtcdMemberHost(names.EtcdMember(p.members.Ordinal)), etcd.PeerPort)
	case etcd.Remove:
		if one.set != nil {
			if err := r.Applier.Annotate(ctx, one.set, contract.LeavingAnnotation, "true"); err != nil {
				return err
			}
		}
	case etcd.Promote, etcd.TransferLeadership:
	case etcd.CancelRemoval:
		return r.Applier.RemoveAnnotation(ctx, one.set, contract.LeavingAnnotation)
	case etcd.DeleteResources:
		return r.clearSeat(ctx, one)
	case etcd.Stop:
		return r.startAs(ctx, one, contract.EtcdStopped)
	case etcd.ForceNewCluster:
		return r.startAs(ctx, one, contract.EtcdForceNewCluster)
	case etcd.StartNormally:
		p.again = membersPause // The pod is still the old one.
		return r.settleMember(ctx, s, one)
	default:
		return nil
	}
	p.again = membersPause
	ca, _ := pki.ParseCA(p.pairs[pki.EtcdCA]) // decideEtcd has read it.
	err := r.Members.Change(ctx, s.etcdAccess(ca), s.answer.Etcd.Members, step)
	r.Hosted.Ask(client.ObjectKeyFromObject(s.controlPlane))
	if err != nil && !errors.Is(err, errNotYet) { // What runs goes on: it is told, and tried again.
		p.members.Message += "; " + conditions.Stable(err.Error())
	}
	return nil
}

// settleMember starts a member as usual again. Those that etcd has gone on without must never start beside it.
func (r *Reconciler) settleMember(ctx context.Context, s *state, one *seat) error {
	for _, other := range s.seats {
		if len(s.answer.Etcd.Members) > 0 && other.isHeld() && s.member(other) == nil {
			if err := r.startAs(ctx, other, contract.EtcdAbandoned); err != nil {
				return err
			}
		}
	}
	if err := r.startAs(ctx, one, ""); err != nil {
		return err
	}
	// Last: an only member is not looked at again without it.
	return r.Applier.RemoveAnnotation(ctx, s.controlPlane, contract.RecoverFromAnnotation)
}

// startAs records how a member starts from now on; empty: as usual. The volume of one that was given up outlives its StatefulSet,
// and must not start another one.
func (r *Reconciler) startAs(ctx context.Context, one *seat, how string) error {
	record := func(object client.Object) error {
		if how == "" {
			return r.Applier.RemoveAnnotation(ctx, object, contract.EtcdStartAnnotation)
		}
		return r.Applier.Annotate(ctx, object, contract.EtcdStartAnnotation, how)
	}
	if one.claim != nil {
		if err := record(one.claim); err != nil {
			return err
		}
	}
	if one.set == nil {
		return nil
	}
	return record(one.set)
}

// clearSeat deletes what is left of a member.
func (r *Reconciler) clearSeat(ctx context.Context, one *seat) error {
	if one.claim != nil {
		if err := r.Applier.RemoveFinalizer(ctx, one.claim, contract.DataFinalizer); err != nil {
			return err
		}
		if err := r.Applier.Delete(ctx, one.claim); err != nil {
			return err
		}
	}
	return r.Applier.Delete(ctx, one.set)
}

func (s *state) etcdAccess(ca pki.CA) EtcdAccess {
	access := EtcdAccess{Addresses: map[string]string{}, CA: ca}
	port := strconv.Itoa(etcd.ClientPort)
	for i := range s.etcdPods {
		if pod := &s.etcdPods[i]; podReady(pod) {
			access.Addresses[net.JoinHostPort(s.names().EtcdMemberHost(pod.Name), port)] = net.JoinHostPort(
				pod.Status.PodIP,
				port,
			)
		}
	}
	return access
}

// errNotYet tells that etcd has put a step off: a learner has not caught up, or a member has just come back.
var errNotYet = errors.New("etcd puts it off")

// EtcdClient reaches etcd with a certificate that it issues for each change.
type EtcdClient struct {
	// Issuer issues it.
	Issuer pki.Issuer
}

// Change implements EtcdMembers.
func (c EtcdClient) Change(ctx context.Context, access EtcdAccess, members []etcd.Member, step MemberStep) error {
	ctx, cancel := context.WithTimeout(ctx, questionTime)
	defer cancel()
	connection, err := c.connect(access)
	if err != nil {
		return err
	}
	defer func() { _ = connection.Close() }()
	list, err := connection.MemberList(ctx)
	if err != nil {
		return fmt.Errorf("listing the members of etcd: %w", err)
	}
	now := etcd.MembersOf(list.Members, 0)
	if !etcd.SameMembers(now, members) {
		return errNotYet
	}
	switch step.Kind {
	case etcd.Add:
		_, err = connection.MemberAddAsLearner(ctx, []string{step.PeerURL})
	case etcd.Promote:
		_, err = connection.MemberPromote(ctx, step.ID)
	case etcd.Remove:
		_, err = connection.MemberRemove(ctx, step.ID)
	case etcd.TransferLeadership:
		err = yield(ctx, connection, now, step.ID)
	default:
		return fmt.Errorf("etcd cannot %s a member", step.Kind)
	}
	for _, later := range []error{
		rpctypes.ErrMemberLearnerNotReady, rpctypes.ErrUnhealthy, rpctypes.ErrMemberNotEnoughStarted, rpctypes.ErrTooManyLearners,
	} {
		if err != nil && errors.Is(rpctypes.Error(err), later) {
			return errNotYet
		}
	}
	if err != nil {
		return fmt.Errorf("changing the members of etcd: %w", err)
	}
	return nil
}

// Record implements EtcdMembers.
func (c EtcdClient) Record(ctx context.Context, access EtcdAccess) (*snapshots.Record, error) {
	connection, err := c.connect(access)
	if err != nil {
		return nil, err
	}
	defer func() { _ = connection.Close() }()
	stored, err := connection.Get(ctx, snapshots.RecordKey)
	if err != nil {
		return nil, fmt.Errorf("reading the record of the cluster in etcd: %w", err)
	}
	record := &snapshots.Record{}
	for _, one := range stored.Kvs {
		if err := json.Unmarshal(one.Value, record); err != nil {
			return nil, fmt.Errorf("reading the record of the cluster in etcd: %w", err)
		}
	}
	if record.Prefix != "" {
		return record, nil
	}
	// A snapshot that somebody else has taken has the keys of one cluster: /<prefix>/…
	first, err := connection.Get(ctx, "/", clientv3.WithPrefix(), clientv3.WithLimit(1), clientv3.WithKeysOnly())
	if err != nil {
		return nil, fmt.Errorf("looking for the data of the cluster in etcd: %w", err)
	}
	for _, one := range first.Kvs {
		prefix, _, _ := strings.Cut(strings.TrimPrefix(string(one.Key), "/"), "/")
		record.Prefix = "/" + prefix
	}
	return record, nil
}

func (c EtcdClient) connect(access EtcdAccess) (*clientv3.Client, error) {
	if len(access.Addresses) == 0 {
		return nil, errNotYet
	}
	endpoints := make([]string, 0, len(access.Addresses))
	for _, host := range slices.Sorted(maps.Keys(access.Addresses)) {
		endpoints = append(endpoints, "https://"+host)
	}
	// DNS learns of a new pod later than we do.
	dial := grpc.WithContextDialer(func(ctx context.Context, host string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", access.Addresses[host])
	})
	pair, err := c.Issuer.Issue(access.CA, pki.EtcdClient())
	if err != nil {
		return nil, err
	}
	certificate, err := tls.X509KeyPair(pair.Cert, pair.Key)
	if err != nil {
		return nil, fmt.Errorf("reading a certificate for etcd: %w", err)
	}
	authorities := x509.NewCertPool()
	authorities.AddCert(access.CA.Certificate)
	connection, err := clientv3.New(clientv3.Config{
		Endpoints: endpoints, Logger: zap.NewNop(),
		DialOptions:        []grpc.DialOption{dial, grpc.WithMaxHeaderListSize(maxEtcdResponse)},
		MaxCallSendMsgSize: maxEtcdResponse, MaxCallRecvMsgSize: maxEtcdResponse,
		TLS: &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{certificate}, RootCAs: authorities},
	})
	if err != nil {
		return nil, fmt.Errorf("connecting to etcd: %w", err)
	}
	return connection, nil
}

// yield lets another voter lead. Only the leader takes that request.
func yield(ctx context.Context, connection *clientv3.Client, members []etcd.Member, leader uint64) error {
	for _, endpoint := range connection.Endpoints() {
		status, err := connection.Status(ctx, endpoint)
		if err != nil || status.Header.MemberId != leader {
			continue
		}
		connection.SetEndpoints(endpoint)
		for _, member := range members {
			if member.ID != leader && !member.Learner {
				if _, err = connection.MoveLeader(ctx, member.ID); err == nil {
					return nil
				}
			}
		}
		return err
	}
	return errNotYet
}
