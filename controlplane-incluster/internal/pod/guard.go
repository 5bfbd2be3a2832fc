// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"context"
	"encoding/binary"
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
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/sidecar"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/snapshots"
)

var errNoData = errors.New(
	"the volume of etcd is empty, but the cluster has had data: nothing is started, so that workloads run on; " +
		"bring the volume back or restore a snapshot into it, see \"When the data is gone\" in the documentation of storage",
)

// ExitCode is how the program ends with an error. One of the guard's is told apart: no other means that data are lost.
func ExitCode(err error) int {
	if errors.Is(err, errNoData) || errors.Is(err, errNoCluster) {
		return etcd.ExitCodeNoData
	}
	return 1
}

func guardCommand(flags *pflag.FlagSet) func(context.Context) error {
	guard := Guard{}
	flags.StringVar(&guard.Data, "data", "", "Data directory of etcd.")
	flags.StringVar(&guard.Storage, "storage", "", "File that names the storage of the cluster, once there is one.")
	flags.StringVar(&guard.Members, "members", "", "URL at which the other members of etcd answer.")
	flags.StringVar(&guard.PKI, "pki", "", "Folder with the certificates of this member.")
	flags.StringVar(&guard.State, "state", "", "Whether this member starts a cluster (new) or joins one (existing).")
	flags.StringVar(&guard.PeerURL, "peer-url", "", "URL at which this member is reached by the others.")
	guard.ForceNewCluster = os.Getenv(etcd.EnvForceNewCluster) != ""
	return guard.Check
}

// Guard refuses an etcd without data to a cluster that had some. An empty etcd would serve an empty cluster under the same
// name and CA, and the kubelets that find no pods there would stop every workload; and a member that has forgotten what it has
// agreed to could cost the others what they have written.
type Guard struct {
	// Data is the data directory of etcd, Storage the file that names the storage of the cluster, once there is one.
	Data, Storage string
	// Members is where other members answer, PKI the folder with the certificates for that.
	Members, PKI string
	// PeerURL is how etcd knows this member, State whether it starts a cluster (new) or joins one (existing).
	PeerURL, State string
	// Alone tells that it starts without the others.
	ForceNewCluster bool
}

// Check tells why etcd must not start. A member that etcd has added and that has never started may.
func (g *Guard) Check(ctx context.Context) error {
	known, err := sidecar.StorageID(g.Storage)
	if err != nil || known == "" {
		return err
	}
	database := filepath.Join(g.Data, "member", "snap", "db")
	if _, err := os.Stat(database); err == nil && g.ForceNewCluster {
		return g.beginAlone(database)
	} else if err == nil || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if g.State != "existing" {
		return errNoData
	}
	isNew, err := g.isNew(ctx)
	if err != nil {
		return fmt.Errorf(
			"the volume of etcd is empty, and no other member answers that could tell whether this one is new; if "+
				"none will, see \"When the data is gone\" in the documentation of storage: %w",
			err,
		)
	}
	if !isNew {
		return errNoData
	}
	return nil
}

// beginAlone lets a member go on with the data that it has. Of a learner's list etcd would remove all that vote, and panic.
func (g *Guard) beginAlone(path string) error {
	if err := checkCluster(path, ""); err != nil {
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
			return nil // It was prepared before, and etcd has not started since.
		}
		if !g.learns(members) {
			return nil // It has a log of what it has agreed to, which names revisions as they are.
		}
		if err := skipRevisions(tx); err != nil {
			return err
		}
		// First, because afterwards nothing tells that it was a learner.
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

// skipRevisions does what etcdutl does when it restores a snapshot: the API servers may have seen what this member has not.
func skipRevisions(tx *bbolt.Tx) error {
	keys := tx.Bucket([]byte("key"))
	last, _ := keys.Cursor().Last()
	before := binary.BigEndian.Uint64(last)
	skipped := snapshots.RevisionsToSkip(int64(before), clock.RealClock{}.Now()) //nolint:gosec // etcd counts with this type.
	revision := make([]byte, 17)                                                 // Two numbers with a line between them.
	binary.BigEndian.PutUint64(revision, before+uint64(skipped))                 //nolint:gosec // It is never negative.
	revision[8] = '_'
	return errors.Join(keys.Put(revision, nil), tx.Bucket([]byte("meta")).Put([]byte("scheduledCompactRev"), revision))
}

// learns tells whether a list of members in a database has this one as a learner.
func (g *Guard) learns(members *bbolt.Bucket) bool {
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
	ctx, cancel := context.WithTimeout(ctx, questionTime)
	defer cancel()
	list, err := client.MemberList(ctx)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(list.Members, func(m *etcdserverpb.Member) bool {
		return m.Name == "" && slices.Contains(m.PeerURLs, g.PeerURL)
	}), nil
}
