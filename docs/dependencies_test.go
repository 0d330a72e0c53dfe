package docs_test

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestDependenciesAreListed compares the three tables in dependencies.md with the modules
// used by the program, by the root module's tests, and by the other modules.
func TestDependenciesAreListed(t *testing.T) {
	root, others := directModules(t)
	imported := importedModules(t)
	program, tests, elsewhere := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for name := range imported {
		program[name] = true
	}
	for name := range root {
		if !program[name] {
			tests[name] = true
		}
	}
	for name := range others {
		if !root[name] {
			elsewhere[name] = true
		}
	}
	for _, table := range []struct {
		section string
		want    map[string]bool
	}{{"In the program", program}, {"In tests only", tests}, {"In test modules and tools", elsewhere}} {
		if len(table.want) == 0 {
			t.Fatalf("%s: no module found", table.section)
		}
		listed := listedModules(t, table.section)
		for name := range table.want {
			if !slices.Contains(listed, name) {
				t.Errorf("section %q does not list %s", table.section, name)
			}
		}
		for _, name := range listed {
			if !table.want[name] {
				t.Errorf("section %q lists %s, which is not used there", table.section, name)
			}
		}
	}
}

// directModules returns the direct dependencies of the root module, and those of all other
// modules and tools.
func directModules(t *testing.T) (root, others map[string]bool) {
	t.Helper()
	root, others = map[string]bool{}, map[string]bool{}
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == "node_modules" || d.Name() == ".git" || path == "../bin"):
			return fs.SkipDir
		case d.IsDir() || d.Name() != "go.mod":
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		of := others
		if path == "../go.mod" {
			of = root
		}
		block := ""
		for line := range strings.Lines(string(text)) {
			fields := strings.Fields(line)
			switch {
			case len(fields) == 2 && fields[1] == "(":
				block = fields[0]
				continue
			case len(fields) == 1 && fields[0] == ")":
				block = ""
				continue
			case block == "" && len(fields) > 1 && (fields[0] == "require" || fields[0] == "tool"):
			case block == "require" || block == "tool":
				fields = append([]string{block}, fields...)
			default:
				continue
			}
			if len(fields) < 2 || strings.Contains(line, "// indirect") || fields[1] == "oncegate" || strings.HasPrefix(fields[1], "oncegate/") {
				continue
			}
			of[fields[1]] = true
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return root, others
}

// importedModules returns the modules that the program's own packages import on Linux.
func importedModules(t *testing.T) map[string]bool {
	t.Helper()
	type listed struct {
		ImportPath string
		Imports    []string
		Module     *struct {
			Path string
			Main bool
		}
	}
	cmd := exec.CommandContext(t.Context(), "go", "list", "-deps", "-json=ImportPath,Imports,Module", "./cmd/oncegate")
	cmd.Dir = ".."
	cmd.Env = append(os.Environ(), "GOOS=linux")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	packages := map[string]listed{}
	for from := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p listed
		if err := from.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		packages[p.ImportPath] = p
	}
	modules := map[string]bool{}
	for _, p := range packages {
		if p.Module == nil || !p.Module.Main {
			continue
		}
		for _, path := range p.Imports {
			if m := packages[path].Module; m != nil && !m.Main {
				modules[m.Path] = true
			}
		}
	}
	return modules
}

// listedModules returns the modules in the first column of a section's table.
func listedModules(t *testing.T, section string) []string {
	t.Helper()
	page, err := os.ReadFile("internals/dependencies.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(page), "## "+section+"\n")
	if !found {
		t.Fatalf("dependencies.md has no section %q", section)
	}
	rest, _, _ = strings.Cut(rest, "\n## ")
	var names []string
	for line := range strings.Lines(rest) {
		if !strings.HasPrefix(line, "| `") {
			continue
		}
		cell, _, _ := strings.Cut(line[2:], " | ")
		for name := range strings.SplitSeq(cell, ", ") {
			name = strings.Trim(name, "`")
			if strings.HasPrefix(name, "otel/") {
				name = "go.opentelemetry.io/" + name
			}
			names = append(names, name)
		}
	}
	return names
}
