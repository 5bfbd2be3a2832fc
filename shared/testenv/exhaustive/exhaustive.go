// SPDX-License-Identifier: Apache-2.0

// Package exhaustive selects between the test volume of `make test` and that of `make test-exhaustive`.
package exhaustive

import (
	"os"
)

// Enabled reports whether the environment contains EXHAUSTIVE=1.
func Enabled() bool { return os.Getenv("EXHAUSTIVE") == "1" }

// Simulations returns the number of random runs for a simulator that runs normal times in `make test`.
func Simulations(normal uint64) uint64 {
	if Enabled() {
		return 100_000
	}
	return normal
}
