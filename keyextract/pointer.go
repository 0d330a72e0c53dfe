package keyextract

import (
	"errors"
	"strings"
	"unicode/utf8"
)

// maxPointer is the maximum number of elements in a JSON pointer.
const maxPointer = 32

// parsePointer parses an RFC 6901 pointer. The whole document is written as "#" (section 6),
// because an empty string would mean that the setting is unset.
func parsePointer(s string) ([]string, error) {
	if s == "#" {
		return nil, nil
	}
	if !strings.HasPrefix(s, "/") {
		return nil, errors.New(`a JSON pointer must begin with "/", as in /data/id, or be "#" for the whole document`)
	}
	if !utf8.ValidString(s) {
		return nil, errors.New("a JSON pointer must be valid UTF-8")
	}
	names := strings.Split(s[1:], "/")
	if len(names) > maxPointer {
		return nil, errors.New("this JSON pointer is too long")
	}
	for i, name := range names {
		if strings.Contains(strings.NewReplacer("~0", "", "~1", "").Replace(name), "~") {
			return nil, errors.New(`invalid escape in JSON pointer; write "~" as ~0, and "/" inside a name as ~1`)
		}
		names[i] = strings.NewReplacer("~1", "/", "~0", "~").Replace(name)
	}
	return names, nil
}
