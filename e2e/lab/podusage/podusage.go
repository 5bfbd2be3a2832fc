// SPDX-License-Identifier: Apache-2.0

// Package podusage measures the processes of pods that run on this host.
package podusage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/procfs"
	corev1 "k8s.io/api/core/v1"
)

const mebibyte = 1 << 20

// Usage is the resource usage of one or more processes.
type Usage struct {
	// CPU is the user and system time since the start, in seconds.
	CPU float64
	// Anonymous is the resident heap and stack memory, in MiB.
	Anonymous float64
	// Private is the resident memory that no other process maps, in MiB. It includes unshared pages of the executable.
	Private float64
}

// Process is a process in a pod.
type Process struct {
	Usage

	PID int
	// Name is the name of the executable, which the kernel truncates to 15 characters.
	Name string
}

// Processes returns the processes of the pods. It omits processes that exit during the call.
func Processes(pods ...corev1.Pod) ([]Process, error) {
	all, err := procfs.AllProcs()
	if err != nil {
		return nil, fmt.Errorf("listing processes: %w", err)
	}
	var processes []Process
	for _, process := range all {
		groups, _ := process.Cgroups()
		paths := fmt.Sprint(groups)
		if !slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return strings.Contains(paths, string(pod.UID)) }) {
			continue
		}
		stat, statErr := process.Stat()
		pages, pagesErr := process.ProcSMapsRollup()
		if statErr != nil || pagesErr != nil {
			continue
		}
		processes = append(processes, Process{PID: process.PID, Name: stat.Comm, Usage: Usage{
			CPU: stat.CPUTime(), Anonymous: float64(pages.Anonymous) / mebibyte,
			Private: float64(pages.PrivateClean+pages.PrivateDirty) / mebibyte,
		}})
	}
	return processes, nil
}

// Total returns the combined usage of the processes with one of the names, or of all processes if no name is given.
func Total(processes []Process, names ...string) Usage {
	var total Usage
	for _, process := range processes {
		if len(names) == 0 || slices.Contains(names, process.Name) {
			total.CPU += process.CPU
			total.Anonymous += process.Anonymous
			total.Private += process.Private
		}
	}
	return total
}
