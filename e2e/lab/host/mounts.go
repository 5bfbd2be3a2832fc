// SPDX-License-Identifier: Apache-2.0

package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/kernel"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// MountNamespace isolates the host from the mounts of containerd and the kubelet, and from their writes to hard-coded
// directories.
type MountNamespace struct {
	paths layout.Paths
}

// NewMountNamespace returns a handle to the lab's mount namespace.
func NewMountNamespace(p layout.Paths) MountNamespace { return MountNamespace{paths: p} }

// hardcodedDirs returns the directories compiled into containerd, libcni and the kubelet. If the lab shared them with a
// kubelet on the host, it would delete that kubelet's files.
func hardcodedDirs() []string {
	return []string{"/run/containerd", "/var/lib/cni", "/var/lib/kubelet", "/var/log/containers", "/var/log/pods"}
}

// Ensure creates the namespace and bind-mounts a lab directory over each hard-coded directory.
func (m MountNamespace) Ensure(ctx context.Context) error {
	mounted, err := mounts(m.parentMount())
	if err != nil || slices.Contains(mounted, m.paths.MountNamespace()) {
		return err
	}
	if err := m.createDirs(); err != nil {
		return err
	}
	if len(mounted) == 0 { // A mount namespace file can only be mounted under a private mount.
		if err := command.Run(ctx, "mount", "--bind", "--make-private", m.parentMount(), m.parentMount()); err != nil {
			return err
		}
	}
	script := []string{"set -e"}
	for _, hostDir := range hardcodedDirs() {
		script = append(script, fmt.Sprintf("mount --bind %s %s", m.privateDir(hostDir), hostDir))
	}
	return command.Run(ctx, "unshare", "--mount="+m.paths.MountNamespace(), "--propagation=slave", "sh", "-c",
		strings.Join(script, "\n"))
}

// Remove deletes the namespace and all its mounts. It must not contain processes.
func (m MountNamespace) Remove() error {
	mounted, err := mounts(m.parentMount())
	if err != nil {
		return err
	}
	if err := unmount(mounted); err != nil {
		return err
	}
	return m.removeCreatedDirs()
}

// parentMount returns the private mount that contains the namespace file.
func (m MountNamespace) parentMount() string { return filepath.Dir(m.paths.MountNamespace()) }

// privateDir returns the lab directory that is mounted over hostDir.
func (m MountNamespace) privateDir(hostDir string) string {
	if hostDir == "/var/log/pods" {
		return filepath.Join(m.paths.Logs(), "pods") // Keep pod logs with the other logs, where users can find them.
	}
	return filepath.Join(m.paths.Run, "places", strings.ReplaceAll(strings.Trim(hostDir, "/"), "/", "-"))
}

// createdDirsFile returns the file that records which hard-coded directories the lab created on the host.
func (m MountNamespace) createdDirsFile() string {
	return filepath.Join(m.paths.State, "made-directories")
}

func (m MountNamespace) createDirs() error {
	created, err := m.createdDirs()
	if err != nil {
		return err
	}
	for _, hostDir := range hardcodedDirs() {
		if _, err := os.Stat(hostDir); errors.Is(err, os.ErrNotExist) {
			created = append(created, hostDir)
		}
	}
	if err := layout.Write(m.createdDirsFile(), []byte(strings.Join(created, "\n")), 0o644); err != nil {
		return err
	}
	for _, hostDir := range hardcodedDirs() {
		for _, dir := range []string{hostDir, m.privateDir(hostDir)} {
			if err := os.MkdirAll(dir, 0o755); err != nil {
				return fmt.Errorf("creating directory: %w", err)
			}
		}
	}
	return layout.Write(m.paths.MountNamespace(), nil, 0o600)
}

func (m MountNamespace) createdDirs() ([]string, error) {
	content, err := os.ReadFile(m.createdDirsFile())
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("reading the list of created directories: %w", err)
	}
	return strings.Fields(string(content)), nil
}

// removeCreatedDirs removes the host directories that createDirs created, if they are still empty.
func (m MountNamespace) removeCreatedDirs() error {
	created, err := m.createdDirs()
	if err != nil {
		return err
	}
	for _, hostDir := range created {
		err := os.Remove(hostDir)
		if err != nil && !errors.Is(err, os.ErrNotExist) && !errors.Is(err, syscall.ENOTEMPTY) {
			return fmt.Errorf("removing directory: %w", err)
		}
	}
	return nil
}

// mounts returns the mount points at or under dir in the current namespace, in mount order.
func mounts(dir string) ([]string, error) {
	table, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return nil, fmt.Errorf("reading mounts: %w", err)
	}
	return parseMounts(string(table), dir), nil
}

// parseMounts parses mountinfo. The fifth field is the mount point, with whitespace escaped in octal.
func parseMounts(table, dir string) []string {
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	var found []string
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) < 5 {
			continue
		}
		target := unescape.Replace(fields[4])
		if target == dir || strings.HasPrefix(target, dir+"/") {
			found = append(found, target)
		}
	}
	return found
}

// UnmountBelow unmounts everything under dir and returns the number of mounts. A mount on dir itself is kept, because
// it belongs to the user, as do the files that it hides.
func UnmountBelow(dir string) (int, error) {
	found, err := mounts(dir)
	if err != nil {
		return 0, err
	}
	below := slices.DeleteFunc(found, func(target string) bool { return target == dir })
	return len(below), unmount(below)
}

// unmount unmounts the targets in reverse order.
func unmount(targets []string) error {
	for _, target := range slices.Backward(targets) {
		if err := kernel.Detach(target); err != nil && !errors.Is(err, syscall.EINVAL) {
			return fmt.Errorf("unmounting %s: %w", target, err)
		}
	}
	return nil
}
