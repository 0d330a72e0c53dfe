package problem

import (
	"net/http"
	"slices"
	"strings"

	"oncegate/lock"
)

// These statuses have a special meaning when the engine interprets the app's response.
const (
	// StatusServerError means that the app's handler failed.
	StatusServerError = http.StatusInternalServerError
	// StatusBadGateway means that a gateway lost its connection to the app.
	StatusBadGateway = http.StatusBadGateway
	// StatusGatewayTimeout means that a gateway stopped waiting for the app.
	StatusGatewayTimeout = http.StatusGatewayTimeout
	// StatusUnavailable asks for a retry. Both apps and gateways send it; see [AppsOwn503].
	StatusUnavailable = http.StatusServiceUnavailable
)

// IsError reports whether a status is a client error or a server error.
func IsError(status int) bool { return status >= http.StatusBadRequest }

// FromGateway reports whether a status may come from a gateway in front of the app. In that
// case the app may still be running.
func FromGateway(status int) bool { return status == 502 || status == 504 }

// FromErrorPage reports whether a response is a 405 that allows all of the route's methods, and so
// answers some other request. If the file of an ErrorDocument is missing, Apache replaces a gateway
// error with the app's response to a GET of the same URL.
func FromErrorPage(status int, h http.Header, methods []string) bool {
	forbidden := func(method string) bool { return !strings.Contains(h.Get("Allow"), method) }
	return status == http.StatusMethodNotAllowed && h.Get("Allow") != "" && !slices.ContainsFunc(methods, forbidden)
}

// AppsOwn503 reports whether the headers of a 503 show that the app declined the request.
// Gateways also return 503, as Apache does when a PHP-FPM worker dies during a request.
func AppsOwn503(h http.Header) bool {
	switch {
	case h.Get("Retry-After") != "":
		return true
	case slices.Contains(h["Cache-Control"], "no-cache, private"): // the default of Laravel and Symfony
		return true
	case strings.HasPrefix(h.Get("X-Powered-By"), "PHP/"):
		return true
	}
	// "artisan down --render" sends only PHP's default content type. Web servers spell theirs
	// differently, unless they are serving an error page from a file.
	isFile := h["Accept-Ranges"] != nil || h["Etag"] != nil || h["Last-Modified"] != nil
	return h.Get("Content-Type") == "text/html; charset=UTF-8" && !isFile
}

// MayBypassAgent reports whether status can result from a PHP crash or from a web server's size
// or rate limit. Such a response may lack the PHP agent's outcome header even though the agent
// is installed correctly.
func MayBypassAgent(status int) bool {
	return status >= 500 || status == 413 || status == 429 || status == 431
}

// MayHideGatewayError reports whether a web server can send a status in place of a 502 or 504
// whose error page is missing.
func MayHideGatewayError(status int) bool { return status == 404 || status == 405 }

// FromAccessRule reports whether a status may come from a web server's allowlist or password.
func FromAccessRule(status int) bool { return status == 401 || status == 403 }

// DeniesAccess reports whether a status rejects the caller or redirects it to a login page.
func DeniesAccess(status int) bool {
	return FromAccessRule(status) || status == 302 || status == 303
}

// BlamesApp reports whether a status indicates a problem with the app rather than the event.
func BlamesApp(status int) bool { return FromGateway(status) || status == 503 || status == 429 }

// BlamesContent reports whether a status certainly indicates a problem with the event.
// A 401 or 404 does not: it may be caused by a misconfiguration.
func BlamesContent(status int) bool {
	return status == 400 || status == 409 || status == 410 || status == 422
}

// CauseOf returns the reason to store for an unknown outcome. It separates gateway errors
// from the app's own, so that operators can handle a killed worker apart from a burst of 500s.
func CauseOf(status int) lock.Cause {
	switch status {
	case http.StatusBadGateway:
		return lock.CauseGateway
	case http.StatusGatewayTimeout:
		return lock.CauseTimeout
	}
	return lock.CauseResponded
}
