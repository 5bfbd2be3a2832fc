// SPDX-License-Identifier: Apache-2.0

// Package process starts, finds and stops background processes that outlive the lab command. Each process has a PID
// file with its start time, to detect PID reuse, and a digest of its spec, to detect changes. Because PID files can be
// lost, processes also inherit a marker in their environment; see Marked.
package process

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Spec describes a background process.
type Spec struct {
	// Name is the base name of the PID file and log file. It must be unique in the Set.
	Name string
	Args []string
	Env  []string
	// Inputs are files that the process reads at startup. Ensure restarts the process if any of them has changed.
	Inputs []string
}

// Set manages a group of background processes.
type Set struct {
	// PIDs and Logs are the directories for PID files and log files.
	PIDs, Logs string
}

// record is the content of a pid file.
type record struct {
	PID int `json:"pid"`
	// Start is field 22 of /proc/<pid>/stat: clock ticks since boot.
	Start  string `json:"start"`
	Digest string `json:"digest"`
}

// Ensure starts the process, or restarts it if its spec or inputs have changed. It reports whether it started a
// process.
func (s Set) Ensure(ctx context.Context, spec Spec) (bool, error) {
	digest, err := spec.digest()
	if err != nil {
		return false, fmt.Errorf("starting %s: %w", spec.Name, err)
	}
	if old, running := s.find(spec.Name); running {
		if old.Digest == digest {
			return false, nil
		}
		if err := s.Stop(ctx, spec.Name, 10*time.Second); err != nil {
			return false, err
		}
	}
	if err := s.start(spec, digest); err != nil {
		return false, fmt.Errorf("starting %s: %w", spec.Name, err)
	}
	return true, nil
}

// gcSetting trades memory for CPU time, which is scarcer in the lab. With the default of 100, kube-apiserver spends a
// third of its CPU time on garbage collection. The machine image sets the same value.
const gcSetting = "GOGC=300"

func (s Set) start(spec Spec, digest string) error {
	for _, dir := range []string{s.PIDs, s.Logs} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
	}
	log, err := os.OpenFile(s.LogFile(spec.Name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(spec.Args[0], spec.Args[1:]...) //nolint:noctx // The process must outlive the lab command.
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = slices.Concat([]string{gcSetting}, os.Environ(), spec.Env, []string{Marker(s.PIDs)})
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := startWithSlack(cmd); err != nil {
		return err
	}
	start, _ := startTime(cmd.Process.Pid)
	content, err := json.Marshal(record{PID: cmd.Process.Pid, Start: start, Digest: digest})
	if err != nil {
		return err
	}
	go cmd.Wait() //nolint:errcheck // Only reaps the process if it exits before the lab command.
	return writeAtomically(s.pidFile(spec.Name), content)
}

// timerSlack is how long the kernel may delay timers of lab processes, in nanoseconds. It coalesces the Go runtime's
// frequent short sleeps. For three idle controllers, it reduces context switches by 40% and CPU usage by a sixth.
const timerSlack = "2000000"

// startWithSlack starts cmd with timerSlack, which the process and its descendants inherit from the forking thread. A
// failure to set the slack is ignored because it affects only CPU usage.
func startWithSlack(cmd *exec.Cmd) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if thread, err := os.Readlink("/proc/thread-self"); err == nil {
		_ = os.WriteFile(filepath.Join("/proc", filepath.Base(thread), "timerslack_ns"), []byte(timerSlack), 0o600)
	}
	return cmd.Start()
}

func writeAtomically(path string, content []byte) error {
	if err := os.WriteFile(path+".new", content, 0o644); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// LogFile returns the path of the named process's log.
func (s Set) LogFile(name string) string { return filepath.Join(s.Logs, name+".log") }

func (s Set) pidFile(name string) string { return filepath.Join(s.PIDs, name+".pid") }

// PID returns the PID of the named process and whether it is running.
func (s Set) PID(name string) (int, bool) {
	r, running := s.find(name)
	return r.PID, running
}

func (s Set) find(name string) (record, bool) {
	content, err := os.ReadFile(s.pidFile(name))
	if err != nil {
		return record{}, false
	}
	var r record
	if err := json.Unmarshal(content, &r); err != nil || r.PID <= 0 {
		return record{}, false
	}
	start, alive := startTime(r.PID)
	return r, alive && start == r.Start
}

// Names returns the names of all processes that have a PID file, whether or not they are running.
func (s Set) Names() ([]string, error) {
	files, err := filepath.Glob(filepath.Join(s.PIDs, "*.pid"))
	if err != nil {
		return nil, fmt.Errorf("listing pid files: %w", err)
	}
	names := make([]string, 0, len(files))
	for _, file := range files {
		names = append(names, strings.TrimSuffix(filepath.Base(file), ".pid"))
	}
	slices.Sort(names)
	return names, nil
}

// Stop sends SIGTERM, followed by SIGKILL after grace. It succeeds if the process is not running.
func (s Set) Stop(ctx context.Context, name string, grace time.Duration) error {
	r, running := s.find(name)
	if !running {
		return s.removePIDFile(name)
	}
	if err := syscall.Kill(r.PID, syscall.SIGTERM); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("stopping %s: %w", name, err)
	}
	if !s.waitForExit(ctx, name, grace) {
		if err := syscall.Kill(r.PID, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("killing %s: %w", name, err)
		}
		if !s.waitForExit(ctx, name, 10*time.Second) {
			return fmt.Errorf("stopping %s: process %d is still running after SIGKILL", name, r.PID)
		}
	}
	return s.removePIDFile(name)
}

func (s Set) removePIDFile(name string) error {
	if err := os.Remove(s.pidFile(name)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("removing pid file of %s: %w", name, err)
	}
	return nil
}

// waitForExit reports whether the process exits within the timeout.
func (s Set) waitForExit(ctx context.Context, name string, timeout time.Duration) bool {
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline) && ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		if _, running := s.find(name); !running {
			return true
		}
	}
	return false
}

func (s Spec) digest() (string, error) {
	h := sha256.New()
	fmt.Fprintf(h, "%q %q", s.Args, s.Env)
	for _, file := range s.Inputs {
		content, err := os.ReadFile(file)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(h, "%s %x", file, sha256.Sum256(content))
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}

// startTime returns the start time of a process, and false if the process does not exist or is a zombie.
func startTime(pid int) (string, bool) {
	content, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return "", false
	}
	// The second field is the program's name in parentheses and may contain anything.
	_, rest, found := strings.Cut(string(content), ") ")
	fields := strings.Fields(rest)
	if !found || len(fields) < 20 {
		return "", false
	}
	return fields[19], fields[0] != "Z"
}
