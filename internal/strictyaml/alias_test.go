package strictyaml

import (
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

const aliased = "a: &a {x: 1, y: 2}\nb: *a\nc: {<<: *a, y: 3}\nd: {<<: [{x: 4}, *a]}\n"

func TestAliases(t *testing.T) {
	root, errs := ParseAliased([]byte(aliased))
	if errs != nil {
		t.Fatal(errs)
	}
	var got map[string]map[string]int
	errs = Decode(root, &got, Options{})
	if want := "map[a:map[x:1 y:2] b:map[x:1 y:2] c:map[x:1 y:3] d:map[x:4 y:2]]"; errs != nil || fmt.Sprint(got) != want {
		t.Errorf("%v, %v; want %s", got, errs, want)
	}
}

func TestAliasesAreBounded(t *testing.T) {
	laughs := "a0: &a0 []\n"
	for i := range 12 {
		laughs += fmt.Sprintf("a%d: &a%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*a%d,", i), 9))
	}
	for name, c := range map[string]struct{ text, wantErr string }{
		"many values":       {laughs, "larger than"},
		"a long text":       {"a: &a " + strings.Repeat("x", 2000) + "\nb: [" + strings.Repeat("*a,", 1000) + "]", "larger than"},
		"a cycle":           {"a: &a [*a]", "recursive alias"},
		"a cycle of merges": {"a: &a {<<: *a}", "recursive alias"},
		"merge of a string": {"a: {<<: x}", "must refer to a mapping"},
		"a tag":             {"a: &a !x y\nb: *a", "tags"},
	} {
		if _, errs := ParseAliased([]byte(c.text)); !strings.Contains(errs.Error(), c.wantErr) {
			t.Errorf("%s: %q, want %q", name, errs.Error(), c.wantErr)
		}
	}
}

func FuzzParseAliased(f *testing.F) {
	f.Add(aliased)
	f.Add("a: &a [*a]")
	var size func(*yaml.Node) int
	size = func(n *yaml.Node) int {
		sum := nodeCost + len(n.Value)
		for _, child := range n.Content {
			sum += size(child)
		}
		return sum
	}
	f.Fuzz(func(t *testing.T, text string) {
		if root, errs := ParseAliased([]byte(text)); errs == nil && size(root) > MaxBytes {
			t.Errorf("the expanded tree has %d bytes, more than MaxBytes", size(root))
		}
	})
}
