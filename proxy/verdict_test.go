package proxy_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/proxy"
	"oncegate/telemetry/outcome"
)

// FuzzVerdict checks that enforce mode, observe mode and a dry run classify a delivery the
// same way.
func FuzzVerdict(f *testing.F) {
	const body = `{"id":"evt_1"}`
	for _, seed := range []struct{ method, header, body string }{
		{"POST", "", body}, {"PUT", "", body}, {"POST", "Connection: X-Sig", body}, {"POST", "Connection: X-Other\nX-Other: a", body},
		{"POST", "", "{}"}, {"POST", "", `{"id":`}, {"POST", "", `{"type":"ping"}`}, {"POST", "Content-Type: application/x-www-form-urlencoded", `{"type":"ping"}`},
		{"POST", "Content-Encoding: gzip", `{"type":"ping"}`}, {"POST", "", `{"id":"` + strings.Repeat("x", 2<<10) + `"}`}, {"DELETE", "X-Sig: 00", ""},
		{"POST", "", `{"id":1,"id":2}`}, {"GET", "X-HTTP-Method-Override: POST", body}, {"POST", "", `{"type":"hello","id":"a"}`},
	} {
		f.Add(seed.method, seed.header, seed.body, true, false)
		f.Add(seed.method, seed.header, seed.body, false, true)
	}
	const rules = jsonID + "\nmax_body: 1KiB"
	const handshakes = "handshakes: [{name: ping, unsigned: true, when: {json: /type, in: [ping]}}, {name: hello, when: {json: /type, in: [hello]}}]"
	routes := [2]string{acmeRouteFrom(handshakes, rules), acmeRouteFrom(handshakes, rules+"\non_missing_key: forward")}
	var enforces, observes [2]*fixture
	var configs [2]*config.Config
	for i, route := range routes {
		enforces[i] = newFixture(f, newApp(f), newMem(), route)
		observes[i] = newFixture(f, newApp(f), newMem(), route+"    mode: observe\n")
		configs[i] = enforces[i].load("namespace: shop\n" + route)
	}
	f.Fuzz(func(t *testing.T, method, header, body string, sign, forwards bool) {
		at := 0
		if forwards {
			at = 1
		}
		make := func() *http.Request { return fuzzedRequest(t, method, header, body, sign) }
		enforced := served(enforces[at], make())
		observed := served(observes[at], make())
		verdictOf := func(result string) string {
			switch outcome.Result(result) {
			case outcome.Fresh, outcome.Replay, outcome.Waited: // these depend on the store
				return ""
			}
			return result
		}
		req := make()
		d := &delivery.Delivery{Method: req.Method, Target: req.RequestURI, Host: req.Host, Header: req.Header, Body: []byte(body), Arrived: now()}
		dry := proxy.Explain(t.Context(), proxy.RoutesOf(configs[at], d)[0], d)
		if dry.Passes != (enforced == nil) || dry.Passes != (observed == nil) {
			t.Fatalf("passes through: dry run %v, enforced %v, observed %v", dry.Passes, enforced, observed)
		}
		if dry.Passes {
			return
		}
		want := verdictOf(enforced["result"].(string))
		if string(dry.Result) != want {
			t.Errorf("dry run: %q, enforce mode: %q: %v", dry.Result, want, dry.Err)
		}
		rejection, _ := observed["would_reject"].(string)
		if want == string(outcome.Handshake) || want == string(outcome.Unclaimed) {
			want = "" // these are not rejections
		}
		if rejection != want {
			t.Errorf("observe mode: %q, enforce mode: %q: %v, %v", rejection, want, observed, enforced)
		}
	})
}

// fuzzedRequest builds a valid server request from fuzz inputs.
func fuzzedRequest(t *testing.T, method, header, body string, sign bool) *http.Request {
	if method == "" || strings.ContainsFunc(method, func(r rune) bool { return r < 'A' || r > 'Z' }) || method == http.MethodConnect || method == http.MethodHead {
		t.Skip("the method is invalid or cannot have a body")
	}
	req := httptest.NewRequestWithContext(t.Context(), method, "/hooks/acme", strings.NewReader(body))
	req.Header.Set("Content-Type", "application/json")
	for line := range strings.SplitSeq(header, "\n") {
		if name, value, ok := strings.Cut(line, ": "); ok && validLine(name, value) {
			req.Header.Set(name, value)
		}
	}
	if sign {
		req.Header.Set("X-Sig", mac(secret, body))
	}
	return req
}

func validLine(name, value string) bool {
	outside := func(low, high rune) func(rune) bool {
		return func(r rune) bool { return r < low || r > high }
	}
	return name != "" && !strings.ContainsFunc(name, func(r rune) bool {
		return outside('a', 'z')(r) && outside('A', 'Z')(r) && r != '-' && r != '_'
	}) && !strings.ContainsFunc(value, outside(' ', '~'))
}

// served serves a request and returns the fields of its log line, or nil if it was not a
// delivery.
func served(f *fixture, req *http.Request) map[string]any {
	f.log.Take()
	f.handler.ServeHTTP(httptest.NewRecorder(), req)
	f.handler.AwaitReports()
	for line := range strings.Lines(f.log.Take()) {
		var fields map[string]any
		if json.Unmarshal([]byte(line), &fields) == nil && fields["result"] != nil {
			return fields
		}
	}
	return nil
}
