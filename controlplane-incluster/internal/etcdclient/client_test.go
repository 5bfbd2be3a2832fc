// SPDX-License-Identifier: Apache-2.0

package etcdclient_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcdclient"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/etcds"
	"github.com/k0smotron/k0smotron/shared/pki"
)

func TestEtcdClient_ChangesMembersWithoutLosingData(t *testing.T) {
	t.Parallel()
	const quota = 32 << 20
	client := etcdclient.Client{Issuer: pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}}
	members := []*etcds.Member{etcds.New(t, "m0", nil)}
	members[0].Start(quota, "")
	_, err := members[0].Client.Put(t.Context(), "key", "value")
	require.NoError(t, err)

	list := func() []etcd.Member {
		listed, err := members[0].Client.MemberList(t.Context())
		require.NoError(t, err)
		status, err := members[0].Client.Status(t.Context(), members[0].Endpoint)
		require.NoError(t, err)
		return etcd.MembersOf(listed.Members, status.Leader)
	}
	access := func() etcdclient.Access {
		all := etcdclient.Access{CA: members[0].CA, Addresses: map[string]string{}}
		for _, member := range members { // The host name is never resolved.
			_, port, err := net.SplitHostPort(strings.TrimPrefix(member.Endpoint, "https://"))
			require.NoError(t, err)
			all.Addresses["etcd.example.org:"+port] = "127.0.0.1:" + port
		}
		return all
	}
	change := func(kind etcd.Kind, step plan.MemberChange) {
		t.Helper()
		step.Kind = kind
		require.Eventually(t, func() bool { err = client.Change(t.Context(), access(), list(), step); return err == nil },
			30*time.Second, 200*time.Millisecond, "%s", kind)
	}
	named := func(name string) etcd.Member {
		t.Helper()
		for _, member := range list() {
			if member.Name == name {
				return member
			}
		}
		require.Fail(t, "no member "+name)
		return etcd.Member{}
	}

	initialCluster := []string{"m0=" + members[0].PeerURL}
	for i := range 2 {
		next := etcds.New(t, fmt.Sprintf("m%d", i+1), members[0])
		change(etcd.Add, plan.MemberChange{PeerURL: next.PeerURL})
		initialCluster = append(initialCluster, next.Name+"="+next.PeerURL)
		next.Start(quota, strings.Join(initialCluster, ","))
		require.Eventually(
			t,
			func() bool { return strings.Contains(fmt.Sprint(list()), next.Name) },
			30*time.Second,
			100*time.Millisecond,
		)
		change(etcd.Promote, plan.MemberChange{ID: named(next.Name).ID})
		members = append(members, next)
	}
	require.Error(t, client.Change(t.Context(), access(), list()[:1], plan.MemberChange{
		Kind: etcd.Remove, ID: named("m2").ID,
	}), "an outdated member list must be rejected")

	// On a distant host, connecting takes longer than a whole local request may.
	distant, leader := access(), strings.TrimPrefix(members[0].Endpoint, "https://")
	distant.Addresses[leader] = leader
	distant.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		assert.Equal(t, leader, address)
		time.Sleep(4 * time.Second)
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}
	require.NoError(t, client.Change(t.Context(), distant, list(), plan.MemberChange{
		Kind: etcd.TransferLeadership, PeerURL: etcd.URL("127.0.0.1", etcd.PeerPort), Successor: named("m1").ID,
	}))
	assert.False(t, named("m0").Leader)
	change(etcd.Remove, plan.MemberChange{ID: named("m0").ID})
	members[0].Stop()
	got, err := members[2].Client.Get(t.Context(), "key")
	require.NoError(t, err)
	assert.Equal(t, "value", string(got.Kvs[0].Value))

	// One of the two remaining members is lost. The other forces a new cluster, which survives a normal restart.
	members[1].Stop()
	for _, extraEnv := range []string{etcd.EnvForceNewCluster + "=true", ""} {
		members[2].Stop()
		members[2].Start(quota, strings.Join(initialCluster, ","), extraEnv)
		got, err = members[2].Client.Get(t.Context(), "key")
		require.NoError(t, err)
		assert.Equal(t, "value", string(got.Kvs[0].Value))
	}
	listed, err := members[2].Client.MemberList(t.Context())
	require.NoError(t, err)
	assert.Len(t, listed.Members, 1)
}

func TestEtcd_RequiresClientCertificateOfItsCA(t *testing.T) {
	t.Parallel()
	member := etcds.StartSingle(t, 32<<20)
	load := func(m *etcds.Member) *tls.Certificate {
		pair, err := tls.LoadX509KeyPair(m.PKI+"/client.crt", m.PKI+"/client.key")
		require.NoError(t, err)
		return &pair
	}
	request := func(certificate *tls.Certificate) error {
		conn, err := tls.Dial("tcp", strings.TrimPrefix(member.Endpoint, "https://"), &tls.Config{
			InsecureSkipVerify: true, NextProtos: []string{"h2"},
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return certificate, nil },
		})
		if err != nil {
			return err
		}
		defer conn.Close()
		require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
		// With TLS 1.3, only a read reports the rejection of a client certificate.
		_, _ = fmt.Fprint(conn, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
		_, err = conn.Read(make([]byte, 1))
		return err
	}
	require.NoError(t, request(load(member)))
	require.Error(t, request(&tls.Certificate{}))
	require.Error(t, request(load(etcds.New(t, "other", nil))))
}
