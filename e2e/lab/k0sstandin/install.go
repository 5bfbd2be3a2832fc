// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/k0smotron/k0smotron/e2e/lab/k0sstandin/internal/service"
)

// installOnlyFlags apply to `k0s install` itself. All other flags are copied to the systemd unit.
var installOnlyFlags = []string{"force", "env", "start"}

// pathFlags are converted to absolute paths, because the service has a different working directory.
var pathFlags = []string{"data-dir", "kubelet-root-dir", "token-file", "config"}

func installCommand() *cobra.Command {
	install := &cobra.Command{Use: "install", Short: "Install k0s as a systemd service", Args: cobra.NoArgs}
	var controller controllerOptions
	var worker workerOptions
	for _, role := range []string{"controller", "worker"} {
		command := &cobra.Command{
			Use: role, Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error {
				if role == "worker" {
					return installRole(cmd, role)
				}
				return installController(cmd, controller)
			},
		}
		flags := command.Flags()
		flags.Bool("force", false, "replace an installed service")
		flags.StringArrayP("env", "e", nil, "environment of the service, NAME=VALUE")
		flags.Bool("start", false, "start the service")
		if role == "controller" {
			controller.register(flags)
		} else {
			worker.register(flags)
		}
		install.AddCommand(command)
	}
	return install
}

// installController validates the configuration first, so that errors are not hidden in the service log.
func installController(cmd *cobra.Command, options controllerOptions) error {
	cfg, err := loadConfig(options.config)
	if err != nil {
		return err
	}
	if err := options.check(cfg); err != nil {
		return err
	}
	return installRole(cmd, "controller")
}

func installRole(cmd *cobra.Command, role string) error {
	if os.Geteuid() != 0 {
		return errors.New("this command must be run as root")
	}
	args, err := unitArgs(cmd.Flags())
	if err != nil {
		return err
	}
	executable, err := os.Executable()
	if err != nil {
		return fmt.Errorf("locating the executable: %w", err)
	}
	environment, err := cmd.Flags().GetStringArray("env")
	if err != nil {
		return fmt.Errorf("reading environment: %w", err)
	}
	unit := service.Unit{
		Role:        role,
		Executable:  executable,
		Args:        append([]string{role}, args...),
		Environment: environment,
	}
	existing := service.KeepExisting
	if cmd.Flags().Changed("force") {
		existing = service.ReplaceExisting
	}
	if err := service.Install(cmd.Context(), unit, existing); err != nil || !cmd.Flags().Changed("start") {
		return err
	}
	return service.Start(cmd.Context())
}

// unitArgs returns the explicitly set flags as arguments for the systemd unit.
func unitArgs(flags *pflag.FlagSet) ([]string, error) {
	var args []string
	var errs error
	flags.Visit(func(flag *pflag.Flag) {
		if slices.Contains(installOnlyFlags, flag.Name) {
			return
		}
		value := strings.Trim(flag.Value.String(), "[]")
		if slices.Contains(pathFlags, flag.Name) {
			absolute, err := filepath.Abs(value)
			errs, value = errors.Join(errs, err), absolute
		}
		args = append(args, "--"+flag.Name+"="+value)
	})
	return args, errs
}

func startCommand() *cobra.Command {
	return &cobra.Command{
		Use: "start", Short: "Start the installed service", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return service.Start(cmd.Context()) },
	}
}

func stopCommand() *cobra.Command {
	return &cobra.Command{
		Use: "stop", Short: "Stop the installed service", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return service.Stop(cmd.Context()) },
	}
}
