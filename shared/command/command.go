// SPDX-License-Identifier: Apache-2.0

// Package command runs the subcommands of the providers' containers. Sidecars use it, so it imports no Kubernetes client.
package command

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/spf13/pflag"

	"github.com/k0smotron/k0smotron/shared/docs"
)

// Commands maps subcommand names to functions that register flags and return the command to run. Flags are required
// unless they are [Optional].
type Commands map[string]func(flags *pflag.FlagSet) func(ctx context.Context) error

const optionalKey = "optional"

// Optional lets a container omit a registered flag.
func Optional(flags *pflag.FlagSet, name string) {
	flags.Lookup(name).Annotations = map[string][]string{optionalKey: nil}
}

// Has reports whether args starts with one of the subcommands.
func (c Commands) Has(args []string) bool { return len(args) > 0 && c[args[0]] != nil }

// Run runs a subcommand with its arguments.
func (c Commands) Run(ctx context.Context, args []string) error {
	if !c.Has(args) {
		return fmt.Errorf("specify one of the subcommands %v", slices.Sorted(maps.Keys(c)))
	}
	flags := pflag.NewFlagSet(args[0], pflag.ContinueOnError)
	run := c[args[0]](flags)
	if err := flags.Parse(args[1:]); errors.Is(err, pflag.ErrHelp) {
		return nil
	} else if err != nil {
		return err
	}
	var missing error
	flags.VisitAll(func(flag *pflag.Flag) {
		if _, optional := flag.Annotations[optionalKey]; !flag.Changed && !optional {
			missing = errors.Join(missing, fmt.Errorf("%s requires --%s: %s", args[0], flag.Name, flag.Usage))
		}
	})
	if missing != nil {
		return missing
	}
	if err := CheckNamespace(os.Getenv); err != nil {
		return err
	}
	return run(ctx)
}

// Report prints err and makes it the termination message, from which conditions quote it. The log is not sufficient,
// because an admission controller may have changed the container's terminationMessagePolicy.
func Report(err error) {
	fmt.Fprintln(os.Stderr, "Error:", err)
	// The file exists only in a pod.
	if file, openErr := os.OpenFile("/dev/termination-log", os.O_WRONLY|os.O_TRUNC, 0); openErr == nil {
		_, _ = fmt.Fprintln(file, "Error:", err)
		_ = file.Close()
	}
}

// Environment variables for [CheckNamespace].
const (
	// EnvNamespace is the pod's namespace, set by the kubelet.
	EnvNamespace = "POD_NAMESPACE"
	// EnvNamespaceHash is the [NamespaceHash] of the namespace for which the pod was rendered. Tools that copy objects may
	// replace the name of the namespace, but not its hash.
	EnvNamespaceHash = "K0SMOTRON_NAMESPACE_HASH"
)

// NamespaceHash returns the value of [EnvNamespaceHash].
func NamespaceHash(namespace string) string {
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(namespace)))
}

// CheckNamespace returns an error if the pod was copied from another namespace. Its configuration would then refer to
// the datastore and the snapshots of the original.
func CheckNamespace(getenv func(string) string) error {
	if rendered := getenv(EnvNamespaceHash); rendered != "" && rendered != NamespaceHash(getenv(EnvNamespace)) {
		return errors.New("this pod was copied from another namespace and would use the data of the original cluster; see " +
			docs.CopiedNamespace)
	}
	return nil
}
