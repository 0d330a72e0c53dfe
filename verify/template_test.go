package verify

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestReferenceListsEveryPlaceholder(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/provider-files.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n### Placeholders in signed\n")
	section, _, _ = strings.Cut(section, "\n#")

	listed := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\{(\\w+).*?)` \\|").FindAllStringSubmatch(section, -1) {
		example, name := row[1], row[2]
		listed[name] = true
		if _, err := parseTemplate(example); err != nil {
			t.Errorf("the reference lists %s: %v", example, err)
		}
	}
	for name := range placeholders {
		if !listed[name] {
			t.Errorf("the reference does not list the placeholder %s", name)
		}
	}
}
