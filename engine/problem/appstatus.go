package problem

import (
	"net/http"

	"oncegate/lock"
)

// FromGateway reports whether a status may come from a gateway in front of the app. In that
// case the app may still be running.
func FromGateway(status int) bool { return status == 502 || status == 504 }

// ServerError reports whether a status means that the app failed, possibly after partial work.
func ServerError(status int) bool { return status >= 500 }

// DeniesAccess reports whether a status rejects the caller or redirects it to a login page.
func DeniesAccess(status int) bool {
	return status == 401 || status == 403 || status == 302 || status == 303
}

// BlamesApp reports whether a status indicates a problem with the app rather than the event.
func BlamesApp(status int) bool { return FromGateway(status) || status == 503 || status == 429 }

// BlamesContent reports whether a status certainly indicates a problem with the event.
// A 401 or 404 does not: it may be caused by a misconfiguration.
func BlamesContent(status int) bool {
	return status == 400 || status == 409 || status == 410 || status == 422
}

// ReasonOf returns the reason to store for an unknown outcome. It separates gateway errors
// from the app's own, so that operators can handle a killed worker apart from a burst of 500s.
func ReasonOf(status int) string {
	switch status {
	case http.StatusBadGateway:
		return lock.ReasonBroken
	case http.StatusGatewayTimeout:
		return lock.ReasonTimeout
	}
	return lock.ReasonResponded
}
