package sqlstore

import (
	"bytes"
	"fmt"
	"strings"

	"oncegate/lock"
)

// All tags are stored in one column, each between two zero bytes, so that a substring search
// can match a whole tag. Within a tag, the bytes 0 and 1 are escaped as 1 1 and 1 2.
const (
	separator = "\x00"
	escape    = "\x01"
)

// AppendTags appends the encoding of tags to b. It appends nothing if there are no tags.
func AppendTags(b []byte, tags []string) []byte {
	if len(tags) > 0 {
		b = append(b, separator...)
	}
	for _, t := range tags {
		b = append(b, escaped(t)...)
		b = append(b, separator...)
	}
	return b
}

// Tag returns the bytes to search for in the tags column to find the rows that have tag.
func Tag(tag string) []byte { return []byte(separator + escaped(tag) + separator) }

// ParseTags decodes what AppendTags encoded.
func ParseTags(b []byte) ([]string, error) {
	if len(b) == 0 {
		return nil, nil
	}
	fields := bytes.Split(b, []byte(separator))
	if len(fields) < 3 || len(fields[0]) > 0 || len(fields[len(fields)-1]) > 0 {
		return nil, fmt.Errorf("a stored row has a corrupt tags column: %w", lock.ErrUnusable)
	}
	tags := make([]string, 0, len(fields)-2)
	for _, f := range fields[1 : len(fields)-1] {
		tags = append(tags, unescaped(string(f)))
	}
	return tags, nil
}

func escaped(tag string) string {
	if !strings.ContainsAny(tag, separator+escape) {
		return tag
	}
	return strings.NewReplacer(separator, escape+"\x01", escape, escape+"\x02").Replace(tag)
}

func unescaped(tag string) string {
	if !strings.Contains(tag, escape) {
		return tag
	}
	return strings.NewReplacer(escape+"\x01", separator, escape+"\x02", escape).Replace(tag)
}
