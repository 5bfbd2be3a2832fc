// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// Flags whose user-provided values are merged with generated values.
const (
	labelsFlag = "--labels="
	taintsFlag = "--taints="
)

// workerArguments returns the k0s arguments that install a worker. --force makes the installation idempotent by
// replacing the unit from an interrupted attempt.
func workerArguments(w Worker) []string {
	arguments := []string{
		"install", "worker", "--force",
		"--token-file=" + tokenPath(w.Spec.InstallSpec),
	}
	labels, userArgs := extractFlag(unquote(w.Spec.Args), labelsFlag)
	taints, userArgs := extractFlag(userArgs, taintsFlag)
	if list := labelList(w, labels); list != "" {
		arguments = append(arguments, labelsFlag+list)
	}
	arguments = append(arguments, taintsFlag+taintList(w.Spec.NodeTaints, taints))
	if w.Spec.WorkerProfile != "" {
		arguments = append(arguments, "--profile="+w.Spec.WorkerProfile)
	}
	arguments = append(arguments, proxyArguments(w.Spec.Proxy)...)
	userArgs = withKubeletFlags(w.Spec.InstallSpec, w.MachineName, userArgs)
	return slices.Concat(arguments, autopilotHostname(userArgs), userArgs)
}

// hostnameOverride matches the last --hostname-override of the kubelet. Instance data references may contain spaces.
var hostnameOverride = regexp.MustCompile(`^--kubelet-extra-args=.*--hostname-override=((?:\{\{.*?\}\}|\S)+)`)

// autopilotHostname passes an overridden Node name to autopilot, which otherwise watches the Node named after the host.
func autopilotHostname(arguments []string) []string {
	const flag = "--env=AUTOPILOT_HOSTNAME="
	var added []string
	for _, argument := range arguments {
		if strings.HasPrefix(argument, flag) {
			return nil
		}
		if match := hostnameOverride.FindStringSubmatch(argument); match != nil {
			added = []string{flag + match[1]}
		}
	}
	return added
}

// WorkerProfile returns the name of the profile that configures the kubelet.
func WorkerProfile(spec bootstrapv1.K0sWorkerConfigSpec) string {
	for _, argument := range unquote(spec.Args) {
		if profile, found := strings.CutPrefix(argument, "--profile="); found {
			return profile
		}
	}
	return cmp.Or(spec.WorkerProfile, "default")
}

// unquote removes quotes around whole values. Manifests written for providers that use a shell contain --flag="value".
func unquote[A ~string](arguments []A) []string {
	plain := make([]string, 0, len(arguments))
	for _, argument := range arguments {
		flag, value, _ := strings.Cut(string(argument), "=")
		if last := len(value) - 1; last > 0 && strings.ContainsRune(`"'`, rune(value[0])) && value[last] == value[0] {
			argument = A(flag + "=" + value[1:last])
		}
		plain = append(plain, string(argument))
	}
	return plain
}

// extractFlag returns the comma-separated values of a flag, and the remaining arguments.
func extractFlag(arguments []string, flag string) (items, others []string) {
	for _, argument := range arguments {
		list, found := strings.CutPrefix(argument, flag)
		switch {
		case !found:
			others = append(others, argument)
		case list != "":
			items = append(items, strings.Split(list, ",")...)
		}
	}
	return items, others
}

// withKubeletFlags adds the kubelet flags for useSystemHostname and nodeAddress. The user's flags come last and take precedence.
func withKubeletFlags(install bootstrapv1.InstallSpec, machine string, arguments []string) []string {
	const flag = "--kubelet-extra-args="
	var flags []string
	if install.UseSystemHostname != nil && !*install.UseSystemHostname && machine != "" {
		flags = append(flags, "--hostname-override="+machine)
	}
	if selectsAddress(install) {
		flags = append(flags, "--node-ip="+addressPlaceholder)
	}
	if len(flags) == 0 {
		return arguments
	}
	merged := flag + strings.Join(flags, " ")
	for i, argument := range arguments {
		if others, found := strings.CutPrefix(argument, flag); found {
			changed := slices.Clone(arguments)
			changed[i] = merged + " " + others
			return changed
		}
	}
	return append(arguments, merged)
}

// labelList merges the labels from nodeLabels and args with the label that maps the Node to its Machine.
func labelList(w Worker, fromArguments []string) string {
	labels := map[string]string{}
	for _, label := range fromArguments {
		key, value, _ := strings.Cut(label, "=")
		labels[key] = value
	}
	if w.MachineName != "" {
		labels[contract.MachineNameLabel] = contract.MachineNameValue(w.MachineName)
	}
	for key, value := range w.Spec.NodeLabels {
		labels[key] = string(value)
	}
	pairs := make([]string, 0, len(labels))
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		pairs = append(pairs, key+"="+labels[key])
	}
	return strings.Join(pairs, ",")
}

func taintList(taints []bootstrapv1.NodeTaint, fromArguments []string) string {
	list := append([]string{UninitializedTaint}, fromArguments...)
	for _, taint := range taints {
		text := taint.Key
		if taint.Value != nil && *taint.Value != "" {
			text += "=" + string(*taint.Value)
		}
		list = append(list, text+":"+taint.Effect)
	}
	return strings.Join(list, ",")
}

// kubeletConfig returns the path of the kubelet's kubeconfig, which k0s writes after the machine has joined.
func kubeletConfig[A ~string](arguments []A) string { return dataDir(arguments) + "/kubelet.conf" }

// dataDir returns the k0s data directory that the arguments select.
func dataDir[A ~string](arguments []A) string {
	for _, argument := range arguments {
		if directory, found := strings.CutPrefix(string(argument), "--data-dir="); found {
			return directory
		}
	}
	return DefaultDataDir
}
