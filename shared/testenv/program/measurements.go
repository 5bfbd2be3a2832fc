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

// report reports the measurements and returns whether one exceeds its limit. Only a limit of zero fails the benchmark,
// because the other figures depend on the machine. Go omits the metrics of a failed benchmark, so they are also logged.
func report(b *testing.B, measurements []measurement) (exceeded bool) {
	b.Helper()
	for _, m := range measurements {
		b.ReportMetric(m.value, m.name)
		exceeded = exceeded || m.value > m.limit
		if m.limit == 0 && m.value > 0 {
			b.Errorf("%s must be zero", m.name)
		}
	}
	if exceeded || b.Failed() {
		b.Log(measurements)
	}
	return exceeded
}
