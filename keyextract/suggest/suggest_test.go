package suggest

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"oncegate/delivery"
	"oncegate/internal/strictyaml"
	"oncegate/keyextract"
)

// proposals lists example deliveries with the expected grouping into events and the expected
// key rule. Each line of captures is one delivery: a body, optional headers and an optional
// "event: NAME", separated by " | ".
var proposals = []struct{ name, captures, events, rule string }{
	{"event ID and object ID", `
		{"id":"e1","type":"paid","pending_webhooks":2,"data":{"id":"o1"}} | X-Signature: a
		{"id":"e1","type":"paid","pending_webhooks":1,"data":{"id":"o1"}} | X-Signature: b
		{"id":"e2","type":"sent","pending_webhooks":1,"data":{"id":"o2"}} | X-Signature: c`,
		"[[1 2] [3]]", "key: - {json: /id}"},
	{"top-level ID identifies the delivery", `
		{"id":1,"attempt":1,"event":{"id":"a"}}
		{"id":2,"attempt":2,"event":{"id":"a"}}
		{"id":3,"attempt":1,"event":{"id":"b"}}`,
		"[[1 2] [3]]", "key: - {json: /event/id}"},
	{"nested idempotency key is ignored", `
		{"id":"e1","type":"paid","request":{"idempotency_key":"a"}}
		{"id":"e2","type":"paid","request":{"idempotency_key":"b"}}`,
		"[[1] [2]]", "key: - {json: /id}"},
	{"two tickets for one concert", `
		{"id":"e1","data":{"event_id":"a"}}
		{"id":"e2","data":{"event_id":"a"}}
		{"id":"e3","data":{"event_id":"b"}}`,
		"[[1] [2] [3]]", "key: - {json: /id}"},
	{"two tickets, in a form", `
		id=e1&data[event_id]=a
		id=e2&data[event_id]=a`,
		"[[1] [2]]", "key: - {form: id}"},
	{"no ID, and an amount that fits by chance", `
		order_id=1&status=paid&amount=5&timestamp=1
		order_id=1&status=paid&amount=5&timestamp=2
		order_id=1&status=refunded&amount=3&timestamp=3
		order_id=2&status=paid&amount=7&timestamp=4`,
		"[[1 2] [3] [4]]", "key: - {form: status} - {form: order_id}"},
	{"object ID that is unique by chance", `
		{"orderId":1,"status":"paid"}
		{"orderId":2,"status":"paid"}`,
		"[[1] [2]]", "key: - {json: /status} - {json: /orderId}"},
	{"endpoint ID is ignored", `
		{"order_id":1,"updated_at":1} | X-Webhook-Id: w
		{"order_id":1,"updated_at":2} | X-Webhook-Id: w
		{"order_id":2,"updated_at":3} | X-Webhook-Id: w`,
		"[[1] [2] [3]]", "key: - {json: /order_id} - {json: /updated_at}"},
	{"identical bodies with IDs in a header", `
		{"a":1} | X-Event-Id: a | X-Request-Id: 1 | Authorization: x
		{"a":1} | X-Event-Id: a | X-Request-Id: 2 | Authorization: x
		{"a":1} | X-Event-Id: b | X-Request-Id: 3 | Authorization: y`,
		"[[1 2] [3]]", "key: - {header: X-Event-Id}"},
	{"unrecognized names with labelled events", `
		{"id":1,"beleg nr":"a"} | event: x
		{"id":2,"beleg nr":"a"} | event: x
		{"id":3,"beleg nr":"b"} | event: y`,
		"[[1 2] [3]]", `key: - {json: "/beleg nr"}`},
	{"regrouped batches", `
		{"events":[{"id":"a"},{"id":"b"}]}
		{"events":[{"id":"b"}]}`,
		"[[1 item 1] [1 item 2 2 item 1]]", "each: /events key: - {json: /id}"},
	{"XML", `
		<n><EventId>1</EventId><Try>1</Try></n> | Content-Type: text/xml
		<n><EventId>1</EventId><Try>2</Try></n> | Content-Type: text/xml
		<n><EventId>2</EventId><Try>1</Try></n> | Content-Type: text/xml`,
		"[[1 2] [3]]", "key: - {xml: /n/EventId}"},
	{"indistinguishable events", `
		id=tr_1 | event: paid
		id=tr_1 | event: refunded`,
		"[[1] [2]]", "key:"},
}

func captures(text string) (all []Capture) {
	for line := range strings.Lines(strings.TrimSpace(text)) {
		parts := strings.Split(strings.TrimSpace(line), " | ")
		d := &delivery.Delivery{Target: "/", Body: []byte(parts[0]), Header: http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}}
		for _, header := range parts[1:] {
			name, value, _ := strings.Cut(header, ": ")
			d.Header.Set(name, value)
		}
		all = append(all, Capture{strconv.Itoa(len(all) + 1), d.Header.Get("event"), d})
		d.Header.Del("event")
	}
	return all
}

func TestPropose(t *testing.T) {
	for _, c := range proposals {
		t.Run(c.name, func(t *testing.T) {
			p := Propose(captures(c.captures))
			if rule := strings.Join(strings.Fields(p.Rule()), " "); rule != c.rule || fmt.Sprint(p.Events) != c.events {
				t.Fatalf("%v, %s; want %s, %s", p.Events, rule, c.events, c.rule)
			}
			if p.Key != nil {
				if keys := keysBy(t, p.Rule(), captures(c.captures)); len(keys) != len(p.Events) {
					t.Errorf("the proposed rule yields keys %v, want one per event", keys)
				}
			}
		})
	}
}

func TestWarnsAboutDifferingID(t *testing.T) {
	for text, wantWarning := range map[string]bool{
		`{"id":1,"event_id":"a"}` + "\n" + `{"id":2,"event_id":"a"}`:         true,
		`{"id":1,"event":{"id":"a"}}` + "\n" + `{"id":2,"event":{"id":"a"}}`: true,
		`{"id":1,"event_id":"a"}` + "\n" + `{"id":1,"event_id":"a"}`:         false,
	} {
		if all := fmt.Sprint(Propose(captures(text)).Warnings); strings.Contains(all, "1 and 2 differ in json /id") != wantWarning {
			t.Errorf("%s: %s", text, all)
		}
	}
}

func TestWarnsIfRetriesChangeTheBody(t *testing.T) {
	for retry, wantWarning := range map[string]bool{`{"event_id":"a","attempt":2}`: true, `{"event_id":"a","attempt":1}`: false} {
		proposal := Propose(captures(`{"event_id":"a","attempt":1}` + "\n" + retry))
		if all := fmt.Sprint(proposal.Warnings); strings.Contains(all, "on_mismatch: replay") != wantWarning {
			t.Errorf("%s: %s", retry, all)
		}
	}
}

// keysBy returns the keys that the YAML rule extracts from the captures.
func keysBy(t *testing.T, rule string, all []Capture) map[string]bool {
	t.Helper()
	var spec keyextract.Spec
	root, problems := strictyaml.Parse([]byte(rule))
	problems = append(problems, strictyaml.Decode(root, &spec, strictyaml.Options{})...)
	if problems != nil {
		t.Fatal(problems)
	}
	rules, err := keyextract.Compile(spec)
	if err != nil {
		t.Fatal(err)
	}
	keys := map[string]bool{}
	for _, c := range all {
		values, err := rules.Extract(keyextract.Parse(c.Delivery))
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range values.Keys {
			keys[key] = true
		}
	}
	return keys
}

// FuzzPropose checks that the proposed key never uses a field that differs between
// deliveries of the same event.
func FuzzPropose(f *testing.F) {
	for _, c := range proposals {
		f.Add(c.captures)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p := Propose(captures(text))
		for _, field := range p.Fields {
			if field.Split != nil && strings.Contains(fmt.Sprintf("%#v", p.Key), fmt.Sprintf("%#v", field.Selector)) {
				t.Errorf("%s: %s", field.Name(), field.Verdict())
			}
		}
	})
}

func TestFieldIsCalledStableOnlyAfterRetry(t *testing.T) {
	for ids, want := range map[string]bool{"e1 e2": false, "e1 e2 e1": true} {
		var captures []Capture
		for id := range strings.FieldsSeq(ids) {
			captures = append(captures, Capture{Name: id, Delivery: &delivery.Delivery{Header: http.Header{}, Body: []byte(`{"id":"` + id + `"}`)}})
		}
		if verdict := Propose(captures).Fields[0].Verdict(); strings.Contains(verdict, "stable") != want {
			t.Errorf("%s: %s", ids, verdict)
		}
	}
}
