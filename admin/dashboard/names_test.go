package dashboard

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/lock"
)

func TestFilterWithAnUnknownNameIsAnError(t *testing.T) {
	f := newFixture(t)
	for _, target := range []string{
		"/rejected?route=nosuch", "/waiting?route=nosuch", "/waiting?scope=nosuch",
		"/events?route=nosuch", "/events?scope=nosuch", "/events?scope=nosuch&stored=1",
	} {
		w := f.send(admin.NewSession(viewer, "", time.Hour).Cookie(), target, nil)
		if w.Code/100 != 4 || !strings.Contains(w.Body.String(), "stripe") {
			t.Errorf("%s: status = %d, want an error that names the route stripe", target, w.Code)
		}
	}
}

func TestFilterAcceptsRoutesThatAreOffOrRemoved(t *testing.T) {
	f := newFixture(t)
	f.put("evt_1", lock.Record{State: lock.StateUnknown})
	f.service.Scopes = func() []admin.Scope { return nil }
	f.service.Settings().Routes = nil
	f.service.Settings().Disabled.Routes = []*config.Route{{Name: "github", Scope: "pushes"}}
	for _, target := range []string{"/rejected?route=github", "/waiting?scope=pushes", "/waiting?scope=stripe", "/events?scope=stripe"} {
		if w := f.send(admin.NewSession(viewer, "", time.Hour).Cookie(), target, nil); w.Code != http.StatusOK {
			t.Errorf("%s: status = %d, want 200", target, w.Code)
		}
	}
}
