// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"fmt"
	"hash/crc32"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Flags returns the flags that a section such as "scheduler" passes to its component, without leading dashes. rawArgs
// override extraArgs, as in k0s.
func Flags(config map[string]any, section string) map[string]string {
	flags := map[string]string{}
	extra, _, _ := unstructured.NestedStringMap(config, "spec", section, "extraArgs")
	for flag, value := range extra {
		flags[strings.TrimLeft(flag, "-")] = value
	}
	raw, _, _ := unstructured.NestedStringSlice(config, "spec", section, "rawArgs")
	for i, argument := range raw {
		flag, isFlag := strings.CutPrefix(argument, "--")
		key, value, hasValue := strings.Cut(flag, "=")
		switch {
		case !isFlag:
		case hasValue:
			flags[key] = value
		case i+1 < len(raw) && !strings.HasPrefix(raw[i+1], "-"):
			flags[key] = raw[i+1]
		default:
			flags[key] = "true"
		}
	}
	return flags
}

// trackRawArgs makes a change of rawArgs take effect. k0s restarts the controller manager and the scheduler only if
// their other flags change, so a checksum of rawArgs is added, as nanoseconds, to the default log flush interval.
func trackRawArgs(document map[string]any) {
	const flag = "log-flush-frequency"
	for _, section := range []string{"controllerManager", "scheduler"} {
		raw := lookupAs[[]any](document, path{"spec", section, "rawArgs"})
		if len(raw) > 0 && Flags(document, section)[flag] == "" {
			sum := crc32.ChecksumIEEE(fmt.Appendf(nil, "%q", raw))
			put(document, path{"spec", section, "extraArgs", flag}, fmt.Sprintf("5.%09ds", sum%1e9))
		}
	}
}
