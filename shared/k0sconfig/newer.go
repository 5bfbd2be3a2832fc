// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// isNewer reports whether a release may have settings that this package does not know. k0s also adds settings in patch
// releases, so each minor version has its own limit.
func isNewer(version k0sversion.Version) bool {
	newest := "v1.36.3"
	if version.Minor() == 35 {
		newest = "v1.35.7"
	}
	known, _ := k0sversion.Parse(newest)
	return version.Compare(known) > 0 && !version.SameKubernetes(known)
}

// mayBeNew reports whether a later k0s release may accept the setting.
func (p Problem) mayBeNew() bool {
	switch p.Message {
	case unknownKey, unknownKubeletField, emptyList:
		return strings.HasPrefix(p.Path, "spec.")
	case unknownValue:
		// The providers must understand the datastore and the address family.
		return strings.HasPrefix(p.Value, `"`) &&
			p.Path != "spec.storage.type" && p.Path != "spec.network.primaryAddressFamily"
	}
	return false
}

// unknownSettings returns the settings that are accepted only because the release is newer than the known ones.
func unknownSettings(document map[string]any, version k0sversion.Version) []Problem {
	if !isNewer(version) {
		return nil
	}
	return slices.DeleteFunc(schemaProblems(document), func(problem Problem) bool { return !problem.mayBeNew() })
}

// withUnknownSections adds the unknown keys of spec and spec.network to k0s.yaml. They also remain in the ClusterConfig
// object, because k0s may read them from either.
func withUnknownSections(file, document map[string]any, version k0sversion.Version) map[string]any {
	for _, setting := range unknownSettings(document, version) {
		key := at(setting.Path)
		parent := key.parent().String()
		if value, set := lookup(document, key); set && (parent == "spec" || parent == "spec.network") {
			put(file, key, value)
		}
	}
	return file
}

// Warnings returns an admission warning for each unknown setting that [Effective] accepts in the document at root.
func Warnings(version k0sversion.Version, raw []byte, root *field.Path) []string {
	document, _ := Parse(raw) // Validation reports the error.
	settings := unknownSettings(document, version)
	warnings := make([]string, 0, len(settings))
	for _, setting := range settings {
		warnings = append(warnings, unknownWarning(root.Child(setting.Path), version))
	}
	return warnings
}

// FlagWarnings returns an admission warning for each unknown argument that [CheckControllerFlag] accepts.
func FlagWarnings[T ~string](version k0sversion.Version, arguments []T, root *field.Path) []string {
	var warnings []string
	for i, argument := range arguments {
		if checkFlag(string(argument)) != nil && CheckControllerFlag(version, string(argument)) == nil {
			warnings = append(warnings, unknownWarning(root.Index(i), version))
		}
	}
	return warnings
}

func unknownWarning(setting *field.Path, version k0sversion.Version) string {
	return fmt.Sprintf("%s: the name or value is unknown to this provider release; check that k0s %s supports it",
		setting, version)
}
