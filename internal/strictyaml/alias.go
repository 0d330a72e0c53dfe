package strictyaml

import (
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"
)

// ParseAliased is Parse for a document that may have anchors, aliases and merge
// keys. It returns the tree with all of them written out, which is bounded as a text
// is: by MaxBytes, and by MaxDepth, which also ends an alias that holds itself.
func ParseAliased(data []byte) (*yaml.Node, Faults) {
	root, faults := soleDocument(data)
	if faults != nil {
		return nil, faults
	}
	e := expansion{room: MaxBytes}
	root = e.copy(root, 1)
	if e.faults != nil {
		return nil, e.faults
	}
	return checked(root)
}

// nodeCost is how many bytes a value counts for beside its text.
const nodeCost = 16

// An expansion writes aliases out. It ends at its first fault.
type expansion struct {
	room   int // bytes
	faults Faults
}

func (e *expansion) fail(at *yaml.Node, format string, args ...any) *yaml.Node {
	e.faults = Faults{{Line: at.Line, Msg: fmt.Sprintf(format, args...)}}
	return nil
}

func (e *expansion) copy(n *yaml.Node, depth int) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	e.room -= nodeCost + len(n.Value)
	switch {
	case e.room < 0:
		return e.fail(n, "is larger than %d bytes once its aliases are written out", MaxBytes)
	case depth > MaxDepth:
		return e.fail(n, "stands more than %d levels deep once its aliases are written out, or holds an alias of itself", MaxDepth)
	}
	out := *n
	out.Anchor, out.Content = "", nil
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

// merge replaces a mapping's merge keys by the pairs that they bring. Its own pairs
// take precedence, then the earlier ones (https://yaml.org/type/merge.html).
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
			return e.fail(n, "a merge key (<<) takes mappings, and gets %s", kindName(source))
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
