// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package install tests installing, upgrading and removing the providers with clusterctl and Helm. It is a separate package
// because no cluster may exist while it runs.
package install

import (
	"os"
	"testing"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

var lab *framework.Lab

func TestMain(m *testing.M) {
	os.Exit(framework.Run(m, &lab, "bootstrap", "controlplane-incluster", "controlplane-machines"))
}
