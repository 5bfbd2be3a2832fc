// SPDX-License-Identifier: Apache-2.0

package k0scontract

import (
	"cmp"
	"slices"
)

// Kind is the category of an assumption.
type Kind string

// Kinds of assumptions.
const (
	// KindFlag is a flag of a k0s command, named "<command> --<flag>".
	KindFlag Kind = "flag"
	// KindKey is a key of k0s.yaml, named by its path below spec.
	KindKey Kind = "key"
	// KindClusterKey is a key that is applied to the object kube-system/k0s.
	KindClusterKey Kind = "cluster-wide key"
	// KindFile is a file that k0s reads or writes, named by its path.
	KindFile Kind = "file"
	// KindPort is a port on which k0s listens, named by its purpose.
	KindPort Kind = "port"
	// KindProbe is the HTTP path of a probe, or "tcp".
	KindProbe Kind = "probe"
	// KindCapability is a Linux capability that k0s gets; all others are dropped.
	KindCapability Kind = "capability"
	// KindSandbox is another restriction under which k0s runs.
	KindSandbox Kind = "restriction"
	// KindUnit is a systemd unit that `k0s install` creates.
	KindUnit Kind = "unit"
	// KindComponent is a name for --disable-components.
	KindComponent Kind = "component"
	// KindCommand is a k0s command whose exit code a provider depends on.
	KindCommand Kind = "command"
)

// Assumption is a k0s feature that a provider depends on.
type Assumption struct {
	Kind Kind
	Name string
}

// Source is a golden file and the assumptions found in it.
type Source struct {
	// Path is relative to the root of the repository.
	Path        string
	Assumptions []Assumption
}

// Assumptions returns the sorted, deduplicated assumptions of all sources.
func Assumptions(sources []Source) []Assumption {
	var all []Assumption
	for _, source := range sources {
		all = append(all, source.Assumptions...)
	}
	slices.SortFunc(
		all,
		func(a, b Assumption) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) },
	)
	return slices.Compact(all)
}
