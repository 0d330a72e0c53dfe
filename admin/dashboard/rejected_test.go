package dashboard

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/telemetry/deliverylog"
)

func TestFilterWithAnUnknownNameIsAnError(t *testing.T) {
	f := newFixture(t)
	for _, target := range []string{
		"/rejected?route=nosuch", "/waiting?route=nosuch", "/waiting?scope=nosuch",
		"/events?route=nosuch", "/events?scope=nosuch", "/events?scope=nosuch&stored=1",
	} {
		w := f.send(admin.NewSession(viewer, "", time.Hour).Cookie(), target, nil)
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), ": stripe)") {
			t.Errorf("%s: status = %d, want 400 and the known names", target, w.Code)
		}
	}
}

func TestKnownRouteMayHaveNoRejections(t *testing.T) {
	if page := newFixture(t).get("/rejected?route=stripe"); !strings.Contains(page, "No deliveries were rejected") {
		t.Errorf("want an empty list in:\n%s", page)
	}
}

func TestEventThatWasOnlyRejectedIsListedByItsResult(t *testing.T) {
	for _, result := range []string{"overload", "unavailable"} {
		f := newFixture(t)
		f.log("evt_1", deliverylog.Entry{Route: "stripe", Result: result, Details: deliverylog.Details{Text: "evt_1"}})
		f.shows("/events?route=stripe&from=25h&result="+result, "evt_1")
		f.shows(f.eventPath("evt_1"), "the event was rejected")
		f.omits("/events", "evt_1")
	}
}

func TestFilterFormKeepsTheRouteOfALink(t *testing.T) {
	newFixture(t).shows("/events?route=stripe", `<select name="route">`, `<option value="stripe" selected>`)
}
