package verify

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"oncegate/delivery/phpvars"
)

// maxCovered bounds how many headers a signature may name.
const maxCovered = 32

// checkCovered says what is wrong with how a scheme signs the headers that its
// signature names.
func checkCovered(s *Spec, text *template) error {
	inEnvelope := s.Envelope != nil && s.Envelope.Names != ""
	named := inEnvelope || strings.Contains(s.Format, "{names}")
	switch h := s.Headers; {
	case h == nil && !named && !text.uses["headers"] && !text.uses["names"]:
		return nil
	case h == nil || !named || !text.uses["headers"]:
		return errors.New("headers:, {headers} in the signed text, and {names} in the format (or envelope.names) need each other")
	case h.Separator == "" || !strings.Contains(h.Item, "{value}") || len(h.Covered) == 0:
		return errors.New("headers: needs a separator, an item with {value}, and covered")
	case !text.uses["names"] && !strings.Contains(h.Item, "{name}"):
		return errors.New("headers: the names are not signed, so one header could pass for another; use {names} or {name}")
	}
	return nil
}

// write writes the headers that the list names, in its order and spelling.
func (h *Headers) write(w io.Writer, header http.Header, list string) error {
	names := strings.SplitN(list, h.Separator, maxCovered+1)
	if len(names) > maxCovered {
		return &Error{Kind: Malformed, Place: "signed headers", Detail: "more than 32"}
	}
	for _, name := range h.Covered {
		listed := slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, name) })
		if !listed && len(phpvars.HeaderLines(header, http.CanonicalHeaderKey(name))) > 0 {
			return &Error{Kind: Malformed, Place: "header " + name, Detail: "is not among those that the signature names"}
		}
	}
	if list == "" {
		return nil
	}
	before, after, _ := strings.Cut(h.Item, "{value}")
	join := ""
	for _, name := range names {
		value, err := oneHeader(header, name)
		if err != nil { // whose text has the name, which the sender chose
			return &Error{Kind: Malformed, Place: "signed headers", Detail: "one that the signature names is absent, too long, or stands twice"}
		}
		item := strings.ReplaceAll(before, "{name}", name) + value + strings.ReplaceAll(after, "{name}", name)
		if _, err := io.WriteString(w, join+item); err != nil {
			return err
		}
		join = h.Join
	}
	return nil
}
