package docs_test

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestImportsFollowLayers checks that a package imports only packages from its own
// top-level folder or from a folder in a lower layer. The layers are read from the table
// in ARCHITECTURE.md, so the table cannot go out of date.
func TestImportsFollowLayers(t *testing.T) {
	layers := readLayers(t)

	list := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./...")
	list.Dir = ".."
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		pkg, imports := fields[0], fields[1:]
		from, _ := topFolder(pkg)
		if from == "docs" {
			continue // This folder contains only tests and the README's sample app.
		}
		if _, ok := layers[from]; !ok {
			t.Errorf("ARCHITECTURE.md does not list the folder of %s", pkg)
			continue
		}
		for _, imported := range imports {
			to, ours := topFolder(imported)
			if ours && to != from && layers[to] >= layers[from] {
				t.Errorf("%s (layer %d) must not import %s (layer %d)", pkg, layers[from], imported, layers[to])
			}
		}
	}
}

// The packages that handle events receive a finished configuration.
func TestCoreDoesNotImportTheLoader(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Deps " "}}`, "../proxy/...", "../engine/...", "../queue/...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	isLoader := func(pkg string) bool { return strings.HasSuffix(pkg, "/config/configfile") }
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		pkg, deps := fields[0], fields[1:]
		supportsTests := strings.HasSuffix(pkg, "test")
		if !supportsTests && slices.ContainsFunc(deps, isLoader) {
			t.Errorf("%s must not depend on config/configfile", pkg)
		}
	}
}

// Most packages import config, so they would all depend on any driver that it imports.
func TestConfigImportsNoDatabaseDriver(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "../config/...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	driver := regexp.MustCompile(`pgx|mysql|redis|sqlite`)
	for pkg := range strings.FieldsSeq(string(out)) {
		if driver.MatchString(pkg) {
			t.Errorf("config must not depend on %s", pkg)
		}
	}
}

// readLayers returns the layer number of each top-level folder.
func readLayers(t *testing.T) map[string]int {
	t.Helper()
	page, err := os.ReadFile("../ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	layers := map[string]int{}
	row := regexp.MustCompile("(?m)^\\| (\\d+) \\| `(\\w+)/`")
	for _, match := range row.FindAllStringSubmatch(string(page), -1) {
		layers[match[2]], err = strconv.Atoi(match[1])
		if err != nil {
			t.Fatal(err)
		}
	}
	return layers
}

// topFolder returns the top-level folder of an import path, and whether the path belongs
// to this module.
func topFolder(importPath string) (folder string, ours bool) {
	rest, ours := strings.CutPrefix(importPath, "oncegate/")
	folder, _, _ = strings.Cut(rest, "/")
	return folder, ours
}
