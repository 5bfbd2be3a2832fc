//go:build !race

// SPDX-License-Identifier: Apache-2.0

package decide_test

// raceDetector is true if the race detector is enabled, which makes simulations ten times slower.
const raceDetector = false
