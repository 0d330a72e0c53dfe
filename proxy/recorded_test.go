package proxy_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

var updateRecorded = flag.Bool("update", false, "regenerate testdata/recorded.txt")

// TestRecorded compares the responses, forwarded requests and log lines of many deliveries
// with a golden file.
func TestRecorded(t *testing.T) {
	const file = "testdata/recorded.txt"
	var got strings.Builder
	for _, c := range recordedCases() {
		a := newApp(t)
		a.handle(recordedApp)
		s := &faultyStore{store: newMem()}
		f := newFixture(t, a, s, c.yaml)
		fmt.Fprintf(&got, "# %s\n", c.name)
		for _, req := range c.send(f) {
			if req == nil { // nil starts a store outage
				s.fail(connRefused)
				f = newFixture(t, a, s, "store_timeout: 100ms"+c.yaml)
				continue
			}
			recordOne(&got, f, req)
		}
	}
	if *updateRecorded {
		if err := os.WriteFile(file, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got.String() == string(want) {
		return
	}
	lines, before := strings.Split(got.String(), "\n"), strings.Split(string(want), "\n")
	for i := range min(len(lines), len(before)) {
		if lines[i] != before[i] {
			t.Fatalf("%s:%d differs (use -update to regenerate it)\ngot  %s\nwant %s", file, i+1, lines[i], before[i])
		}
	}
	t.Fatalf("%s has %d lines, got %d", file, len(before), len(lines))
}

// A recordedCase is a configuration and a sequence of requests.
type recordedCase struct {
	name, yaml string
	send       func(f *fixture) []*http.Request
}

// requests combines request builders. A nil builder produces a nil request.
func requests(make ...func(*fixture) *http.Request) func(*fixture) []*http.Request {
	return func(f *fixture) (all []*http.Request) {
		for _, build := range make {
			if build == nil {
				all = append(all, nil)
				continue
			}
			all = append(all, build(f))
		}
		return all
	}
}

// inChunks makes a request use chunked encoding.
func inChunks(build func(*fixture) *http.Request) func(*fixture) *http.Request {
	return func(f *fixture) *http.Request {
		req := build(f)
		req.ContentLength = -1
		return req
	}
}

func recordedCases() []recordedCase {
	acme := func(path, body string, header ...string) func(*fixture) *http.Request {
		return func(f *fixture) *http.Request {
			return f.post(path, body, append(header, "X-Sig", mac(secret, body))...)
		}
	}
	event := func(id string) string { return fmt.Sprintf(`{"id":%q}`, id) }
	plain := func(method, path, body string, header ...string) func(*fixture) *http.Request {
		return func(f *fixture) *http.Request {
			req := f.post(path, body, header...)
			req.Method = method
			return req
		}
	}
	at := func(status int, id string) func(*fixture) *http.Request {
		return acme("/hooks/acme?status="+strconv.Itoa(status), event(id))
	}
	large := `{"id":"evt_large","x":"` + strings.Repeat("x", 2<<10) + `"}`
	stripe := func(body string) func(*fixture) *http.Request {
		return func(f *fixture) *http.Request { return f.stripe(body) }
	}
	const handshake = "handshakes: [{name: ping, unsigned: true, when: {json: /type, in: [ping]}}]"
	return []recordedCase{
		{"an enforced route", acmeRouteFrom(handshake, jsonID+"\nmax_body: 1KiB\nmax_stored_response: 1KiB\nreplay_headers: [X-Named]\nunknown_statuses: [500, 502]"), requests(
			acme("/hooks/acme", event("a")), acme("/hooks/acme", event("a")), acme("//hooks/./acme/", event("a")), acme("/hooks/acme", `{"id":"a","other":1}`),
			plain("POST", "/hooks/acme", event("b")), plain("POST", "/hooks/acme", event("b"), "X-Sig", "00"), plain("POST", "/hooks/acme", event("b"), "X-Sig", mac("wrong", "x")),
			acme("/hooks/acme", "{}"), acme("/hooks/acme", `{"id":`), acme("/hooks/acme", ""), acme("/hooks/acme", large), inChunks(acme("/hooks/acme", large)), inChunks(acme("/hooks/acme", event("c"))),
			plain("PUT", "/hooks/acme", event("d")), plain("DELETE", "/hooks/acme", ""), plain("GET", "/hooks/acme", ""), plain("HEAD", "/hooks/acme", ""), plain("OPTIONS", "/hooks/acme", ""),
			plain("POST", "/hooks/acme", `{"type":"ping"}`), acme("/hooks/acme", `{"type":"ping"}`),
			at(201, "e"), at(201, "e"), at(204, "f"), at(204, "f"), at(301, "g"), at(404, "h"), at(404, "h"), at(429, "i"), at(500, "j"), at(500, "j"), at(502, "k"), at(502, "k"),
			acme("/hooks/acme?large=1", event("l")), acme("/hooks/acme", event("l")),
			acme("/hooks/acme", event("m"), "Connection", "X-Sig"), acme("/hooks/acme", event("m"), "Connection", "X-Other", "X-Other", "o"),
			acme("/hooks/acme", event("n"), "Oncegate-Attempt", "9", "X-Forwarded-For", "10.1.1.1", "X-Forwarded-Proto", "https"),
			acme("/hooks/acme", event("o"), "X-Original-Url", "/elsewhere"), acme("/elsewhere", event("p"), "X-Original-Url", "/hooks/acme"),
			acme("/hooks/acme?cut=1", event("q")), acme("/hooks/acme?cut=1", event("q")),
			nil, acme("/hooks/acme", event("r")), acme("/hooks/acme", event("a")),
		)},
		{"a route that forwards on failure", acmeRoute(jsonID + "\non_missing_key: forward\non_store_outage: forward\non_mismatch: reject\nwait: 50ms"), requests(
			acme("/hooks/acme", "{}"), acme("/hooks/acme", event("a")), acme("/hooks/acme", `{"id":"a","other":1}`), plain("POST", "/hooks/acme", "{}"),
			nil, acme("/hooks/acme", event("b")), plain("POST", "/hooks/acme", event("b")),
		)},
		{"a route that holds unknown outcomes", acmeRoute(jsonID + "\non_unknown: hold"), requests(at(500, "a"), at(200, "a"), at(400, "b"), at(200, "b"))},
		{"batches", acmeRoute("key: [{json: /id}]\neach: /items"), requests(
			acme("/hooks/acme", `{"items":[{"id":"a"},{"id":"b"}]}`), acme("/hooks/acme", `{"items":[{"id":"a"},{"id":"c"}]}`), acme("/hooks/acme", `{"items":[{"id":"a"},{"id":"b"}]}`),
			acme("/hooks/acme", `{"items":[]}`), acme("/hooks/acme", `{"items":[{"id":"1"},{"id":"2"},{"id":"3"},{"id":"4"}]}`), acme("/hooks/acme", `{"items":[{"id":"x"},{}]}`),
		)},
		{"an observed route", acmeRouteFrom(handshake, jsonID+"\nmax_body: 1KiB\nmode: observe"), requests(
			acme("/hooks/acme", event("a")), acme("/hooks/acme", event("a")), acme("/hooks/acme", `{"id":"a","other":1}`), plain("POST", "/hooks/acme", event("b")), acme("/hooks/acme", "{}"),
			acme("/hooks/acme", `{"id":`), acme("/hooks/acme", large), inChunks(acme("/hooks/acme", large)), plain("PUT", "/hooks/acme", event("d")), plain("GET", "/hooks/acme", ""),
			plain("POST", "/hooks/acme", `{"type":"ping"}`), acme("/hooks/acme", event("m"), "Connection", "X-Sig"), at(500, "e"), at(500, "e"),
		)},
		{"a preset", stripeRoute, requests(
			stripe(`{"id":"evt_1","type":"invoice.paid"}`), stripe(`{"id":"evt_1","type":"invoice.paid"}`), stripe(`{"id":"evt_00000000000000","type":"a"}`), stripe(`{"id":"evt_00000000000000","type":"b"}`),
			plain("POST", "/stripe/webhook", "{}"), plain("POST", "/stripe/webhook", "{}", "Stripe-Signature", "t=1,v1=00"), plain("GET", "/stripe/webhook", ""), stripe(`{"id":null}`),
		)},
		{"a route that is off, and pass-through traffic", acmeRoute(jsonID + "\nmode: off"), requests(
			acme("/hooks/acme", event("a")), acme("/hooks/acme", event("a")), plain("POST", "/other?x=%20y", "body", "X-Forwarded-For", "10.1.1.1"), plain("PATCH", "/other", ""),
		)},
	}
}

// recordedApp sends the response that the query selects.
func recordedApp(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	h := w.Header()
	h.Set("Set-Cookie", "a=b")
	h.Set("X-Named", "named")
	h.Set("Content-Language", "en")
	h.Set("Date", "Tue, 01 Dec 2026 00:00:00 GMT")
	switch {
	case q.Has("cut"):
		h.Set("Content-Length", "100")
		io.WriteString(w, "half")
		panic(http.ErrAbortHandler)
	case q.Has("large"):
		h.Set("Content-Length", "4096")
		io.WriteString(w, strings.Repeat("y", 4096))
	default:
		status, _ := strconv.Atoi(q.Get("status"))
		w.WriteHeader(max(status, 200))
		if status != http.StatusNoContent {
			io.WriteString(w, "the app's own")
		}
	}
}

// recordOne sends a request and writes its effects in the golden file's format.
func recordOne(to *strings.Builder, f *fixture, req *http.Request) {
	req.URL.Host, req.Host = f.front.Listener.Addr().String(), "shop.example"
	fmt.Fprintf(to, "\n> %s %s\n", req.Method, req.URL.RequestURI())
	f.log.Take()
	resp := f.send(req)
	fmt.Fprintf(to, "< %d %s\n", resp.status, wholeness(resp.err))
	writeHeader(to, "< ", resp.header)
	fmt.Fprintf(to, "< %s\n", shortBody(resp.body))
	f.inFlight(0)
	if resp.result != "" {
		testenv.Eventually(f.t, "the delivery is logged", func() bool { return strings.Contains(f.log.String(), `"result"`) })
	}
	for _, hit := range f.app.take() {
		fmt.Fprintf(to, "app %s %s %s, length %d, %v\n", hit.method, hit.target, hit.host, hit.length, hit.chunked)
		writeHeader(to, "app ", hit.header)
		fmt.Fprintf(to, "app %s\n", shortBody(hit.body))
	}
	for line := range strings.Lines(f.log.Take()) {
		writeLogged(to, line)
	}
}

func wholeness(err error) string {
	if err == nil {
		return "whole"
	}
	return "broken off"
}

func shortBody(s string) string {
	if len(s) > 400 {
		return fmt.Sprintf("%.20q... of %d bytes", s, len(s))
	}
	return fmt.Sprintf("%q", s)
}

// writeHeader writes the headers, masking values that vary between runs.
func writeHeader(to *strings.Builder, before string, h http.Header) {
	for _, name := range slices.Sorted(maps.Keys(h)) {
		for _, v := range h[name] {
			if name == "Date" {
				if at, err := http.ParseTime(v); err == nil && time.Since(at) < time.Hour {
					v = "now"
				}
			}
			if name == "Stripe-Signature" || name == "Traceparent" {
				v = "..."
			}
			fmt.Fprintf(to, "%s%s: %s\n", before, name, v)
		}
	}
}

// writeLogged writes the fields of a delivery's log line, except times and trace IDs.
func writeLogged(to *strings.Builder, line string) {
	var fields map[string]any
	if json.Unmarshal([]byte(line), &fields) != nil || fields["result"] == nil {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		switch name {
		case "time", "trace_id", "span_id":
		default:
			if strings.HasSuffix(name, "_us") || strings.HasSuffix(name, "_s") {
				continue
			}
			// The error depends on whether the last retry started just before the timeout.
			value := strings.ReplaceAll(fmt.Sprint(fields[name]), "store error: context deadline exceeded", "store error: store unavailable")
			fmt.Fprintf(to, "log %s: %s\n", name, value)
		}
	}
}
