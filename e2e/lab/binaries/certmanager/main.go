// SPDX-License-Identifier: Apache-2.0

// Command certmanager runs cert-manager's controllers from its Go packages, because cert-manager's own commands are
// nested modules that cannot be imported. `certmanager controller` issues Certificates for SelfSigned and CA issuers.
// `certmanager cainjector` injects CA bundles into webhook configurations, CRDs and APIServices. The ACME, Vault and
// Venafi issuers and the validating webhook are not included.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	ctrl.SetLogger(klog.Background())
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "certmanager:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) != 1 {
		return fmt.Errorf("expected one argument, controller or cainjector, got %d", len(args))
	}
	switch args[0] {
	case "controller":
		return runController(ctx)
	case "cainjector":
		return runInjector(ctx)
	default:
		return fmt.Errorf("unknown role %q: expected controller or cainjector", args[0])
	}
}
