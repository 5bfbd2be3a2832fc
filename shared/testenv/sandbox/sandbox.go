// SPDX-License-Identifier: Apache-2.0

// Package sandbox runs shell scripts in tests with only the commands that the test provides. It does not restrict access
// to files.
package sandbox

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// timeout limits one run of a program. Runs usually take less than a second.
const timeout = time.Minute

var functionName = regexp.MustCompile(`(?m)^[a-z][a-z0-9_]*$`)

// Program returns the path of an installed program. It skips the test with -short, or if the program is missing.
func Program(t testing.TB, name string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("needs external programs, which -short excludes")
	}
	for _, directory := range []string{"", "/usr/sbin/", "/sbin/"} {
		if path, err := exec.LookPath(directory + name); err == nil {
			return path
		}
	}
	t.Skipf("%s is not installed", name)
	return ""
}

// Validator is like Program, but a missing program fails the test in CI on Linux.
func Validator(t testing.TB, name string) string {
	t.Helper()
	if !testing.Short() && os.Getenv("CI") != "" && runtime.GOOS == "linux" {
		_, err := exec.LookPath(name)
		require.NoError(t, err, "CI must install %s", name)
	}
	return Program(t, name)
}

// RequireLinux skips the test on other operating systems.
func RequireLinux(t testing.TB) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux, because machine scripts use Linux tools")
	}
}

// Shells returns "sh" and the names of the other installed shells that machine images use as /bin/sh.
func Shells() []string {
	shells := []string{"sh"}
	for _, name := range []string{"dash", "bash", "busybox"} {
		if path := resolve(name); path != "" && path != resolve("sh") {
			shells = append(shells, name)
		}
	}
	return shells
}

// resolve returns the path of a program without symbolic links, or "" if the program is missing.
func resolve(name string) string {
	path, err := exec.LookPath(name)
	if err != nil {
		return ""
	}
	path, _ = filepath.EvalSymlinks(path)
	return path
}

// Sandbox is a set of commands.
type Sandbox struct {
	// Bin contains the commands. It is the only directory in a script's PATH.
	Bin string

	t testing.TB
	// shell is the command line that runs a script.
	shell []string
}

// New returns a Sandbox with the given real programs and the command sh, which runs a file with one of [Shells].
func New(t testing.TB, shell string, programs ...string) *Sandbox {
	t.Helper()
	RequireLinux(t)
	s := &Sandbox{t: t, shell: []string{Program(t, shell)}, Bin: t.TempDir()}
	if path := resolve(shell); filepath.Base(path) == "busybox" {
		s.shell = []string{path, "sh", "-c", s.overrideApplets(path) + `. "$0"`}
	}
	s.Fake("sh", "exec "+Quote(s.shell...)+` "$@"`)
	for _, name := range programs {
		s.Link(name, Program(t, name))
	}
	return s
}

// overrideApplets returns a shell function for each BusyBox applet. Some builds prefer their applets, such as sleep and
// reboot, to the commands in PATH, but functions take precedence over both.
func (s *Sandbox) overrideApplets(busybox string) string {
	applets, err := Run(s.t, nil, busybox, "--list")
	require.NoError(s.t, err, applets)
	var functions strings.Builder
	for _, name := range functionName.FindAllString(applets, -1) {
		if !slices.Contains([]string{"echo", "false", "kill", "printf", "pwd", "test", "true"}, name) {
			fmt.Fprintf(&functions, "%[1]s() { \"${PATH%%%%:*}/%[1]s\" \"$@\"; }\n", name)
		}
	}
	return functions.String()
}

// Fake adds or replaces a command that is implemented in shell code.
func (s *Sandbox) Fake(name, code string) {
	s.t.Helper()
	s.Remove(name) // Do not write through a link to a real program.
	WriteFile(s.t, filepath.Join(s.Bin, name), "#!/bin/sh\n"+code+"\n", 0o700)
}

// Link adds or replaces a command that runs the program at path.
func (s *Sandbox) Link(name, path string) {
	s.t.Helper()
	s.Remove(name)
	require.NoError(s.t, os.Symlink(path, filepath.Join(s.Bin, name)))
}

// Remove removes a command if it exists.
func (s *Sandbox) Remove(name string) {
	s.t.Helper()
	require.NoError(s.t, os.RemoveAll(filepath.Join(s.Bin, name)))
}

// Run runs a script file with arguments, like the function [Run]. The environment contains only PATH and env.
func (s *Sandbox) Run(env []string, script ...string) (string, error) {
	s.t.Helper()
	return Run(s.t, append([]string{"PATH=" + s.Bin}, env...), slices.Concat(s.shell, script)...)
}

// Run runs a program in its own process group and returns its combined output. A nil env inherits the environment. If
// the program hangs, Run kills the group and fails the test, even if the test expects an error.
func Run(t testing.TB, env []string, command ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env, cmd.SysProcAttr, cmd.WaitDelay = env, &syscall.SysProcAttr{Setpgid: true}, timeout
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	output, err := cmd.CombinedOutput()
	require.NoError(t, ctx.Err(), "%.200q did not exit within %s: %s", command, timeout, output)
	return string(output), err
}

// WriteFile creates a file and its directories. The file can be executed immediately.
func WriteFile(t testing.TB, path, content string, mode os.FileMode) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	// Prevent a concurrent fork from inheriting the descriptor, which causes "text file busy".
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	require.NoError(t, os.WriteFile(path, []byte(content), mode))
}

// Quote returns shell code for a list of words.
func Quote(words ...string) string {
	quoted := make([]string, 0, len(words))
	for _, word := range words {
		quoted = append(quoted, "'"+strings.ReplaceAll(word, "'", `'\''`)+"'")
	}
	return strings.Join(quoted, " ")
}
