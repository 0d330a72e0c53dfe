package configfile

import (
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// DecodeText removes the byte order mark that Windows tools put in a file, and converts UTF-16 to
// UTF-8. It returns data without a mark unchanged.
func DecodeText(data []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data) // invalid UTF-16 is replaced
	return text
}
