package proxy_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"

	"oncegate/config"
)

// An authScheme is a route's verification setting and a function that signs requests for it.
type authScheme struct {
	yaml string
	sign func(req *http.Request, body string)
}

var authSchemes = []authScheme{
	{`verify: {hmac: sha256, header: X-Sig, format: "{hex}", signed: "{body}"}`, func(req *http.Request, body string) { req.Header.Set("X-Sig", mac(secret, body)) }},
	{`verify: {token: true, header: X-Token}`, func(req *http.Request, _ string) { req.Header.Set("X-Token", secret) }},
	{`verify: {token: true, query: token}`, func(req *http.Request, _ string) { req.URL.RawQuery = "token=" + secret }},
	{`provider: either`, func(req *http.Request, _ string) { req.Header.Set("X-Token", secret) }},
	{`provider: stripe`, func(req *http.Request, body string) {
		req.Header.Set("Stripe-Signature", stripeSignature(secret, body, now()))
	}},
	{`provider: github`, func(req *http.Request, body string) {
		req.Header.Set("X-Hub-Signature-256", "sha256="+mac(secret, body))
		req.Header.Set("X-Github-Delivery", "7f1d9c2e-0000-4000-8000-"+fmt.Sprintf("%012d", rand.IntN(1e9)))
		req.Header.Set("X-Github-Event", "push")
	}},
}

// eitherPreset defines a provider that accepts a signature or a token.
const eitherPreset = "presets: {either: {verify: {any: [{hmac: sha256, header: X-Sig}, {token: true, header: X-Token}]}, key: {json: /id}}}\n"

// overloads are the values of on_overload.
var overloads = []string{"reject", "forward"}

// No request without a valid signature may reach the app, under random settings, load and
// store failures.
func TestNothingUnverifiedReachesTheApp(t *testing.T) {
	t.Parallel()
	verified := 0
	for seed := range uint64(40) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			verified += tryRoute(t, rand.New(rand.NewPCG(seed, 1)))
		})
	}
	if verified < 40 {
		t.Errorf("only %d signed deliveries reached the app, too few for a meaningful test", verified)
	}
}

// tryRoute runs one random scenario and returns how many signed deliveries reached the app.
func tryRoute(t *testing.T, rnd *rand.Rand) (verified int) {
	pick := func(of ...string) string { return of[rnd.IntN(len(of))] }
	g := authSchemes[rnd.IntN(len(authSchemes))]
	key := "\n    key: {json: /id}"
	if strings.HasPrefix(g.yaml, "provider") {
		key = ""
	}
	yaml := eitherPreset + fmt.Sprintf("max_in_flight_bytes: %dKiB\nmax_stored_response: 1KiB\nstore_timeout: 100ms\nroutes:\n  acme:\n    path: /hooks/acme\n    secrets: %s\n    %s%s\n    app_limit: 0s\n    mode: enforce\n    on_overload: %s\n    on_store_outage: %s\n    on_missing_key: %s\n    on_unknown: %s\n    max_body: %dKiB\n    wait: 20ms\n",
		16<<rnd.IntN(3), secret, g.yaml, key, pick(overloads...), pick("reject", "forward"), pick("reject", "forward"), pick("retry", "hold"), 1<<rnd.IntN(4))
	s := &faultyStore{store: newMem()}
	f := newFixture(t, newApp(t), s, yaml)
	f.setMaxInFlight(1 + rnd.IntN(4))
	if got := f.load("namespace: shop\n" + yaml).Routes[0].Mode(); got != config.ModeEnforce {
		t.Fatalf("the route is in mode %s", got)
	}
	var held []*rawConn
	for range rnd.IntN(5) { // stalled uploads occupy capacity
		c := f.dial()
		c.write(fmt.Sprintf("POST /hooks/acme HTTP/1.1\r\nHost: h\r\nX-Probe: bad\r\nX-Sig: %064d\r\nX-Token: %s\r\nStripe-Signature: %s\r\nX-Hub-Signature-256: sha256=%064d\r\nContent-Length: 900\r\n\r\n{",
			1, secret+"x", stripeSignature("another", "{", now()), 1))
		held = append(held, c)
	}
	var wg sync.WaitGroup
	for i := range 24 {
		if rnd.IntN(6) == 0 {
			s.fail(connRefused)
		} else if rnd.IntN(4) == 0 {
			s.fail(nil)
		}
		req := randomRequest(f, rnd, g.sign)
		wg.Go(func() { _ = f.send(req) })
		if i%6 == 5 {
			wg.Wait()
		}
	}
	wg.Wait()
	for _, c := range held { // some finish their bodies before disconnecting
		if rnd.IntN(2) == 0 {
			c.write(strings.Repeat("x", 899))
		}
		c.Close()
	}
	s.fail(nil)
	f.inFlight(0)
	for _, h := range f.app.take() {
		switch h.header.Get("X-Probe") {
		case "good":
			verified++
		default:
			t.Errorf("unverified, and reached the app: %s %s of %d bytes\n%s", h.method, h.target, len(h.body), yaml)
		}
	}
	return verified
}

// randomRequest returns a request whose X-Probe header is "good" if its signature is valid.
func randomRequest(f *fixture, rnd *rand.Rand, sign func(*http.Request, string)) *http.Request {
	pick := func(of ...string) string { return of[rnd.IntN(len(of))] }
	body := fmt.Sprintf(`{"id":%q,"type":"x"}`, fmt.Sprintf("evt_%d", rnd.IntN(12)))
	switch rnd.IntN(5) {
	case 0:
		body = `{"type":"no id"}`
	case 1:
		body += strings.Repeat(" ", 1<<(8+rnd.IntN(6)))
	}
	good := rnd.IntN(3) == 0
	req := f.post("/hooks/acme", body, "X-Probe", map[bool]string{true: "good", false: "bad"}[good])
	req.URL.Path = pick("/hooks/acme", "/hooks/acme", "//hooks/acme/", "/index.php/hooks/acme", "/hooks/%61cme")
	if good {
		req.URL.Path = "/hooks/acme"
	}
	if strings.Contains(req.URL.Path, "%") {
		req.URL.Opaque = req.URL.Path
	}
	switch {
	case good:
		sign(req, body)
	case rnd.IntN(2) == 0: // an invalid signature
		sign(req, body+"x")
		for name, values := range req.Header {
			if name == "X-Token" {
				req.Header.Set(name, values[0]+"x")
			}
		}
		req.URL.RawQuery = pick("", "token=", "token="+secret+"x")
	}
	if rnd.IntN(4) == 0 {
		req.ContentLength = -1 // in chunks
	}
	req.Method = pick("POST", "POST", "POST", "POST", "PUT", "DELETE", "PATCH")
	return req
}
