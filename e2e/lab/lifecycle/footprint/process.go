// SPDX-License-Identifier: Apache-2.0

package footprint

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/process"
)

// RunIDEnvVar is the environment variable with which .ci/run marks the processes that it starts.
const RunIDEnvVar = "K0SMOTRON_CHECKS"

// stat contains selected fields of /proc/<pid>/stat.
type stat struct{ state, parent string }

// processes returns all processes except zombies, which use no resources.
func processes() ([]Process, error) {
	files, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		return nil, fmt.Errorf("listing processes: %w", err)
	}
	stats := map[string]stat{}
	for _, file := range files {
		if content, err := os.ReadFile(file); err == nil { // Fails if the process has exited.
			stats[filepath.Base(filepath.Dir(file))] = parseStat(string(content))
		}
	}
	ancestorPIDs := ancestors(strconv.Itoa(os.Getpid()), stats)
	var all []Process
	for pid, s := range stats {
		if s.state != "Z" {
			proc := readProcess("/proc/" + pid)
			proc.SelfOrAncestor = slices.Contains(ancestorPIDs, pid)
			all = append(all, proc)
		}
	}
	slices.SortFunc(all, func(a, b Process) int { return strings.Compare(a.PID, b.PID) })
	return all, nil
}

// parseStat returns the state and parent PID. They follow the parenthesized command name, which may contain any
// character.
func parseStat(content string) stat {
	_, rest, _ := cutLast(content, ") ")
	fields := strings.Fields(rest)
	if len(fields) < 2 {
		return stat{}
	}
	return stat{state: fields[0], parent: fields[1]}
}

func cutLast(text, separator string) (before, after string, found bool) {
	index := strings.LastIndex(text, separator)
	if index < 0 {
		return text, "", false
	}
	return text[:index], text[index+len(separator):], true
}

// ancestors returns pid followed by the PIDs of its ancestors.
func ancestors(pid string, stats map[string]stat) []string {
	var line []string
	for pid != "" && pid != "0" && !slices.Contains(line, pid) {
		line = append(line, pid)
		pid = stats[pid].parent
	}
	return line
}

func readProcess(dir string) Process {
	p := Process{PID: filepath.Base(dir)}
	cmdline, _ := os.ReadFile(filepath.Join(dir, "cmdline"))
	p.Args = strings.FieldsFunc(string(cmdline), func(r rune) bool { return r == 0 })
	environ, _ := os.ReadFile(filepath.Join(dir, "environ"))
	p.Markers = markers(environ)
	cgroup, _ := os.ReadFile(filepath.Join(dir, "cgroup"))
	p.Cgroups = parseCgroups(string(cgroup))
	for _, file := range []OpenFile{
		{"program", "exe"}, {"working directory", "cwd"}, {"root", "root"}, {"output", "fd/1"}, {"error output", "fd/2"},
	} {
		if target, err := os.Readlink(filepath.Join(dir, file.Path)); err == nil {
			p.OpenFiles = append(p.OpenFiles, OpenFile{file.Role, target})
		}
	}
	return p
}

func markers(environ []byte) []string {
	var found []string
	for variable := range bytes.SplitSeq(environ, []byte{0}) {
		text := string(variable)
		if strings.HasPrefix(text, process.Marker("")) || strings.HasPrefix(text, RunIDEnvVar+"=") {
			found = append(found, text)
		}
	}
	return found
}

// parseCgroups returns the paths from "<number>:<controllers>:<path>" lines.
func parseCgroups(content string) []string {
	var groups []string
	for line := range strings.Lines(content) {
		if parts := strings.SplitN(strings.TrimSpace(line), ":", 3); len(parts) == 3 {
			groups = append(groups, parts[2])
		}
	}
	return groups
}
