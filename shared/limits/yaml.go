// SPDX-License-Identifier: Apache-2.0

package limits

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

const (
	maxYAMLSize     = 512 << 10
	maxExpandedSize = 1 << 20
	maxYAMLDepth    = 64
	yamlNodeCost    = 16
)

// The parser copies the prefix of a %TAG directive into every node that uses it.
var tagDirective = regexp.MustCompile(`(^|[\r\n\x{85}\x{2028}\x{2029}\x{FEFF}])%TAG\s`)

// CheckYAML returns an error if a YAML or JSON document is malformed or unsafe to decode. Call it before decoding user
// input: YAML libraries limit the number of aliases, but not the size of the values that aliases repeat.
func CheckYAML(document []byte) error {
	root, err := ParseYAML(document)
	if err != nil {
		return err
	}
	var size expandedSize
	return size.add(root, 0)
}

// ParseYAML parses an untrusted UTF-8 document of at most 512 KiB without expanding its aliases.
func ParseYAML(document []byte) (*yaml.Node, error) {
	switch {
	case len(document) > maxYAMLSize:
		return nil, fmt.Errorf(
			"%w: the document has %d bytes; reduce it to %d KiB",
			ErrTooLarge,
			len(document),
			maxYAMLSize>>10,
		)
	case !utf8.Valid(document): // The parser also accepts UTF-16, in which tagDirective does not match.
		return nil, errors.New("the document must be encoded in UTF-8")
	case tagDirective.Match(document):
		return nil, errors.New("%TAG directives are not supported; remove them")
	}
	root := &yaml.Node{}
	err := yaml.Unmarshal(document, root)
	if err != nil && strings.Contains(err.Error(), "unknown anchor") {
		// The parser quotes the name, which may be a password that starts with an asterisk.
		err = errors.New("an alias refers to an unknown anchor; quote values that start with *")
	}
	return root, err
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
