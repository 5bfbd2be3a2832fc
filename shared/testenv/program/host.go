// SPDX-License-Identifier: Apache-2.0

package program

import (
	"errors"
	"io/fs"
	"testing"

	"github.com/prometheus/procfs"
	"github.com/stretchr/testify/require"
)

// proc opens /proc. It returns false on systems that do not have it.
func proc(t testing.TB) (procfs.FS, bool) {
	t.Helper()
	system, err := procfs.NewDefaultFS()
	if errors.Is(err, fs.ErrNotExist) {
		return procfs.FS{}, false
	}
	require.NoError(t, err)
	return system, true
}

// memory returns the peak resident memory of the process in MiB, or 0 if /proc is unavailable.
func (p *Program) memory(t testing.TB) float64 {
	t.Helper()
	system, available := proc(t)
	if !available {
		return 0
	}
	process, err := system.Proc(p.process)
	require.NoError(t, err)
	status, err := process.NewStatus()
	require.NoError(t, err)
	require.NotZero(t, status.VmHWM)
	return float64(status.VmHWM) / (1 << 20)
}

// cpuTimes contains the CPU seconds since boot.
type cpuTimes struct{ stolen, all float64 }

// readCPUTimes returns the zero value if /proc is unavailable.
func readCPUTimes(t testing.TB) cpuTimes {
	t.Helper()
	system, available := proc(t)
	if !available {
		return cpuTimes{}
	}
	stat, err := system.Stat()
	require.NoError(t, err)
	c := stat.CPUTotal
	return cpuTimes{
		stolen: c.Steal,
		all:    c.User + c.Nice + c.System + c.Idle + c.Iowait + c.IRQ + c.SoftIRQ + c.Steal,
	}
}

// stolenSince returns the percentage of CPU time that the hypervisor gave to other guests.
func (p cpuTimes) stolenSince(before cpuTimes) float64 {
	if p.all == before.all {
		return 0
	}
	return 100 * (p.stolen - before.stolen) / (p.all - before.all)
}
