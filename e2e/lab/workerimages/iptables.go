// SPDX-License-Identifier: Apache-2.0

package workerimages

import (
	"context"
	"errors"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/image"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// multicall is Debian's iptables multi-call binary. It uses the nftables backend, like the machine, so that kube-proxy
// and the kubelet write to the same tables.
const multicall = "/usr/sbin/xtables-nft-multi"

// iptablesNames are the commands that kube-proxy runs. Each is a symbolic link to multicall.
var iptablesNames = []string{
	"iptables", "iptables-save", "iptables-restore", "ip6tables", "ip6tables-save", "ip6tables-restore",
}

// libraryPattern matches a library path followed by its load address in ldd output.
var libraryPattern = regexp.MustCompile(`(?m)(/\S+) \(0x[0-9a-f]+\)$`)

// IptablesFiles returns iptables, its extensions and their shared libraries from a Debian root file system. It
// includes the shared libraries of programs, which may be statically linked.
func IptablesFiles(ctx context.Context, rootfs string, programs ...string) ([]image.File, error) {
	extensions, err := runInChroot(ctx, rootfs, "sh", "-c", "echo /usr/lib/*/xtables")
	if err != nil {
		return nil, err
	}
	// The statistic extension, which balances traffic across Service endpoints, needs an additional library.
	listing, err := runInChroot(ctx, rootfs, "ldd", multicall, strings.TrimSpace(extensions)+"/libxt_statistic.so")
	if err != nil {
		return nil, err
	}
	libraries := parseLibraries(listing)
	for _, file := range programs {
		if listing, err = runInChroot(ctx, rootfs, "ldd", file); err == nil { // ldd fails for a static binary.
			libraries = append(libraries, parseLibraries(listing)...)
		}
	}
	libraries = slices.Compact(slices.Sorted(slices.Values(libraries)))
	if len(libraries) == 0 {
		return nil, errors.New("ldd reported no shared libraries for iptables")
	}
	// Resolve symbolic links inside the chroot, because they may be absolute.
	resolved, err := runInChroot(ctx, rootfs, append([]string{"readlink", "-f"}, libraries...)...)
	if err != nil {
		return nil, err
	}
	return assemble(rootfs, strings.TrimSpace(extensions), libraries, strings.Fields(resolved)), nil
}

func assemble(rootfs, extensions string, libraries, resolved []string) []image.File {
	files := []image.File{
		{Path: multicall, Source: filepath.Join(rootfs, multicall)},
		{Path: extensions, Source: filepath.Join(rootfs, extensions)},
		{Path: "/etc/protocols", Source: filepath.Join(rootfs, "/etc/protocols")},
	}
	for i, name := range libraries {
		files = append(files, image.File{Path: name, Source: filepath.Join(rootfs, resolved[i])})
	}
	for _, name := range iptablesNames {
		files = append(files, image.File{Path: path.Join("/usr/sbin", name), Link: path.Base(multicall)})
	}
	return files
}

func parseLibraries(listing string) []string {
	var paths []string
	for _, match := range libraryPattern.FindAllStringSubmatch(listing, -1) {
		paths = append(paths, match[1])
	}
	return paths
}

func runInChroot(ctx context.Context, rootfs string, args ...string) (string, error) {
	return command.Output(ctx, "chroot", append([]string{rootfs}, args...)...)
}
