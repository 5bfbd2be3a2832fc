// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

type object = map[string]any

// as returns the zero value if value is not a T.
func as[T any](value any) T {
	typed, _ := value.(T)
	return typed
}

// compareCRDs returns the changes between two CRDs that may break a client or reject an existing manifest.
func compareCRDs(before, after []byte) ([]string, error) {
	var old, current object
	if err := errors.Join(yaml.Unmarshal(before, &old), yaml.Unmarshal(after, &current)); err != nil {
		return nil, fmt.Errorf("parsing the CRD: %w", err)
	}
	kind := as[object](as[object](old["spec"])["names"])["kind"]
	return compareSchemas(as[string](kind), asSchema(old), asSchema(current)), nil
}

// asSchema returns the names and the scope of a CRD as keywords, and its served versions as properties.
func asSchema(crd object) object {
	spec, versions := as[object](crd["spec"]), object{}
	for _, item := range as[[]any](spec["versions"]) {
		if version := as[object](item); as[bool](version["served"]) {
			schema := object{}
			maps.Copy(schema, as[object](as[object](version["schema"])["openAPIV3Schema"]))
			maps.Copy(schema, as[object](version["subresources"]))
			versions[as[string](version["name"])] = schema
		}
	}
	schema := object{"group": spec["group"], "scope": spec["scope"], "properties": versions}
	maps.Copy(schema, as[object](spec["names"]))
	return schema
}

func compareSchemas(path string, before, after object) []string {
	if after == nil {
		return []string{path + ": removed"}
	}
	keywords := maps.Clone(after)
	maps.Copy(keywords, before)
	var changes []string
	for _, keyword := range slices.Sorted(maps.Keys(keywords)) {
		if !reflect.DeepEqual(before[keyword], after[keyword]) {
			changes = append(changes, compareKeyword(path, keyword, before[keyword], after[keyword])...)
		}
	}
	return changes
}

// compareKeyword reports every change that is not known to be compatible.
func compareKeyword(path, keyword string, before, after any) []string {
	switch keyword {
	case "description":
		return nil
	case "properties":
		return compareProperties(path, as[object](before), as[object](after))
	case "items", "additionalProperties":
		if as[object](before) != nil {
			return compareSchemas(path+"[*]", as[object](before), as[object](after))
		}
	case "required", "x-kubernetes-validations":
		return extraItems(path+": added to "+keyword, after, before)
	case "shortNames", "categories":
		return extraItems(path+": removed from "+keyword, before, after)
	case "enum":
		if before != nil && after != nil {
			return extraItems(path+": removed from "+keyword, before, after)
		}
	}
	if isRelaxed(keyword, before, after) {
		return nil
	}
	return []string{fmt.Sprintf("%s: %s changed from %v to %v", path, keyword, before, after)}
}

func compareProperties(path string, before, after object) []string {
	var changes []string
	for _, name := range slices.Sorted(maps.Keys(after)) {
		// The API server would add the default to existing objects, which can start a rollout.
		if before[name] == nil && as[object](after[name])["default"] != nil {
			changes = append(changes, path+"."+name+": added with a default")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		changes = append(changes, compareSchemas(path+"."+name, as[object](before[name]), as[object](after[name]))...)
	}
	return changes
}

func isRelaxed(keyword string, before, after any) bool {
	old, oldErr := strconv.ParseFloat(fmt.Sprint(before), 64)
	limit, err := strconv.ParseFloat(fmt.Sprint(after), 64)
	numeric := oldErr == nil && err == nil
	switch {
	case strings.HasPrefix(keyword, "max"):
		return after == nil || numeric && limit > old
	case strings.HasPrefix(keyword, "min"):
		return after == nil || numeric && limit < old
	}
	return after == nil && (keyword == "enum" || keyword == "pattern")
}

// extraItems returns a message for each item of list that other does not contain.
func extraItems(message string, list, other any) []string {
	var extra []string
	for _, item := range as[[]any](list) {
		if !slices.ContainsFunc(as[[]any](other), func(candidate any) bool { return itemText(candidate) == itemText(item) }) {
			extra = append(extra, message+": "+itemText(item))
		}
	}
	return extra
}

// itemText identifies a list item. The message of a validation rule may change.
func itemText(item any) string {
	if rule, found := as[object](item)["rule"]; found {
		item = rule
	}
	return strings.Join(strings.Fields(fmt.Sprint(item)), " ")
}
