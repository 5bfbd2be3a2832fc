// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"context"

	"github.com/spf13/pflag"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
	"github.com/k0smotron/k0smotron/shared/backup/etcdsnapshot"
)

func snapshotCommand(flags *pflag.FlagSet) func(context.Context) error {
	s := etcdsnapshot.Snapshotter{Clock: clock.RealClock{}}
	s.AddFlags(flags)
	endpoint := flags.String("endpoint", "", "URL of etcd.")
	certificates := flags.String("certificates", "", "Directory with the etcd certificates.")
	storage := flags.String("storage", "", "File with the storage ID.")
	return func(ctx context.Context) error {
		config, err := sidecar.EtcdConfig(*endpoint, *certificates)
		if err != nil {
			return err
		}
		if s.Storage, err = sidecar.StorageID(*storage); err != nil {
			return err
		}
		return s.Take(ctx, config)
	}
}
