package formparts

import (
	"mime"
	"strings"
)

const boundaryWord = "boundary"

// Boundary returns the multipart boundary in a Content-Type value. It returns an empty
// string if PHP and other parsers could disagree about the boundary.
func Boundary(contentType string) string {
	_, params, err := mime.ParseMediaType(contentType)
	boundary := params[boundaryWord]
	php, _ := PHPBoundary(contentType)
	count := func(s string) int { return strings.Count(strings.ToLower(s), boundaryWord) }
	// Require the word "boundary" to appear exactly once, as the parameter's name.
	// Occurrences inside the parameter's value, as in ----WebKitFormBoundary7MA4, do not
	// count.
	if err != nil || boundary != php || count(contentType) != 1+count(boundary) {
		return ""
	}
	return boundary
}

// PHPBoundary returns the boundary as PHP reads it. PHP searches for the word "boundary"
// anywhere in the value, preferring lower case, and uses the text after the next "=",
// including spaces. If found is false, PHP reads no fields.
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
