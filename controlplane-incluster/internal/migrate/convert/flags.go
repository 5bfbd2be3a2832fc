// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

var (
	shellWord      = regexp.MustCompile(`(\{\{.*?\}\}|\$\(.*\)|"[^"]*"|'[^']*'|\S)+`)
	shellExpansion = regexp.MustCompile("`|\\$[({A-Za-z_]")
)

func flagName(flag string) string {
	name, _, _ := strings.Cut(flag, "=")
	return name
}

func flagValue(flag string) string {
	_, value, _ := strings.Cut(flag, "=")
	return strings.Trim(value, `"'`)
}

// flags rewrites a list that upstream passes to a shell into one --flag=value per item. It removes the flags that the
// providers always set, including those in redundant.
func (c *conversion) flags(list tree, redundant ...string) {
	if list.text() != "" {
		c.block(list, "is not a list, so its flags cannot be converted; substitute its value first")
		return
	}
	list.node().Content = mergeFlags(splitFlags(list))
	redundant = append(redundant, "--enable-dynamic-config", "--enable-dynamic-config=true", "--force")
	list.removeItems(func(flag tree) bool { return slices.Contains(redundant, flag.text()) })
	c.rejectFlags(list, "is set by the provider; remove it, and put the k0s configuration in the spec",
		"--config", "--token-file", "--enable-dynamic-config", "--status-socket", "--start", "--init-only")
	c.rejectFlags(list, "is not supported because its SQLite database cannot be replicated; create a cluster "+
		"on Machines with --enable-worker and --no-taints", "--single")
	for _, flag := range list.items() {
		switch text := flag.text(); {
		case shellExpansion.MatchString(text):
			c.block(flag, "%s is not expanded by a shell; use a fixed value or, on a Machine, nodeAddress or "+
				"{{ ds.meta_data.NAME }}", flagName(text))
		case strings.Contains(text, "--node-labels"), strings.Contains(text, "--register-with-taints"):
			c.block(flag, "overrides the labels or taints that k0s sets; use the k0s flags --labels and --taints")
		case !strings.HasPrefix(text, "--") && !hasVariable(text):
			c.block(flag, "%s must have the form --flag or --flag=value", flagName(text))
		}
	}
}

func (c *conversion) rejectFlags(list tree, message string, names ...string) {
	for _, flag := range list.items() {
		if name := flagName(flag.text()); slices.Contains(names, name) {
			c.block(flag, "%s %s", name, message)
		}
	}
}

func splitFlags(list tree) []*yaml.Node {
	var flags []*yaml.Node
	for _, item := range list.items() {
		words := shellWord.FindAllString(item.text(), -1)
		if flagName(item.text()) == "--kubelet-extra-args" { // Upstream quotes this value.
			words = []string{item.text()}
		}
		for i, word := range words {
			last := len(flags) - 1
			// An item that is a variable usually contains a complete flag.
			isValue := !strings.HasPrefix(word, "-") && (i > 0 || !strings.HasPrefix(word, placeholder))
			switch {
			case isValue && last >= 0 && !strings.Contains(flags[last].Value, "="):
				flags[last].Value += "=" + word
			case i == 0:
				item.root.Value, flags = word, append(flags, item.root)
			default:
				flags = append(flags, nodeOf(word))
			}
		}
	}
	return flags
}

// mergeFlags combines repeated flags as k0s does: lists accumulate, and otherwise the last value applies.
func mergeFlags(flags []*yaml.Node) []*yaml.Node {
	var merged []*yaml.Node
	for _, flag := range flags {
		name := flagName(flag.Value)
		switch i := slices.IndexFunc(merged, func(other *yaml.Node) bool { return flagName(other.Value) == name }); {
		case i < 0 || name == "--env":
			merged = append(merged, flag)
		case slices.Contains([]string{"--labels", "--taints", "--disable-components", "--logging"}, name):
			merged[i].Value = name + "=" + flagValue(merged[i].Value) + "," + flagValue(flag.Value)
		default:
			merged[i] = flag
		}
	}
	return merged
}
