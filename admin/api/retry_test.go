package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/url"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/internal/sleep"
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

func TestStoppedRetryReportsTheRestInFewLines(t *testing.T) {
	f := newFixture(t)
	const events = 1000
	d := f.failedEvents(t, events)
	f.service.Resend = func(context.Context, string, []byte, lock.Reopenings) (admin.Run, error) {
		return admin.Run{Result: "failed"}, nil
	}
	at, _ := url.Parse(f.URL)
	lines, outcomes := 0, 0
	err := (&Client{URL: at, Token: adminToken, HTTP: f.Client()}).Retry(t.Context(), d, func(p admin.Progress) {
		lines++
		outcomes += len(p.Outcomes)
	})
	if err != nil || outcomes != events {
		t.Fatalf("got %d outcomes and the error %v, want %d", outcomes, err, events)
	}
	if limit := 2*admin.MaxFailures + events/100; lines > limit {
		t.Errorf("the response has %d lines, want at most %d", lines, limit)
	}
}

// A slowStream is a connection and its transport. Each response has the given number of progress
// lines, with a pause before each.
type slowStream struct {
	net.Conn
	lines int
	pause time.Duration
}

func (slowStream) CloseWrite() error { return nil }

func (s slowStream) RoundTrip(r *http.Request) (*http.Response, error) {
	httptrace.ContextClientTrace(r.Context()).GotConn(httptrace.GotConnInfo{Conn: s})
	body, w := io.Pipe()
	go func() {
		defer w.Close()
		for i := range s.lines {
			sleep.For(r.Context(), s.pause)
			if r.Context().Err() != nil {
				return
			}
			_ = json.NewEncoder(w).Encode(RetryProgress{Ended: i == s.lines-1})
		}
	}()
	header := http.Header{}
	header.Set(apiHeader, "1")
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: body}, nil
}

func TestInterruptedRetryWaitsWhileOutcomesArrive(t *testing.T) {
	for pause, want := range map[time.Duration]error{stopTimeout / 2: nil, 2 * stopTimeout: ErrAPI} {
		synctest.Test(t, func(t *testing.T) {
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			client := &Client{URL: &url.URL{Scheme: "http", Host: "localhost"}, HTTP: &http.Client{Transport: slowStream{lines: 10, pause: pause}}}
			if err := client.Retry(ctx, admin.Decision{}, func(admin.Progress) { interrupt() }); !errors.Is(err, want) {
				t.Errorf("with a line every %v, got the error %v, want %v", pause, err, want)
			}
		})
	}
}
