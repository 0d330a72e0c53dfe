package docs_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	testPattern  = regexp.MustCompile(`\bTest(?:\w|\.\*|\([\w.*|]*\)\??)+\\?\$?`)
	testFunction = regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	patternGroup = regexp.MustCompile(`^(.*?)\((.*?)\)(\??)(.*)$`)
	packagePath  = regexp.MustCompile(`\s(?:\./|e2e/)([\w/]+)`)
)

// "go test -run" ignores a name that matches nothing, so a test that is renamed or moved would
// leave its suite unnoticed.
func TestTestsNamedInScriptsExist(t *testing.T) {
	for _, script := range []string{"../Makefile", "../scripts/parts.mk", "../scripts/long"} {
		text := strings.ReplaceAll(readFile(t, script), "\\\n", " ")
		if !testPattern.MatchString(text) {
			t.Errorf("found no test names in %s", script)
		}
		for line := range strings.Lines(text) {
			command, _, _ := strings.Cut(line, "# ")
			for _, pattern := range testPattern.FindAllString(command, -1) {
				tests := testsFor(t, command)
				for _, name := range alternatives(strings.ReplaceAll(pattern, `\`, "")) {
					if !slices.ContainsFunc(tests, regexp.MustCompile("^"+name).MatchString) {
						t.Errorf("%s: no test matches %s in the packages of this line:\n%s", script, name, line)
					}
				}
			}
		}
	}
}

// alternatives expands the groups in a pattern. For example, Test(A|B) becomes TestA and TestB.
func alternatives(pattern string) (names []string) {
	match := patternGroup.FindStringSubmatch(pattern)
	if match == nil {
		return []string{pattern}
	}
	before, choices, optional, after := match[1], strings.Split(match[2], "|"), match[3] != "", match[4]
	if optional {
		choices = append(choices, "")
	}
	for _, choice := range choices {
		names = append(names, alternatives(before+choice+after)...)
	}
	return names
}

// testsFor returns the tests of the packages that a command names. If it names none, testsFor
// returns all end-to-end tests.
func testsFor(t *testing.T, command string) (tests []string) {
	var dirs []string
	for _, match := range packagePath.FindAllStringSubmatch(command, -1) {
		dirs = append(dirs, "../"+match[1], "../e2e/"+match[1])
	}
	if dirs == nil {
		dirs = []string{"../e2e/*"}
	}
	for _, dir := range dirs {
		files, _ := filepath.Glob(dir + "/*_test.go") // the pattern is valid
		for _, file := range files {
			for _, match := range testFunction.FindAllStringSubmatch(readFile(t, file), -1) {
				tests = append(tests, match[1])
			}
		}
	}
	return tests
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
