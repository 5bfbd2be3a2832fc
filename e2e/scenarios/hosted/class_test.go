// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// A Cluster that only names a class and a version works, with its worker.
func TestClusterClass(t *testing.T) {
	lab.Beside(t, time.Minute)
	cluster := lab.CreateFromClass(t, "class")
	cluster.Works(t, 6*time.Minute)
	assert.Len(t, cluster.List(t, controlPlane), 1)
	cluster.Delete(t) // The class stays, until the test ends.
}
