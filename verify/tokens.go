package verify

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"oncegate/delivery"
)

const (
	// minEchoedToken is the length from which a token in a body cannot be a word of the event.
	minEchoedToken = 24
	// maxEchoingBody is the largest body, in bytes, that is searched for a token. A changed body is
	// stored twice, so a larger one might not fit in the store.
	maxEchoingBody = 1 << 20
)

// WithoutTokens returns a copy of d without the tokens and passwords that match v's secrets, which
// signing can supply again. Unlike Redact, it leaves the path unchanged, and a short token
// elsewhere in the query or body, because that may also be a word in the event.
func (v *Verifier) WithoutTokens(d *delivery.Delivery) *delivery.Delivery {
	if v == nil {
		return d
	}
	headers := headerOnly(maps.Clone(d.Header))
	maps.Copy(headers.Header, v.BlankHeaders(d))
	for _, text := range v.plaintextSecrets() {
		erase(headers, text) // proxies repeat the URL
	}
	rest := *d
	rest.Header = headers.Header
	for _, s := range tokens(v.schemes) {
		// In a form's JSON, put would clear the whole event.
		if s.jsonInForm == "" && accepts(s, d) {
			s.put(&rest, "")
		}
	}
	if path, query, ok := strings.Cut(rest.Target, "?"); ok {
		rest.Target = path + "?" + string(v.withoutEchoedTokens([]byte(query)))
	}
	rest.Body = v.withoutEchoedTokens(rest.Body)
	return &rest
}

// withoutEchoedTokens removes v's long tokens from a body or query. Viva and Adobe Sign repeat the
// URL in each event, and Xendit its header.
func (v *Verifier) withoutEchoedTokens(body []byte) []byte {
	if len(body) > maxEchoingBody {
		return body
	}
	rest := &delivery.Delivery{Body: body}
	for _, text := range v.plaintextSecrets() {
		if len(text) >= minEchoedToken {
			erase(rest, text)
		}
	}
	return rest.Body
}

// BlankHeaders returns the headers of d that contain one of v's secrets, without that secret. What
// remains, such as "Bearer ", tells signing how the provider sent it.
func (v *Verifier) BlankHeaders(d *delivery.Delivery) http.Header {
	blank := http.Header{}
	if v != nil {
		addBlankHeaders(blank, v.schemes, d)
	}
	return blank
}

func addBlankHeaders(blank http.Header, schemes []scheme, d *delivery.Delivery) {
	for _, s := range schemes {
		switch s := s.(type) {
		case *sharedSecret:
			if s.location.kind == "header" && accepts(s, d) {
				blank.Set(s.location.arg, s.blank())
			}
		case *signedScheme:
			if s.location.kind == "header" && s.signsOnlySecret() && accepts(s, d) {
				blank.Set(s.location.arg, "")
			}
		case anyScheme:
			addBlankHeaders(blank, s, d)
		}
	}
}

// Token returns the secret that d contains as this scheme's token or password, or "".
func (s Scheme) Token(d *delivery.Delivery) string {
	token, ok := s.scheme.(*sharedSecret)
	if !ok || !accepts(token, d) {
		return ""
	}
	// The scheme has accepted d, so these calls succeed.
	text, _ := token.location.one(&scope{r: unlimited(d), jsonInForm: token.jsonInForm})
	secret, _ := token.unwrap(text)
	return secret
}

// HasBlankHeader reports whether h has the header that [Verifier.BlankHeaders] leaves of this scheme's token.
func (s Scheme) HasBlankHeader(h http.Header) bool {
	token, ok := s.scheme.(*sharedSecret)
	return ok && token.location.kind == "header" && slices.Contains(h.Values(token.location.arg), token.blank())
}

// blank returns the text around the token.
func (s *sharedSecret) blank() string {
	if s.basic {
		return "Basic "
	}
	return s.before + s.after
}

// signsOnlySecret reports whether the signature is the same for every delivery.
func (ss *signedScheme) signsOnlySecret() bool {
	return len(ss.text.uses) == 1 && ss.text.uses["secret"]
}

// accepts reports whether a delivery that is already in memory passes s.
func accepts(s scheme, d *delivery.Delivery) bool {
	return s.verify(context.Background(), unlimited(d)) == nil
}

// unlimited ignores d's memory limit, because a failure to parse d would leave its token in place.
func unlimited(d *delivery.Delivery) *request {
	trusted := *d
	trusted.Grow = nil
	return &request{Delivery: &trusted}
}
