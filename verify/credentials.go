package verify

import "slices"

// Credentials returns the names of headers that carry a reusable credential, such as a
// token, password or JWT. Callers must remove these headers before storing a delivery,
// because anyone who reads them could forge deliveries.
func (v *Verifier) Credentials() []string {
	if v == nil {
		return nil
	}
	return credentials(v.schemes)
}

func credentials(schemes []scheme) (names []string) {
	for _, s := range schemes {
		var at location
		switch s := s.(type) {
		case *sharedSecret:
			at = s.location
		case *jwtScheme:
			at = s.location
		case *signedScheme:
			if len(s.text.uses) == 1 && s.text.uses["secret"] { // the same hash for every delivery
				at = s.location
			}
		case anyScheme:
			names = append(names, credentials(s)...)
		}
		if at.kind == "header" && !slices.Contains(names, at.arg) {
			names = append(names, at.arg)
		}
	}
	return names
}
