// SPDX-License-Identifier: Apache-2.0

package host

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// ipForwardPath is the sysctl that lets the lab network reach destinations beyond the host.
const ipForwardPath = "/proc/sys/net/ipv4/ip_forward"

func savedForwardingFile(p layout.Paths) string { return filepath.Join(p.State, "former-ip-forward") }

// EnableForwarding enables IPv4 forwarding and saves the original setting.
func EnableForwarding(p layout.Paths) error {
	content, err := os.ReadFile(ipForwardPath)
	if err != nil {
		return fmt.Errorf("reading net.ipv4.ip_forward: %w", err)
	}
	if _, err := os.Stat(savedForwardingFile(p)); errors.Is(err, os.ErrNotExist) {
		if err := layout.Write(savedForwardingFile(p), content, 0o644); err != nil {
			return err
		}
	}
	return setForwarding([]byte("1"))
}

// RestoreForwarding restores the setting saved by EnableForwarding, if any.
func RestoreForwarding(p layout.Paths) error {
	content, err := os.ReadFile(savedForwardingFile(p))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading the saved value of net.ipv4.ip_forward: %w", err)
	}
	return setForwarding(content)
}

func setForwarding(value []byte) error {
	if err := os.WriteFile(ipForwardPath, value, 0o644); err != nil {
		return fmt.Errorf("setting net.ipv4.ip_forward: %w", err)
	}
	return nil
}
