// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/spf13/pflag"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/shared/backup/etcdsnapshot"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
)

// verifyTimeout allows for a large database, which takes minutes to load.
const verifyTimeout = 15 * time.Minute

func snapshotCommand(flags *pflag.FlagSet) func(context.Context) error {
	c, s := &cluster{}, &etcdsnapshot.Snapshotter{Clock: clock.RealClock{}, AlwaysSeal: true}
	c.addFlags(flags)
	s.AddFlags(flags)
	return func(ctx context.Context) error {
		if err := c.open(ctx, s.PKI); err != nil {
			return err
		}
		s.Storage = c.storage
		err := errors.New("--nodes is empty")
		for _, node := range c.nodes {
			var m *member
			if m, err = c.connect(ctx, node); err == nil {
				_ = m.Client.Close()
				err = s.Take(ctx, m.config)
			}
			if err == nil {
				return nil
			}
			klog.FromContext(ctx).Info("Skipping etcd member", "node", node, "err", err.Error())
		}
		return err
	}
}

func verifyCommand(flags *pflag.FlagSet) func(context.Context) error {
	endpoint := flags.String("endpoint", "", "Client URL of the restored etcd.")
	work := flags.String("work", "", "Directory with the snapshot metadata.")
	prefix := flags.String("prefix", "", "Key prefix of the cluster in etcd.")
	storage := flags.String("storage", "", "Required UID of the kube-system namespace.")
	return func(ctx context.Context) error {
		info, err := snapshots.ReadInfo(*work)
		if err != nil {
			return err
		}
		restored, err := clientv3.New(clientv3.Config{Endpoints: []string{*endpoint}, Logger: zap.NewNop()})
		if err != nil {
			return fmt.Errorf("connecting to the restored etcd: %w", err)
		}
		defer func() { _ = restored.Close() }()
		ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
		defer cancel()
		return cmp.Or(checkIdentity(ctx, restored, *prefix, *storage), etcdsnapshot.CheckKeyCount(ctx, restored, info),
			etcdsnapshot.CheckRecord(*work, *prefix))
	}
}

// checkIdentity waits for etcd, and checks the UID of kube-system. If the user encrypts namespaces, the UID was only
// checked through the API server before the snapshot.
func checkIdentity(ctx context.Context, restored clientv3.KV, prefix, storage string) error {
	found, err := restored.Get(ctx, path.Join(prefix, "namespaces", metav1.NamespaceSystem))
	switch {
	case err != nil:
		return fmt.Errorf("etcd did not start with the restored snapshot; see the log of container etcd: %w", err)
	case len(found.Kvs) == 0:
		return fmt.Errorf("the snapshot has no kube-system namespace with the key prefix %s", prefix)
	case !bytes.Contains(found.Kvs[0].Value, []byte(storage)) && !bytes.HasPrefix(found.Kvs[0].Value, []byte("k8s:enc:")):
		return errors.New("the snapshot belongs to another cluster")
	}
	return nil
}
