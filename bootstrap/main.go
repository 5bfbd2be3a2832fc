// SPDX-License-Identifier: Apache-2.0

//go:debug x509usefallbackroots=1

// Command bootstrap is the manager of the bootstrap provider.
package main

import (
	"fmt"
	"os"

	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/k0smotron/k0smotron/bootstrap/internal/app"
	"github.com/k0smotron/k0smotron/shared/manager"
)

func main() {
	err := manager.InstallRootCAs()
	if err == nil {
		err = app.Main(ctrl.SetupSignalHandler(), os.Args[1:])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "Error:", err)
		os.Exit(1)
	}
}
