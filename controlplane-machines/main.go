// SPDX-License-Identifier: Apache-2.0

//go:debug x509usefallbackroots=1

// Command controlplane-machines is the manager of the control plane provider for Machines. It also provides the
// subcommands of package pod, which run in Jobs.
package main

import (
	"os"

	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/app"
	"github.com/k0smotron/k0smotron/shared/command"
	"github.com/k0smotron/k0smotron/shared/manager"
)

func main() {
	err := manager.InstallRootCAs()
	if err == nil {
		err = app.Main(ctrl.SetupSignalHandler(), os.Args[1:])
	}
	if err != nil {
		command.Report(err)
		os.Exit(1)
	}
}
