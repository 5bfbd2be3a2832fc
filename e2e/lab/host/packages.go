// SPDX-License-Identifier: Apache-2.0

package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// Packages lists the Debian packages the lab needs on its host. `lab down` leaves them installed.
func Packages() []string {
	return []string{
		"ca-certificates",
		"conntrack",
		"containerd",
		"containernetworking-plugins",
		"debootstrap",
		"iproute2",
		"iptables",
		"jq",
		"kmod",
		"mount",
		"procps",
		"runc",
		"systemd-container",
		"util-linux",
	}
}

// Debian maintainer scripts run policyFile before starting a service. Exit code 101 prevents the start.
const (
	policyFile = "/usr/sbin/policy-rc.d"
	policy     = "#!/bin/sh\n# written by the k0smotron lab while it installs packages\nexit 101\n"
)

// InstallPackages installs missing packages without starting their services, and returns the newly installed names.
func InstallPackages(ctx context.Context, names []string) ([]string, error) {
	missing, err := missingPackages(ctx, names)
	if err != nil || len(missing) == 0 {
		return nil, err
	}
	restore, err := blockServiceStart()
	if err != nil {
		return nil, err
	}
	defer restore()
	if err := command.Run(ctx, "apt-get", "update", "-q"); err != nil {
		return nil, err
	}
	install := append(
		[]string{"DEBIAN_FRONTEND=noninteractive", "apt-get", "install", "-q", "-y", "--no-install-recommends"},
		missing...)
	return missing, command.Run(ctx, "env", install...)
}

func missingPackages(ctx context.Context, names []string) ([]string, error) {
	// dpkg-query fails if any package is unknown, but still lists the others.
	query := append(
		[]string{"-c", `dpkg-query -W -f '${Package} ${db:Status-Status}\n' "$@" 2>/dev/null || true`, "sh"},
		names...)
	output, err := command.Output(ctx, "sh", query...)
	return notInstalled(names, output), err
}

// notInstalled returns the names that are not installed according to listing, which has "<package> <status>" lines.
func notInstalled(names []string, listing string) []string {
	installed := map[string]bool{}
	for line := range strings.SplitSeq(listing, "\n") {
		if name, status, _ := strings.Cut(line, " "); status == "installed" {
			installed[name] = true
		}
	}
	var missing []string
	for _, name := range names {
		if !installed[name] {
			missing = append(missing, name)
		}
	}
	return missing
}

// blockServiceStart prevents packages from starting services until restore is called. restore reinstates the host's
// previous policy, if any.
func blockServiceStart() (restore func(), err error) {
	old, err := os.ReadFile(policyFile)
	existed := err == nil
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("reading %s: %w", policyFile, err)
	}
	info, _ := os.Stat(policyFile)
	if err := os.WriteFile(policyFile, []byte(policy), 0o755); err != nil {
		return nil, fmt.Errorf("writing the service start policy: %w", err)
	}
	return func() {
		if existed {
			_ = os.WriteFile(policyFile, old, info.Mode())
			return
		}
		_ = os.Remove(policyFile)
	}, nil
}
