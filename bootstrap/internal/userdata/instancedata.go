// SPDX-License-Identifier: Apache-2.0

package userdata

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// templateMarker is the first line of user data that cloud-init renders as a Jinja template.
const templateMarker = "## template: jinja\n"

// delimiters matches a complete instance data expression, or any other opening Jinja delimiter.
var delimiters = regexp.MustCompile(`\{\{ *(ds|v1)\.[A-Za-z0-9_.]+ *\}\}|\{[{%#]`)

// hasInstanceData reports whether the text references cloud-init instance data.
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

// asTemplate marks the text as a Jinja template if it references instance data. It escapes all other Jinja delimiters so
// that files and commands reach the machine unchanged.
func asTemplate(text string) string {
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

var (
	jinjaHeader     = regexp.MustCompile(`^## *template: *jinja\s*\n`)
	jinjaExpression = regexp.MustCompile(`\{\{.{1,200}?\}\}`)
	placeholder     = regexp.MustCompile(`k0smotron_expression_\d+_`)
)

// expressions maps placeholders, in the form of instance data, to the Jinja expressions of custom user data.
type expressions map[string]string

// maskExpressions replaces Jinja expressions with placeholders, so that the text can be parsed as YAML.
// Without the Jinja header, only instance data counts as an expression.
func maskExpressions(text string) (string, expressions, error) {
	const maxLength = 204
	pattern, isJinja := delimiters, jinjaHeader.MatchString(text)
	if isJinja {
		pattern = jinjaExpression
	}
	masked := expressions{}
	text = pattern.ReplaceAllStringFunc(jinjaHeader.ReplaceAllString(text, ""), func(found string) string {
		if len(found) == 2 || len(found) > maxLength {
			return found
		}
		name := fmt.Sprintf("k0smotron_expression_%d_", len(masked))
		masked[asInstanceData(name)] = found
		return name
	})
	if isJinja && delimiters.MatchString(text) {
		return "", nil, errors.New("only single-line Jinja expressions of up to 200 characters are supported: " +
			"remove comments ({# #}) and replace statements ({% %}) with shell commands")
	}
	return text, masked, nil
}

// asInstanceData rewrites placeholders as instance data, which is neither packed nor escaped.
func asInstanceData(text string) string { return placeholder.ReplaceAllString(text, "{{ds.$0}}") }

func (e expressions) restore(text string) string {
	return delimiters.ReplaceAllStringFunc(text, func(found string) string {
		if expression, isMasked := e[found]; isMasked {
			return expression
		}
		return found
	})
}
