// SPDX-License-Identifier: Apache-2.0

// Package pod holds the subcommands of the manager that run inside of the pods of a control plane. They work beside every
// k0s and etcd image and need no shell.
package pod

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/spf13/pflag"

	"github.com/k0smotron/k0smotron/shared/manager"
)

// command is a subcommand: it defines its flags, all of which are needed, and answers what to run with them.
type command func(flags *pflag.FlagSet) func(ctx context.Context) error

func commands() map[string]command {
	return map[string]command{
		"place": placeCommand, "guard": guardCommand, "health": healthCommand, "maintain": maintainCommand,
		"snapshot": snapshotCommand, "prove": proveCommand, "remove": removeCommand, "restored": restoredCommand,
		"claim": claimCommand,
	}
}

// IsCommand tells whether the arguments of the program call a subcommand.
func IsCommand(args []string) bool {
	return len(args) > 0 && slices.Contains(slices.Collect(maps.Keys(commands())), args[0])
}

// Run runs a subcommand with its arguments.
func Run(ctx context.Context, args []string) error {
	flags := pflag.NewFlagSet(args[0], pflag.ContinueOnError)
	run := commands()[args[0]](flags)
	if err := flags.Parse(args[1:]); err != nil {
		return manager.IgnoreHelp(err)
	}
	var missing error
	flags.VisitAll(func(flag *pflag.Flag) {
		if !flag.Changed {
			missing = errors.Join(missing, fmt.Errorf("%s needs --%s: %s", args[0], flag.Name, flag.Usage))
		}
	})
	if missing != nil {
		return missing
	}
	return run(ctx)
}

// listenAndServe answers HTTP requests until ctx ends, which is no error.
func listenAndServe(ctx context.Context, address string, handler http.Handler) error {
	server := &http.Server{Addr: address, Handler: handler, ReadHeaderTimeout: questionTime}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("answering at %s: %w", address, err)
	}
	return nil
}
