// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	"slices"
	"strings"

	"github.com/k0smotron/k0smotron/shared/contract"
)

// controllerArguments are the arguments with which k0s is installed. --force
// makes the step repeatable: it replaces a unit that an interrupted try left
// behind. AUTOPILOT_HOSTNAME is how k0s names the controller in the cluster; it
// would be the machine's host name, which nobody can derive from the Machine.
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
	users := unquote(c.Spec.Args)
	if !c.Spec.RunsWorker() {
		return append(arguments, users...)
	}
	labels, users := takeOut(users, labelsFlag)
	labels = append(labels, contract.MachineNameLabel+"="+contract.MachineNameValue(c.MachineName))
	slices.Sort(labels)
	arguments = append(arguments, labelsFlag+strings.Join(slices.Compact(labels), ","))
	return append(arguments, withKubeletFlags(c.Spec.InstallSpec, c.MachineName, users)...)
}
