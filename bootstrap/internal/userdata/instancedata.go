// SPDX-License-Identifier: Apache-2.0

package userdata

import (
	"regexp"
	"strings"
)

// templateMarker has cloud-init fill in instance data. It is on the first line.
const templateMarker = "## template: jinja\n"

// delimiters is all that means something to the template engine. An expression with instance data is matched as a whole.
var delimiters = regexp.MustCompile(`\{\{ *(ds|v1)\.[A-Za-z0-9_.]+ *\}\}|\{[{%#]`)

// hasInstanceData tells whether there is something that differs from machine to machine.
func hasInstanceData(text string) bool {
	if !strings.Contains(text, "{{") {
		return false
	}
	for _, found := range delimiters.FindAllString(text, -1) {
		if len(found) > 2 {
			return true
		}
	}
	return false
}

// fillIn has cloud-init fill in instance data, if there is any, and protects all other text that the template engine would
// take for its own: files and commands reach the machine as they were written.
func fillIn(text string) string {
	if !hasInstanceData(text) {
		return text
	}
	return templateMarker + delimiters.ReplaceAllStringFunc(text, func(found string) string {
		if len(found) > 2 {
			return found
		}
		return "{{'" + found + "'}}"
	})
}

// asFilledIn is a text as cloud-init reads it on some machine.
func asFilledIn(text string) string {
	return delimiters.ReplaceAllStringFunc(text, func(found string) string {
		if len(found) > 2 {
			return "value"
		}
		return found
	})
}
