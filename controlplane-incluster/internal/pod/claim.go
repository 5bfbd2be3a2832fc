// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path"
	"strings"

	"github.com/spf13/pflag"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
	"github.com/k0smotron/k0smotron/shared/docs"
)

func claimPrefixCommand(flags *pflag.FlagSet) func(context.Context) error {
	claim := PrefixClaim{Warnings: corev1.TerminationMessagePathDefault}
	flags.StringSliceVar(&claim.Endpoints, "endpoints", nil, "URLs of etcd.")
	flags.StringVar(&claim.CA, "ca", "", "Path of the etcd CA certificate.")
	flags.StringVar(&claim.Cert, "cert", "", "Path of the client certificate.")
	flags.StringVar(&claim.Key, "key", "", "Path of the client key.")
	flags.StringVar(&claim.Prefix, "prefix", "", "Key prefix of the cluster in etcd.")
	flags.StringVar(&claim.Storage, "storage", "", "File with the storage ID; absent before initialization.")
	flags.StringVar(&claim.Owner, "owner", "", "File with the UID of the control plane.")
	return claim.Acquire
}

// PrefixClaim reserves a key prefix in a shared etcd. Two clusters with the same prefix would corrupt each other's data.
type PrefixClaim struct {
	// Endpoints are the etcd client URLs. CA, Cert and Key are the paths of the TLS files.
	Endpoints     []string
	CA, Cert, Key string
	// Prefix is the cluster's key prefix.
	Prefix string
	// Storage is the file with the storage ID, which exists after initialization. Owner is the file with the control plane UID.
	Storage, Owner string
	// Warnings is the file that receives a warning for the manager to report.
	Warnings string
}

// Acquire reserves an unused prefix for a new cluster. For an initialized cluster, it checks that the prefix contains that
// cluster's data. It returns an error otherwise, so that the API server never starts on another cluster's data.
func (c *PrefixClaim) Acquire(ctx context.Context) error {
	storageID, err := sidecar.StorageID(c.Storage)
	if err != nil {
		return err
	}
	client, err := c.connect()
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if prefix := strings.TrimSuffix(c.Prefix, "/") + "/"; storageID == "" {
		err = c.reserve(ctx, client, prefix)
	} else {
		err = c.verifyData(ctx, client, prefix, storageID)
	}
	if err != nil {
		return err
	}
	return c.warnIfUnrestricted(ctx, client)
}

// warnIfUnrestricted reads a key next to the prefix. Success is not an error, because the etcd may be dedicated.
func (c *PrefixClaim) warnIfUnrestricted(ctx context.Context, client clientv3.KV) error {
	if _, err := client.Get(ctx, path.Clean(c.Prefix)+"-other/", clientv3.WithCountOnly()); err == nil {
		return os.WriteFile(c.Warnings, []byte("The etcd client certificate can read keys outside of "+c.Prefix+
			"/; if other clusters share this etcd, give each one its own user, see "+docs.ExternalEtcdUsers), modeFile)
	}
	return nil
}

// reserve writes the owner key if the prefix is empty. It also succeeds if this control plane already owns the prefix.
func (c *PrefixClaim) reserve(ctx context.Context, client clientv3.KV, prefix string) error {
	owner, err := os.ReadFile(c.Owner)
	if err != nil {
		return fmt.Errorf("reading the control plane UID: %w", err)
	}
	key := path.Join(prefix, "k0smotron.io/owner")
	response, err := client.Txn(ctx).
		If(clientv3.Compare(clientv3.CreateRevision(prefix), "=", 0).WithPrefix()).
		Then(clientv3.OpPut(key, string(owner))).
		Else(clientv3.OpGet(key)).Commit()
	if err != nil {
		return fmt.Errorf("reserving prefix %s in etcd at %s: %w", prefix, strings.Join(c.Endpoints, ", "), err)
	}
	if response.Succeeded {
		return nil
	}
	if found := response.Responses[0].GetResponseRange().Kvs; len(found) == 1 && string(found[0].Value) == string(owner) {
		return nil
	}
	return fmt.Errorf(
		"etcd prefix %s already contains data; use another Cluster name, or, if the data belongs to this cluster "+
			"(control plane UID %s), see %s",
		prefix, owner, docs.EtcdPrefixInUse,
	)
}

// verifyData checks that the kube-system namespace under the prefix has the expected UID.
func (c *PrefixClaim) verifyData(ctx context.Context, client clientv3.KV, prefix, storageID string) error {
	response, err := client.Get(ctx, prefix+"namespaces/kube-system")
	if err != nil {
		return fmt.Errorf("reading prefix %s from etcd at %s: %w", prefix, strings.Join(c.Endpoints, ", "), err)
	}
	if len(response.Kvs) == 0 {
		return fmt.Errorf(
			"etcd prefix %s has no data, but the cluster is initialized; revert spec.storage.external.endpoints",
			prefix,
		)
	}
	// An encrypted namespace cannot be checked here. The health sidecar checks it later through the API server.
	if value := response.Kvs[0].Value; !bytes.Contains(value, []byte(storageID)) &&
		!bytes.HasPrefix(value, []byte("k8s:enc:")) {
		return fmt.Errorf(
			"etcd prefix %s contains the data of another cluster; revert spec.storage.external.endpoints",
			prefix,
		)
	}
	return nil
}

func (c *PrefixClaim) connect() (*clientv3.Client, error) {
	files := transport.TLSInfo{CertFile: c.Cert, KeyFile: c.Key, TrustedCAFile: c.CA}
	tlsConfig, err := files.ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("reading the certificate for etcd: %w", err)
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: c.Endpoints, TLS: tlsConfig, Logger: zap.NewNop()})
	if err != nil {
		return nil, fmt.Errorf("connecting to etcd: %w", err)
	}
	return client, nil
}
