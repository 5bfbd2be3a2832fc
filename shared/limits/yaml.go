// SPDX-License-Identifier: Apache-2.0

package limits

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
)

const (
	maxYAMLSize     = 512 << 10
	maxExpandedSize = 1 << 20
	maxYAMLDepth    = 64
	yamlNodeCost    = 16
)

// CheckYAML returns an error if a YAML or JSON document is malformed or unsafe to decode. Call it before decoding user
// input: YAML libraries limit the number of aliases, but not the size of the values that aliases repeat.
func CheckYAML(document []byte) error {
	if len(document) > maxYAMLSize {
		return fmt.Errorf("%w: the document has %d bytes; reduce it to %d KiB", ErrTooLarge, len(document), maxYAMLSize>>10)
	}
	var root yaml.Node // Decoding into a Node does not expand aliases.
	if err := yaml.Unmarshal(document, &root); err != nil {
		return err
	}
	var size expandedSize
	return size.add(&root, 0)
}

// expandedSize is the size of a document in bytes, with all aliases expanded and all lines indented.
type expandedSize struct{ bytes int }

func (s *expandedSize) add(node *yaml.Node, depth int) error {
	s.bytes += yamlNodeCost + len(node.Value) + depth*(1+strings.Count(node.Value, "\n"))
	switch {
	case depth > maxYAMLDepth:
		return fmt.Errorf("%w: the document is nested more than %d levels deep", ErrTooLarge, maxYAMLDepth)
	case s.bytes > maxExpandedSize:
		return fmt.Errorf("%w: the document expands to more than %d KiB; use fewer values or aliases",
			ErrTooLarge, maxExpandedSize>>10)
	case node.Alias != nil:
		return s.add(node.Alias, depth)
	}
	for _, child := range node.Content {
		if err := s.add(child, depth+1); err != nil {
			return err
		}
	}
	return nil
}
