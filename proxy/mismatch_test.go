package proxy_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

// counted waits until a counter equals want.
func counted(t *testing.T, r *fixture, series, want string) {
	t.Helper()
	testenv.Eventually(t, series+" is "+want, func() bool { return r.metric(series) == want })
}

// These tests use a mistaken key rule that identifies the order instead of the event.
func TestSameKeyDifferentPayload(t *testing.T) {
	t.Parallel()
	const paid, shipped = `{"order_id":7,"type":"order.paid"}`, `{"order_id":7,"type":"order.shipped"}`
	const mismatches = `oncegate_payload_mismatches_total{route="acme"}`
	schemes := unsignedRoutes()
	t.Run("a different signed payload for a done event is rejected", func(t *testing.T) { testSignedPayloadUnderDoneKeyIsRejected(t, paid, shipped, mismatches) })
	t.Run("a failed event runs with its new payload", func(t *testing.T) { testFailedEventRunsWithNewPayload(t, paid, shipped) })
	t.Run("a preset with a custom key counts mismatches", testPresetWithCustomKey)
	t.Run("a preset expects its retries to differ", testPresetExpectsRetriesToDiffer)
	t.Run("an explicit replay policy counts no mismatch", func(t *testing.T) { testExplicitReplayCountsNoMismatch(t, paid, shipped, mismatches) })
	t.Run("a batch is replayed and the mismatch is counted", func(t *testing.T) { testBatchIsReplayedAndReported(t, mismatches) })
	t.Run("a split batch loses no item", testSplitBatchLosesNoItem)
	t.Run("observe mode reports mismatches", func(t *testing.T) { testObserveReportsMismatch(t, paid, mismatches, shipped) })
	for name, yaml := range schemes {
		post := func(r *fixture, body string) clientResponse {
			req := r.post("/hooks/acme", body, "X-Token", secret)
			req.SetBasicAuth("u", secret)
			return r.send(req)
		}
		expect := func(t *testing.T, s clientResponse, status int, result string) {
			t.Helper()
			if s.status != status || !sameResult(s.result, result) {
				t.Errorf("got %d %q, want %d %q", s.status, s.result, status, result)
			}
		}
		t.Run("nothing is signed, "+name, func(t *testing.T) {
			r := newFixture(t, newApp(t), newMem(), yaml)
			r.app.reply(500, "")
			expect(t, post(r, `{"order_id":7,"at":1}`), 500, "failed")
			r.app.handle(nil)
			expect(t, post(r, `{"order_id":7,"at":2}`), 200, "fresh")
			if got := r.app.last(t).body; got != `{"order_id":7,"at":2}` {
				t.Errorf("the app got %s", got)
			}
			counted(t, r, mismatches, "0")
			expect(t, post(r, `{"order_id":7,"at":3}`), 200, "replay")
			r.wantHits(2)
			counted(t, r, mismatches, "1")
		})
		t.Run("the reject policy applies only to done events, "+name, func(t *testing.T) {
			r := newFixture(t, newApp(t), newMem(), yaml+"    on_mismatch: reject\n")
			r.app.reply(500, "")
			expect(t, post(r, `{"order_id":7,"at":1}`), 500, "failed")
			r.app.handle(nil)
			arrived, release := r.app.hold(t)
			second := r.sendAsync(func() *http.Request {
				req := r.post("/hooks/acme", `{"order_id":7,"at":2}`, "X-Token", secret)
				req.SetBasicAuth("u", secret)
				return req
			}())
			<-arrived
			go release()
			expect(t, <-second, 200, "fresh")
			expect(t, post(r, `{"order_id":7,"at":3}`), 409, "mismatch")
			counted(t, r, mismatches, "1")
		})
	}
	t.Run("the defaults", func(t *testing.T) { testDefaults(t, schemes) })
}

// unsignedRoutes returns routes that do not sign the payload, by authentication scheme.
func unsignedRoutes() map[string]string {
	const token = "\nroutes:\n  acme:\n    path: /hooks/acme\n    secrets: " + secret + "\n    app_limit: 0s\n    key: {json: /order_id}\n"
	return map[string]string{
		"token": token + "    verify: {token: true, header: X-Token}\n",
		"basic": strings.Replace(token, secret, "'u:"+secret+"'", 1) + "    verify: {basic: true}\n",
		"none":  strings.Replace(token, "    secrets: "+secret+"\n", "", 1) + "    verify: none\n",
	}
}

func testSignedPayloadUnderDoneKeyIsRejected(t *testing.T, paid string, shipped string, mismatches string) {
	r := newFixture(t, newApp(t), newMem(), acmeRoute("key: {json: /order_id}"))
	r.expect(r.acme(paid), 200, "fresh")
	r.expect(r.acme(shipped), 409, "mismatch")
	r.expect(r.acme(paid), 200, "replay")
	r.wantHits(1)
	counted(t, r, mismatches, "1")
	if !strings.Contains(r.log.String(), `"level":"WARN"`) {
		t.Error("the log does not warn")
	}
}

func testFailedEventRunsWithNewPayload(t *testing.T, paid string, shipped string) {
	r := newFixture(t, newApp(t), newMem(), acmeRoute("key: {json: /order_id}"))
	r.app.reply(500, "")
	r.expect(r.acme(paid), 500, "failed")
	r.app.handle(nil)
	r.expect(r.acme(shipped), 200, "fresh")
	r.expect(r.acme(shipped), 200, "replay")
	r.expect(r.acme(paid), 409, "mismatch")
}

func testPresetWithCustomKey(t *testing.T) {
	r := newFixture(t, newApp(t), newMem(), strings.Replace(stripeRoute, "provider: stripe", "provider: stripe, key: {json: /data/object/id}", 1))
	r.expect(r.stripe(`{"id":"evt_1","data":{"object":{"id":"in_1"}}}`), 200, "fresh")
	r.expect(r.stripe(`{"id":"evt_2","data":{"object":{"id":"in_1"}}}`), 200, "replay") // not rejected, because Stripe's retries differ
	counted(t, r, `oncegate_payload_mismatches_total{route="stripe"}`, "1")
}

func testPresetExpectsRetriesToDiffer(t *testing.T) {
	r := newFixture(t, newApp(t), newMem(), stripeRoute)
	r.expect(r.stripe(`{"id":"evt_1","pending_webhooks":2}`), 200, "fresh")
	r.expect(r.stripe(`{"id":"evt_1","pending_webhooks":1}`), 200, "replay")
	r.wantLogged(`"differs":true`, 1)
	counted(t, r, `oncegate_payload_mismatches_total{route="stripe"}`, "0")
}

func testExplicitReplayCountsNoMismatch(t *testing.T, paid string, shipped string, mismatches string) {
	r := newFixture(t, newApp(t), newMem(), acmeRoute("key: {json: /order_id}\non_mismatch: replay"))
	r.expect(r.acme(paid), 200, "fresh")
	r.expect(r.acme(shipped), 200, "replay")
	counted(t, r, mismatches, "0")
}

func testBatchIsReplayedAndReported(t *testing.T, mismatches string) {
	for _, item := range []struct{ name, each, separator, around string }{
		{"json", "each: /events\nkey: {json: /order_id}", ",", `{"n":1,"events":[%]}`},
		{"xml", "each: 'xml:/events/event'\nkey: {xml: /order_id}", "", `<events>%</events>`},
	} {
		t.Run(item.name, func(t *testing.T) {
			of := func(items ...string) string {
				if item.name == "xml" {
					for i := range items {
						items[i] = "<event><order_id>7</order_id><type>" + items[i] + "</type></event>"
						items[i] = strings.Replace(items[i], ">7<", ">"+items[i][len(items[i])-len("1</type></event>"):][:1]+"<", 1)
					}
				} else {
					for i := range items {
						items[i] = `{"order_id":` + items[i][len(items[i])-1:] + `,"type":"` + items[i] + `"}`
					}
				}
				return strings.Replace(item.around, "%", strings.Join(items, item.separator), 1)
			}
			r := newFixture(t, newApp(t), newMem(), acmeRoute(item.each))
			r.expect(r.acme(of("paid.1", "paid.2")), 200, "fresh")
			r.expect(r.acme(of("paid.2", "paid.3")), 200, "fresh") // regrouped
			r.expect(r.acme(of("paid.1", "paid.2")), 200, "replay")
			counted(t, r, mismatches, "0")
			r.expect(r.acme(of("shipped.1")), 200, "replay")
			counted(t, r, mismatches, "1")
			r.expect(r.acme(of("paid.9", "shipped.1")), 200, "fresh")
			counted(t, r, mismatches, "2")
			r.expect(r.acme(of("paid.5", "shipped.5")), 200, "fresh") // in one batch
			counted(t, r, mismatches, "3")
		})
	}
}

func testObserveReportsMismatch(t *testing.T, paid string, mismatches string, shipped string) {
	r := newFixture(t, newApp(t), newMem(), acmeRoute("key: {json: /order_id}\nmode: observe"))
	r.app.reply(500, "")
	r.expect(r.acme(paid), 500, "observed")
	r.app.handle(nil)
	r.expect(r.acme(paid), 200, "observed")
	r.expect(r.acme(paid), 200, "observed")
	counted(t, r, mismatches, "0")
	r.expect(r.acme(shipped), 200, "observed")
	counted(t, r, mismatches, "1")
	r.wantLogged(`"differs":true`, 1)
	if !strings.Contains(r.log.String(), "same event key with a different payload") {
		t.Error("the mismatch was not logged")
	}
}

func testDefaults(t *testing.T, schemes map[string]string) {
	for yaml, want := range map[string]string{
		acmeRoute("key: {json: /id}"):                "reject",
		acmeRoute("key: {header: X-Id}"):             "reject",
		acmeRoute("key: {json: /id}\neach: /events"): "replay",
		schemes["token"]:                             "replay",
		schemes["none"]:                              "replay",
		stripeRoute:                                  "replay",
		"routes: {acme: {path: /a, provider: github, secrets: " + secret + "}}\n":                   "reject",
		"routes: {acme: {path: /a, provider: datadog, verify: none}}\n":                             "replay",
		"routes: {acme: {path: /a, provider: vercel, key: {json: /id}, secrets: " + secret + "}}\n": "reject",
	} {
		r := newFixture(t, newApp(t), newMem(), stripeRoute)
		if route := r.load(yaml).Routes[0]; string(route.OnMismatch) != want {
			t.Errorf("%s\n%s, want %s", yaml, route.OnMismatch, want)
		}
	}
}

func testSplitBatchLosesNoItem(t *testing.T) {
	r := newFixture(t, newApp(t), newMem(), acmeRoute("each: /events\nkey: {json: /order_id}\nbatch: split"))
	r.expect(r.acme(`{"events":[{"order_id":1}]}`), 200, "fresh")
	r.expect(r.acme(`{"events":[{"order_id":1},{"order_id":2,"type":"paid"},{"order_id":2,"type":"shipped"},{"order_id":2,"type":"paid"}]}`), 200, "fresh")
	if got, want := r.app.last(t).body, `{"events":[{"order_id":2,"type":"paid"},{"order_id":2,"type":"shipped"}]}`; got != want {
		t.Errorf("the app got %s, want %s", got, want)
	}
}

// Some providers use the same ID for all test events. These must not count as duplicates.
func TestKnownTestIDs(t *testing.T) {
	t.Parallel()
	t.Run("stripe", func(t *testing.T) {
		r := newFixture(t, newApp(t), newMem(), stripeRoute)
		for _, kind := range []string{"invoice.paid", "charge.succeeded", "invoice.paid"} {
			r.expect(r.stripe(`{"id":"evt_00000000000000","type":"`+kind+`"}`), 200, "handshake")
		}
		r.wantHits(3)
		if n := r.records(); n != 0 {
			t.Errorf("%d claims", n)
		}
		r.expect(r.post("/stripe/webhook", `{"id":"evt_00000000000000"}`, "Stripe-Signature", "t=1,v1=00"), 401, "unverified")
		r.wantHits(3)
		if !strings.Contains(r.log.String(), `"result":"handshake"`) {
			t.Error("the handshake was not logged")
		}
	})
	t.Run("mercado-pago", func(t *testing.T) {
		r := newFixture(t, newApp(t), newMem(), "\nroutes:\n  mp: {path: /mp, provider: mercado-pago, secrets: "+secret+", app_limit: 0s}\n")
		notify := func(signedID, request, body string) *http.Request {
			at := fmt.Sprint(now().Unix())
			req := r.post("/mp?data.id="+signedID+"&type=payment", body, "X-Request-Id", request)
			req.Header.Set("X-Signature", "ts="+at+",v1="+mac(secret, "id:"+signedID+";request-id:"+request+";ts:"+at+";"))
			return req
		}
		const simulated = `{"action":%q,"data":{"id":"123456"},"date_created":"2021-11-01T02:02:02Z","id":"123456","live_mode":false,"type":"payment"}`
		for i, kind := range []string{"payment.updated", "payment.created", "payment.updated"} {
			r.expect(notify("123456", fmt.Sprint("simulation-", i), fmt.Sprintf(simulated, kind)), 200, "handshake")
		}
		r.wantHits(3)
		r.expect(notify("20359978", "genuine", `{"action":"payment.updated","data":{"id":"20359978"},"id":1,"type":"payment"}`), 200, "fresh")
		r.expect(notify("20359978", "genuine", fmt.Sprintf(simulated, "payment.updated")), 200, "replay") // the body is not signed
		r.wantHits(4)
	})
	t.Run("mailgun", func(t *testing.T) {
		r := newFixture(t, newApp(t), newMem(), "\nroutes:\n  mg: {path: /mg, provider: mailgun, secrets: "+secret+", app_limit: 0s}\n")
		notify := func(token, kind, id, happened string) *http.Request {
			at := fmt.Sprint(now().Unix())
			return r.post("/mg", fmt.Sprintf(`{"signature":{"timestamp":%q,"token":%q,"signature":%q},"event-data":{"event":%q,"id":%q,"timestamp":%s}}`,
				at, token, mac(secret, at+token), kind, id, happened))
		}
		const testID, testTime = "Ase7i2zsRYeDXztHGENqRA", "1521243339.873676"
		for i, kind := range []string{"opened", "clicked", "unsubscribed"} {
			r.expect(notify(fmt.Sprint("test-", i), kind, testID, testTime), 200, "handshake")
		}
		r.wantHits(3)
		if n := r.records(); n != 0 {
			t.Errorf("%d claims", n)
		}
		r.expect(r.post("/mg", `{"signature":{"timestamp":"1","token":"t","signature":"00"},"event-data":{"id":"`+testID+`","timestamp":`+testTime+`}}`), 401, "unverified")
		r.wantHits(3)
		for i, event := range [][2]string{{"DACSsAdVSeGpLid7TN03WA", testTime}, {testID, "1529006854.329574"}} { // a test event needs both the ID and the time
			r.expect(notify(fmt.Sprint("genuine-", i), "opened", event[0], event[1]), 200, "fresh")
			r.expect(notify(fmt.Sprint("again-", i), "opened", event[0], event[1]), 200, "replay")
		}
		r.wantHits(5)
	})
}
