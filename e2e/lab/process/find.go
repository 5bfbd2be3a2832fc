// SPDX-License-Identifier: Apache-2.0

package process

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// markerPrefix starts the environment entry that identifies lab processes and their descendants without a PID file.
const markerPrefix = "K0SMOTRON_LAB="

// Marker returns the KEY=value environment entry of processes whose PID files are in dir.
func Marker(dir string) string { return markerPrefix + dir }

// Marked returns the PIDs of processes whose marker refers to dir or a subdirectory. Only root can find the processes
// of other users.
func Marked(dir string) ([]string, error) {
	return list("environ", func(environ []byte) bool { return isMarked(environ, dir) })
}

// isMarked reports whether the NUL-separated content of /proc/<pid>/environ has a marker for dir or a subdirectory.
func isMarked(environ []byte, dir string) bool {
	marker := []byte(Marker(dir))
	for entry := range bytes.SplitSeq(environ, []byte{0}) {
		if rest, found := bytes.CutPrefix(entry, marker); found && (len(rest) == 0 || rest[0] == '/') {
			return true
		}
	}
	return false
}

// KillAll kills the processes that find returns, and returns their PIDs. It repeats for up to ten seconds until none
// are left, because processes may fork concurrently.
func KillAll(ctx context.Context, find func() ([]string, error)) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	var killed []string
	for {
		pids, err := find()
		if err != nil || len(pids) == 0 {
			return killed, err
		}
		for _, pid := range pids {
			if err := kill(pid); err != nil {
				return killed, err
			}
			if !slices.Contains(killed, pid) {
				killed = append(killed, pid)
			}
		}
		select {
		case <-ctx.Done():
			return killed, fmt.Errorf("waiting for killed processes %v to exit: %w", pids, ctx.Err())
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func kill(pid string) error {
	number, err := strconv.Atoi(pid)
	if err != nil {
		return fmt.Errorf("parsing PID: %w", err)
	}
	// Processes outside our PID namespace are listed as 0, and kill(0) would signal our own process group.
	if number <= 0 || number == os.Getpid() {
		return fmt.Errorf("cannot kill PID %d: it refers to the current process or to multiple processes", number)
	}
	if err := syscall.Kill(number, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("killing process %d: %w", number, err)
	}
	return nil
}

// WithArgument returns the PIDs of processes with the given executable name and argument.
func WithArgument(name, argument string) ([]string, error) {
	return list("cmdline", func(cmdline []byte) bool { return matches(cmdline, name, argument) })
}

// list returns the PIDs for which the content of /proc/<pid>/<file> matches.
func list(file string, match func(content []byte) bool) ([]string, error) {
	files, err := filepath.Glob("/proc/[0-9]*/" + file)
	if err != nil {
		return nil, fmt.Errorf("listing processes: %w", err)
	}
	var pids []string
	for _, path := range files {
		content, err := os.ReadFile(path) // Fails if the process has exited or belongs to another user.
		if err == nil && match(content) {
			pids = append(pids, filepath.Base(filepath.Dir(path)))
		}
	}
	return pids, nil
}

// matches reports whether the NUL-separated content of /proc/<pid>/cmdline has the given executable name and argument.
func matches(cmdline []byte, name, argument string) bool {
	args := bytes.Split(cmdline, []byte{0})
	return filepath.Base(string(args[0])) == name &&
		slices.ContainsFunc(args[1:], func(a []byte) bool { return string(a) == argument })
}
