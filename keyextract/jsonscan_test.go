package keyextract

import (
	"encoding/json"
	"testing"
)

// FuzzScan checks that the scanner accepts the same input as json.Valid.
func FuzzScan(f *testing.F) {
	for _, text := range []string{
		` {"a" : [1, -0.5e+3, true, false, null, {}, [ ]], "a":"\"\\\u00e9\ud800"} `, "\"\xff\"", `0`,
		`[1,]`, `{"a":1,}`, `{"a"}`, `{1:1}`, `[1 2]`, `[}`, `01`, `-`, `1.`, `1e`, `.5`, `+1`, `tru`, `nulll`,
		`"\x"`, `"\u12g4"`, `"\u12"`, `"\`, "\"\n\"", `{}{}`, "{}\x00", "[\v]", ``,
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		tree := &jsonTree{src: src}
		err := tree.scan()
		if valid := json.Valid(src); valid != (err == nil) && len(tree.tape) < maxDepth {
			t.Fatalf("%q: json.Valid = %v, but scan returned %v", src, valid, err)
		}
		if len(tree.tape) > estimateTokens(src) || err == nil && tree.next(0) != len(tree.tape) {
			t.Fatalf("%q: inconsistent token index %v", src, tree.tape)
		}
	})
}
