// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package gitops manages both kinds of control plane with Flux's apply engine.
package gitops

import (
	"os"
	"testing"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

var lab *framework.Lab

func TestMain(m *testing.M) {
	os.Exit(framework.Run(m, &lab, "bootstrap", "controlplane-incluster", "controlplane-machines"))
}
