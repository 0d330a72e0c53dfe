package proxy_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"oncegate/internal/testenv"
)

// counted waits until a counter equals want.
func counted(t *testing.T, f *fixture, series, want string) {
	t.Helper()
	testenv.Eventually(t, series+" is "+want, func() bool { return f.metric(series) == want })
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
		post := func(f *fixture, body string) clientResponse {
			req := f.post("/hooks/acme", body, "X-Token", secret)
			req.SetBasicAuth("u", secret)
			return f.send(req)
		}
		expect := func(t *testing.T, resp clientResponse, status int, result string) {
			t.Helper()
			if resp.status != status || !sameResult(resp.result, result) {
				t.Errorf("got %d %q, want %d %q", resp.status, resp.result, status, result)
			}
		}
		t.Run("nothing is signed, "+name, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), yaml)
			f.app.reply(500, "")
			expect(t, post(f, `{"order_id":7,"at":1}`), 500, "failed")
			f.app.handle(nil)
			expect(t, post(f, `{"order_id":7,"at":2}`), 200, "fresh")
			if got := f.app.last(t).body; got != `{"order_id":7,"at":2}` {
				t.Errorf("the app got %s", got)
			}
			counted(t, f, mismatches, "0")
			expect(t, post(f, `{"order_id":7,"at":3}`), 200, "replay")
			f.wantHits(2)
			counted(t, f, mismatches, "1")
		})
		t.Run("the reject policy applies only to done events, "+name, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), yaml+"    on_mismatch: reject\n")
			f.app.reply(500, "")
			expect(t, post(f, `{"order_id":7,"at":1}`), 500, "failed")
			f.app.handle(nil)
			arrived, release := f.app.hold(t)
			second := f.sendAsync(func() *http.Request {
				req := f.post("/hooks/acme", `{"order_id":7,"at":2}`, "X-Token", secret)
				req.SetBasicAuth("u", secret)
				return req
			}())
			<-arrived
			go release()
			expect(t, <-second, 200, "fresh")
			expect(t, post(f, `{"order_id":7,"at":3}`), 409, "mismatch")
			counted(t, f, mismatches, "1")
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
	f := newFixture(t, newApp(t), newMem(), acmeRoute("key: {json: /order_id}"))
	f.expect(f.acme(paid), 200, "fresh")
	f.expect(f.acme(shipped), 409, "mismatch")
	f.expect(f.acme(paid), 200, "replay")
	f.wantHits(1)
	counted(t, f, mismatches, "1")
	if !strings.Contains(f.log.String(), `"level":"WARN"`) {
		t.Error("the log does not warn")
	}
}

func testFailedEventRunsWithNewPayload(t *testing.T, paid string, shipped string) {
	f := newFixture(t, newApp(t), newMem(), acmeRoute("key: {json: /order_id}"))
	f.app.reply(500, "")
	f.expect(f.acme(paid), 500, "failed")
	f.app.handle(nil)
	f.expect(f.acme(shipped), 200, "fresh")
	f.expect(f.acme(shipped), 200, "replay")
	f.expect(f.acme(paid), 409, "mismatch")
}

func testPresetWithCustomKey(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), strings.Replace(stripeRoute, "provider: stripe", "provider: stripe, key: {json: /data/object/id}", 1))
	f.expect(f.stripe(`{"id":"evt_1","data":{"object":{"id":"in_1"}}}`), 200, "fresh")
	f.expect(f.stripe(`{"id":"evt_2","data":{"object":{"id":"in_1"}}}`), 200, "replay") // not rejected, because Stripe's retries differ
	counted(t, f, `oncegate_payload_mismatches_total{route="stripe"}`, "1")
}

func testPresetExpectsRetriesToDiffer(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), stripeRoute)
	f.expect(f.stripe(`{"id":"evt_1","pending_webhooks":2}`), 200, "fresh")
	f.expect(f.stripe(`{"id":"evt_1","pending_webhooks":1}`), 200, "replay")
	f.wantLogged(`"differs":true`, 1)
	counted(t, f, `oncegate_payload_mismatches_total{route="stripe"}`, "0")
}

func testExplicitReplayCountsNoMismatch(t *testing.T, paid string, shipped string, mismatches string) {
	f := newFixture(t, newApp(t), newMem(), acmeRoute("key: {json: /order_id}\non_mismatch: replay"))
	f.expect(f.acme(paid), 200, "fresh")
	f.expect(f.acme(shipped), 200, "replay")
	counted(t, f, mismatches, "0")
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
			f := newFixture(t, newApp(t), newMem(), acmeRoute(item.each))
			f.expect(f.acme(of("paid.1", "paid.2")), 200, "fresh")
			f.expect(f.acme(of("paid.2", "paid.3")), 200, "fresh") // regrouped
			f.expect(f.acme(of("paid.1", "paid.2")), 200, "replay")
			counted(t, f, mismatches, "0")
			f.expect(f.acme(of("shipped.1")), 200, "replay")
			counted(t, f, mismatches, "1")
			f.expect(f.acme(of("paid.9", "shipped.1")), 200, "fresh")
			counted(t, f, mismatches, "2")
			f.expect(f.acme(of("paid.5", "shipped.5")), 200, "fresh") // in one batch
			counted(t, f, mismatches, "3")
		})
	}
}

func testObserveReportsMismatch(t *testing.T, paid string, mismatches string, shipped string) {
	f := newFixture(t, newApp(t), newMem(), acmeRoute("key: {json: /order_id}\nmode: observe"))
	f.app.reply(500, "")
	f.expect(f.acme(paid), 500, "observed")
	f.app.handle(nil)
	f.expect(f.acme(paid), 200, "observed")
	f.expect(f.acme(paid), 200, "observed")
	counted(t, f, mismatches, "0")
	f.expect(f.acme(shipped), 200, "observed")
	counted(t, f, mismatches, "1")
	f.wantLogged(`"differs":true`, 1)
	if !strings.Contains(f.log.String(), "same event key with a different payload") {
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
		f := newFixture(t, newApp(t), newMem(), stripeRoute)
		if route := f.load(yaml).Routes[0]; string(route.OnMismatch) != want {
			t.Errorf("%s\n%s, want %s", yaml, route.OnMismatch, want)
		}
	}
}

func testSplitBatchLosesNoItem(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), acmeRoute("each: /events\nkey: {json: /order_id}\nbatch: split"))
	f.expect(f.acme(`{"events":[{"order_id":1}]}`), 200, "fresh")
	f.expect(f.acme(`{"events":[{"order_id":1},{"order_id":2,"type":"paid"},{"order_id":2,"type":"shipped"},{"order_id":2,"type":"paid"}]}`), 200, "fresh")
	if got, want := f.app.last(t).body, `{"events":[{"order_id":2,"type":"paid"},{"order_id":2,"type":"shipped"}]}`; got != want {
		t.Errorf("the app got %s, want %s", got, want)
	}
}

// Some providers use the same ID for all test events. These must not count as duplicates.
func TestKnownTestIDs(t *testing.T) {
	t.Parallel()
	t.Run("stripe", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), stripeRoute)
		for _, kind := range []string{"invoice.paid", "charge.succeeded", "invoice.paid"} {
			f.expect(f.stripe(`{"id":"evt_00000000000000","type":"`+kind+`"}`), 200, "handshake")
		}
		f.wantHits(3)
		if n := f.records(); n != 0 {
			t.Errorf("%d claims", n)
		}
		f.expect(f.post("/stripe/webhook", `{"id":"evt_00000000000000"}`, "Stripe-Signature", "t=1,v1=00"), 401, "unverified")
		f.wantHits(3)
		if !strings.Contains(f.log.String(), `"result":"handshake"`) {
			t.Error("the handshake was not logged")
		}
	})
	t.Run("mercado-pago", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), "\nroutes:\n  mp: {path: /mp, provider: mercado-pago, secrets: "+secret+", app_limit: 0s}\n")
		notify := func(signedID, request, body string) *http.Request {
			at := fmt.Sprint(now().Unix())
			req := f.post("/mp?data.id="+signedID+"&type=payment", body, "X-Request-Id", request)
			req.Header.Set("X-Signature", "ts="+at+",v1="+mac(secret, "id:"+signedID+";request-id:"+request+";ts:"+at+";"))
			return req
		}
		const simulated = `{"action":%q,"data":{"id":"123456"},"date_created":"2021-11-01T02:02:02Z","id":"123456","live_mode":false,"type":"payment"}`
		for i, kind := range []string{"payment.updated", "payment.created", "payment.updated"} {
			f.expect(notify("123456", fmt.Sprint("simulation-", i), fmt.Sprintf(simulated, kind)), 200, "handshake")
		}
		f.wantHits(3)
		f.expect(notify("20359978", "genuine", `{"action":"payment.updated","data":{"id":"20359978"},"id":1,"type":"payment"}`), 200, "fresh")
		f.expect(notify("20359978", "genuine", fmt.Sprintf(simulated, "payment.updated")), 200, "replay") // the body is not signed
		f.wantHits(4)
	})
	t.Run("mailgun", func(t *testing.T) {
		f := newFixture(t, newApp(t), newMem(), "\nroutes:\n  mg: {path: /mg, provider: mailgun, secrets: "+secret+", app_limit: 0s}\n")
		notify := func(token, kind, id, happened string) *http.Request {
			at := fmt.Sprint(now().Unix())
			return f.post("/mg", fmt.Sprintf(`{"signature":{"timestamp":%q,"token":%q,"signature":%q},"event-data":{"event":%q,"id":%q,"timestamp":%s}}`,
				at, token, mac(secret, at+token), kind, id, happened))
		}
		const testID, testTime = "Ase7i2zsRYeDXztHGENqRA", "1521243339.873676"
		for i, kind := range []string{"opened", "clicked", "unsubscribed"} {
			f.expect(notify(fmt.Sprint("test-", i), kind, testID, testTime), 200, "handshake")
		}
		f.wantHits(3)
		if n := f.records(); n != 0 {
			t.Errorf("%d claims", n)
		}
		f.expect(f.post("/mg", `{"signature":{"timestamp":"1","token":"t","signature":"00"},"event-data":{"id":"`+testID+`","timestamp":`+testTime+`}}`), 401, "unverified")
		f.wantHits(3)
		for i, event := range [][2]string{{"DACSsAdVSeGpLid7TN03WA", testTime}, {testID, "1529006854.329574"}} { // a test event needs both the ID and the time
			f.expect(notify(fmt.Sprint("genuine-", i), "opened", event[0], event[1]), 200, "fresh")
			f.expect(notify(fmt.Sprint("again-", i), "opened", event[0], event[1]), 200, "replay")
		}
		f.wantHits(5)
	})
}
