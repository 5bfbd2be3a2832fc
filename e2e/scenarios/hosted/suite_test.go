// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package hosted contains the end-to-end scenarios for hosted control planes.
package hosted

import (
	"os"
	"testing"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/capichecks"
)

var lab *framework.Lab

func TestMain(m *testing.M) {
	os.Exit(capichecks.InSuite(func() int { return framework.Run(m, &lab, "bootstrap", "controlplane-incluster") }))
}
