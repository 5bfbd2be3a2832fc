// SPDX-License-Identifier: Apache-2.0

package program

import (
	"fmt"
	"math"
	"testing"
)

// measurement is a measured value and its upper limit.
type figure struct {
	name         string
	value, limit float64
}

// info returns a measurement without a limit.
func info(name string, value float64) figure { return figure{name, value, math.Inf(1)} }

func (f figure) String() string {
	if math.IsInf(f.limit, 1) {
		return fmt.Sprintf("%s: %.2f", f.name, f.value)
	}
	return fmt.Sprintf("%s: %.2f, at most %.0f", f.name, f.value, f.limit)
}

// report reports the measurements and fails the benchmark if one exceeds its limit. It also logs them on failure,
// because Go omits the metrics of a failed benchmark.
func report(b *testing.B, figures []figure) {
	b.Helper()
	for _, f := range figures {
		b.ReportMetric(f.value, f.name)
		if f.value > f.limit {
			b.Errorf("%s is above its limit", f.name)
		}
	}
	if b.Failed() {
		b.Log(figures)
	}
}
