// SPDX-License-Identifier: Apache-2.0

package k0sconfig

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Problem describes one invalid setting.
type Problem struct {
	// Path is a field of the user's document, such as spec.api.port, or the source of an input, such as
	// Cluster.spec.clusterNetwork.pods.cidrBlocks.
	Path string
	// Value is the invalid value as JSON. It is empty for objects, lists and values that may be secret.
	Value string
	// Message describes why the value is invalid.
	Message string
	// Fix describes how to correct the value.
	Fix string
}

// String formats the problem as one line.
func (p Problem) String() string {
	return strings.Join(slices.DeleteFunc([]string{p.Path + ":", p.Value, p.Message + ";", p.Fix},
		func(part string) bool { return part == "" }), " ")
}

// ConfigErrors is a list of problems. [Effective] sorts it by path.
type ConfigErrors []Problem

// Error returns one line per problem.
func (p ConfigErrors) Error() string {
	lines := make([]string, 0, len(p))
	for _, problem := range p {
		lines = append(lines, problem.String())
	}
	return strings.Join(lines, "\n")
}

// sortByPath sorts problems so that error messages are stable.
func sortByPath(problems []Problem) []Problem {
	return slices.SortedStableFunc(slices.Values(problems), func(a, b Problem) int { return cmp.Compare(a.Path, b.Path) })
}

// formatValue returns a scalar as JSON, and "" for other values.
func formatValue(value any) string {
	switch value.(type) {
	case map[string]any, []any, nil:
		return ""
	}
	text, err := json.Marshal(value)
	if err != nil {
		return ""
	}
	return string(text)
}

// FieldErrors converts an error of this package into admission errors for the document at root. err may be nil.
func FieldErrors(err error, root *field.Path) field.ErrorList {
	problems, isList := errors.AsType[ConfigErrors](err)
	if err != nil && !isList {
		return field.ErrorList{field.Invalid(root, field.OmitValueType{}, err.Error())}
	}
	list := make(field.ErrorList, 0, len(problems))
	for _, problem := range problems {
		var value any = problem.Value
		if problem.Value == "" {
			value = field.OmitValueType{}
		} else if json.Valid([]byte(problem.Value)) {
			value = json.RawMessage(problem.Value) // A string would be quoted again.
		}
		list = append(list, field.Invalid(root.Child(problem.Path), value, problem.Message+"; "+problem.Fix))
	}
	return list
}
