// SPDX-License-Identifier: Apache-2.0

package host

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// Gather collects the host information for Check.
func Gather(paths layout.Paths) (Info, error) {
	hostInfo := Info{OS: runtime.GOOS, UID: os.Getuid()}
	_, err := exec.LookPath("apt-get")
	hostInfo.HasApt = err == nil
	if hostInfo.Links, err = links(); err != nil {
		return Info{}, err
	}
	if hostInfo.Routes, err = routes(); err != nil {
		return Info{}, err
	}
	entries, err := os.ReadDir(paths.State)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return Info{}, fmt.Errorf("reading the state directory: %w", err)
	}
	for _, entry := range entries {
		hostInfo.StateEntries = append(hostInfo.StateEntries, entry.Name())
	}
	return hostInfo, nil
}

// ClaimStateDir creates the state directory and marks it as owned by the lab.
func ClaimStateDir(paths layout.Paths) error {
	if err := os.MkdirAll(paths.State, 0o755); err != nil {
		return fmt.Errorf("creating the state directory: %w", err)
	}
	if err := os.WriteFile(filepath.Join(paths.State, marker), nil, 0o644); err != nil {
		return fmt.Errorf("marking the state directory: %w", err)
	}
	return nil
}

func links() (map[string][]netip.Prefix, error) {
	devices, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("listing network devices: %w", err)
	}
	found := make(map[string][]netip.Prefix, len(devices))
	for _, device := range devices {
		addresses, err := device.Addrs()
		if err != nil {
			return nil, fmt.Errorf("listing addresses of %s: %w", device.Name, err)
		}
		found[device.Name] = nil
		for _, address := range addresses {
			prefix, err := netip.ParsePrefix(address.String())
			if err == nil && prefix.Addr().Is4() {
				found[device.Name] = append(found[device.Name], prefix)
			}
		}
	}
	return found, nil
}

func routes() ([]Route, error) {
	content, err := os.ReadFile("/proc/net/route")
	if err != nil {
		return nil, fmt.Errorf("reading the routing table: %w", err)
	}
	return parseRoutes(string(content)), nil
}

// parseRoutes parses /proc/net/route. The columns are device, destination, gateway, flags, three counters and mask.
// Addresses are hexadecimal in host byte order, which is assumed to be little-endian.
func parseRoutes(table string) []Route {
	var found []Route
	for line := range strings.SplitSeq(table, "\n") {
		fields := strings.Fields(line)
		if len(fields) < 8 {
			continue
		}
		to, err := strconv.ParseUint(fields[1], 16, 32)
		mask, maskErr := strconv.ParseUint(fields[7], 16, 32)
		if err != nil || maskErr != nil {
			continue
		}
		ones, _ := net.IPMask(bytesOf(mask)).Size()
		address, _ := netip.AddrFromSlice(bytesOf(to))
		found = append(found, Route{To: netip.PrefixFrom(address, ones), Device: fields[0]})
	}
	return found
}

func bytesOf(n uint64) []byte {
	return []byte{byte(n), byte(n >> 8), byte(n >> 16), byte(n >> 24)}
}
