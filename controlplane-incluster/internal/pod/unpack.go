// SPDX-License-Identifier: Apache-2.0

package pod

import (
	"context"
	"os"

	"github.com/spf13/pflag"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/pod/components"
)

// unpackCommand runs in k0s-image/Dockerfile. Users keep copies of that file, so the flags must remain compatible.
func unpackCommand(flags *pflag.FlagSet) func(context.Context) error {
	k0s := flags.String("k0s", "", "k0s executable, with the modification time that it has in its image.")
	root := flags.String("root", "", "Directory that receives the files to add to the image.")
	return func(context.Context) error { return components.Unpack(*k0s, *root, os.Stdout) }
}
