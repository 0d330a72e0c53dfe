package problem

import (
	"net/http"

	"oncegate/lock"
)

// FromGateway reports whether an answer may be that of a gateway in front of the
// app, which says so while the app goes on.
func FromGateway(status int) bool { return status == 502 || status == 504 }

// ServerError reports whether an answer says that the app has failed, which may be half way.
func ServerError(status int) bool { return status >= 500 }

// TurnsAway reports whether an answer says that the app does not know the caller, or sends it to log in.
func TurnsAway(status int) bool {
	return status == 401 || status == 403 || status == 302 || status == 303
}

// BlamesApp reports whether an answer is about the app, and not about the event.
func BlamesApp(status int) bool { return FromGateway(status) || status == 503 || status == 429 }

// BlamesContent reports whether an answer is surely about the event, as a 401 or a 404 is not.
func BlamesContent(status int) bool {
	return status == 400 || status == 409 || status == 410 || status == 422
}

// ReasonOf keeps what a gateway says of the app apart from what the app says itself:
// a killed worker must not be decided on together with a storm of 500s.
func ReasonOf(status int) string {
	switch status {
	case http.StatusBadGateway:
		return lock.ReasonBroken
	case http.StatusGatewayTimeout:
		return lock.ReasonTimeout
	}
	return lock.ReasonAnswered
}
