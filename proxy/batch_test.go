package proxy_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/provider"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// A batchSender builds batches in one provider's format. In item and key, %s is the event
// ID. In around, it is the list of items.
type batchSender struct {
	item, around string
	key          string // the expected event key
}

var batchSenders = map[string]batchSender{
	"sendgrid":   {`{"email":"a@b.example","event":"open","sg_event_id":"%s"}`, "[%s]\r\n", "%s"},
	"gocardless": {`{"id":"%s", "action":"created"}`, `{"events":[%s],"meta":{"webhook_id":"WB1"}}`, "%s"},
	"adyen": {`{"NotificationRequestItem":{"additionalData":{"hmacSignature":"@signature@"},"amount":{"currency":"EUR","value":1130},` +
		`"eventCode":"CAPTURE","merchantAccountCode":"Shop","pspReference":"%s","success":"true"}}`,
		`{"live":"false","notificationItems":[%s]}`, "Shop/CAPTURE/true/%s"},
	"hubspot": {`{"portalId":1,"occurredAt":1564113600000,"eventId":"%s","attemptNumber":0}`, "[%s]", "#1/%%-/%%-/#1564113600000/%%-/%s"},
	"xero": {`{"resourceId":"%s","eventDateUtc":"2017-06-21T01:15:39.902","eventType":"UPDATE","eventCategory":"CONTACT","tenantId":"t"}`,
		`{"events":[%s],"firstEventSequence":1,"lastEventSequence":2,"entropy":"x"}`, "t/CONTACT/UPDATE/2017-06-21T01:15:39.902/%s"},
	"line":       {`{"type":"message","webhookEventId":"%s"}`, `{"destination":"U1","events":[%s]}`, "U1/%s"},
	"quickbooks": {`{"specversion":"1.0","source":"intuit","id":"%s"}`, "[ %s ]", "intuit/%s"},
}

// separator returns the text between two items.
func (s batchSender) separator() string {
	if strings.HasPrefix(s.item, "<") {
		return ""
	}
	return ","
}

// body returns a batch of events with the given IDs.
func (s batchSender) body(ids ...string) string {
	items := make([]string, len(ids))
	for i, id := range ids {
		items[i] = fmt.Sprintf(s.item, id)
	}
	return fmt.Sprintf(s.around, strings.Join(items, s.separator()))
}

// A presetFixture has one route that uses a provider preset, and can sign requests for it.
type presetFixture struct {
	*fixture
	yaml  string
	route *config.Route
}

func newPresetFixture(t *testing.T, s store, name, more string) *presetFixture {
	t.Helper()
	p, err := provider.Get(name)
	if err != nil {
		t.Fatal(err)
	}
	yaml := "public_url: https://shop.example\nroutes:\n  shop:\n    path: /hook\n    provider: " + name + "\n    " + more + "\n"
	if key, err := signing.NewSecret(p.Verify); err == nil {
		yaml += fmt.Sprintf("    secrets: %q\n", key)
	}
	for name, param := range p.Params {
		yaml += fmt.Sprintf("    params: {%s: %q}\n", name, param.Example)
	}
	f := newFixture(t, newApp(t), s, yaml)
	return &presetFixture{f, yaml, f.load("namespace: shop\n" + yaml).Routes[0]}
}

// signed returns a request that is signed as the provider would sign it.
func (f *presetFixture) signed(body string) *http.Request {
	f.t.Helper()
	return f.complete(&delivery.Delivery{Method: "POST", Target: "/hook", Header: http.Header{"Content-Type": {"application/json"}}, Body: []byte(body)})
}

func (f *presetFixture) complete(d *delivery.Delivery) *http.Request {
	f.t.Helper()
	return f.completeWith(f.route.Verifier, d)
}

func (f *presetFixture) completeWith(signer *verify.Verifier, d *delivery.Delivery) *http.Request {
	f.t.Helper()
	d, err := signing.Complete(signer, d, time.Now())
	if err != nil {
		f.t.Fatal(err)
	}
	req := f.post(d.Target, string(d.Body))
	req.Method, req.Header = d.Method, d.Header
	return req
}

func bodyOf(t *testing.T, req *http.Request) string {
	t.Helper()
	body, err := req.GetBody()
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestBatchesOfProviders(t *testing.T) {
	t.Parallel()
	for name, s := range batchSenders {
		t.Run(name+", whole", func(t *testing.T) { testWholeBatch(t, name, s) })
		t.Run(name+", split", func(t *testing.T) { testSplitBatch(t, name, s) })
	}
}

func testWholeBatch(t *testing.T, name string, s batchSender) {
	f := newPresetFixture(t, newMem(), name, "batch: whole\n    wait: 2s")
	f.expect(f.signed(s.body("e1", "e2")), 200, "fresh")
	for _, ids := range [][]string{{"e1", "e2"}, {"e2", "e1"}, {"e1"}, {"e2", "e2"}} {
		if got := f.expect(f.signed(s.body(ids...)), 200, "replay"); got.body != "response 1" {
			t.Errorf("%v: got body %q", ids, got.body)
		}
	}
	req := f.signed(s.body("e2", "e3", "e3"))
	sent := bodyOf(t, req)
	f.expect(req, 200, "fresh")
	got := f.app.last(t)
	if got.body != sent {
		t.Errorf("the app got %q, want what was sent: %q", got.body, sent)
	}
	d := &delivery.Delivery{Method: got.method, Target: got.target, Header: got.header, Body: []byte(got.body), Arrived: time.Now()}
	if err := f.route.Verifier.Verify(t.Context(), d); err != nil {
		t.Errorf("the forwarded request fails verification: %v", err)
	}
	f.expect(f.signed(s.body("e3", "e2", "e1")), 200, "replay")
	f.wantHits(2)
	if n := f.records(); n != 3 {
		t.Errorf("%d claims, want 3", n)
	}
	f.wantLogged(`"repeats":1`, 1)
}

func testSplitBatch(t *testing.T, name string, s batchSender) {
	f := newPresetFixture(t, newMem(), name, "batch: split\n    wait: 2s")
	first := f.signed(s.body("e1", "e2"))
	sent := bodyOf(t, first)
	f.expect(first, 200, "fresh")
	if got := f.app.last(t); got.body != sent || got.header.Get("Oncegate-Event") != fmt.Sprintf("shop:"+s.key+" shop:"+s.key, "e1", "e2") {
		t.Errorf("the app got %q as %q, want all that was sent", got.body, got.header.Get("Oncegate-Event"))
	}
	f.expect(f.signed(s.body("e1", "e3", "e2")), 200, "fresh")
	got := f.app.last(t)
	want := bodyOf(t, f.signed(s.body("e3")))
	if strings.ReplaceAll(got.body, " ", "") != strings.ReplaceAll(want, " ", "") {
		t.Errorf("the app got %q, want %q", got.body, want)
	}
	if event := got.header.Get("Oncegate-Event"); event != fmt.Sprintf("shop:"+s.key, "e3") {
		t.Errorf("the app got event %q", event)
	}
	if got.length != int64(len(got.body)) {
		t.Errorf("Content-Length %d for %d bytes", got.length, len(got.body))
	}
	if name == "adyen" {
		if err := f.route.Verifier.Verify(t.Context(), &delivery.Delivery{Method: "POST", Target: "/hook", Header: got.header, Body: []byte(got.body), Arrived: time.Now()}); err != nil {
			t.Errorf("the remaining item fails verification: %v", err)
		}
	}
	f.expect(f.signed(s.body("e4", "e4")), 200, "fresh")
	if got := f.app.last(t); strings.Count(got.body, `"e4"`) != 1 {
		t.Errorf("the app got %q, want the event once", got.body)
	}
	f.expect(f.signed(s.body("e4", "e3", "e2", "e1")), 200, "replay")
	f.wantHits(3)
	if !strings.Contains(f.log.String(), `"left_out":2`) {
		t.Error("the log does not say how many events were left out")
	}
}

// Each notification in a Salesforce message is claimed separately.
func TestXMLBatches(t *testing.T) {
	t.Parallel()
	s := batchSender{
		item:   `<Notification><Id>%s</Id><sObject><Id>r</Id></sObject></Notification>`,
		around: `<soapenv:Envelope xmlns:soapenv="x"><soapenv:Body><notifications><OrganizationId>o</OrganizationId>%s</notifications></soapenv:Body></soapenv:Envelope>`,
	}
	f := newPresetFixture(t, newMem(), "salesforce", "mode: enforce\n    verify: none")
	f.app.reply(200, soap)
	send := func(ids ...string) *http.Request { return f.post("/hook", s.body(ids...), "Content-Type", "text/xml") }
	f.expect(send("n1", "n2"), 200, "fresh")
	f.expect(send("n2", "n1"), 200, "replay")
	f.expect(send("n2"), 200, "replay")
	f.expect(send("n2", "n3"), 200, "fresh")
	f.expect(send(), 422, "unkeyed")
	f.wantHits(2)
	if n := f.records(); n != 3 {
		t.Errorf("%d claims, want 3", n)
	}
}

// splitRoute forwards only the new events of a batch.
const splitRoute = "key: [{json: /id}]\neach: /events\nbatch: split\nwait: 20s"

func eventsOf(ids ...string) string {
	return batchSender{item: `{"id":"%s"}`, around: `{"events":[%s]}`}.body(ids...)
}

func idsIn(t *testing.T, body string) (ids []string) {
	t.Helper()
	var b struct{ Events []struct{ ID string } }
	if err := json.Unmarshal([]byte(body), &b); err != nil {
		t.Fatalf("decoding the batch %q: %v", body, err)
	}
	for _, e := range b.Events {
		ids = append(ids, e.ID)
	}
	return ids
}

func TestSplitBatches(t *testing.T) {
	t.Parallel()
	onStores(t, func(t *testing.T, open func(*testing.T) store) {
		t.Run("only the failed event is resent", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute(splitRoute))
			f.expect(f.acme(eventsOf("e1")), 200, "fresh")
			f.app.reply(500, "")
			f.expect(f.acme(eventsOf("e1", "e2")), 500, "failed")
			f.app.reply(200, "")
			f.expect(f.acme(eventsOf("e2", "e1")), 200, "fresh")
			if got := f.app.last(t); got.body != eventsOf("e2") || got.header.Get("Oncegate-Attempt") != "2" {
				t.Errorf("the app got %q as attempt %q", got.body, got.header.Get("Oncegate-Attempt"))
			}
		})
		t.Run("concurrent overlapping batches", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute(splitRoute))
			arrived, release := f.app.hold(t)
			first := f.sendAsync(f.acme(eventsOf("e1", "e2")))
			<-arrived
			second := f.sendAsync(f.acme(eventsOf("e2", "e3")))
			f.inFlight(2)
			release()
			if resp := <-first; resp.status != 200 || resp.result != "fresh" {
				t.Errorf("the first: %d %q", resp.status, resp.result)
			}
			if resp := <-second; resp.status != 200 || resp.result != "fresh" {
				t.Errorf("the second: %d %q", resp.status, resp.result)
			}
			if got := f.app.last(t); got.body != eventsOf("e3") {
				t.Errorf("the app got %q for the second batch, want only the new event", got.body)
			}
		})
		t.Run("a compressed body is decompressed only if it is split", func(t *testing.T) {
			f := newFixture(t, newApp(t), open(t), acmeRoute(splitRoute))
			coded := func(ids ...string) string {
				var b bytes.Buffer
				w := gzip.NewWriter(&b)
				io.WriteString(w, eventsOf(ids...))
				w.Close()
				return b.String()
			}
			f.expect(f.acme(coded("e1"), "Content-Encoding", "gzip"), 200, "fresh")
			if got := f.app.last(t); got.body != coded("e1") || got.header.Get("Content-Encoding") != "gzip" {
				t.Error("a batch of only new events was modified")
			}
			f.expect(f.acme(coded("e1", "e2"), "Content-Encoding", "gzip", "Content-Digest", "sha-256=:x:"), 200, "fresh")
			if got := f.app.last(t); got.body != eventsOf("e2") || len(got.header["Content-Encoding"])+len(got.header["Content-Digest"]) > 0 {
				t.Errorf("the app got %q with %v", got.body, got.header)
			}
		})
	})
	t.Run("overlapping batches in two processes: each event runs once", testOverlappingBatchesInTwoProcesses)
}

func testOverlappingBatchesInTwoProcesses(t *testing.T) {
	s := newMem()
	a := newApp(t)
	var mu sync.Mutex
	ran := map[string]int{}
	a.handle(func(_ http.ResponseWriter, req *http.Request) {
		body, err := io.ReadAll(req.Body)
		if err != nil {
			t.Error(err)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		for _, id := range idsIn(t, string(body)) {
			ran[id]++
		}
	})
	fixtures := []*fixture{newFixture(t, a, s, acmeRoute(splitRoute)), newFixture(t, a, s, acmeRoute(splitRoute))}
	var all sync.WaitGroup
	for i := range 60 {
		ids := make([]string, 1+rand.IntN(6))
		for k := range ids {
			ids[k] = fmt.Sprint("e", rand.IntN(20))
		}
		f := fixtures[i%2]
		all.Go(func() {
			if got := f.send(f.acme(eventsOf(ids...))); got.status != 200 {
				t.Errorf("batch %v: got %d %q (%v), want 200", ids, got.status, got.result, got.err)
			}
		})
	}
	all.Wait()
	for id, n := range ran {
		if n != 1 {
			t.Errorf("%s ran %d times", id, n)
		}
	}
	if n := fixtures[0].records(); n != len(ran) {
		t.Errorf("%d events, %d claims", len(ran), n)
	}
}

// slowMachine allows enough time for 10,000 claims under the race detector.
const slowMachine = "store_timeout: 30s\nlease: 2m\n"

// Like TestBatchOfTenThousandEvents, this test is not parallel.
func TestPartlyDoneBatchOfTenThousandEvents(t *testing.T) {
	f := newFixture(t, newApp(t), newMem(), slowMachine+acmeRoute(splitRoute))
	ids := make([]string, 10_000)
	for i := range ids {
		ids[i] = fmt.Sprint("e", i)
	}
	f.expect(f.acme(eventsOf(ids[:5000]...)), 200, "fresh")
	slices.Reverse(ids[2000:8000])
	f.expect(f.acme(eventsOf(ids...)), 200, "fresh")
	if got := idsIn(t, f.app.last(t).body); len(got) != 5000 || slices.ContainsFunc(got, func(id string) bool { return len(id) < 5 || id < "e5" }) {
		t.Errorf("the app got %d events", len(got))
	}
	f.expect(f.acme(eventsOf(ids...)), 200, "replay")
	f.expect(f.acme(eventsOf(append(ids, "e")...)), 400, "malformed")
}
