// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// tree is a position in a YAML document, which need not exist. Edits keep the comments and styles of other nodes.
type tree struct {
	root *yaml.Node
	keys []string
	// prefix is the field path of root.
	prefix string
}

// at returns a descendant by its dotted path.
func (t tree) at(path string) tree { return t.child(strings.Split(path, ".")...) }

func (t tree) child(keys ...string) tree { return tree{t.root, slices.Concat(t.keys, keys), t.prefix} }

func (t tree) split() (parent tree, key string) {
	last := len(t.keys) - 1
	return tree{t.root, t.keys[:last], t.prefix}, t.keys[last]
}

func (t tree) path() string { return strings.Trim(t.prefix+"."+strings.Join(t.keys, "."), ".") }

// node returns a detached zero node if the position does not exist.
func (t tree) node() *yaml.Node {
	node := t.root
	for _, key := range t.keys {
		i := indexOf(node, key)
		if i < 0 {
			return &yaml.Node{}
		}
		node = node.Content[i+1]
	}
	return node
}

func indexOf(mapping *yaml.Node, key string) int {
	for i := 0; mapping.Kind == yaml.MappingNode && i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return i
		}
	}
	return -1
}

func (t tree) exists() bool { return t.node().ShortTag() != "!!null" }

func (t tree) isEmpty() bool { return t.text() == "" && len(t.node().Content) == 0 }

// text returns the value of a scalar, or "".
func (t tree) text() string {
	if !t.exists() {
		return ""
	}
	return t.node().Value
}

func (t tree) fields() []string {
	var keys []string
	for node, i := t.node(), 0; node.Kind == yaml.MappingNode && i < len(node.Content); i += 2 {
		keys = append(keys, node.Content[i].Value)
	}
	return keys
}

func (t tree) items() []tree {
	var items []tree
	for node, i := t.node(), 0; node.Kind == yaml.SequenceNode && i < len(node.Content); i++ {
		items = append(items, tree{root: node.Content[i], prefix: fmt.Sprintf("%s[%d]", t.path(), i)})
	}
	return items
}

// set replaces the value and creates missing parents. It does nothing below a scalar, such as a variable.
func (t tree) set(value any) {
	node := nodeOf(value)
	if old := t.node(); old.Kind != 0 {
		if node.LineComment == "" && node.Kind == yaml.ScalarNode {
			node.LineComment = old.LineComment
		}
		*old = *node
		return
	}
	parent, key := t.split()
	if parent.isEmpty() {
		parent.set(object{})
	}
	if mapping := parent.node(); mapping.Kind == yaml.MappingNode {
		mapping.Content = append(mapping.Content, nodeOf(key), node)
	}
}

func (t tree) add(item any) {
	if t.isEmpty() {
		t.set([]any{})
	}
	if list := t.node(); list.Kind == yaml.SequenceNode {
		list.Content = append(list.Content, nodeOf(item))
	}
}

// remove deletes a field and reports whether it had a value.
func (t tree) remove() bool {
	hadValue := !t.isEmpty()
	parent, key := t.split()
	mapping := parent.node()
	if i := indexOf(mapping, key); i >= 0 {
		mapping.Content = slices.Delete(mapping.Content, i, i+2)
	}
	return hadValue
}

func (t tree) removeAll(paths ...string) {
	for _, path := range paths {
		t.at(path).remove()
	}
}

// removeItems also removes the list if that leaves it empty.
func (t tree) removeItems(match func(tree) bool) {
	for i, item := range slices.Backward(t.items()) {
		if list := t.node(); match(item) {
			if list.Content = slices.Delete(list.Content, i, i+1); t.isEmpty() {
				t.remove()
			}
		}
	}
}

// moveTo moves an existing field with its comments. It returns false if the target cannot be set.
func (t tree) moveTo(target tree) bool {
	if target.exists() {
		return false
	}
	from, oldKey := t.split()
	to, newKey := target.split()
	target.remove()
	key := from.node().Content[indexOf(from.node(), oldKey)]
	if from.node() != to.node() {
		if target.set(t.node()); !target.exists() {
			return false
		}
		t.remove()
		to.node().Content[indexOf(to.node(), newKey)] = key
	}
	key.Value = newKey
	return true
}

// prune removes empty fields, except from lists and from maps in which an empty value has a meaning. It keeps empty lists,
// to which a patch may append.
func (t tree) prune() {
	for _, key := range t.fields() {
		child := t.child(key)
		if child.node().Kind == yaml.SequenceNode ||
			slices.Contains([]string{"k0s", "k0sConfig", "labels", "annotations", "nodeLabels", "nodeSelector"}, key) {
			continue
		}
		if child.prune(); child.isEmpty() {
			child.remove()
		}
	}
}

// json returns "" for a value that JSON cannot represent.
func (t tree) json() string {
	var value any
	if t.node().Decode(&value) != nil {
		return ""
	}
	encoded, err := json.Marshal(value)
	if err != nil {
		return ""
	}
	return string(encoded)
}

type object = map[string]any

func nodeOf(value any) *yaml.Node {
	node := &yaml.Node{Kind: yaml.ScalarNode}
	switch typed := value.(type) {
	case *yaml.Node:
		return typed
	case object:
		node.Kind = yaml.MappingNode
		for _, key := range slices.Sorted(maps.Keys(typed)) {
			node.Content = append(node.Content, nodeOf(key), nodeOf(typed[key]))
		}
	case []any:
		node.Kind = yaml.SequenceNode
		for _, item := range typed {
			node.Content = append(node.Content, nodeOf(item))
		}
	case string:
		node.SetString(typed)
	case nil:
		node.Value = "null"
	default:
		node.Value = fmt.Sprint(typed)
	}
	return node
}

func walk(node *yaml.Node, visit func(*yaml.Node)) {
	visit(node)
	for _, child := range node.Content {
		walk(child, visit)
	}
}

// expand returns a copy without aliases and merge keys, so that an edit affects only one field.
func expand(node *yaml.Node) *yaml.Node {
	if node.Kind == yaml.AliasNode {
		return expand(node.Alias)
	}
	copied := *node
	copied.Anchor, copied.Content = "", nil
	if copied.Style == yaml.FoldedStyle { // The encoder adds line breaks to folded scalars.
		copied.Style = yaml.LiteralStyle
	}
	for _, child := range node.Content {
		copied.Content = append(copied.Content, expand(child))
	}
	result := tree{root: &copied}
	merged := tree{root: result.child("<<").node()}
	result.child("<<").remove()
	for _, source := range append(merged.items(), merged) {
		for _, key := range source.fields() {
			if indexOf(&copied, key) < 0 {
				result.child(key).set(source.child(key).node())
			}
		}
	}
	return &copied
}
