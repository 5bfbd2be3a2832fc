// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/planner"
	"github.com/k0smotron/k0smotron/shared/record"
)

// The states of a step.
const (
	started = "Started"
	done    = "Done"
)

type progress struct {
	// ManagementCluster is the UID of its kube-system namespace.
	ManagementCluster types.UID `json:"managementCluster"`
	// Steps maps the IDs of steps to their states.
	Steps map[string]string `json:"steps"`
	// StoppedGenerations maps clusters to the generation of upstream's k0s StatefulSet during their final snapshot.
	StoppedGenerations map[string]int64 `json:"stoppedGenerations,omitempty"`
}

var (
	backupFormat   = record.Format[planner.Input]{Key: "backup.json", Version: 1, Trusted: true}
	progressFormat = record.Format[progress]{Key: "progress.json", Version: 1}
)

// lock keeps a second process out of the directory until the result is closed.
func (m *Migration) lock() (io.Closer, error) {
	dir, err := os.Open(m.Dir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(fmt.Errorf("another process is using %s: %w", m.Dir, err), dir.Close())
	}
	return dir, nil
}

// load reads the progress and, if a step has started, recomputes the plan from the backup.
func (m *Migration) load(ctx context.Context) error {
	system, err := m.get(ctx, planner.Namespace.New("", metav1.NamespaceSystem))
	if err != nil {
		return fmt.Errorf("connecting to the management cluster: %w", err)
	}
	m.progress, err = read(m.Dir, progressFormat)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		m.plan, m.progress = nil, progress{ManagementCluster: system.GetUID(), Steps: map[string]string{}}
		return nil
	case err != nil:
		return err
	case m.progress.ManagementCluster != system.GetUID():
		return fmt.Errorf("%s belongs to another management cluster; check --kubeconfig, --context and --dir", m.Dir)
	}
	input, err := read(m.Dir, backupFormat)
	if err != nil {
		return err
	}
	if m.plan = planner.New(input); m.plan.Blocked() {
		return fmt.Errorf("cannot use the backup in %s; run the release of %s that wrote it", m.Dir, planner.Command)
	}
	return nil
}

func (m *Migration) hasStarted(id string) bool { return m.progress.Steps[id] != "" }

func (m *Migration) record(ctx context.Context, id, state string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	m.progress.Steps[id] = state
	return write(m.Dir, progressFormat, m.progress)
}

func read[T any](dir string, format record.Format[T]) (value T, _ error) {
	text, err := os.ReadFile(filepath.Join(dir, format.Key)) //nolint:gosec // The user chooses the directory.
	if err != nil {
		return value, err
	}
	return format.Decode(string(text))
}

// write replaces a file atomically and durably. Its mode is 0600.
func write[T any](dir string, format record.Format[T], value T) error {
	file, err := os.CreateTemp(dir, "."+format.Key)
	if err != nil {
		return err
	}
	_, err = file.WriteString(format.Encode(value))
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	parent, err := os.Open(dir) //nolint:gosec // The user chooses the directory.
	if err != nil {
		return err
	}
	return errors.Join(os.Rename(file.Name(), filepath.Join(dir, format.Key)), parent.Sync(), parent.Close())
}
