// Package mutation lists deliberate bugs, which show that the tests can fail. Each bug is a
// source edit that is applied with the go command's -overlay flag, so the product's files
// contain no test hooks.
//
// "make long SUITE=mutations" applies [Protections] one at a time. The fault tests in e2e/faults use
// [Sabotages] to test their checker.
package mutation

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// A Mutation is one deliberate bug. Its name describes the resulting wrong behaviour.
type Mutation struct {
	Name  string
	Edits []Edit
}

// An Edit replaces Old with New in File, whose path is relative to the module's root.
type Edit struct{ File, Old, New string }

// Overlay writes the mutated files to the empty directory dir, and returns the path to pass
// to -overlay. It returns an error unless each Old text occurs exactly once.
func Overlay(root, dir string, mutations ...Mutation) (string, error) {
	texts := map[string]string{}
	for _, m := range mutations {
		for _, e := range m.Edits {
			if _, ok := texts[e.File]; !ok {
				b, err := os.ReadFile(filepath.Join(root, e.File))
				if err != nil {
					return "", fmt.Errorf("mutation %s: %w", m.Name, err)
				}
				texts[e.File] = string(b)
			}
			if n := strings.Count(texts[e.File], e.Old); n != 1 {
				return "", fmt.Errorf("mutation %q: %s contains %q %d times, want once; update the mutation", m.Name, e.File, e.Old, n)
			}
			texts[e.File] = strings.Replace(texts[e.File], e.Old, e.New, 1)
		}
	}
	for _, dir := range switchPackages {
		texts[dir+"/sabotaged.go"] = fmt.Sprintf(switchText, filepath.Base(dir))
	}
	root, err := filepath.Abs(root)
	if err != nil {
		return "", err
	}
	var overlay struct{ Replace map[string]string }
	overlay.Replace = map[string]string{}
	for name, text := range texts {
		path := filepath.Join(dir, strings.ReplaceAll(name, "/", "-"))
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			return "", err
		}
		overlay.Replace[filepath.Join(root, name)] = path
	}
	text, err := json.Marshal(overlay)
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, text, 0o600)
}
