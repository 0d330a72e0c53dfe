package proxy_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/delivery"
	"oncegate/internal/testenv"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/provider"
)

// probeArray matches a probe's body around its only event, in JSON or in a form.
var probeArray = regexp.MustCompile(`^(.*?(?:\[|%5B))(.*)((?:\]|%5D).*)$`)

// batchOfProbes returns a signed batch with one copy of the preset's probe for each digit. The
// digit replaces the end of the event's ID.
func (f *presetFixture) batchOfProbes(digits ...string) *http.Request {
	f.t.Helper()
	probe := f.route.Preset.ProbeSample()
	parts := probeArray.FindStringSubmatch(probe.Body)
	if parts == nil {
		parts = []string{"", "[", probe.Body, "]"}
	}
	var items []string
	for _, digit := range digits {
		items = append(items, strings.ReplaceAll(parts[2], probe.EventID, probe.EventID[:len(probe.EventID)-1]+digit))
	}
	probe.Body = parts[1] + strings.Join(items, ",") + parts[3]
	d := probe.Delivery("")
	d.Target = strings.TrimSuffix("/hook?"+d.RawQuery(), "?")
	return f.complete(d)
}

// received verifies the app's last request as an app with the route's secrets would, and returns
// the last character of each event's key.
func (f *presetFixture) received(t *testing.T) (ends []string) {
	t.Helper()
	got := f.app.last(t)
	d := &delivery.Delivery{Method: got.method, Target: got.target, Header: got.header, Body: []byte(got.body), Arrived: time.Now()}
	if err := f.route.Verifier.Verify(t.Context(), d); err != nil {
		t.Errorf("the forwarded request fails verification: %v", err)
	}
	values, err := f.route.Rules.Extract(keyextract.Parse(d))
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range values.Keys {
		ends = append(ends, key[len(key)-1:])
	}
	return ends
}

func (f *presetFixture) wantReceived(t *testing.T, want ...string) {
	t.Helper()
	if got := f.received(t); !slices.Equal(got, want) {
		t.Errorf("the app got the events %q, want %q", got, want)
	}
}

// deliver sends a request, and waits until the route has n events that are all done.
func (f *presetFixture) deliver(t *testing.T, req *http.Request, n int) {
	t.Helper()
	if got := f.send(req); got.status/100 != 2 {
		t.Fatalf("got %d %q (%v), want a 2xx", got.status, got.result, got.err)
	}
	f.awaitDone(t, n)
}

func TestPresetsRemoveDoneEventsAndKeepTheSignatureValid(t *testing.T) {
	t.Parallel()
	presets, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	// SendGrid signs with a private key. An app could lose an event of the other two, because
	// Xero numbers its events, and PandaDoc tells apps to recognize a retry by its delivery ID.
	whole := []string{"pandadoc", "sendgrid", "xero"}
	for _, p := range presets {
		if p.Each == "" || strings.HasPrefix(p.Each, "xml:") {
			continue
		}
		for mode, settings := range map[string]string{"direct": "", "inbox": "mode: inbox\n    app_checks_time: false"} {
			t.Run(p.Name+", "+mode, func(t *testing.T) {
				t.Parallel()
				f := newPresetFixture(t, newMem(), p.Name, settings)
				f.inbox.Start()
				first := f.batchOfProbes("1", "2")
				sent := bodyOf(t, first)
				f.deliver(t, first, 2)
				f.app.last(t).wantBody(t, sent)

				f.deliver(t, f.batchOfProbes("2", "3"), 3)
				f.wantHits(2)
				if slices.Contains(whole, p.Name) {
					f.wantReceived(t, "2", "3")
				} else {
					f.wantReceived(t, "3")
				}
			})
		}
	}
}

func TestBatchesThatOverlapInTheInboxRunEachEventOnce(t *testing.T) {
	t.Parallel()
	f := newPresetFixture(t, newMem(), "gocardless", "mode: inbox")
	for _, ids := range [][]string{{"e1", "e2"}, {"e2", "e3"}, {"e3", "e4", "e1"}} {
		f.expect(f.signed(eventsOf(ids...)), 200, "accepted")
	}
	f.inbox.Start()
	f.awaitDone(t, 4)
	var ran []string
	for _, got := range f.app.take() {
		ran = append(ran, idsIn(t, got.body)...)
	}
	slices.Sort(ran)
	if want := []string{"e1", "e2", "e3", "e4"}; !slices.Equal(ran, want) {
		t.Errorf("the app ran %q, want %q", ran, want)
	}
}

func TestEventThatAnOperatorEndedIsRemovedFromItsBatch(t *testing.T) {
	t.Parallel()
	for _, action := range []admin.Action{admin.ActionDiscard, admin.ActionMarkDone} {
		t.Run(string(action), func(t *testing.T) {
			f := newPresetFixture(t, newMem(), "gocardless", "scope: acme\n    mode: inbox")
			f.expect(f.signed(eventsOf("e1")), 200, "accepted")
			if o := f.decideAll(1, admin.Decision{Action: action})[0]; !o.Applied() {
				t.Fatalf("got %+v, want the decision to be applied", o)
			}
			f.expect(f.signed(eventsOf("e1", "e2")), 200, "accepted")
			f.inbox.Start()
			f.becomes("acme", "e2", lock.StateDone)
			f.wantHits(1)
			f.wantReceived(t, "2")
		})
	}
}

func TestOperatorsRetrySendsOnlyItsEventOfABatch(t *testing.T) {
	t.Parallel()
	// Okta's token is removed from the request of a done event, and has to be added again.
	for _, name := range []string{"gocardless", "hubspot", "mandrill", "okta"} {
		t.Run(name, func(t *testing.T) {
			f := newPresetFixture(t, newMem(), name, "store_requests: full")
			f.deliver(t, f.batchOfProbes("1", "2"), 2)
			f.retry(t, "2", admin.Decision{Action: admin.ActionRetry})
			f.wantHits(2)
			f.wantReceived(t, "2")
		})
	}
}

func TestResignedBatchIsSplit(t *testing.T) {
	t.Parallel()
	f := newPresetFixture(t, newMem(), "gocardless", "store_requests: full")
	f.deliver(t, f.batchOfProbes("1", "2"), 2)
	f.route = f.rotate(t, newSecret)
	f.retry(t, "2", retryResigned)
	f.wantReceived(t, "2")
}

// Each of Adyen's events has its own signature, which --re-sign cannot replace.
func TestBatchWhoseSignaturesNeedNoChangeIsSplitWithoutTheirSecret(t *testing.T) {
	t.Parallel()
	f := newPresetFixture(t, newMem(), "adyen", "store_requests: full")
	f.deliver(t, f.batchOfProbes("1", "2"), 2)
	f.rotate(t, sha("the next key"))
	f.retry(t, "2", retryResigned)
	f.wantReceived(t, "2")
}

// The app may know only that secret.
func TestSplitSignsWithTheSecretOfTheDelivery(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"enforce", "inbox"} {
		t.Run(mode, func(t *testing.T) {
			f := newPresetFixture(t, newMem(), "hubspot", "mode: "+mode)
			f.rotate(t, "["+newSecret+", "+f.route.Verifier.Secrets()[0]+"]")
			f.inbox.Start()
			f.deliver(t, f.batchOfProbes("1"), 1)
			f.deliver(t, f.batchOfProbes("1", "2"), 2)
			f.wantReceived(t, "2")
		})
	}
}

func TestDefaultRemovesIdenticalItemsOfOneBatch(t *testing.T) {
	t.Parallel()
	f := newPresetFixture(t, newMem(), "gocardless", "")
	f.expect(f.signed(eventsOf("e1", "e1", "e2")), 200, "fresh")
	f.app.last(t).wantBody(t, eventsOf("e1", "e2"))
	f.wantReceived(t, "1", "2")
}

// The app may check the preset's signature, which oncegate then cannot replace.
func TestDefaultKeepsBatchIfRouteReplacesVerification(t *testing.T) {
	t.Parallel()
	f := newPresetFixture(t, newMem(), "gocardless", "verify: {token: true, header: X-Token}")
	f.expect(f.signed(eventsOf("e1")), 200, "fresh")
	f.expect(f.signed(eventsOf("e1", "e2")), 200, "fresh")
	f.wantReceived(t, "1", "2")
}

// HubSpot sends an older signature beside the one that oncegate requires. The app may check either.
func TestSplitReplacesOnlyValidSignatures(t *testing.T) {
	t.Parallel()
	version1 := func(body string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(newSecret+body))) }
	for name, sign := range map[string]func(string) string{
		"valid":   version1,
		"invalid": func(string) string { return version1("another body") },
	} {
		t.Run(name, func(t *testing.T) {
			f := newPresetFixture(t, newMem(), "hubspot", "")
			f.route = f.rotate(t, newSecret)
			s := batchSenders["hubspot"]
			f.expect(f.signed(s.body("e1")), 200, "fresh")
			req := f.signed(s.body("e1", "e2"))
			req.Header.Set("X-HubSpot-Signature", sign(s.body("e1", "e2")))
			f.expect(req, 200, "fresh")
			f.app.last(t).wantHeader(t, "X-Hubspot-Signature", sign(s.body("e2")))
		})
	}
}

func TestSplitSignsOnlyWhatTheProviderSigned(t *testing.T) {
	t.Parallel()
	first, both, second := eventsOf("e1"), eventsOf("e1", "e2"), eventsOf("e2")
	digest := func(body string) string { return fmt.Sprintf("%s", sha256.Sum256([]byte(body))) }
	for _, c := range []struct {
		scheme string
		// The texts that the signature covers in the two deliveries, and in the request to the app.
		first, both, want string
	}{
		{"signed: '{body}'", first, both, second},
		{"signed: '{sha256}'", digest(first), digest(both), digest(second)},
		{"signed: '{sorted_json}'", first, both, second},
		// Anyone can add a second event to these.
		{"signed: '{json:/events/0/id}'", "e1", "e1", "e1"},
		{"signed: '{fields}', fields: {json: /events/0, pair: '=', join: '&'}", "id=e1", "id=e1", "id=e1"},
	} {
		t.Run(c.scheme, func(t *testing.T) {
			f := newFixture(t, newApp(t), newMem(), "presets:\n  own: {each: /events, key: {json: /id}, verify: {hmac: sha256, header: X-Sig, "+c.scheme+"}}\n"+
				"routes:\n  shop: {path: /hook, provider: own, secrets: "+secret+", batch: split}\n")
			f.expect(f.post("/hook", first, "X-Sig", mac(secret, c.first)), 200, "fresh")
			f.expect(f.post("/hook", both, "X-Sig", mac(secret, c.both)), 200, "fresh")
			f.app.last(t).wantHeader(t, "X-Sig", mac(secret, c.want))
		})
	}
}

// rotate replaces the route's secrets, and returns the new route.
func (f *presetFixture) rotate(t *testing.T, secrets string) *config.Route {
	t.Helper()
	c := f.load("namespace: shop\n" + regexp.MustCompile(`secrets: .*`).ReplaceAllLiteralString(f.yaml, "secrets: "+secrets))
	if err := f.engine.Reload(c); err != nil {
		t.Fatal(err)
	}
	return c.Routes[0]
}

func (f *presetFixture) claims(t *testing.T) []lock.Record {
	t.Helper()
	records, err := f.store.List(t.Context(), lock.Filter{Namespace: "shop", Scope: f.route.Scope}, lock.Cursor{}, 100)
	if err != nil {
		t.Fatal(err)
	}
	return records
}

// awaitDone waits until the route has n events that are all done.
func (f *presetFixture) awaitDone(t *testing.T, n int) {
	t.Helper()
	testenv.Eventually(t, "all events are done", func() bool {
		claims := f.claims(t)
		return len(claims) == n && !slices.ContainsFunc(claims, func(r lock.Record) bool { return r.State != lock.StateDone })
	})
}

// retry applies an operator's retry to the event whose key ends with end.
func (f *presetFixture) retry(t *testing.T, end string, retry admin.Decision) {
	t.Helper()
	selected := slices.DeleteFunc(f.claims(t), func(r lock.Record) bool { return !strings.HasSuffix(r.Text, end) })
	if o := f.decide(selected, retry)[0]; !o.Succeeded() {
		t.Fatalf("retry = %+v, want a success", o)
	}
}
