package provider

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
	"testing"

	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/verify"
)

// request returns a delivery with the given body and headers instead of the sample's.
func (f *fixture) request(body string, header map[string]string) *delivery.Delivery {
	d := f.sample(body)
	d.Header = http.Header{"Content-Type": {"application/json"}}
	for name, value := range header {
		d.Header.Set(name, value)
	}
	return d
}

func (f *fixture) verifies(d *delivery.Delivery) bool {
	d.Arrived = now
	return f.verifier.Verify(context.Background(), d) == nil
}

func hmacHex(secret, text string) string {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(text))
	return hex.EncodeToString(mac.Sum(nil))
}

var kinds = []struct {
	name, preset string
	one, other   string // bodies of two different events
	header       map[string]string
	want         string // key of the first event, or "" for none
}{
	{"an order", "mercado-pago",
		`{"action":"order.processed","api_version":"v1","application_id":"1","date_created":"2026-06-01T10:00:00Z","data":{"id":"ORD01JQ4S4KY8HWQ6NA5PXB65B3D3","status":"processed","version":3},"live_mode":true,"type":"order","user_id":"1"}`,
		`{"action":"order.processed","api_version":"v1","application_id":"1","date_created":"2026-06-01T10:00:00Z","data":{"id":"ORD01JQ4S4KY8HWQ6NA5PXB65B3D3","status":"processed","version":4},"live_mode":true,"type":"order","user_id":"1"}`,
		nil, "order.processed/ORD01JQ4S4KY8HWQ6NA5PXB65B3D3/#3"},
	{"an order in another action", "mercado-pago", `{"action":"order.processed","data":{"id":"ORD1","version":3}}`, `{"action":"order.refunded","data":{"id":"ORD1","version":3}}`, nil, "order.processed/ORD1/#3"},
	{"a card, with an ID and no data.id", "mercado-pago", `{"action":"card.updated","data":{"new_card_id":50000102202},"id":"a47fc06844bf4e418a03aeab1479c496","version":1}`, `{"action":"card.updated","data":{"new_card_id":50000102202},"id":"b47fc06844bf4e418a03aeab1479c496","version":1}`, nil, "card.updated/a47fc06844bf4e418a03aeab1479c496/a47fc06844bf4e418a03aeab1479c496"},
	{"neither ID nor version", "mercado-pago", `{"action":"payment.updated","data":{"id":"1"}}`, "", nil, ""},
	{"a refund", "paystack",
		`{"event":"refund.processed","data":{"status":"processed","transaction_reference":"tx_1","refund_reference":"132013318360","amount":"10000","currency":"NGN"}}`,
		`{"event":"refund.processed","data":{"status":"processed","transaction_reference":"tx_1","refund_reference":"132013318361","amount":"10000","currency":"NGN"}}`,
		nil, "tx_1/refund.processed/processed/%-/132013318360"},
	{"a refund of another payment", "paystack", `{"event":"refund.processed","data":{"status":"processed","transaction_reference":"tx_1","refund_reference":"1"}}`, `{"event":"refund.processed","data":{"status":"processed","transaction_reference":"tx_2","refund_reference":"1"}}`, nil, "tx_1/refund.processed/processed/%-/1"},
	{"a refund that failed", "paystack", `{"event":"refund.failed","data":{"status":"failed","transaction_reference":"tx_1","refund_reference":"1"}}`, `{"event":"refund.processed","data":{"status":"processed","transaction_reference":"tx_1","refund_reference":"1"}}`, nil, "tx_1/refund.failed/failed/%-/1"},
	{"a pending refund of another amount", "paystack", `{"event":"refund.pending","data":{"status":"pending","transaction_reference":"tx_1","refund_reference":null,"amount":"10000"}}`, `{"event":"refund.pending","data":{"status":"pending","transaction_reference":"tx_1","refund_reference":null,"amount":"20000"}}`, nil, "tx_1/refund.pending/pending/%-/sha256-9d2fb5eb4c13ee1f97fd5fbfbb7b5cf6"},
	{"no event", "paystack", `{"data":{"id":1}}`, "", nil, ""},
	{"an invoice", "xendit", `{"id":"62f00ac4","status":"PAID","created":"2022-08-07T18:56:04.761Z","updated":"2022-08-07T18:58:35.843Z"}`, `{"id":"62f00ac4","status":"EXPIRED","created":"2022-08-07T18:56:04.761Z","updated":"2022-08-07T18:58:35.843Z"}`, nil, "PAID/2022-08-07T18:58:35.843Z/62f00ac4"},
	{"a payment's capture and another", "xendit", `{"event":"payment.capture","created":"2021-12-02T14:52:21.566Z","data":{"payment_id":"py-1","status":"SUCCEEDED","updated":"2021-12-02T14:52:21.566Z"}}`, `{"event":"payment.capture","created":"2021-12-02T14:52:22.566Z","data":{"payment_id":"py-1","status":"SUCCEEDED","updated":"2021-12-02T14:52:22.566Z"}}`, nil, "payment.capture/SUCCEEDED/2021-12-02T14:52:21.566Z/py-1"},
	{"two refunds of one payment", "xendit", `{"event":"refund.succeeded","data":{"id":"rfd-1","payment_id":"py-1","status":"SUCCEEDED"}}`, `{"event":"refund.succeeded","data":{"id":"rfd-2","payment_id":"py-1","status":"SUCCEEDED"}}`, nil, "refund.succeeded/SUCCEEDED/%-/rfd-1"},
	{"a bill payment", "xendit", `{"event":"bill_payment.succeeded","created":"a","data":{"data":{"payment_id":"3dd4","status":"SUCCEEDDED","updated_at":"b"}}}`, `{"event":"bill_payment.succeeded","created":"a","data":{"data":{"payment_id":"3dd5","status":"SUCCEEDDED","updated_at":"b"}}}`, nil, "bill_payment.succeeded/SUCCEEDDED/b/3dd4"},
	{"ID only in the header", "xendit", `{"event":"x"}`, "", map[string]string{"webhook-id": "u-1"}, "x/%-/%-/u-1"},
	{"no ID", "xendit", `{"event":"x"}`, "", nil, ""},
	{"retry with a later creation time", "xendit", `{"event":"x","created":"later","data":{"id":"1","updated":"u"}}`, "", nil, "x/%-/u/1"},
	{"no update time", "xendit", `{"event":"x","created":"a","data":{"id":"1","created":"c"}}`, `{"event":"x","created":"b","data":{"id":"1","created":"c"}}`, nil, "x/%-/a/1"},
	{"a custom action", "hubspot", `{"callbackId":"ap-1-2-3","origin":{"portalId":1},"object":{"objectId":4}}`, `{"callbackId":"ap-1-2-4","origin":{"portalId":1},"object":{"objectId":4}}`, nil, "ap-1-2-3/%-/ap-1-2-3"},
	{"a workflow's contact", "hubspot", `{"vid":1,"portal-id":2,"properties":{}}`, "", nil, ""},
	{"before 17.4", "gitlab", `{"object_kind":"push"}`, "", map[string]string{"X-Gitlab-Event": "Push Hook", "X-Gitlab-Event-UUID": "u"}, ""},
	{"a single CloudEvent", "azure-event-grid", `{"specversion":"1.0","source":"s","id":"1"}`, `{"specversion":"1.0","source":"s","id":"2"}`, nil, "s/1"},
	{"a template", "docusign", `{"event":"template-created","generatedDateTime":"t","data":{"templateId":"1"}}`, `{"event":"template-created","generatedDateTime":"t","data":{"templateId":"2"}}`, nil, "template-created/%-/t/1"},
	{"seats that change within a second", "lemonsqueezy",
		`{"meta":{"event_name":"subscription_updated"},"data":{"type":"subscriptions","id":"1","attributes":{"updated_at":"t","status":"active","variant_id":7,"first_subscription_item":{"quantity":1}}}}`,
		`{"meta":{"event_name":"subscription_updated"},"data":{"type":"subscriptions","id":"1","attributes":{"updated_at":"t","status":"active","variant_id":7,"first_subscription_item":{"quantity":5}}}}`,
		nil, "active/#7/#1/subscription_updated/subscriptions/t/1"},
	{"an address suppressed in two streams", "postmark",
		`{"RecordType":"SubscriptionChange","MessageID":null,"Recipient":"a@x","ChangedAt":"t","MessageStream":"outbound"}`,
		`{"RecordType":"SubscriptionChange","MessageID":null,"Recipient":"a@x","ChangedAt":"t","MessageStream":"broadcast"}`, nil, "sha256-"},
	{"an unsubscribe without an ID", "sendgrid", `[{"event":"group_unsubscribe","email":"a@x"}]`, `[{"event":"group_unsubscribe","email":"b@x"}]`, nil, "item-8d52405f4362ec56e9460e63b190e6a36b89926a9b1aa1bd6538b3ed78a75ed2"},
}

// TestKinds checks the keys of less common event types.
func TestKinds(t *testing.T) {
	for _, k := range kinds {
		t.Run(k.name, func(t *testing.T) {
			f := get(t, k.preset)
			key := f.key(f.request(k.one, k.header))
			if key != k.want && !(k.want != "" && strings.Contains(k.want, "sha256-") && strings.HasPrefix(key, strings.Split(k.want, "sha256-")[0]+"sha256-")) {
				t.Errorf("key %q, want %q", key, k.want)
			}
			if other := f.key(f.request(k.other, k.header)); k.other != "" && (other == key || other == "") {
				t.Errorf("the second event has key %q, want a distinct non-empty key", other)
			}
			if again := f.key(f.request(k.one, k.header)); again != key {
				t.Errorf("a duplicate has the different key %q", again)
			}
		})
	}
	t.Run("two equal pending refunds of one payment can't be told apart", func(t *testing.T) {
		f := get(t, "paystack")
		body := `{"event":"refund.pending","data":{"status":"pending","transaction_reference":"tx_1","refund_reference":null,"amount":"10000"}}`
		first, second := f.key(f.request(body, nil)), f.key(f.request(body, nil)) // the two refunds have identical bodies
		if first != second || !strings.Contains(strings.Join(f.Notes, " "), "Two pending refunds of the same amount and payment then count as one event") {
			t.Error("want equal keys, and a note in the preset about this limit")
		}
	})
	t.Run("deliveries without an ID are forwarded", testWithoutIDIsForwarded)
}

func testWithoutIDIsForwarded(t *testing.T) {
	for _, name := range []string{"gitlab", "mercado-pago", "xendit", "paystack", "hubspot", "docusign", "telnyx"} {
		if got := mustPreset(t, name).OnMissingKey; got != "forward" {
			t.Errorf("%s: on_missing_key = %q, want forward", name, got)
		}
	}
	f := get(t, "gitlab")
	if !f.verifies(f.request(`{"object_kind":"push"}`, map[string]string{"X-Gitlab-Token": f.secret})) || f.verifies(f.request(`{}`, map[string]string{"X-Gitlab-Token": "other"})) {
		t.Error("want the correct GitLab token accepted and a wrong one rejected")
	}
	if !f.verifies(f.request(`{}`, map[string]string{"X-Gitlab-Token": f.secret, "webhook-id": "u", "webhook-timestamp": "1"})) {
		t.Error("a secret token was rejected when sent with GitLab 19's webhook-id header")
	}
}

// Sentry sends identical bodies when an issue is resolved twice, so the key must use
// headers.
func TestSentryRepeats(t *testing.T) {
	f := get(t, "sentry")
	body := `{"action":"resolved","data":{"issue":{"id":"1"}}}`
	head := func(id, at string) map[string]string {
		return map[string]string{"Sentry-Hook-Resource": "issue", "Request-ID": id, "Sentry-Hook-Timestamp": at}
	}
	first := f.key(f.request(body, head("a", "1")))
	for name, c := range map[string]struct {
		key  string
		same bool
	}{
		"the same delivery":   {f.key(f.request(body, head("a", "1"))), true},
		"resolved once more":  {f.key(f.request(body, head("b", "2"))), false},
		"in the same second":  {f.key(f.request(body, head("b", "1"))), false},
		"of another resource": {f.key(f.request(body, map[string]string{"Sentry-Hook-Resource": "error", "Request-ID": "a"})), false},
		"without its ID":      {f.key(f.request(body, head("", "2"))), false},
	} {
		t.Run(name, func(t *testing.T) {
			if c.key == "" || (c.key == first) != c.same {
				t.Errorf("got key %q; the first delivery has %q", c.key, first)
			}
		})
	}
	if key := f.key(f.request(body, nil)); key != "" {
		t.Errorf("without ID and time: %q", key)
	}
}

// Mercado Pago signs data.id either as sent or in lowercase.
func TestMercadoPagoSigns(t *testing.T) {
	f := get(t, "mercado-pago")
	send := func(id, signedAs, request string) *delivery.Delivery {
		d := f.request(`{"action":"order.processed","data":{"id":"ORD1","version":1}}`, map[string]string{
			"x-request-id": request, "x-signature": "ts=1767225600000,v1=" + hmacHex(f.secret, "id:"+signedAs+";request-id:r-1;ts:1767225600000;"),
		})
		d.Target = "/mercado-pago?data.id=" + id + "&type=order"
		return d
	}
	for name, c := range map[string]struct {
		d    *delivery.Delivery
		want bool
	}{
		"as received":                {send("ORD1", "ORD1", "r-1"), true},
		"in lower case":              {send("ORD1", "ord1", "r-1"), true},
		"of another order":           {send("ORD2", "ORD1", "r-1"), false},
		"of another request":         {send("ORD1", "ORD1", "r-2"), false},
		"case changed after signing": {send("ord1", "ORD1", "r-1"), false},
		"signed ID removed":          {send("", "ORD1", "r-1"), false},
	} {
		t.Run(name, func(t *testing.T) {
			if f.verifies(c.d) != c.want {
				t.Errorf("verified = %t", !c.want)
			}
		})
	}
	t.Run("unsigned changes keep the secondary key", func(t *testing.T) {
		secondaryKey := func(d *delivery.Delivery) string {
			v, err := f.rules.Extract(keyextract.Parse(d))
			if err != nil {
				t.Fatal(err)
			}
			return v.SecondaryKey
		}
		one := send("ORD1", "ord1", "r-1")
		forged := send("OrD1", "ord1", "r-1")
		forged.Body = []byte(`{"id":77,"action":"payment.updated","data":{"id":"ORD1"}}`)
		if !f.verifies(forged) || f.key(forged) == f.key(one) {
			t.Fatal("the test needs a forgery that verifies and has a different key")
		}
		if secondaryKey(one) == "" || secondaryKey(one) != secondaryKey(forged) {
			t.Errorf("%q and %q", secondaryKey(one), secondaryKey(forged))
		}
		if other := send("ORD1", "ord1", "r-2"); secondaryKey(other) == secondaryKey(one) {
			t.Error("a different notification has the same secondary key")
		}
	})
}

// TestHubSpotSigns checks HubSpot's signature versions 1 and 2.
func TestHubSpotSigns(t *testing.T) {
	f := get(t, "hubspot")
	hash := func(text string) string { sum := sha256.Sum256([]byte(text)); return hex.EncodeToString(sum[:]) }
	body := `{"callbackId":"ap-1","object":{"objectId":4}}`
	send := func(signature string) *delivery.Delivery {
		d := f.request(body, map[string]string{"X-HubSpot-Signature": signature, "X-HubSpot-Signature-Version": "v2"})
		d.Target = "/hubspot?a=b"
		return d
	}
	for name, c := range map[string]struct {
		d    *delivery.Delivery
		want bool
	}{
		"version 2":               {send(hash(f.secret + "POST" + "https://shop.example/hubspot?a=b" + body)), true},
		"version 2, wrong URL":    {send(hash(f.secret + "POST" + "https://shop.example/other" + body)), false},
		"version 2, wrong secret": {send(hash("other" + "POST" + "https://shop.example/hubspot?a=b" + body)), false},
		"version 1":               {send(hash(f.secret + body)), true},
	} {
		t.Run(name, func(t *testing.T) {
			if f.verifies(c.d) != c.want {
				t.Errorf("verified = %t", !c.want)
			}
		})
	}
}

// Mailgun sends forwarded messages and older webhooks as forms.
func TestMailgunForms(t *testing.T) {
	f := get(t, "mailgun")
	signed := func(token string) (string, string) {
		return "1767225600", hmacHex(f.secret, "1767225600"+token)
	}
	at, signature := signed("t-1")
	fields := "recipient=a%40example.com&Message-Id=%3Cm%40x%3E&timestamp=" + at + "&token=t-1&signature=" + signature
	part := func(name, value string) string {
		return "--b\r\nContent-Disposition: form-data; name=\"" + name + "\"\r\n\r\n" + value + "\r\n"
	}
	multipart := part("recipient", "a@example.com") + "--b\r\nContent-Disposition: form-data; name=\"attachment-1\"; filename=\"a.txt\"\r\nContent-Type: text/plain\r\n\r\nhi\r\n" +
		part("timestamp", at) + part("token", "t-1") + part("signature", signature) + "--b--\r\n"
	for name, c := range map[string]struct {
		body, kind string
		genuine    bool
		key        string
	}{
		"urlencoded":       {fields, "application/x-www-form-urlencoded", true, "1767225600/t-1"},
		"multipart":        {multipart, "multipart/form-data; boundary=b", true, "1767225600/t-1"},
		"another token":    {strings.Replace(fields, "t-1", "t-2", 1), "application/x-www-form-urlencoded", false, "1767225600/t-2"},
		"another time":     {strings.Replace(multipart, at, "1767225601", 1), "multipart/form-data; boundary=b", false, "1767225601/t-1"},
		"no signature":     {strings.Replace(fields, "&signature=", "&x=", 1), "application/x-www-form-urlencoded", false, "1767225600/t-1"},
		"labelled as JSON": {fields, "application/json", false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			d := f.request(c.body, map[string]string{"Content-Type": c.kind})
			if err := f.verifier.Precheck(d.Header); err != nil {
				t.Errorf("Precheck: %v", err)
			}
			if f.verifies(d) != c.genuine || f.key(d) != c.key {
				t.Errorf("genuine %t, key %q; %v", f.verifies(d), f.key(d), f.verifier.Verify(context.Background(), d))
			}
		})
	}
}

// Wise signs with one key for all customers, so the subscription ID must be checked.
func TestWiseSubscription(t *testing.T) {
	const own, other = "01234567-89ab-cdef-0123-456789abcdef", "90aa8e14-4ef1-4a56-861c-f3c9cde097ea"
	f := get(t, "wise")
	d := f.sign(t, f.sample(""), now)
	for ids, want := range map[string]bool{f.Params["subscription_id"].Default: true, other + " " + own: true, other: false} {
		v, err := verify.Compile(f.Verify, verify.Options{Secrets: secrets(f.secret), Params: map[string]string{"subscription_id": ids}})
		if err != nil {
			t.Fatal(err)
		}
		if err := v.Verify(t.Context(), d); (err == nil) != want {
			t.Errorf("for %q: %v", ids, err)
		}
	}
}

// The twilio preset must reject Twilio Conversations events, whose MessageSid starts with
// IM. Different events for one message would get the same key. Forwarding them without a key
// would be unsafe too: an attacker could put such an ID into the text of an SMS, and then
// disguise that signed delivery as a Conversations event.
func TestTwilioConversation(t *testing.T) {
	f := get(t, "twilio")
	for sid, want := range map[string]bool{"SM": true, "MM": true, "IM": false} {
		d := f.sign(t, f.sample("EventType=onDeliveryUpdated&MessageSid="+sid+strings.Repeat("b", 32)), now)
		if f.verifies(d) != want {
			t.Errorf("%s: verified = %t", sid, !want)
		}
	}
}
