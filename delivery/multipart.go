package delivery

import (
	"bytes"
	"errors"
	"fmt"
	"mime"
	"regexp"
	"slices"
	"strings"
)

// PHP reads a multipart form through a buffer of 5 KiB. It splits a line that does not fit, so the
// end of a long header can become a header of its own. A long boundary makes it cut values short.
const (
	// MultipartBuffer is the size of that buffer in bytes.
	MultipartBuffer = 5 << 10
	// MaxPartHeaders is the maximum size in bytes of one part's headers.
	MaxPartHeaders = 4 << 10
	// maxBoundary is the maximum length of a boundary. RFC 2046 allows only 70 bytes, but not
	// every sender obeys it.
	maxBoundary = 256
)

// A Part is one field or file of a form. Its slices point into the original body.
type Part struct {
	Headers []byte // the raw header lines
	Name    []byte
	Value   []byte
	File    bool
}

// SplitParts returns the parts of a multipart/form-data body (RFC 7578). Its errors never
// contain text from the body.
//
// Multipart parsers disagree on details, and mime/multipart does not match PHP. SplitParts
// therefore accepts only unambiguous bodies: the boundary appears only in delimiters, lines
// end with CRLF, and headers are short and not folded. It returns [ErrTooManyFields] if there are
// more than [MaxFields] parts.
func SplitParts(body []byte, boundary string) ([]Part, error) {
	sections := bytes.SplitN(body, []byte("--"+boundary), MaxFields+3)
	if len(sections) > MaxFields+2 {
		return nil, ErrTooManyFields
	}
	last := len(sections) - 1
	start := string(sections[0][:min(len(sections[0]), 3)])
	hasPreamble := start != "" && start != "\r\n"
	if last < 1 || hasPreamble {
		return nil, errors.New("the multipart body does not begin with its boundary")
	}
	if end := sections[last][:min(len(sections[last]), 5)]; string(end) != "--" && string(end) != "--\r\n" {
		return nil, errors.New("the multipart body does not end with its boundary")
	}
	parts := make([]Part, 0, last-1)
	for _, section := range sections[1:last] {
		framed, ok := bytes.CutPrefix(section, []byte("\r\n"))
		if ok {
			framed, ok = bytes.CutSuffix(framed, []byte("\r\n"))
		}
		headers, value, cut := bytes.Cut(framed, []byte("\r\n\r\n"))
		if !ok || !cut {
			return nil, errors.New("a part of the multipart body is not delimited by CRLF")
		}
		p := Part{Headers: headers, Value: value}
		if err := p.readHeaders(headers); err != nil {
			return nil, err
		}
		parts = append(parts, p)
	}
	return parts, nil
}

// ReplaceParts returns a copy of body in which every field whose name matches has the given value.
// The body must be one that [SplitParts] accepts.
func ReplaceParts(body []byte, boundary string, matches func(name string) bool, value []byte) []byte {
	delimiter, gap := []byte("--"+boundary), []byte("\r\n\r\n")
	sections := bytes.Split(body, delimiter)
	for i, section := range sections[1 : len(sections)-1] {
		var p Part
		headers, _, _ := bytes.Cut(section, gap)
		if p.readHeaders(bytes.TrimPrefix(headers, []byte("\r\n"))) == nil && !p.File && matches(string(p.Name)) {
			sections[i+1] = slices.Concat(headers, gap, value, []byte("\r\n"))
		}
	}
	return bytes.Join(sections, delimiter)
}

// PartName returns the field name in a part's header lines, and reports whether [SplitParts] would
// accept those lines.
func PartName(headers []byte) (name string, plain bool) {
	var p Part
	err := p.readHeaders(headers)
	return string(p.Name), err == nil
}

func (p *Part) readHeaders(headers []byte) error {
	if len(headers) > MaxPartHeaders {
		return fmt.Errorf("a part of the multipart body has more than %d bytes of headers", MaxPartHeaders)
	}
	var disposition []byte
	found := false
	for line := range bytes.SplitSeq(headers, []byte("\r\n")) {
		key, value, ok := bytes.Cut(line, []byte(":"))
		if !ok || bytes.ContainsAny(line, "\r\n\x00") || bytes.ContainsAny(key, " \t\v\f") {
			return errors.New("a part of the multipart body has a malformed header")
		}
		if !bytes.EqualFold(key, []byte("Content-Disposition")) {
			continue
		}
		if found { // even if the first was empty, because PHP would then ignore the rest of the form
			return errors.New("a part of the multipart body has two Content-Disposition headers")
		}
		disposition = value
		found = true
	}
	match := formData.FindSubmatch(disposition)
	if match == nil {
		return errors.New("a part of the multipart body has a missing or ambiguous field name")
	}
	p.Name = match[2]
	p.File = len(match[3]) > 0
	if match[1] != nil {
		p.Name = match[1]
	}
	return nil
}

// formData matches the usual forms of Content-Disposition. It excludes forms that PHP reads
// differently from RFC 7578: single quotes, a backslash in the name, and spaces before "=".
var formData = regexp.MustCompile(`^ ?(?i:form-data); ?(?i:name)=(?:"([^"\\]*)"|([\w.\[\]-]+))` +
	`(; ?(?i:filename)=(?:"(?:[^"\\]|\\.)*"|[\w.!#$%&+^|~-]+)(?:; ?(?i:filename)\*=[^"';]*''[^"';]*)?)?$`)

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
	if len(boundary) > maxBoundary {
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
