// SPDX-License-Identifier: Apache-2.0

// Command k0sstandin replaces k0s when the lab is offline. It emulates only the k0s behavior that the providers rely
// on, and runs real Kubernetes components. It imports no provider and must pass the same contract tests as k0s
// (e2e/k0scontract).
//
// The stand-in is at least as strict as k0s. It exits with code 1 on unknown flags, unknown or misplaced configuration
// keys, non-worker tokens, and keys or tokens that other users can read. k0s itself ignores unknown keys under
// spec.api, spec.network, spec.storage and spec.images, and accepts keys with any file mode.
//
// `k0s version` prints only the emulated version to stdout, because scripts compare it. Every command identifies itself
// as the stand-in on stderr, and the status socket reports StandIn: true.
//
// Not supported: joining as a controller, Autopilot updates, Helm charts, node-local and control plane load balancing,
// kube-router, Calico and metrics-server. The lab's test manifests disable the features that depend on them.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/k0smotron/k0smotron/e2e/lab/k0sstandin/internal/version"
)

func main() {
	os.Exit(run())
}

func run() int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	fmt.Fprintln(os.Stderr, version.Notice)
	if err := rootCommand().ExecuteContext(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "Error:", err)
		return 1
	}
	return 0
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use: "k0s", Short: version.Notice, SilenceErrors: true, SilenceUsage: true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
		// Without this an unknown command prints the help and succeeds.
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.AddCommand(controllerCommand(), workerCommand(), installCommand(), startCommand(), stopCommand(),
		statusCommand(), versionCommand(), configCommand())
	return root
}
