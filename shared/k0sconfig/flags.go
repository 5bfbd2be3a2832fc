// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"maps"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Flags returns the flags that a section such as "scheduler" passes to its component, without leading dashes. rawArgs
// override extraArgs, as in k0s.
func Flags(config map[string]any, section string) map[string]string {
	flags := map[string]string{}
	extra, _, _ := unstructured.NestedStringMap(config, "spec", section, "extraArgs")
	maps.Copy(flags, extra)
	raw, _, _ := unstructured.NestedStringSlice(config, "spec", section, "rawArgs")
	for i, argument := range raw {
		flag, isFlag := strings.CutPrefix(argument, "--")
		name, value, hasValue := strings.Cut(flag, "=")
		switch {
		case !isFlag:
		case hasValue:
			flags[name] = value
		case i+1 < len(raw) && !strings.HasPrefix(raw[i+1], "-"):
			flags[name] = raw[i+1]
		default:
			flags[name] = "true"
		}
	}
	return flags
}
