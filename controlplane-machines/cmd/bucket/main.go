// SPDX-License-Identifier: Apache-2.0

// Command bucket uploads and downloads etcd snapshots. It is a separate binary in the provider image, so that the cloud
// SDKs do not increase the memory usage of the other binaries.
package main

import (
	"os"

	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/k0smotron/k0smotron/shared/backup/bucket"
	"github.com/k0smotron/k0smotron/shared/command"
)

func main() {
	if err := bucket.Run(ctrl.SetupSignalHandler(), os.Args[1:]); err != nil {
		command.Report(err)
		os.Exit(1)
	}
}
