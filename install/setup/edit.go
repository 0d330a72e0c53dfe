package setup

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"oncegate/internal/strictyaml"
)

// setSetting returns the YAML text with the setting at a path of keys added or replaced. value
// is YAML on one line. setSetting edits the text in place, because encoding the document again
// would change the user's spacing and move comments.
func setSetting(text, value string, path ...string) (string, error) {
	root, errs := strictyaml.Parse([]byte(text))
	if errs != nil {
		return "", errs
	}
	unsupported := fmt.Errorf("cannot change %s automatically; set it to %s yourself, then run `oncegate init --apply`", strings.Join(path, "."), value)
	if node := strictyaml.Find(root, path...); node != nil {
		quote := map[yaml.Style]string{yaml.SingleQuotedStyle: `'`, yaml.DoubleQuotedStyle: `"`}[node.Style]
		before, rest := splitAt(text, node)
		after, ok := strings.CutPrefix(rest, quote+node.Value+quote)
		if !ok || node.Value == "" {
			return "", unsupported
		}
		return before + value + after, nil
	}
	parent := strictyaml.Find(root, path[:len(path)-1]...)
	if parent == nil || parent.Kind != yaml.MappingNode || len(parent.Content) == 0 {
		return "", unsupported
	}
	first := parent.Content[0]
	separator := "\n" + strings.Repeat(" ", first.Column-1)
	if parent.Style == yaml.FlowStyle {
		separator = ", "
	}
	before, after := splitAt(text, first)
	return before + path[len(path)-1] + ": " + value + separator + after, nil
}

// splitAt splits text where node starts. A node's column counts characters, not bytes.
func splitAt(text string, node *yaml.Node) (before, after string) {
	lines := slices.Collect(strings.Lines(text))
	rest := []rune(strings.Join(lines[min(node.Line-1, len(lines)):], ""))
	after = string(rest[min(node.Column-1, len(rest)):])
	return strings.TrimSuffix(text, after), after
}
