// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/pflag"
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/sidecar"
	"github.com/k0smotron/k0smotron/shared/backup/etcdsnapshot"
	"github.com/k0smotron/k0smotron/shared/backup/prepare"
	"github.com/k0smotron/k0smotron/shared/docs"
)

var errNoData = errors.New(
	"the etcd volume is empty, but the cluster had data; etcd will not start, to protect running workloads. " +
		"Reattach the volume or restore a snapshot; see " + docs.EtcdDataLost,
)

// ExitCode returns the process exit code for err: etcd.ExitCodeNoData if the cluster's data is missing, and 1 otherwise.
func ExitCode(err error) int {
	if errors.Is(err, errNoData) || errors.Is(err, etcdsnapshot.ErrNoCluster) {
		return etcd.ExitCodeNoData
	}
	return 1
}

func checkDataCommand(flags *pflag.FlagSet) func(context.Context) error {
	guard := Guard{}
	flags.StringVar(&guard.Data, "data", "", "Data directory of etcd.")
	flags.StringVar(&guard.Storage, "storage", "", "File with the storage ID; absent before initialization.")
	flags.StringVar(&guard.Members, "members", "", "Client URL of the other etcd members.")
	flags.StringVar(&guard.PKI, "pki", "", "Directory with the etcd certificates.")
	flags.StringVar(&guard.State, "state", "", "Whether this member starts a cluster (new) or joins one (existing).")
	flags.StringVar(&guard.PeerURL, "peer-url", "", "Peer URL of this member.")
	guard.ForceNewCluster = os.Getenv(etcd.EnvForceNewCluster) != ""
	return guard.Check
}

// Guard prevents etcd from starting on an empty volume once the cluster has data. An empty etcd would serve an empty
// cluster with the same address and CA, and the kubelets would stop all workloads. A member that has lost its Raft log
// could also cause the other members to lose committed writes.
type Guard struct {
	// Data is the etcd data directory. Storage is the file with the storage ID, which exists after initialization.
	Data, Storage string
	// Members is the client URL of the other members. PKI is the directory with the certificates for that connection.
	Members, PKI string
	// PeerURL identifies this member in the member list. State is the initial cluster state: "new" or "existing".
	PeerURL, State string
	// ForceNewCluster is true if the member starts as a single-member cluster for a quorum recovery.
	ForceNewCluster bool
}

// Check returns an error if etcd must not start, and otherwise creates [etcd.CheckedLink].
func (g *Guard) Check(ctx context.Context) error {
	if err := g.checkData(ctx); err != nil {
		return err
	}
	link := filepath.Join(g.Data, etcd.CheckedLink)
	if _, err := os.Readlink(link); err == nil {
		return nil
	}
	// A tool that copied the volume may have replaced the link with a directory.
	if err := errors.Join(
		os.RemoveAll(link),
		os.MkdirAll(filepath.Dir(link), 0o700),
		os.Symlink(g.PKI, link),
	); err != nil {
		return fmt.Errorf("marking the etcd volume as checked: %w", err)
	}
	return nil
}

// checkData accepts an empty volume only for a new cluster, or for an added member that has never started.
func (g *Guard) checkData(ctx context.Context) error {
	storageID, err := sidecar.StorageID(g.Storage)
	if err != nil || storageID == "" {
		return err
	}
	database := filepath.Join(g.Data, "member", "snap", "db")
	if _, err = os.Stat(database); err == nil && g.ForceNewCluster {
		return g.prepareForceNewCluster(database)
	}
	// Without a write-ahead log, etcd bootstraps again even if it has a database.
	if err == nil {
		_, err = os.Stat(filepath.Join(g.Data, "member", "wal"))
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if g.State != "existing" {
		return errNoData
	}
	isNew, err := g.isNew(ctx)
	if err != nil {
		return fmt.Errorf(
			"the etcd volume is empty, and no other member responds to confirm that this member is new; if "+
				"the other members cannot be recovered, see %s (%w)",
			docs.EtcdDataLost, err,
		)
	}
	if !isNew {
		return errNoData
	}
	return nil
}

// prepareForceNewCluster strips the Raft state from a learner's database so that it can bootstrap a new cluster.
// Otherwise --force-new-cluster would remove all voters from the member list and panic.
func (g *Guard) prepareForceNewCluster(path string) error {
	if err := etcdsnapshot.CheckCluster(path, ""); err != nil {
		return err
	}
	database, err := bbolt.Open(path, modeFile, &bbolt.Options{Timeout: time.Minute})
	if err != nil {
		return fmt.Errorf("opening the database: %w", err)
	}
	defer func() { _ = database.Close() }()
	return database.Update(func(tx *bbolt.Tx) error {
		members := tx.Bucket([]byte("members"))
		if members == nil {
			return nil // A previous run has already prepared the database.
		}
		if !g.isLearner(members) {
			return nil // A voter replays its write-ahead log, which refers to the unmodified revisions.
		}
		if err := prepare.SkipRevisions(tx, clock.RealClock{}.Now()); err != nil {
			return err
		}
		// Delete the log before the transaction commits, because a retry could no longer detect a learner.
		if err := os.RemoveAll(filepath.Join(g.Data, "member", "wal")); err != nil {
			return err
		}
		meta := tx.Bucket([]byte("meta"))
		for _, key := range []string{"consistent_index", "term", "confState"} {
			if err := meta.Delete([]byte(key)); err != nil {
				return err
			}
		}
		return errors.Join(tx.DeleteBucket([]byte("members")), tx.DeleteBucket([]byte("members_removed")))
	})
}

// isLearner reports whether the stored member list contains this member as a learner.
func (g *Guard) isLearner(members *bbolt.Bucket) bool {
	err := members.ForEach(func(_, value []byte) error {
		member := struct {
			PeerURLs  []string `json:"peerURLs"`
			IsLearner bool     `json:"isLearner"`
		}{}
		if json.Unmarshal(value, &member) == nil && member.IsLearner && slices.Contains(member.PeerURLs, g.PeerURL) {
			return errFound
		}
		return nil
	})
	return errors.Is(err, errFound)
}

func (g *Guard) isNew(ctx context.Context) (bool, error) {
	client, err := sidecar.ConnectToEtcd(g.Members, g.PKI)
	if err != nil {
		return false, err
	}
	defer func() { _ = client.Close() }()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	list, err := client.MemberList(ctx)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(list.Members, func(m *etcdserverpb.Member) bool {
		return m.Name == "" && slices.Contains(m.PeerURLs, g.PeerURL)
	}), nil
}
