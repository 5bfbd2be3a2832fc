// SPDX-License-Identifier: Apache-2.0

package machine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/k0smotron/k0smotron/e2e/lab/host"
)

const (
	cgroupMount = "/sys/fs/cgroup"
	// cgroupParent is the parent cgroup of all machines in each hierarchy.
	cgroupParent = "k0slab-machines"
)

// hierarchy is one mounted cgroup hierarchy of the host.
type hierarchy struct {
	// dir is relative to /sys/fs/cgroup. It is "." on a pure cgroup v2 host.
	dir string
	// kind is the file system type: cgroup or cgroup2.
	kind string
	// options are the mount options that select this hierarchy.
	options string
}

// parseHierarchies finds the cgroup hierarchies in the text of /proc/self/mountinfo:
// id, parent, device, root, mount point, options, optional fields, "-", type, source, options of the super block.
func parseHierarchies(mountinfo string) []hierarchy {
	var found []hierarchy
	for line := range strings.Lines(mountinfo) {
		before, after, _ := strings.Cut(strings.TrimSpace(line), " - ")
		mount, super := strings.Fields(before), strings.Fields(after)
		if len(mount) < 5 || len(super) < 3 || (super[0] != "cgroup" && super[0] != "cgroup2") {
			continue
		}
		dir, err := filepath.Rel(cgroupMount, mount[4])
		if err != nil || strings.HasPrefix(dir, "..") {
			continue
		}
		found = append(found, hierarchy{dir: dir, kind: super[0], options: mountOptions(super[0], super[2])})
	}
	return found
}

// mountOptions returns the superblock options that identify a hierarchy: its controllers or its name.
func mountOptions(kind, super string) string {
	if kind == "cgroup2" {
		return "rw"
	}
	var kept []string
	for option := range strings.SplitSeq(super, ",") {
		if strings.HasPrefix(option, "name=") {
			return "none," + option
		}
		if option != "rw" && option != "ro" && option != "xattr" && !strings.HasPrefix(option, "release_agent=") {
			kept = append(kept, option)
		}
	}
	return strings.Join(kept, ",")
}

// cgroups represents a machine's cgroup in every hierarchy.
type cgroups struct {
	name        string
	hierarchies []hierarchy
}

func cgroupsOf(machine string) (cgroups, error) {
	mountinfo, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return cgroups{}, fmt.Errorf("reading cgroup mounts: %w", err)
	}
	return cgroups{name: filepath.Join(cgroupParent, machine), hierarchies: parseHierarchies(string(mountinfo))}, nil
}

// lines returns the HIERARCHIES value for launch.sh. It is empty for pure cgroup v2, which systemd-nspawn mounts
// itself.
func (c cgroups) lines() string {
	var lines []string
	for _, h := range c.hierarchies {
		if h.dir == "." {
			return ""
		}
		lines = append(lines, strings.Join([]string{h.dir, h.kind, h.options}, " "))
	}
	return strings.Join(lines, "\n")
}

// procs returns the cgroup.procs file for each hierarchy.
func (c cgroups) procs() []string {
	var files []string
	for _, h := range c.hierarchies {
		files = append(files, filepath.Join(cgroupMount, h.dir, c.name, "cgroup.procs"))
	}
	return files
}

func (c cgroups) create() error {
	if err := host.CreateCgroup(cgroupParent); err != nil {
		return err
	}
	for _, h := range c.hierarchies {
		root := filepath.Join(cgroupMount, h.dir)
		if err := os.MkdirAll(filepath.Join(root, c.name), 0o755); err != nil {
			return fmt.Errorf("creating cgroup: %w", err)
		}
		if err := fillCpuset(root, filepath.Join(root, c.name)); err != nil {
			return fmt.Errorf("preparing cgroup: %w", err)
		}
	}
	return nil
}

// fillCpuset copies the root's CPUs and memory nodes to group. In cgroup v1, a new cpuset is empty and no process can
// join it.
func fillCpuset(root, group string) error {
	for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
		content, err := os.ReadFile(filepath.Join(root, file))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(group, file), content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// remove deletes the machine's cgroups, and the parent cgroup if it is then empty.
func (c cgroups) remove() error {
	if err := host.RemoveCgroup(c.name); err != nil {
		return err
	}
	for _, h := range c.hierarchies {
		// This is expected to fail while other machines exist.
		_ = os.Remove(filepath.Join(cgroupMount, h.dir, cgroupParent))
	}
	return nil
}

// killGroup kills all processes in a cgroup. It repeats until the cgroup is empty, because processes may fork
// concurrently.
func killGroup(ctx context.Context, name string) error {
	for {
		pids, err := host.CgroupProcesses(name)
		if err != nil || len(pids) == 0 {
			return err
		}
		for _, pid := range pids {
			// Processes outside our PID namespace are listed as 0.
			if number, err := strconv.Atoi(pid); err == nil && number > 0 {
				_ = syscall.Kill(number, syscall.SIGKILL)
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for the processes in cgroup %s to exit: %w", name, ctx.Err())
		case <-time.After(50 * time.Millisecond):
		}
	}
}
