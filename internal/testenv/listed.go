package testenv

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// ListedFiles checks that doc.go in the current directory lists exactly the package's
// non-test Go files. Each line of the list is indented and starts with one or more file
// names.
func ListedFiles(t *testing.T) {
	t.Helper()
	comment, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	listed := []string{"doc.go"}
	for _, row := range regexp.MustCompile(`(?m)^//\t((?:\w+\.go +)+)`).FindAllStringSubmatch(string(comment), -1) {
		listed = append(listed, strings.Fields(row[1])...)
	}
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	files = slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
	slices.Sort(listed)
	if !slices.Equal(listed, files) {
		t.Errorf("doc.go lists\n%q\nbut the package contains\n%q", listed, files)
	}
}
