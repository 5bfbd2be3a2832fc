// SPDX-License-Identifier: Apache-2.0

package machine

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/k0smotron/k0smotron/e2e/lab/host"
)

// Signal specifies a signal and the processes to send it to.
type Signal struct {
	// Name is the signal name without the SIG prefix, such as STOP or KILL.
	Name string `json:"name"`
	// Process is the base name of the executable.
	Process string `json:"process"`
	// Argument, if set, selects only processes with this argument. For example, it distinguishes "k0s controller" from
	// "k0s api".
	Argument string `json:"argument,omitempty"`
}

// Signal signals the matching processes on a machine and returns their count. It returns ErrNotFound if none match.
func (h *Host) Signal(name string, signal Signal) (int, error) {
	number := unix.SignalNum("SIG" + signal.Name)
	if number == 0 || signal.Process == "" {
		return 0, fmt.Errorf("%w: signal %q for process %q", ErrInvalid, signal.Name, signal.Process)
	}
	if _, err := h.load(name); err != nil {
		return 0, err
	}
	pids, err := host.CgroupProcesses(filepath.Join(cgroupParent, name))
	if err != nil {
		return 0, err
	}
	count, err := signalAll(pids, number, signal)
	if err == nil && count == 0 {
		err = fmt.Errorf("%w: process %s %s on %s", ErrNotFound, signal.Process, signal.Argument, name)
	}
	return count, err
}

func signalAll(pids []string, number syscall.Signal, signal Signal) (int, error) {
	count := 0
	for _, pid := range pids {
		// Processes outside our PID namespace are listed as 0, and kill(0) would signal our own process group.
		id, err := strconv.Atoi(pid)
		if err != nil || id <= 0 || !matchesProcess(pid, signal) {
			continue
		}
		if err := syscall.Kill(id, number); errors.Is(err, syscall.ESRCH) {
			continue
		} else if err != nil {
			return count, fmt.Errorf("signaling process %s: %w", pid, err)
		}
		count++
	}
	return count, nil
}

// matchesProcess reports whether signal selects the process. It returns false if the process has exited.
func matchesProcess(pid string, signal Signal) bool {
	cmdline, err := os.ReadFile(filepath.Join("/proc", pid, "cmdline"))
	if err != nil {
		return false
	}
	args := bytes.Split(bytes.TrimSuffix(cmdline, []byte{0}), []byte{0})
	if filepath.Base(string(args[0])) != signal.Process {
		return false
	}
	isArgument := func(argument []byte) bool { return string(argument) == signal.Argument }
	return signal.Argument == "" || slices.ContainsFunc(args[1:], isArgument)
}
