package verify

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// A location identifies a value in a delivery. The zero value means unset.
type location struct {
	kind string // header, json, form, query
	arg  string // name or JSON pointer; for several headers, the first name
	all  []string
}

func (l location) String() string { return strings.TrimSpace(l.kind + " " + l.arg) }

// oneLocation returns the location for the single non-empty argument, or the zero location
// if all are empty.
func oneLocation(headers []string, header, json, form, query string) (location, error) {
	var found []location
	if header != "" {
		headers = []string{header}
	}
	if len(headers) > 0 {
		found = append(found, location{kind: "header", arg: http.CanonicalHeaderKey(headers[0]), all: headers})
	}
	if json != "" {
		if json != "#" && !strings.HasPrefix(json, "/") {
			return location{}, fmt.Errorf("json: %q is not a JSON pointer", json)
		}
		found = append(found, location{kind: "json", arg: json})
	}
	if form != "" {
		found = append(found, location{kind: "form", arg: form})
	}
	if query != "" {
		found = append(found, location{kind: "query", arg: query})
	}
	switch len(found) {
	case 0:
		return location{}, nil
	case 1:
		return found[0], nil
	}
	return location{}, errors.New("set only one of header, json, form and query")
}

// parseLocation reads "header:X" or "json:/x".
func parseLocation(text string) (location, error) {
	kind, arg, _ := strings.Cut(text, ":")
	switch {
	case arg == "":
	case kind == "header":
		return oneLocation(nil, arg, "", "", "")
	case kind == "json":
		return oneLocation(nil, "", arg, "", "")
	}
	return location{}, fmt.Errorf("%q is neither header:NAME nor json:POINTER", text)
}

// parseValueLocation is like parseLocation, but also accepts "form:X", "query:X" and "body".
func parseValueLocation(text string) (location, error) {
	kind, name, _ := strings.Cut(text, ":")
	isField := kind == "form" || kind == "query"
	namesField := isField && name != ""
	if text == "body" || namesField {
		return location{kind: kind, arg: name}, nil
	}
	at, err := parseLocation(text)
	if err != nil {
		return at, fmt.Errorf("%w, nor form:NAME, query:NAME or body", err)
	}
	return at, nil
}

// lines returns the values at l. Only headers can have more than one.
func (l location) lines(s *scope) ([]string, error) {
	if l.kind == "header" {
		lines, err := headerLines(s.r.Header, l.all)
		if err == nil && len(lines) == 0 {
			err = &Error{Kind: Missing, Location: l.String()}
		}
		return lines, err
	}
	text, err := s.value(segment{kind: l.kind, arg: l.arg})
	empty := err == nil && text == ""
	if errors.Is(err, errAbsent) || empty {
		return nil, &Error{Kind: Missing, Location: l.String()}
	}
	if err == nil && len(text) > maxHeaderBytes {
		err = &Error{Kind: Malformed, Location: l.String(), Detail: "longer than 8 KiB"}
	}
	return []string{text}, err
}

// one returns the value at l, which must not be repeated.
func (l location) one(s *scope) (string, error) {
	if l.kind == "header" {
		text, err := oneHeader(s.r.Header, l.arg)
		if errors.Is(err, errAbsent) {
			err = &Error{Kind: Missing, Location: l.String()}
		}
		return text, err
	}
	lines, err := l.lines(s)
	if err != nil {
		return "", err
	}
	return lines[0], nil
}
