// SPDX-License-Identifier: Apache-2.0

package program

import (
	"fmt"
	"math"
	"testing"
)

// measurement is a measured value and its upper limit.
type measurement struct {
	name         string
	value, limit float64
}

// info returns a measurement without a limit.
func info(name string, value float64) measurement { return measurement{name, value, math.Inf(1)} }

func (m measurement) String() string {
	if math.IsInf(m.limit, 1) {
		return fmt.Sprintf("%s: %.2f", m.name, m.value)
	}
	return fmt.Sprintf("%s: %.2f, at most %.0f", m.name, m.value, m.limit)
}

// report reports the measurements and fails the benchmark if one exceeds its limit. It also logs them on failure,
// because Go omits the metrics of a failed benchmark.
func report(b *testing.B, measurements []measurement) {
	b.Helper()
	for _, m := range measurements {
		b.ReportMetric(m.value, m.name)
		if m.value > m.limit {
			b.Errorf("%s is above its limit", m.name)
		}
	}
	if b.Failed() {
		b.Log(measurements)
	}
}
