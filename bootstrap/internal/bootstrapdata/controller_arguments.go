// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/shared/contract"
)

// controllerArguments returns the k0s arguments that install a controller. --force makes the installation idempotent.
// AUTOPILOT_HOSTNAME sets the name of the ControlNode, because the default (the hostname) cannot be derived from the Machine.
func controllerArguments(c Controller) []string {
	arguments := []string{
		"install", "controller", "--force",
		"--config=" + configPath(c.Spec.InstallSpec),
		"--enable-dynamic-config",
		"--env=AUTOPILOT_HOSTNAME=" + c.MachineName,
	}
	if c.JoinToken != "" {
		arguments = append(arguments, "--token-file="+tokenPath(c.Spec.InstallSpec))
	}
	arguments = append(arguments, proxyArguments(c.Spec.Proxy)...)
	userArgs := unquote(c.Spec.Args)
	if !c.Spec.RunsWorker() {
		return append(arguments, userArgs...)
	}
	labels, userArgs := extractFlag(userArgs, labelsFlag)
	labels = append(labels, contract.MachineNameLabel+"="+contract.MachineNameValue(c.MachineName))
	slices.Sort(labels)
	arguments = append(arguments, labelsFlag+strings.Join(slices.Compact(labels), ","))
	return append(arguments, withKubeletFlags(c.Spec.InstallSpec, c.MachineName, userArgs)...)
}
