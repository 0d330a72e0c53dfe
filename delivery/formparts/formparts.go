// Package formparts takes a multipart/form-data body apart. Parsers of such bodies
// differ on the fine points, so this one takes only what all of them read alike: the
// boundary's text stands nowhere but in delimiters, line ends are CRLF, headers are
// not folded. (mime/multipart is laxer than PHP in some ways and stricter in others.)
package formparts

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
)

// Max bounds the parts of a form, files included: PHP's max_input_vars and
// max_file_uploads together.
const Max = 1020

// maxHead bounds the head of a part.
const maxHead = 16 << 10

// A Part is a part of a form. Its bytes are the body's own.
type Part struct {
	Head  []byte // its header lines
	Name  []byte
	Value []byte
	File  bool
}

// Split returns a body's parts. What its error says holds nothing of the body.
func Split(body []byte, boundary string) ([]Part, error) {
	sections := bytes.SplitN(body, []byte("--"+boundary), Max+3)
	if len(sections) > Max+2 {
		return nil, fmt.Errorf("more than %d parts", Max)
	}
	last := len(sections) - 1
	if start := string(sections[0][:min(len(sections[0]), 3)]); last < 1 || start != "" && start != "\r\n" {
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
		head, value, cut := bytes.Cut(framed, []byte("\r\n\r\n"))
		if !ok || !cut {
			return nil, errors.New("a part of the multipart body is not framed by line ends")
		}
		p := Part{Head: head, Value: value}
		if err := p.readHead(head); err != nil {
			return nil, err
		}
		parts = append(parts, p)
	}
	return parts, nil
}

// With returns a body that Split has taken, with another value in the fields whose
// name is one of these. All else stays as it was.
func With(body []byte, boundary string, is func(name string) bool, value []byte) []byte {
	delimiter, gap := []byte("--"+boundary), []byte("\r\n\r\n")
	sections := bytes.Split(body, delimiter)
	for i, section := range sections[1 : len(sections)-1] {
		var p Part
		head, _, _ := bytes.Cut(section, gap)
		if p.readHead(bytes.TrimPrefix(head, []byte("\r\n"))) == nil && !p.File && is(string(p.Name)) {
			sections[i+1] = slices.Concat(head, gap, value, []byte("\r\n"))
		}
	}
	return bytes.Join(sections, delimiter)
}

// Name returns the name that a part's header lines give it, if they are such as Split takes.
func Name(head []byte) (name string, plain bool) {
	var p Part
	err := p.readHead(head)
	return string(p.Name), err == nil
}

func (p *Part) readHead(head []byte) error {
	if len(head) > maxHead {
		return fmt.Errorf("a part of the multipart body has a head of more than %d bytes", maxHead)
	}
	var disposition []byte
	for line := range bytes.SplitSeq(head, []byte("\r\n")) {
		key, value, ok := bytes.Cut(line, []byte(":"))
		if !ok || bytes.ContainsAny(line, "\r\n\x00") || bytes.ContainsAny(key, " \t\v\f") {
			return errors.New("a part of the multipart body has a broken header")
		}
		if !bytes.EqualFold(key, []byte("Content-Disposition")) {
			continue
		}
		if len(disposition) > 0 {
			return errors.New("a part of the multipart body says its name twice")
		}
		disposition = value
	}
	match := formData.FindSubmatch(disposition)
	if match == nil {
		return errors.New("a part of the multipart body has no plain form-data name")
	}
	p.Name, p.File = match[2], len(match[3]) > 0
	if match[1] != nil {
		p.Name = match[1]
	}
	return nil
}

// formData is how a name is commonly written. PHP reads some other spellings
// that RFC 7578 allows as other names, or none: 'x' in single quotes, "\"
// inside a name, blanks before "=".
var formData = regexp.MustCompile(`^ ?(?i:form-data); ?(?i:name)=(?:"([^"\\]*)"|([\w.\[\]-]+))` +
	`(; ?(?i:filename)=(?:"(?:[^"\\]|\\.)*"|[\w.!#$%&+^|~-]+)(?:; ?(?i:filename)\*=[^"';]*''[^"';]*)?)?$`)
