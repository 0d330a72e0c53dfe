package config

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"oncegate/delivery"
	"oncegate/transport/routing"
)

// A StatusSet is a set of HTTP statuses.
type StatusSet [600]bool

// Has reports whether status is in the set; a status outside 0..599 never is.
func (s *StatusSet) Has(status int) bool {
	return status >= 0 && status < len(s) && s[status]
}

// A Redirect is a redirect with which the app reports a success.
type Redirect struct {
	Status int
	Target routing.URLForm
	// AnyQuery is true if the target may have further query fields.
	AnyQuery bool
}

// Succeeds reports whether the app's response status means that the event took effect. If the route
// checks the body, [Route.BodySucceeds] must agree.
func (r *Route) Succeeds(status int) bool {
	return status >= 200 && status < 300 && !r.Declined.Has(status)
}

// RedirectSucceeds reports whether the app's response is one of the route's SuccessRedirects.
// A relative Location is resolved against d's target. The host in the Location matters only for a
// home page, because that of another host may be a login page.
func (r *Route) RedirectSucceeds(d *delivery.Delivery, status int, header http.Header) bool {
	if len(r.SuccessRedirects) == 0 || len(header["Location"]) != 1 {
		return false
	}
	from, err := url.ParseRequestURI(d.Target)
	if err != nil {
		return false
	}
	to, err := from.Parse(header.Get("Location"))
	if err != nil {
		return false
	}
	requested := url.URL{Host: d.Host}
	otherHost := to.Host != "" && !strings.EqualFold(to.Hostname(), requested.Hostname())
	if otherHost && to.RequestURI() == "/" {
		return false
	}
	return slices.ContainsFunc(r.SuccessRedirects, func(redirect Redirect) bool {
		var fields []string
		if redirect.AnyQuery {
			fields = []string{routing.AnyField}
		}
		return redirect.Status == status && redirect.Target.Accepts(to.RequestURI(), fields)
	})
}

// A SuccessBody is a range of 2xx statuses, and the body with which they report a success.
type SuccessBody struct {
	Low, High int
	// parts are the normalized texts around the pattern's asterisks. There is at least one.
	parts []string
}

// NewSuccessBody returns the statuses from low to high, with the body that pattern describes. An
// asterisk in pattern stands for any text. Case and the amount of white space do not matter.
func NewSuccessBody(low, high int, pattern string) SuccessBody {
	return SuccessBody{Low: low, High: high, parts: strings.Split(normalizeBody(pattern), "*")}
}

// ChecksBody reports whether the body of the app's response decides if a 2xx is a success.
func (r *Route) ChecksBody() bool { return len(r.SuccessBodies) > 0 }

// BodySucceeds reports whether a response is one of the route's SuccessBodies. body must not be
// compressed. If whole is false, body is only the beginning, and only a pattern that ends in an
// asterisk can match.
func (r *Route) BodySucceeds(status int, body []byte, whole bool) bool {
	text := normalizeBody(string(body))
	return slices.ContainsFunc(r.SuccessBodies, func(b SuccessBody) bool {
		return b.Low <= status && status <= b.High && b.matches(text, whole)
	})
}

func (b SuccessBody) matches(text string, whole bool) bool {
	last := len(b.parts) - 1
	if last == 0 {
		return whole && text == b.parts[0]
	}
	if !whole && b.parts[last] != "" {
		return false
	}
	rest, found := strings.CutPrefix(text, b.parts[0])
	for i := 1; found && i < last; i++ {
		_, rest, found = strings.Cut(rest, b.parts[i])
	}
	return found && strings.HasSuffix(rest, b.parts[last])
}

// normalizeBody returns body in lowercase, with single spaces between its words. It removes all byte
// order marks, because PHP prints one for each included file that has one.
func normalizeBody(body string) string {
	var text strings.Builder
	for word := range strings.FieldsSeq(strings.ReplaceAll(body, "\ufeff", "")) {
		if text.Len() > 0 {
			text.WriteByte(' ')
		}
		text.WriteString(word)
	}
	return strings.ToLower(text.String())
}
