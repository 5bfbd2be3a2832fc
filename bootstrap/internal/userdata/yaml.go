// SPDX-License-Identifier: Apache-2.0

package userdata

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	goyaml "go.yaml.in/yaml/v3"

	"github.com/k0smotron/k0smotron/shared/limits"
)

// Documents are merged as nodes because cloud-init and Go resolve unquoted scalars such as 0644, y and 1.10 differently.

// Limits of a document after its aliases are expanded.
const (
	maxDepth        = 16
	maxExpandedSize = 1 << 20
	// nodeSize is the number of bytes that each node counts in addition to its text.
	nodeSize = 64
)

func mapping(content ...*goyaml.Node) *goyaml.Node {
	return &goyaml.Node{Kind: goyaml.MappingNode, Content: content}
}

func sequence(content ...*goyaml.Node) *goyaml.Node {
	return &goyaml.Node{Kind: goyaml.SequenceNode, Content: content}
}

func scalar(text string) *goyaml.Node {
	return &goyaml.Node{Kind: goyaml.ScalarNode, Tag: "!!str", Value: text}
}

// block returns a string that is valid YAML both before and after cloud-init renders templates.
func block(text string) *goyaml.Node {
	node := scalar(text)
	node.Style = goyaml.DoubleQuotedStyle
	if isPlain([]byte(text)) {
		node.Style = goyaml.LiteralStyle
	}
	return node
}

// parseMapping parses a mapping and normalizes it to block style without aliases or comments.
func parseMapping(text string) (*goyaml.Node, error) {
	document, err := limits.ParseYAML([]byte(text))
	if err != nil {
		return nil, err
	}
	if len(document.Content) == 0 || document.Content[0].Tag == "!!null" {
		return mapping(), nil
	}
	if document.Content[0].Kind != goyaml.MappingNode {
		return nil, errors.New("the document is not a YAML mapping")
	}
	root, err := new(normalizer).normalize(document.Content[0], 0)
	if err != nil {
		return nil, err
	}
	if valueOf(root, "<<") != nil {
		return nil, errors.New("merge keys (<<) are not supported at the top level")
	}
	return root, nil
}

// checkKeys rejects duplicate keys. Decoding them would allocate an error for every pair of duplicates.
func checkKeys(node *goyaml.Node) error {
	if node.Kind != goyaml.MappingNode {
		return nil
	}
	seen := map[string]bool{}
	for pair := range slices.Chunk(node.Content, 2) {
		if seen[pair[0].Value] {
			return fmt.Errorf("line %d: duplicate key %.64q", pair[0].Line, pair[0].Value)
		}
		seen[pair[0].Value] = true
	}
	return nil
}

// normalizer tracks the size of the nodes that it has copied.
type normalizer struct{ size int }

func (n *normalizer) normalize(node *goyaml.Node, depth int) (*goyaml.Node, error) {
	if node.Kind == goyaml.AliasNode {
		return n.normalize(node.Alias, depth)
	}
	if n.size += nodeSize + len(node.Value) + len(node.Tag); n.size > maxExpandedSize || depth > maxDepth {
		return nil, fmt.Errorf("the expanded document exceeds %d KiB or %d levels", maxExpandedSize>>10, maxDepth)
	}
	value := asInstanceData(node.Value)
	if node.Tag == "!!str" && (strings.Contains(value, "\n") || delimiters.MatchString(value)) {
		return block(value), nil
	}
	result := &goyaml.Node{
		Kind: node.Kind, Tag: node.Tag, Value: value, Style: node.Style &^ goyaml.FlowStyle, Line: node.Line,
	}
	for _, child := range node.Content {
		copied, err := n.normalize(child, depth+1)
		if err != nil {
			return nil, err
		}
		result.Content = append(result.Content, copied)
	}
	return result, checkKeys(result)
}

// valueOf returns the value of a key in a mapping, or nil.
func valueOf(node *goyaml.Node, key string) *goyaml.Node {
	for pair := range slices.Chunk(node.Content, 2) {
		if pair[0].Value == key {
			return pair[1]
		}
	}
	return nil
}

// removeKey deletes a key from a mapping and returns its value, or nil if it is missing or null.
func removeKey(node *goyaml.Node, key string) *goyaml.Node {
	value := valueOf(node, key)
	if value == nil {
		return nil
	}
	i := slices.Index(node.Content, value)
	node.Content = slices.Delete(node.Content, i-1, i+1)
	if value.Tag == "!!null" {
		return nil
	}
	return value
}

// merge concatenates lists and merges mappings. In any other conflict the target takes precedence.
func merge(target, source *goyaml.Node) {
	if target.Kind != source.Kind {
		return
	}
	if target.Kind == goyaml.SequenceNode {
		target.Content = append(target.Content, source.Content...)
		return
	}
	for pair := range slices.Chunk(source.Content, 2) {
		if existing := valueOf(target, pair[0].Value); existing != nil {
			merge(existing, pair[1])
		} else {
			target.Content = append(target.Content, pair...)
		}
	}
}
