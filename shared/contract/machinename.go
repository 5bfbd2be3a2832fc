// SPDX-License-Identifier: Apache-2.0

package contract

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// MachineNameValue returns the value of MachineNameLabel for a Machine. A name that is too long for a label value is
// truncated and gets a hash suffix.
func MachineNameValue(machine string) string {
	if len(machine) <= NameLimit {
		return machine
	}
	sum := sha256.Sum256([]byte(machine))
	tail := "-" + hex.EncodeToString(sum[:])[:hashLength]
	return strings.TrimRight(machine[:NameLimit-len(tail)], "-.") + tail
}
