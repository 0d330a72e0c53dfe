package verify

import (
	"net/http"
	"slices"
	"strings"

	"oncegate/delivery"
)

// maxHeaderBytes limits the total size of one scheme's signature headers.
const maxHeaderBytes = 8 << 10

// oneHeader returns the value of a header that must not be repeated. It also rejects names
// that PHP would confuse with it, such as X_Id for X-Id, because the app could then see an
// unsigned value.
func oneHeader(h http.Header, name string) (string, error) {
	name = http.CanonicalHeaderKey(name)
	lines := h[name]
	for other := range h {
		if other != name && delivery.SameHeader(other, name) {
			return "", &Error{Kind: Malformed, Location: "header " + name, Detail: "the request has a header whose name differs from this one only in punctuation"}
		}
	}
	switch {
	case len(lines) == 0, len(lines) == 1 && lines[0] == "":
		return "", errAbsent
	case len(lines) > 1:
		return "", &Error{Kind: Malformed, Location: "header " + name, Detail: "is repeated"}
	case len(lines[0]) > maxHeaderBytes:
		return "", &Error{Kind: Malformed, Location: "header " + name, Detail: "longer than 8 KiB"}
	}
	return lines[0], nil
}

// headerLines returns the non-blank values of the named headers, in order. A trailing *
// matches any suffix.
func headerLines(h http.Header, names []string) ([]string, error) {
	var lines []string
	for _, name := range names {
		prefix, wild := strings.CutSuffix(name, "*")
		if !wild {
			lines = append(lines, h.Values(name)...)
			continue
		}
		prefix = http.CanonicalHeaderKey(prefix)
		var found []string
		for have := range h {
			if strings.HasPrefix(have, prefix) {
				found = append(found, have)
			}
		}
		slices.Sort(found)
		for _, have := range found {
			lines = append(lines, h[have]...)
		}
	}
	size := 0
	for _, line := range lines {
		size += len(line)
	}
	if size > maxHeaderBytes {
		return nil, &Error{Kind: Malformed, Location: "header " + names[0], Detail: "longer than 8 KiB"}
	}
	return slices.DeleteFunc(lines, func(line string) bool { return strings.TrimSpace(line) == "" }), nil
}

// listedHeaders returns the text for the {listed:X} placeholder, where X is the parameter
// list. The value of header X is a comma-separated list of up to 64 header names, which must
// include X itself. The result contains those headers as "name:value;name:value", with
// lowercase names.
func listedHeaders(r *request, list string) (string, error) {
	text, err := oneHeader(r.Header, list)
	if err != nil {
		return "", err
	}
	names := strings.Split(text, ",")
	if len(names) > 64 || !slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, list) }) {
		return "", &Error{Kind: Malformed, Location: "header " + list, Detail: "must list itself among the signed headers, and at most 64 headers in total"}
	}
	var b strings.Builder
	for i, name := range names {
		value, err := oneHeader(r.Header, name)
		if err != nil {
			return "", missing(segment{kind: "header", arg: http.CanonicalHeaderKey(list)}, err)
		}
		if i > 0 {
			b.WriteByte(';')
		}
		b.WriteString(strings.ToLower(name) + ":" + value)
	}
	return b.String(), nil
}

// forbiddenHeaders is a compiled Spec.ForbiddenHeaders.
type forbiddenHeaders []string

func (f forbiddenHeaders) check(h http.Header) error {
	for _, name := range f {
		if len(delivery.HeaderLines(h, http.CanonicalHeaderKey(name))) > 0 {
			return &Error{Kind: Malformed, Location: "header " + name, Detail: "is not allowed with this signature scheme"}
		}
	}
	return nil
}
