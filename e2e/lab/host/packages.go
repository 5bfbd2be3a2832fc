// SPDX-License-Identifier: Apache-2.0

package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

// Packages lists the Debian packages the lab needs on its host. `lab down` leaves them installed.
// systemd-nspawn comes from the machine image instead, because installing it can upgrade the host's systemd.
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
		"util-linux",
	}
}

// Debian maintainer scripts run policyFile before starting a service. Exit code 101 prevents the start.
const (
	policyFile = "/usr/sbin/policy-rc.d"
	policy     = "#!/bin/sh\n# written by the k0smotron lab while it installs packages\nexit 101\n"
)

// allowUpgradesEnvVar permits package upgrades, for disposable hosts such as CI runners.
const allowUpgradesEnvVar = "LAB_ALLOW_UPGRADES"

// programs maps packages to the program that the lab needs from them. Other vendors ship these programs in packages
// that conflict with the distribution's, such as Docker's containerd.io.
var programs = map[string]string{
	"containerd": "containerd", "runc": "runc", "docker.io": "dockerd", "busybox": "busybox",
}

// InstallPackages installs missing packages without starting their services, and returns the newly installed names. If
// apt would remove or upgrade an installed package, it returns an error and installs nothing.
func InstallPackages(ctx context.Context, names []string) ([]string, error) {
	missing, err := MissingPackages(ctx, names)
	if err != nil || len(missing) == 0 {
		return nil, err
	}
	if err := command.Run(ctx, "apt-get", "update", "-q"); err != nil {
		return nil, err
	}
	install := append([]string{
		"LC_ALL=C", "DEBIAN_FRONTEND=noninteractive", "NEEDRESTART_SUSPEND=1", // Ubuntu would restart unrelated services.
		"apt-get", "install", "-q", "-y", "--no-install-recommends",
	}, missing...)
	simulation, err := command.Output(ctx, "env", append(install, "--simulate")...)
	if err != nil {
		return nil, err
	}
	if changes := forbiddenChanges(simulation); len(changes) > 0 {
		return nil, fmt.Errorf("the lab does not change installed packages, but installing %s would %s; "+
			"install the missing packages yourself, or use another host",
			strings.Join(missing, " "), strings.Join(changes, ", "))
	}
	unblock, err := blockServiceStart(policyFile)
	if err != nil {
		return nil, err
	}
	defer unblock()
	return missing, command.Run(ctx, "env", append(install, "--no-remove")...)
}

// forbiddenChanges returns the removals and upgrades in the output of apt-get --simulate. An upgrade has the form
// "Inst <package> [<installed version>] (<new version>)".
func forbiddenChanges(simulation string) []string {
	var changes []string
	for line := range strings.Lines(simulation) {
		switch fields := strings.Fields(line); {
		case len(fields) < 3:
		case fields[0] == "Remv" || fields[0] == "Purg":
			changes = append(changes, "remove "+fields[1])
		case fields[0] == "Inst" && strings.HasPrefix(fields[2], "[") && os.Getenv(allowUpgradesEnvVar) == "":
			changes = append(changes, "upgrade "+fields[1])
		}
	}
	return changes
}

// MissingPackages returns the packages that are not installed, except those whose program is already in PATH.
func MissingPackages(ctx context.Context, names []string) ([]string, error) {
	// dpkg-query fails if any package is unknown, but still lists the others.
	query := append(
		[]string{"-c", `dpkg-query -W -f '${Package} ${db:Status-Status}\n' "$@" 2>/dev/null || true`, "sh"},
		names...)
	output, err := command.Output(ctx, "sh", query...)
	return slices.DeleteFunc(notInstalled(names, output), func(name string) bool {
		_, err := exec.LookPath(programs[name])
		return err == nil
	}), err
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

// blockServiceStart prevents packages from starting services until unblock is called. If the host has its own policy,
// that policy applies instead. A policy from an interrupted installation is reused and removed.
func blockServiceStart(file string) (unblock func(), err error) {
	if _, err := os.Lstat(file); errors.Is(err, os.ErrNotExist) {
		if err := os.WriteFile(file, []byte(policy), 0o755); err != nil {
			return nil, fmt.Errorf("writing the service start policy: %w", err)
		}
	}
	return func() {
		if content, err := os.ReadFile(file); err == nil && string(content) == policy {
			_ = os.Remove(file)
		}
	}, nil
}
