package strictyaml

import (
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// plainName matches the keys that are safe to show in an error. Any other key may contain a
// misplaced secret, as in {password:s3cret}.
var plainName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_.-]{0,63}$`)

// join appends a key to a dotted field.
func join(field, key string) string {
	if !plainName.MatchString(key) {
		key = "(unnamed)"
	}
	if field == "" {
		return key
	}
	return field + "." + key
}

// keyShape matches the unknown keys that are safe to show. It is stricter than plainName,
// because an unknown key is more likely to be a misplaced secret.
var keyShape = regexp.MustCompile(`^[A-Za-z][A-Za-z_-]{0,31}$`)

func (d *decoder) unknownKey(owner reflect.Type, key *yaml.Node, field string, known []string) {
	if d.UnknownKey != nil {
		if msg := d.UnknownKey(owner, key.Value); msg != "" {
			d.errorf(key, join(field, key.Value), "%s", msg)
			return
		}
	}
	if strings.ContainsRune(key.Value, '\u00a0') {
		d.errorf(key, field, "%s", hasNoBreakSpace)
		return
	}
	hint := "valid settings here are: " + strings.Join(known, ", ")
	if !keyShape.MatchString(key.Value) {
		d.errorf(key, field, "has an unknown key (hidden because it may be a secret); %s", hint)
		return
	}
	if near := Nearest(key.Value, known); near != "" {
		hint = "did you mean " + near + "?"
	}
	d.errorf(key, join(field, key.Value), "unknown setting; %s", hint)
}

// Nearest returns the name in known that is most similar to key. It returns "" if none is
// similar enough or key is longer than 64 bytes.
func Nearest(key string, known []string) string {
	fold := func(s string) string { return strings.ReplaceAll(strings.ToLower(s), "-", "_") }
	if len(key) > 64 {
		return ""
	}
	best, distance := "", len(key)/3+2
	for _, name := range known {
		if d := editDistance(fold(key), name); d < distance {
			best, distance = name, d
		}
	}
	return best
}

// editDistance returns the Levenshtein distance between a and b.
func editDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost = 1 + min(diagonal, row[j], row[j+1])
			}
			diagonal, row[j+1] = row[j+1], cost
		}
	}
	return row[len(b)]
}

// Line returns the line number of a field path such as "routes.stripe.secrets[0]". If the
// field is absent, Line returns the line of its nearest ancestor. It returns 0 if root is
// nil.
func Line(root *yaml.Node, field string) int {
	if root == nil {
		return 0
	}
	line, n := root.Line, root
	for _, step := range steps(field) {
		if step == "[0" && n.Kind != yaml.SequenceNode {
			continue // a single value is a list of one
		}
		at, next := descend(n, step)
		if next == nil {
			break
		}
		line, n = at, next
	}
	return line
}

// Find returns the node at a path of keys, or nil if there is none.
func Find(n *yaml.Node, path ...string) *yaml.Node {
	for _, step := range path {
		if n == nil {
			break
		}
		_, n = descend(n, step)
	}
	return n
}

// Keys returns the keys of the mapping at a field path in document order, or nil if there is
// no such mapping.
func Keys(root *yaml.Node, field string) []string {
	n := Find(root, steps(field)...)
	if n == nil || n.Kind != yaml.MappingNode {
		return nil
	}
	var keys []string
	for i := 0; i+1 < len(n.Content); i += 2 {
		keys = append(keys, n.Content[i].Value)
	}
	return keys
}

// steps splits "a.b[1].c" into "a", "b", "[1" and "c".
func steps(field string) []string {
	return strings.FieldsFunc(strings.ReplaceAll(field, "[", ".["), func(r rune) bool { return r == '.' || r == ']' })
}

// descend returns the child of n that step names, and the child's line number. step is a
// mapping key, or a list index written as "[1". The node is nil if there is no such child.
func descend(n *yaml.Node, step string) (int, *yaml.Node) {
	if index, ok := strings.CutPrefix(step, "["); ok {
		i, err := strconv.Atoi(index)
		if err != nil || n.Kind != yaml.SequenceNode || i < 0 || i >= len(n.Content) {
			return 0, nil
		}
		return n.Content[i].Line, n.Content[i]
	}
	if n.Kind != yaml.MappingNode {
		return 0, nil
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == step {
			return n.Content[i].Line, n.Content[i+1]
		}
	}
	return 0, nil
}
