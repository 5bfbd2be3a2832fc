// SPDX-License-Identifier: Apache-2.0

package sidecar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"k8s.io/klog/v2"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/shared/docs"
)

const (
	databaseOwnerKey = "/k0smotron.io/owner"
	kubeSystemKey    = "/registry/namespaces/kube-system"
)

// DatabaseClaim reserves a kine database for one cluster. A starting API server writes to its datastore, so the
// readiness probe would detect the database of another cluster too late.
type DatabaseClaim struct {
	// Location identifies the database. It is empty if the cluster does not use kine.
	Location string
	// Owner identifies the cluster.
	Owner string
	// Storage is the file with the storage ID. The user's adoption token is in the same directory.
	Storage string
}

// Expose waits for kine on socket, acquires the database, and then creates the link through which k0s reaches kine. It
// retries until ctx is canceled, unless the error is ErrStorageMismatch.
func (c DatabaseClaim) Expose(ctx context.Context, socket, link string) error {
	if _, err := os.Lstat(link); err == nil || c.Location == "" {
		return nil
	}
	for ; ctx.Err() == nil; <-time.After(startupPollInterval) {
		if _, err := os.Stat(socket); err != nil {
			continue
		}
		switch err := c.acquireAt(ctx, socket); {
		case err == nil:
			return os.Symlink(socket, link)
		case errors.Is(err, ErrStorageMismatch):
			return err
		default:
			klog.FromContext(ctx).Info("Failed to check the kine database", "err", err.Error())
			<-time.After(time.Second)
		}
	}
	return nil
}

func (c DatabaseClaim) acquireAt(ctx context.Context, socket string) error {
	kine, err := clientv3.New(clientv3.Config{Endpoints: []string{"unix://" + socket}, Logger: zap.NewNop()})
	if err != nil {
		return fmt.Errorf("connecting to kine: %w", err)
	}
	defer func() { _ = kine.Close() }()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return c.Acquire(ctx, kine)
}

// Acquire records this cluster as the owner of the database. It returns ErrStorageMismatch, without writing anything,
// if the database belongs to another cluster or lacks the data of an initialized cluster.
func (c DatabaseClaim) Acquire(ctx context.Context, kine clientv3.KV) error {
	owner, revision, err := readKey(ctx, kine, databaseOwnerKey)
	if err != nil || owner == c.Owner {
		return err
	}
	namespace, _, err := readKey(ctx, kine, kubeSystemKey)
	if err != nil {
		return err
	}
	if err := c.checkTakeover(owner, namespace); err != nil {
		return err
	}
	// kine supports only the forms of transaction that the API server uses.
	response, err := kine.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(databaseOwnerKey), "=", revision)).
		Then(clientv3.OpPut(databaseOwnerKey, c.Owner)).Else(clientv3.OpGet(databaseOwnerKey)).Commit()
	if err != nil {
		return fmt.Errorf("claiming the database: %w", err)
	}
	if !response.Succeeded {
		return errors.New("another pod claimed the database at the same time")
	}
	return nil
}

// checkTakeover takes the stored owner and the stored kube-system namespace, which are empty if they do not exist.
func (c DatabaseClaim) checkTakeover(owner, namespace string) error {
	storageID, err := StorageID(c.Storage)
	if err != nil {
		return err
	}
	adopt, err := StorageID(filepath.Join(filepath.Dir(c.Storage), instance.KeyAdoptDatabase))
	if err != nil {
		return err
	}
	initialized, token := storageID != "", instance.AdoptionToken(c.Location, owner)
	hasOwnData := initialized && strings.Contains(namespace, storageID)
	switch {
	case initialized && !hasOwnData && !strings.HasPrefix(namespace, "k8s:enc:"):
		return fmt.Errorf("%w: the database is empty or contains another cluster; revert the data source, or restore a "+
			"backup into the database", ErrStorageMismatch)
	case owner == "" && (namespace == "" || hasOwnData), adopt == token:
		return nil
	}
	return fmt.Errorf("%w: the database belongs to %s; use a separate database, or, if that cluster no longer uses it, "+
		"see %s (token %s)", ErrStorageMismatch, cmp.Or(owner, "another cluster"), docs.ForeignDatabase, token)
}

func readKey(ctx context.Context, kine clientv3.KV, key string) (value string, revision int64, err error) {
	response, err := kine.Get(ctx, key)
	if err != nil {
		return "", 0, fmt.Errorf("reading %s from kine: %w", key, err)
	}
	if len(response.Kvs) == 0 {
		return "", 0, nil
	}
	return string(response.Kvs[0].Value), response.Kvs[0].ModRevision, nil
}
