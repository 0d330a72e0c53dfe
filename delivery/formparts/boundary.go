package formparts

import (
	"mime"
	"strings"
)

const boundaryWord = "boundary"

// Boundary returns the boundary of a Content-Type that all parsers read alike, and is empty
// where they may not.
func Boundary(contentType string) string {
	_, params, err := mime.ParseMediaType(contentType)
	boundary := params[boundaryWord]
	php, _ := PHPBoundary(contentType)
	count := func(s string) int { return strings.Count(strings.ToLower(s), boundaryWord) }
	// Browsers have the word in the value too: ----WebKitFormBoundary7MA4.
	if err != nil || boundary != php || count(contentType) != 1+count(boundary) {
		return ""
	}
	return boundary
}

// PHPBoundary returns what PHP takes for the boundary: what follows the first "=" after the
// word, wherever that stands, with blanks and all. It looks for the word in lower case first.
// Without one, PHP reads no fields.
func PHPBoundary(contentType string) (boundary string, found bool) {
	at := strings.Index(contentType, boundaryWord)
	for i := 0; at < 0 && i+len(boundaryWord) <= len(contentType); i++ {
		if strings.EqualFold(contentType[i:i+len(boundaryWord)], boundaryWord) {
			at = i
		}
	}
	if at < 0 {
		return "", false
	}
	_, boundary, found = strings.Cut(contentType[at:], "=")
	if quoted, ok := strings.CutPrefix(boundary, `"`); ok {
		boundary, _, _ = strings.Cut(quoted, `"`)
	} else if end := strings.IndexAny(boundary, ",;"); end >= 0 {
		boundary = boundary[:end]
	}
	return boundary, found
}
