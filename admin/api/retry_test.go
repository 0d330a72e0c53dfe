package api

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/lock"
)

// failedEvents adds n events that store a request, and returns a retry of them.
func (f *fixture) failedEvents(t *testing.T, n int) admin.Decision {
	d := admin.Decision{Action: admin.ActionRetry, Reason: "r"}
	for i := range n {
		r := lock.Record{Text: fmt.Sprint("evt_", i), State: lock.StateReleased, Version: lock.NewVersion(), Retain: time.Hour, Request: lock.Seal([]byte("POST"))}
		r.Key = lock.KeyOf(f.service.Namespace, "stripe", r.Text)
		if _, err := f.service.Store.Apply(t.Context(), []lock.Change{{Next: r}}); err != nil {
			t.Fatal(err)
		}
		d.Events = append(d.Events, admin.Ref{Scope: r.Scope, Digest: r.Digest, Version: r.Version})
	}
	f.service.Forwardable = func(lock.Key, []byte) ([]lock.Key, error) { return nil, nil }
	return d
}

func TestInterruptedRetryReportsEveryEvent(t *testing.T) {
	f := newFixture(t)
	d := f.failedEvents(t, 3)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	requests := make(chan context.Context, 1)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests <- r.Context()
		f.Config.Handler.ServeHTTP(w, r)
	}))
	defer front.Close()
	f.service.Resend = func(context.Context, string, []byte, lock.Reopenings) (admin.Run, error) {
		interrupt()
		<-(<-requests).Done()
		return admin.Run{Result: "fresh"}, nil
	}
	at, _ := url.Parse(front.URL)
	var codes []string
	err := (&Client{URL: at, Token: adminToken, HTTP: front.Client()}).Retry(ctx, d, func(p admin.Progress) {
		for _, o := range p.Outcomes {
			codes = append(codes, o.Code)
		}
	})
	if want := []string{"", "skipped", "skipped"}; err != nil || !slices.Equal(codes, want) {
		t.Errorf("got the codes %q and the error %v, want %q", codes, err, want)
	}
}
