// SPDX-License-Identifier: Apache-2.0

package machine

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// Exec runs a command in a running machine and returns its stdout.
func (h *Host) Exec(ctx context.Context, name string, args ...string) (string, error) {
	supervisor, running := h.processes.PID(name)
	if !running {
		return "", fmt.Errorf("machine %s is not running", name)
	}
	init, err := initPID(supervisor)
	if err != nil {
		return "", fmt.Errorf("entering machine %s: %w", name, err)
	}
	enter := []string{"--target", strconv.Itoa(init), "--mount", "--uts", "--ipc", "--net", "--pid", "--cgroup", "--"}
	return command.Output(ctx, "nsenter", append(enter, args...)...)
}

// initPID returns the host PID of the machine's init process, which is a child of systemd-nspawn.
func initPID(supervisor int) (int, error) {
	content, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", supervisor, supervisor))
	if err != nil {
		return 0, err
	}
	for child := range strings.FieldsSeq(string(content)) {
		pid, err := strconv.Atoi(child)
		if err != nil {
			return 0, err
		}
		if innermostPID(pid) == "1" {
			return pid, nil
		}
	}
	return 0, fmt.Errorf("no init process found among the children of process %d", supervisor)
}

// innermostPID returns the PID of a process in its own PID namespace.
func innermostPID(pid int) string {
	content, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(content)) {
		if numbers, found := strings.CutPrefix(line, "NSpid:"); found {
			fields := strings.Fields(numbers)
			return fields[len(fields)-1]
		}
	}
	return ""
}
