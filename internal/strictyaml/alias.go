package strictyaml

import (
	"fmt"
	"slices"

	"go.yaml.in/yaml/v4"
)

// ParseAliased is like Parse, but expands anchors, aliases and merge keys. MaxBytes and
// MaxDepth apply to the expanded tree, so recursive aliases are rejected.
func ParseAliased(data []byte) (*yaml.Node, Errors) {
	root, errs := soleDocument(data)
	if errs != nil {
		return nil, errs
	}
	e := expansion{remaining: MaxBytes}
	root = e.copy(root, 1)
	if e.errs != nil {
		return nil, e.errs
	}
	return checked(root)
}

// nodeCost is the number of bytes that each YAML node counts towards MaxBytes in addition to
// its text, so that empty nodes also count.
const nodeCost = 16

// An expansion expands aliases. It stops at the first error.
type expansion struct {
	remaining int // bytes
	errs      Errors
}

func (e *expansion) fail(at *yaml.Node, format string, args ...any) *yaml.Node {
	e.errs = Errors{{Line: at.Line, Msg: fmt.Sprintf(format, args...)}}
	return nil
}

func (e *expansion) copy(n *yaml.Node, depth int) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	e.remaining -= nodeCost + len(n.Value)
	switch {
	case e.remaining < 0:
		return e.fail(n, "is larger than %d bytes after expanding aliases", MaxBytes)
	case depth > MaxDepth:
		return e.fail(n, "has a recursive alias, or is nested more than %d levels deep after expanding aliases", MaxDepth)
	}
	out := *n
	out.Anchor = ""
	out.Content = nil
	for _, child := range n.Content {
		child = e.copy(child, depth+1)
		if child == nil {
			return nil
		}
		out.Content = append(out.Content, child)
	}
	if out.Kind == yaml.MappingNode {
		return e.merge(&out)
	}
	return &out
}

// merge replaces the merge keys of a mapping with the entries that they refer to. The
// mapping's own entries take precedence, followed by earlier sources
// (https://yaml.org/type/merge.html).
func (e *expansion) merge(n *yaml.Node) *yaml.Node {
	var pairs, sources []*yaml.Node
	taken := map[string]bool{}
	for pair := range slices.Chunk(n.Content, 2) {
		switch key, value := pair[0], pair[1]; {
		case key.ShortTag() != "!!merge":
			pairs, taken[key.Value] = append(pairs, pair...), true
		case value.Kind == yaml.SequenceNode:
			sources = append(sources, value.Content...)
		default:
			sources = append(sources, value)
		}
	}
	for _, source := range sources {
		if source.Kind != yaml.MappingNode {
			return e.fail(n, "a merge key (<<) must refer to a mapping, not %s", kindName(source))
		}
		for pair := range slices.Chunk(source.Content, 2) {
			if !taken[pair[0].Value] {
				pairs, taken[pair[0].Value] = append(pairs, pair...), true
			}
		}
	}
	n.Content = pairs
	return n
}
