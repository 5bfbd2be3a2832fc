// SPDX-License-Identifier: Apache-2.0

package rewrite_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
)

// headerless is an etcd whose responses have no header. It rejects compactions.
type headerless struct {
	clientv3.KV
	clientv3.Cluster
}

func (headerless) Get(context.Context, string, ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	return &clientv3.GetResponse{}, nil
}

func (headerless) Put(context.Context, string, string, ...clientv3.OpOption) (*clientv3.PutResponse, error) {
	return &clientv3.PutResponse{}, nil
}

func (headerless) Delete(context.Context, string, ...clientv3.OpOption) (*clientv3.DeleteResponse, error) {
	return &clientv3.DeleteResponse{}, nil
}

func (headerless) Compact(context.Context, int64, ...clientv3.CompactOption) (*clientv3.CompactResponse, error) {
	return nil, assert.AnError
}

func (headerless) MemberList(context.Context, ...clientv3.OpOption) (*clientv3.MemberListResponse, error) {
	return &clientv3.MemberListResponse{Members: []*etcdserverpb.Member{{}}}, nil
}

func TestPurge_ToleratesMissingHeaders(t *testing.T) {
	err := rewrite.Purge(t.Context(), []*clientv3.Client{{KV: headerless{}, Cluster: headerless{}}})
	require.ErrorIs(t, err, assert.AnError)
}

func TestQueue_SurvivesPanic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		task, store := newTask(t)
		store.Fail = func(string) error { panic("malformed response") }
		queue := rewrite.NewQueue(clock.RealClock{}, nil)
		go func() { _ = queue.Start(t.Context()) }()
		queue.Submit(task)
		synctest.Wait()
		assert.Contains(t, queue.Submit(task), "malformed response")
	})
}
