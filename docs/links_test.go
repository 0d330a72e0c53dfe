package docs_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	code         = regexp.MustCompile("(?ms)^```.*?^```")
	relativeLink = regexp.MustCompile(`\]\(([\w./-]*)(?:#([\w-]+))?\)`)
	heading      = regexp.MustCompile(`(?m)^#+ (.*)$`)
	pageName     = regexp.MustCompile(`\b((?:guides|reference|internals)/[\w-]+\.md)(?:#([\w-]+))?`)
	punctuation  = regexp.MustCompile(`[^\w -]`)
)

func TestLinksResolve(t *testing.T) {
	for _, pattern := range []string{"../*.md", "*.md", "*/*.md", "../lock/model/*.md"} {
		pages, err := filepath.Glob(pattern)
		if err != nil || len(pages) == 0 {
			t.Fatalf("no pages match %s: %v", pattern, err)
		}
		for _, page := range pages {
			checkLinks(t, page)
		}
	}
}

func checkLinks(t *testing.T, page string) {
	for _, link := range relativeLink.FindAllStringSubmatch(readProse(t, page), -1) {
		target, anchor := page, link[2]
		if link[1] != "" {
			target = filepath.Join(filepath.Dir(page), link[1])
		}
		checkTarget(t, page, target, anchor)
	}
}

// Error messages, comments, manifests and presets also send their readers to pages.
func TestPagesNamedInOtherFilesExist(t *testing.T) {
	generated := []string{".git", "bin", "dist", "node_modules", "vendor"}
	names := 0
	err := filepath.WalkDir("..", func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains(generated, d.Name()):
			return fs.SkipDir
		case !d.Type().IsRegular(), filepath.Ext(file) == ".md":
			return nil
		}
		text, err := os.ReadFile(file)
		if !strings.Contains(string(text), ".md") {
			return err
		}
		for _, name := range pageName.FindAllStringSubmatch(string(text), -1) {
			checkTarget(t, file, name[1], name[2])
			names++
		}
		return nil
	})
	if err != nil || names == 0 {
		t.Fatalf("found %d names of pages: %v", names, err)
	}
}

// checkTarget checks that the file target exists, and has the anchor unless that is empty.
func checkTarget(t *testing.T, from, target, anchor string) {
	t.Helper()
	if _, err := os.Stat(target); err != nil {
		t.Errorf("%s has a broken link: %v", from, err)
	} else if anchor != "" && !hasAnchor(readProse(t, target), anchor) {
		t.Errorf("%s: %s has no heading #%s", from, target, anchor)
	}
}

// hasAnchor reports whether GitHub would generate the anchor for a heading in text.
func hasAnchor(text, anchor string) bool {
	for _, match := range heading.FindAllStringSubmatch(text, -1) {
		title := punctuation.ReplaceAllString(strings.ToLower(match[1]), "")
		if strings.ReplaceAll(title, " ", "-") == anchor {
			return true
		}
	}
	return false
}

// readProse returns a Markdown file without its code blocks.
func readProse(t *testing.T, path string) string {
	t.Helper()
	return code.ReplaceAllString(readFile(t, path), "")
}
