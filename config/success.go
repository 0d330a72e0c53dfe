package config

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"oncegate/delivery"
	"oncegate/transport/routing"
)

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
