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

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/sidecar"
)

func claimCommand(flags *pflag.FlagSet) func(context.Context) error {
	claim := PrefixClaim{}
	flags.StringSliceVar(&claim.Endpoints, "endpoints", nil, "URLs of etcd.")
	flags.StringVar(&claim.CA, "ca", "", "File with the certificate of its CA.")
	flags.StringVar(&claim.Cert, "cert", "", "File with a certificate for it.")
	flags.StringVar(&claim.Key, "key", "", "File with the key of that.")
	flags.StringVar(&claim.Prefix, "prefix", "", "What the keys of the cluster begin with.")
	flags.StringVar(&claim.Storage, "storage", "", "File that names the storage of the cluster, once there is one.")
	flags.StringVar(&claim.Owner, "owner", "", "File that names the control plane.")
	return claim.Acquire
}

// Claim is a part of the keys of an etcd that others use, too. Two clusters in one part would destroy each other.
type PrefixClaim struct {
	// Endpoints are the URLs of etcd; CA, Cert and Key the files for it.
	Endpoints     []string
	CA, Cert, Key string
	// Prefix is what the keys begin with.
	Prefix string
	// Storage is the file that names the storage of the cluster, once there is one, Owner that which names its control plane.
	Storage, Owner string
}

// Take takes the part if nothing is there. Once the cluster has data, they have to be there: an API server must not even begin to write
// among those of another one.
func (c *PrefixClaim) Acquire(ctx context.Context) error {
	known, err := sidecar.StorageID(c.Storage)
	if err != nil {
		return err
	}
	client, err := c.connect()
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	ctx, cancel := context.WithTimeout(ctx, questionTime)
	defer cancel()
	if first := strings.TrimSuffix(c.Prefix, "/") + "/"; known == "" {
		err = c.begin(ctx, client, first)
	} else {
		err = c.goOn(ctx, client, first, known)
	}
	return err
}

// begin takes a part in which there is nothing.
func (c *PrefixClaim) begin(ctx context.Context, client clientv3.KV, first string) error {
	owner, err := os.ReadFile(c.Owner)
	if err != nil {
		return fmt.Errorf("reading who this control plane is: %w", err)
	}
	key := path.Join(first, "k0smotron.io/owner")
	answer, err := client.Txn(ctx).
		If(clientv3.Compare(clientv3.CreateRevision(first), "=", 0).WithPrefix()).
		Then(clientv3.OpPut(key, string(owner))).
		Else(clientv3.OpGet(key)).Commit()
	if err != nil {
		return fmt.Errorf("asking etcd at %s whether anybody uses %s: %w", strings.Join(c.Endpoints, " and "), first, err)
	}
	if answer.Succeeded {
		return nil
	}
	if found := answer.Responses[0].GetResponseRange().Kvs; len(found) == 1 && string(found[0].Value) == string(owner) {
		return nil
	}
	return fmt.Errorf(
		"there are data below %s in this etcd already, and two clusters in one place destroy each other. Are they those of "+
			"this cluster? See \"An etcd of your own\" in the documentation of storage; the UID is %s. Else give this Cluster another name",
		first,
		owner,
	)
}

// goOn looks for the data of the cluster.
func (c *PrefixClaim) goOn(ctx context.Context, client clientv3.KV, first, known string) error {
	answer, err := client.Get(ctx, first+"namespaces/kube-system")
	if err != nil {
		return fmt.Errorf("asking etcd at %s for the data below %s: %w", strings.Join(c.Endpoints, " and "), first, err)
	}
	if len(answer.Kvs) == 0 {
		return fmt.Errorf("this etcd has no data below %s, but the cluster has had some: set the endpoints back", first)
	}
	// One that is encrypted says nothing here. The API server is asked once it can read it.
	if value := answer.Kvs[0].Value; !bytes.Contains(value, []byte(known)) && !bytes.HasPrefix(value, []byte("k8s:enc:")) {
		return fmt.Errorf("the data below %s in this etcd are those of another cluster: set the endpoints back", first)
	}
	return nil
}

func (c *PrefixClaim) connect() (*clientv3.Client, error) {
	files := transport.TLSInfo{CertFile: c.Cert, KeyFile: c.Key, TrustedCAFile: c.CA}
	secure, err := files.ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("reading the certificate for etcd: %w", err)
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: c.Endpoints, TLS: secure, Logger: zap.NewNop()})
	if err != nil {
		return nil, fmt.Errorf("connecting to etcd: %w", err)
	}
	return client, nil
}
