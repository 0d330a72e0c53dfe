package problem

import (
	"cmp"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// loginPage matches the paths at which common frameworks ask a visitor to log in, to confirm
// a password or to verify an email address.
var loginPage = regexp.MustCompile(`(?i)/((wp-)?log[-_]?[io]n|sign[-_]?in|sessions?/new|sso|sudo|reauth\w*|` +
	`confirm[-_]?password|password[-_/]confirm\w*|two[-_]factor[-\w]*|2fa|mfa|verify[-_]email|email/verify|` +
	`oauth2?/(v[\d.]+/)?authorize|openid-connect/auth|anmelden|connexion|inloggen)(\.\w+)?(/|$)`)

// returnField matches the query fields that tell a login page where to go afterwards.
var returnField = regexp.MustCompile(`(?i)^(next|continue|destination|callbackurl|(redirect|return)_?(to|url)?)$`)

// RedirectsToLogin reports whether a response sends the visitor away to authenticate, instead
// of accepting the form that was sent to formPath. It recognizes a login page by its path, or
// by a query field that leads back to the form.
func RedirectsToLogin(h http.Header, formPath string) bool {
	to, err := url.Parse(cmp.Or(h.Get("Location"), h.Get("X-Inertia-Location"), h.Get("HX-Redirect")))
	if err != nil {
		return false
	}
	leadsBack := func(value string) bool { return value == formPath || strings.HasPrefix(value, formPath+"?") }
	for name, values := range to.Query() {
		if returnField.MatchString(name) && slices.ContainsFunc(values, leadsBack) {
			return true
		}
	}
	return loginPage.MatchString("/" + to.Path)
}
