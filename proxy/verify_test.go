package proxy_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

func TestVerify(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		t.Run("only a valid signature is accepted", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), `
routes:
  github: {path: /github, provider: github, secrets: `+secret+`}
`)
			const body = `{"a":1}`
			good := mac(secret, body)
			for _, signature := range []string{
				"", "sha256=", good, "sha256=" + good[:62], "sha256=" + good + "00", "sha256=" + mac("", body), "sha1=" + good,
				"sha256=" + mac(secret, body+" "), "sha256=" + strings.Repeat("0", 64), "sha256=" + good + ",sha256=" + good, " ",
				"sha256=" + strings.Repeat("g", 64), "sha256=" + strings.Repeat("00", 8<<10),
			} {
				f.expect(f.post("/github", body, "X-GitHub-Delivery", "1", "X-Hub-Signature-256", signature), 401, "unverified")
			}
			f.expect(f.post("/github", body, "X-GitHub-Delivery", "1"), 401, "unverified")
			f.expect(f.post("/github", body, "X-GitHub-Delivery", "1", "X-Hub-Signature", "sha1="+good), 401, "unverified")
			if resp := f.send(f.post("/github", body, "X-GitHub-Delivery", "1", "X-Hub-Signature-256", "sha256="+strings.Repeat("0", 2<<20))); resp.err == nil && resp.status < 400 {
				t.Errorf("a header of 2 MiB: %d", resp.status)
			}
			f.wantHits(0)
			if f.records() != 0 {
				t.Error("something was stored")
			}
			f.expect(f.post("/github", body, "X-GitHub-Delivery", "1", "X-Hub-Signature-256", "sha256="+good), 200, "fresh")
		})
		t.Run("a forged delivery cannot create, change or read a claim", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), stripeRoute)
			forged := func(body string) {
				f.expect(f.post("/stripe/webhook", body, "Stripe-Signature", stripeSignature("wrong", body, now())), 401, "unverified")
			}
			for range 50 {
				forged(`{"id":"evt_X"}`)
			}
			if f.records() != 0 {
				t.Error("something was stored")
			}
			done := f.expect(f.stripe(`{"id":"evt_X"}`), 200, "fresh")
			before := f.claim("stripe")
			f.expect(f.post("/stripe/webhook", `{"id":"evt_X"}`), 401, "unverified")
			forged(`{"id":"evt_X"}`)
			resp := f.send(f.post("/stripe/webhook", `{"id":"evt_X"}`, "Stripe-Signature", stripeSignature("wrong", "x", now())))
			if strings.Contains(resp.body, done.body) {
				t.Error("a forged delivery got the stored response")
			}
			if after := f.claim("stripe"); after.Version != before.Version {
				t.Error("a forged delivery changed the claim")
			}
			f.wantHits(1)
		})
	})
}

func TestSignatures(t *testing.T) {
	t.Parallel()
	t.Run("any signature under any secret", testAnySignatureUnderAnySecret)
	t.Run("the timestamp must be numeric and within the tolerance", testTimeOfSigning)
	t.Run("a waiting duplicate is verified at its arrival time", testVerifiedAtArrivalTime)
}

func testAnySignatureUnderAnySecret(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), `
routes:
  stripe: {path: /stripe/webhook, provider: stripe, secrets: [old_`+secret+`, `+secret+`]}
`)
	n := 0
	send := func(name string, want int, lines func(body, at, good, old string) []string) {
		t.Helper()
		n++
		body, at := fmt.Sprintf(`{"id":"evt_%d"}`, n), fmt.Sprint(now().Unix())
		var header []string
		for _, line := range lines(body, at, mac(secret, at+"."+body), mac("old_"+secret, at+"."+body)) {
			header = append(header, "Stripe-Signature", line)
		}
		if resp := f.send(f.post("/stripe/webhook", body, header...)); resp.status != want {
			t.Errorf("%s: got %d, want %d", name, resp.status, want)
		}
	}
	bad := strings.Repeat("0", 64)
	send("bad, good", 200, func(_, at, good, _ string) []string { return []string{"t=" + at + ",v1=" + bad + ",v1=" + good} })
	send("good, bad", 200, func(_, at, good, _ string) []string { return []string{"t=" + at + ",v1=" + good + ",v1=" + bad} })
	send("the old secret", 200, func(_, at, _, old string) []string { return []string{"t=" + at + ",v1=" + old} })
	send("another scheme beside it", 200, func(_, at, good, _ string) []string { return []string{"t=" + at + ",v0=" + bad + ",v1=" + good} })
	send("another scheme alone", 401, func(_, at, good, _ string) []string { return []string{"t=" + at + ",v0=" + good} })
	send("too many signatures", 401, func(_, at, good, _ string) []string {
		return []string{"t=" + at + strings.Repeat(",v1="+bad, 800) + ",v1=" + good}
	})
	f.wantHits(4)
}

func testTimeOfSigning(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), stripeRoute)
	const body = `{"id":"evt_1"}`
	for _, at := range []string{
		fmt.Sprint(now().Unix() - 302), fmt.Sprint(now().Unix() + 303), "abc", "1e3", "", "-" + fmt.Sprint(now().Unix()),
		"9223372036854775808", "+" + fmt.Sprint(now().Unix()), " " + fmt.Sprint(now().Unix()), fmt.Sprint(now().Unix()) + ".0",
		fmt.Sprint(now().Unix()) + ",t=" + fmt.Sprint(now().Unix()),
	} {
		f.expect(f.post("/stripe/webhook", body, "Stripe-Signature", "t="+at+",v1="+mac(secret, at+"."+body)), 401, "unverified")
	}
	f.wantHits(0)
	if f.records() != 0 {
		t.Error("something was stored")
	}
}

func testVerifiedAtArrivalTime(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), acmeTimed)
	arrived, release := f.app.hold(t)
	const body = `{"id":"evt_1"}`
	signed := now().Add(4 * time.Second) // gives both deliveries more time to arrive
	at := fmt.Sprint(signed.Unix())
	send := func() <-chan clientResponse {
		return f.sendAsync(f.post("/hooks/acme", body, "X-Time", at, "X-Sig", mac(secret, at+"."+body)))
	}
	first := send()
	testenv.Eventually(t, "the app has the request", func() bool { return len(arrived) == 1 })
	second := send()
	f.inFlight(2)
	testenv.Eventually(t, "the timestamp has expired", func() bool {
		const unkeyed = "{}" // gets an immediate response
		return f.send(f.post("/hooks/acme", unkeyed, "X-Time", at, "X-Sig", mac(secret, at+"."+unkeyed))).status == 401
	})
	release()
	if resp := <-first; resp.status != 200 || resp.result != "fresh" {
		t.Errorf("first: %d %q", resp.status, resp.result)
	}
	duplicate := <-second
	duplicate.want(t, 200, "replay")
	duplicate.wantBody(t, "held")
	if resp := <-send(); resp.status != 401 {
		t.Errorf("late delivery: got %d, want 401", resp.status)
	}
}

const acmeTimed = `
routes:
  acme:
    path: /hooks/acme
    secrets: ` + secret + `
    verify: {hmac: sha256, header: X-Sig, format: "{hex}", signed: "{header:X-Time}.{body}", time: {header: X-Time, unit: s, tolerance: 5s}}
    key: [{json: /id}]
    wait: 50s
`

func TestUnsignedID(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		github := func(f *fixture, body, id string) clientResponse {
			header := []string{"X-Hub-Signature-256", "sha256=" + mac(secret, body)}
			if id != "" {
				header = append(header, "X-GitHub-Delivery", id)
			}
			return f.send(f.post("/github", body, header...))
		}
		check := func(t *testing.T, resp clientResponse, status int, result string) {
			t.Helper()
			if resp.status != status || !sameResult(resp.result, result) {
				t.Errorf("got %d %q %v, want %d %q", resp.status, resp.result, resp.err, status, result)
			}
		}
		t.Run("the ID lies outside the signature", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), "\nroutes:\n  github: {path: /github, provider: github, secrets: "+secret+"}\n")
			check(t, github(f, "{}", "D1"), 200, "fresh")
			check(t, github(f, "{}", "D2"), 200, "fresh")
			check(t, github(f, "{}", ""), 422, "unkeyed")
			check(t, github(f, `{"a":1}`, "D1"), 409, "mismatch")
			f.wantHits(2)
		})
		t.Run("a secondary key on the body detects duplicates", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), "\nroutes:\n  github: {path: /github, provider: github, secrets: "+secret+", secondary_key: [{digest: body}]}\n")
			check(t, github(f, "{}", "D1"), 200, "fresh")
			check(t, github(f, "{}", "D2"), 200, "replay")
			check(t, github(f, "{}", ""), 422, "unkeyed")
			f.wantHits(1)
			f.app.reply(429, "")
			check(t, github(f, `{"a":1}`, "D3"), 429, "failed")
			f.app.handle(nil)
			check(t, github(f, `{"a":1}`, "D4"), 200, "fresh")
			if got := f.app.last(t).header.Get("Oncegate-Event"); got != "github:D3" {
				t.Errorf("Oncegate-Event = %q, want the first event with this body", got)
			}
			check(t, github(f, `{"a":1}`, "D3"), 200, "replay")
		})
	})
}

// claimStages are the stages at which a delivery with a different body may arrive.
var claimStages = []struct {
	name string
	// reach brings evt_1 with body x to this stage, and returns a function that finishes the
	// attempt.
	reach func(t *testing.T, f *fixture, x string) func()
}{
	{"while it runs", func(t *testing.T, f *fixture, x string) func() {
		arrived, release := f.app.hold(t)
		first := f.sendAsync(f.acme(x))
		<-arrived
		return func() { release(); <-first }
	}},
	{"when it is done", func(t *testing.T, f *fixture, x string) func() {
		f.app.reply(200, "held")
		f.expect(f.acme(x), 200, "fresh")
		return func() {}
	}},
	{"after a takeover", func(t *testing.T, f *fixture, x string) func() {
		f.app.reply(500, "")
		f.expect(f.acme(x), 500, "failed")
		f.app.reply(200, "held")
		f.expect(f.acme(x), 200, "fresh")
		return func() {}
	}},
}

func TestMismatch(t *testing.T) {
	t.Parallel()
	const x, y = `{"id":"evt_1","n":1}`, `{"id":"evt_1","n":2}`
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		for _, stage := range claimStages {
			t.Run("a different body is replayed and counted "+stage.name, func(t *testing.T) {
				f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\non_mismatch: replay"))
				end := stage.reach(t, f, x)
				hits := f.app.count()
				second := f.sendAsync(f.acme(y))
				if stage.name == "while it runs" {
					f.inFlight(2)
				}
				end()
				resp := <-second
				resp.want(t, 200, "replay")
				resp.wantBody(t, "held")
				f.wantHits(hits)
				f.wantLogged(`"differs":true`, 1)
			})
			t.Run("a different body is rejected "+stage.name, func(t *testing.T) {
				f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\non_mismatch: reject"))
				end := stage.reach(t, f, x)
				hits := f.app.count()
				f.expect(f.acme(y), 409, "mismatch")
				for _, digest := range []string{sha(x), sha(y)} {
					if !strings.Contains(f.log.String(), digest) {
						t.Errorf("the log lacks the digest %s", digest)
					}
				}
				end()
				f.wantHits(hits)
			})
			t.Run("a different body runs as a new event "+stage.name, func(t *testing.T) {
				f := newFixture(t, newApp(t), open(t), acmeRoute(jsonID+"\non_mismatch: run"))
				end := stage.reach(t, f, x)
				hits := f.app.count()
				second := f.sendAsync(f.acme(y))
				testenv.Eventually(t, "the app has the request", func() bool { return f.app.count() == hits+1 })
				end()
				if resp := <-second; resp.status != 200 || resp.result != "fresh" {
					t.Errorf("got %d %q", resp.status, resp.result)
				}
				if got, want := f.app.last(t).header.Get("Oncegate-Event"), "acme:evt_1/sha256-"+sha(y); got != want {
					t.Errorf("the app got event %q, want %q", got, want)
				}
				f.expect(f.acme(x), 200, "replay")
				f.expect(f.acme(y), 200, "replay")
			})
		}
		t.Run("an idempotency key is reused for another target", func(t *testing.T) { testSameKeyToAnotherTarget(t, open) })
	})
}

func testSameKeyToAnotherTarget(t *testing.T, open func(*testing.T) store) {
	f := newFixture(t, newApp(t), open(t), "\nroutes:\n  orders: {path: /api/orders, provider: idempotency-key, caller: {header: Authorization}}\n")
	post := func(query, caller, body string) clientResponse {
		return f.send(f.post("/api/orders"+query, body, "Idempotency-Key", `"k"`, "Authorization", caller))
	}
	check := func(resp clientResponse, status int, result string) {
		t.Helper()
		if resp.status != status || !sameResult(resp.result, result) {
			t.Errorf("got %d %q, want %d %q", resp.status, resp.result, status, result)
		}
	}
	check(post("", "Bearer a", "{}"), 200, "fresh")
	check(post("", "Bearer a", "{}"), 200, "replay")
	check(post("", "Bearer a", `{"x":1}`), 422, "mismatch")
	check(post("?x", "Bearer a", "{}"), 422, "mismatch")
	check(post("", "Bearer b", "{}"), 200, "fresh")
	if strings.Contains(f.log.String(), "Bearer") {
		t.Error("the caller's credential is in the log")
	}
	f.wantHits(2)
}
