package verify

import (
	"net/http"
	"slices"
	"strings"

	"oncegate/delivery"
)

// Headers returns the sorted, canonical names of the headers that contain a signature, a token,
// or a value that a signature needs, such as its timestamp. It includes the headers of all
// alternative schemes, so a valid delivery may have only some of them.
func (v *Verifier) Headers() []string {
	if v == nil {
		return nil
	}
	names := schemeHeaders(v.schemes)
	for i, name := range names {
		names[i] = http.CanonicalHeaderKey(name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Spelling returns how the schemes write the names in [Verifier.Headers].
func (v *Verifier) Spelling() delivery.Spelling {
	if v == nil {
		return ""
	}
	return delivery.SpellingOf(strings.Join(schemeHeaders(v.schemes), " "))
}

func schemeHeaders(schemes []scheme) (names []string) {
	for _, s := range schemes {
		switch s := s.(type) {
		case anyScheme:
			names = append(names, schemeHeaders(s)...)
		case *sharedSecret:
			names = append(names, s.location.all...)
		case *jwtScheme:
			names = append(names, s.location.all...)
		case *signedScheme:
			names = append(names, s.location.all...)
			if s.time != nil {
				names = append(names, s.time.location.all...)
			}
			for _, part := range s.text.segments {
				if part.kind == "header" && !part.optional {
					names = append(names, part.arg)
				}
			}
		}
	}
	return names
}
