// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

var (
	separator = regexp.MustCompile(`(?m)^(---|\.\.\.)([ \t]+(#.*\n|\r?\n)?|\r?\n|\z)`)
	// relevant matches the documents that may need changes. Others need not be valid YAML.
	relevant = regexp.MustCompile(`K0s\w*(Config|ControlPlane)|k0smotron\.io/v1|MachineHealthCheck`)
	variable = regexp.MustCompile(`\$\{([^{}\n]|\{[^{}\n]*\})*\}`)
	// compactList matches a list whose items are not indented.
	compactList = regexp.MustCompile(`(?m)^(  \w+:\n  - |    \w+:\n    - |      \w+:\n      - )`)
)

// placeholder replaces variables during the conversion, because they are not valid everywhere in YAML.
const placeholder = "k0smotronvariable"

func hasVariable(text string) bool { return strings.Contains(text, placeholder) }

// Stream converts a stream of YAML documents. Documents that need no change or cannot be parsed are copied verbatim.
// The others keep their comments, field order and ${VARIABLES}.
func Stream(in []byte) ([]byte, []Finding, error) {
	var out []byte
	var findings []Finding
	text, start := string(in), 0
	for _, end := range append(separator.FindAllStringIndex(text, -1), []int{len(text), len(text)}) {
		document := text[start:end[0]]
		converted, found, err := convertDocument(document, 1+strings.Count(text[:start], "\n"))
		if err != nil {
			return nil, nil, err
		}
		if converted != document && start > 0 && text[start-1] != '\n' {
			out = append(out, '\n')
		}
		out = append(out, converted+text[end[0]:end[1]]...)
		findings, start = append(findings, found...), end[1]
	}
	return out, findings, nil
}

func convertDocument(text string, line int) (string, []Finding, error) {
	if !relevant.MatchString(text) {
		return text, nil, nil
	}
	masked, restore := maskVariables(strings.ReplaceAll(text, "\r\n", "\n"))
	document, err := parse(masked)
	if err != nil {
		return text, []Finding{{
			Object: fmt.Sprintf("Document at line %d", line), Blocker: true,
			Message: "was not converted: " + restore(err.Error()) + "; if it is a template, render it first",
		}}, nil
	}
	if len(document.Content) == 0 {
		return text, nil, nil
	}
	root, comments := tree{root: document.Content[0]}, commentsOf(document)
	before, documents := root.json(), []*yaml.Node{document}
	var findings []Finding
	for _, item := range append(root.at("items").items(), root) {
		c := newConversion(item.root)
		c.run()
		documents = append(documents, c.added...)
		for _, f := range c.findings {
			findings = append(findings, Finding{restore(f.Object), restore(f.Field), restore(f.Message), f.Blocker})
		}
	}
	if root.json() == before {
		return text, findings, nil
	}
	converted, err := encode(documents, masked, comments)
	return restore(converted), findings, err
}

func maskVariables(text string) (masked string, restore func(string) string) {
	var pairs []string
	masked = variable.ReplaceAllStringFunc(text, func(found string) string {
		if !slices.Contains(pairs, found) {
			pairs = append(pairs, fmt.Sprintf("%s%dx", placeholder, len(pairs)), found)
		}
		return pairs[slices.Index(pairs, found)-1]
	})
	return masked, strings.NewReplacer(pairs...).Replace
}

func parse(text string) (*yaml.Node, error) {
	document := &yaml.Node{}
	if err := yaml.Unmarshal([]byte(text), document); err != nil {
		return nil, fmt.Errorf("invalid %w", err)
	}
	if (tree{root: document}).json() == "" { // This also rejects recursive and excessive aliases.
		return nil, errors.New("it has duplicate keys, keys that are not strings, or invalid aliases")
	}
	return expand(document), nil
}

func commentsOf(document *yaml.Node) []string {
	var comments []string
	walk(document, func(node *yaml.Node) {
		comments = append(comments, strings.Split(node.HeadComment+"\n"+node.LineComment+"\n"+node.FootComment, "\n")...)
	})
	return comments
}

// encode uses the list style of the original, and appends the comments of removed fields.
func encode(documents []*yaml.Node, original string, comments []string) (string, error) {
	var out strings.Builder
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if compactList.MatchString(original) {
		encoder.CompactSeqIndent()
	}
	var err error
	for _, document := range documents {
		err = errors.Join(err, encoder.Encode(document))
	}
	if err = errors.Join(err, encoder.Close()); err != nil {
		return "", fmt.Errorf("writing YAML: %w", err)
	}
	for _, comment := range comments {
		if comment = strings.TrimSpace(comment) + "\n"; !strings.Contains(out.String(), comment) {
			out.WriteString(comment)
		}
	}
	return out.String(), nil
}
