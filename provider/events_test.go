package provider

import (
	"encoding/base64"
	"encoding/hex"
	"slices"
	"strings"
	"testing"

	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/verify"
)

// withBody returns a delivery with the given JSON or form body.
func (f *fixture) withBody(body string) *delivery.Delivery {
	if strings.ContainsAny(body[:1], "{[") {
		return f.request(body, nil)
	}
	return f.request(body, map[string]string{"Content-Type": "application/x-www-form-urlencoded"})
}

// siblings lists pairs of similar events that must have different keys. Each pair is made by
// replacing $ in the body with 1 and 2.
var siblings = [][3]string{
	{"cashfree", "two refunds", `{"type":"REFUND_STATUS_WEBHOOK","data":{"refund":{"cf_refund_id":$,"cf_payment_id":7,"refund_status":"SUCCESS"}}}`},
	{"cashfree", "two updates of a dispute", `{"type":"DISPUTE_UPDATED","event_time":"$","data":{"dispute":{"dispute_id":"7"}}}`},
	{"cashfree", "two checks of a payment", `{"type":"PAYMENT_VERIFICATION_UPDATE","event_time":"$","data":{"payment":{"cf_payment_id":7}}}`},
	{"phonepe", "two refunds", `{"event":"pg.refund.completed","payload":{"orderId":"O","refundId":"R$","state":"COMPLETED"}}`},
	{"phonepe", "two failed tries", `{"event":"pg.transaction.failed","payload":{"orderId":"O","state":"PENDING","paymentDetails":[{"transactionId":"T0"},{"transactionId":"T$"}]}}`},
	{"payu-eu", "two refunds", `{"orderId":"O","refund":{"refundId":"$","status":"FINALIZED"}}`},
	{"payu-india", "two failed tries", `status=failure&txnid=T&mihpayid=$`},
	{"nowpayments", "two partial payments", `{"payment_id":7,"payment_status":"partially_paid","actually_paid":0.$}`},
	{"nowpayments", "two months", `{"id":"7","status":"FINISHED","updated_at":"$"}`},
	{"iyzico", "two months", `{"iyziEventType":"subscription.order.success","subscriptionReferenceCode":"S","orderReferenceCode":"O$"}`},
	{"myfatoorah-v2", "two refunds", `{"Event":{"Code":2},"Data":{"Refund":{"Id":"$","Status":"REFUNDED"},"Transaction":{"PaymentId":"7"}}}`},
	{"myfatoorah-v2", "two refunds in version 1", `{"EventType":2,"Data":{"RefundId":$,"RefundStatus":"REFUNDED","PaymentId":"7"}}`},
	{"paymob", "two partial refunds", `{"type":"TRANSACTION","obj":{"id":7,"success":true,"is_refunded":true,"refunded_amount_cents":$00}}`},
	{"multisafepay", "two partial refunds", `{"order_id":"O","transaction_id":7,"status":"completed","amount_refunded":$00}`},
	{"pagbank", "two partial refunds", `{"id":"O","charges":[{"id":"C","status":"PAID","amount":{"summary":{"refunded":$00}}}]}`},
	{"tap", "two changes of an invoice", `{"object":"invoice","id":"inv_7","status":"SENT","updated":$}`},
	{"viva", "two fees of a payment", `{"EventTypeId":1799,"MessageId":"$","EventData":{"TransactionId":"T"}}`},
	{"revolut-merchant", "two payouts", `{"event":"PAYOUT_COMPLETED","payout_id":"$"}`},
	{"mandrill", "two inbound mails", `mandrill_events=[{"event":"inbound","ts":7,"msg":{"subject":"$"}}]`},
	{"mandrill", "two links", `mandrill_events=[{"event":"click","ts":7,"_id":"M","url":"$"}]`},
	{"brevo", "two campaigns", `{"event":"opened","email":"a@example.com","ts":7,"camp_id":$}`},
	{"pandadoc", "two signers", `[{"event":"recipient_completed","data":{"id":"D","date_modified":"7","action_by":{"id":"$"}}}]`},
	{"pipedrive", "two changes in version 1", `{"meta":{"action":"updated","object":"deal","id":7,"timestamp":7,"timestamp_micro":$}}`},
	{"midtrans", "two confirmations of a refund", `{"transaction_status":"refund","status_code":"200","transaction_id":"T","refunds":[{"bank_confirmed_at":"$"}]}`},
	{"midtrans", "two confirmations of a later refund", `{"transaction_status":"refund","status_code":"200","transaction_id":"T","refunds":[{"bank_confirmed_at":"7"},{},{"bank_confirmed_at":"$"}]}`},
	{"adyen", "two payments by one stored card", `{"notificationItems":[{"NotificationRequestItem":{"merchantAccountCode":"M","eventCode":"RECURRING_CONTRACT","success":"true","pspReference":"C","originalReference":"P$"}}]}`},
	{"adyen-platform", "two account holders", `{"type":"balancePlatform.accountHolder.created","timestamp":"7","data":{"accountHolder":{"id":"AH$"}}}`},
	{"adyen-platform", "two changes of a sweep", `{"type":"balancePlatform.balanceAccountSweep.updated","timestamp":"7","data":{"sweep":{"id":"S","status":"$"}}}`},
	{"adyen-platform", "two changes of a token", `{"type":"balancePlatform.networkToken.updated","timestamp":"7","data":{"id":"N","status":"$"}}`},
	{"wise", "two payments to a balance", `{"subscription_id":"S","event_type":"account-details-payment#state-change","data":{"resource":{"id":7},"transfer":{"id":"T$"},"current_status":"COMPLETED","occurred_at":"7"}}`},
	{"wise", "two states of a payment", `{"subscription_id":"S","event_type":"account-details-payment#state-change","data":{"resource":{"id":7},"transfer":{"id":"T"},"current_status":"$","occurred_at":"7"}}`},
	{"wise", "two states of a dispute", `{"subscription_id":"S","event_type":"transaction-disputes#update","data":{"resource":{"id":"D"},"status":"ACTIVE","sub_status":"$","occurred_at":"7"}}`},
	{"mercado-pago", "two updates of a merchant order", `{"type":"topic_merchant_order_wh","action":"update","id":"7","data":{"status":"closed"},"version":$}`},
	{"postmark", "two reactivations", `{"RecordType":"SubscriptionChange","MessageID":null,"Recipient":"a@example.com","ChangedAt":"$"}`},
}

func TestSimilarEventsHaveDistinctKeys(t *testing.T) {
	for _, c := range siblings {
		t.Run(c[0]+" "+c[1], func(t *testing.T) {
			f := get(t, c[0])
			one, err := f.rules.Extract(keyextract.Parse(f.withBody(strings.ReplaceAll(c[2], "$", "1"))))
			other, otherErr := f.rules.Extract(keyextract.Parse(f.withBody(strings.ReplaceAll(c[2], "$", "2"))))
			if err != nil || otherErr != nil {
				t.Fatalf("extracting the two keys: %v and %v", err, otherErr)
			}
			if slices.Equal(one.Keys, other.Keys) {
				t.Errorf("both events have the keys %q, want different keys", one.Keys)
			}
			if one.SecondaryKey != "" && one.SecondaryKey == other.SecondaryKey {
				t.Errorf("both events have the secondary key %q, want different keys", one.SecondaryKey)
			}
		})
	}
}

// A claim that was stored before an upgrade blocks duplicates only if the event still gets
// the same key. Extending a preset's key rule for one event type must therefore not change
// the keys of other types.
func TestKeysAreStableAcrossVersions(t *testing.T) {
	for _, c := range [][3]string{
		{"midtrans", "refund/200/%-/5/T", `{"transaction_status":"refund","status_code":"200","refund_amount":"5","transaction_id":"T","refunds":[{"refund_key":"R"}]}`},
		{"adyen", "M/REFUND/true/R", `{"notificationItems":[{"NotificationRequestItem":{"merchantAccountCode":"M","eventCode":"REFUND","success":"true","pspReference":"R","originalReference":"P"}}]}`},
		{"adyen-platform", "balancePlatform.transaction.created/T/7", `{"type":"balancePlatform.transaction.created","timestamp":"7","data":{"id":"T"}}`},
		{"wise", "S/transfers#refund/%-/7/#7", `{"subscription_id":"S","event_type":"transfers#refund","data":{"resource":{"id":7},"occurred_at":"7"}}`},
		{"mercado-pago", "create/7/7", `{"type":"topic_merchant_order_wh","action":"create","id":"7","version":0}`},
		{"mercado-pago", "card.updated/N/N", `{"type":"automatic-payments","action":"card.updated","id":"N","version":1}`},
	} {
		if f := get(t, c[0]); f.key(f.withBody(c[2])) != c[1] {
			t.Errorf("%s: the key is %q, want %q", c[0], f.key(f.withBody(c[2])), c[1])
		}
	}
}

// Some providers send identical bodies for separate events, such as two declined payments
// for one order. Such events must get no key and be forwarded, or the second would be
// dropped as a duplicate.
func TestRepeatableEventsAreForwarded(t *testing.T) {
	for name, body := range map[string]string{
		"revolut-merchant": `{"event":"ORDER_PAYMENT_DECLINED","order_id":"O"}`,
		"sumup":            `{"event_type":"CHECKOUT_STATUS_CHANGED","id":"C"}`,
		"myfatoorah-v2":    `{"Event":{"Code":5},"Data":{"Recurring":{"Id":"R","Status":"ACTIVE"}}}`,
		"paymob":           `{"trigger_type":"suspended","subscription_data":{"id":7}}`,
		"phonepe":          `{"event":"subscription.paused","payload":{"subscriptionId":"S","state":"PAUSED"}}`,
		"gumroad":          `resource_name=subscription_updated&subscription_id=S`,
		"webflow":          `{"triggerType":"ecomm_inventory_changed","payload":{"id":"I","quantity":3}}`,
		"vonage":           `{"uuid":"C","dtmf":{"digits":"1"}}`,
	} {
		if f := get(t, name); f.key(f.withBody(body)) != "" || f.OnMissingKey != "forward" {
			t.Errorf("%s: the key %q, on_missing_key %q", name, f.key(f.withBody(body)), f.OnMissingKey)
		}
	}
}

// TestSignedTexts checks the signed text of event types that the samples do not cover.
func TestSignedTexts(t *testing.T) {
	for _, c := range []struct{ preset, body, text string }{
		{"tap", `{"object":"refund","id":"re_1","amount":2,"currency":"SAR","status":"REFUNDED","created":"7","reference":{"payment":"P"}}`,
			"x_idre_1x_amount2.00x_currencySARx_gateway_referencex_payment_referencePx_statusREFUNDEDx_created7"},
		{"tap", `{"object":"invoice","id":"inv_1","amount":1.5,"currency":"BHD","status":"PAID","created":7,"updated":8}`,
			"x_idinv_1x_amount1.500x_currencyBHDx_updated8x_statusPAIDx_created7"},
		{"iyzico", `{"iyziEventType":"T","subscriptionReferenceCode":"S","orderReferenceCode":"O","customerReferenceCode":"C"}`, "3404590$TSOC"},
		{"myfatoorah-v2", `{"Event":{"Code":2},"Data":{"Refund":{"Id":1,"Status":"REFUNDED"},"Amount":{"ValueInBaseCurrency":"30"},"ReferencedInvoice":{"Id":"7"}}}`,
			"Refund.Id=1,Refund.Status=REFUNDED,Amount.ValueInBaseCurrency=30,ReferencedInvoice.Id=7"},
		{"myfatoorah-v2", `{"EventType":2,"Data":{"RefundId":1,"GatewayReference":{"Id":7},"Comments":null}}`, "Comments=,RefundId=1"},
		{"gitea-forgejo", `payload=%7B%7D`, "{}"},
	} {
		f := get(t, c.preset)
		d, sig := f.withBody(c.body), hmacHex(f.secret, strings.Replace(c.text, "$", f.secret, 1))
		if raw, err := hex.DecodeString(sig); err == nil && f.scheme().Format == "{base64}" {
			sig = base64.StdEncoding.EncodeToString(raw)
		}
		d.Header.Set(f.scheme().Header[0], sig)
		if !f.verifies(d) {
			t.Errorf("%s rejected the body %s: %v", c.preset, c.body, f.verifier.Verify(t.Context(), d))
		}
	}
}

// Some changes to a body, such as writing 1 as 1.0, leave the signature valid. The changed
// delivery must still be recognized as a duplicate, by its key or its secondary key.
func TestEquivalentBodiesAreDuplicates(t *testing.T) {
	for name, change := range map[string]*strings.Replacer{
		"nowpayments": strings.NewReplacer("5077125051", "5077125051.0", "155.38559757", "1.5538559757e2"),
		"iyzico":      strings.NewReplacer("28157797", "281577975", `"5d1c0b7e`, `"d1c0b7e`),
		"payu-india":  strings.NewReplacer("mihpayid=", "mihpayid=9"),
	} {
		f := get(t, name)
		d := f.sign(t, f.sample(""), now)
		other := *d
		other.Body = []byte(change.Replace(string(d.Body)))
		want, _ := f.rules.Extract(keyextract.Parse(d))
		got, err := f.rules.Extract(keyextract.Parse(&other))
		if err != nil {
			t.Fatalf("%s: extracting the changed body's key: %v", name, err)
		}
		if slices.Equal(d.Body, other.Body) {
			t.Fatalf("%s: the replacement did not change the body", name)
		}
		if !f.verifies(&other) {
			t.Fatalf("%s: the test needs a changed body that still verifies", name)
		}
		if !slices.Equal(got.Keys, want.Keys) && (got.SecondaryKey == "" || got.SecondaryKey != want.SecondaryKey) {
			t.Errorf("%s: runs again as %v", name, got.Keys)
		}
	}
}

func TestSecondaryKeyTellsMerchantsApart(t *testing.T) {
	f := get(t, "payu-india")
	secondaryKey := func(merchant string) string {
		values, err := f.rules.Extract(keyextract.Parse(f.withBody("status=success&txnid=1001&mihpayid=1&key=" + merchant)))
		if err != nil {
			t.Fatal(err)
		}
		return values.SecondaryKey
	}
	if secondaryKey("test") == secondaryKey("live") {
		t.Error("two merchants with the same order number have the same secondary key")
	}
}

// Some providers sign different fields for each event type. An attacker must not be able to
// reuse a signature by moving the signed text into the fields of another event type.
func TestSignatureIsBoundToEventType(t *testing.T) {
	for name, disguise := range map[string]func(body, signed string) string{
		"paymob": func(_, signed string) string {
			return `{"type":"TOKEN","obj":{"success":true,"card_subtype":"` + signed + `","created_at":"","id":"","masked_pan":"","merchant_id":"","order_id":"","token":""}}`
		},
		"iyzico": func(_, signed string) string {
			return `{"status":"SUCCESS","merchantId":"","iyziEventType":"` + signed + `","subscriptionReferenceCode":"","orderReferenceCode":"","customerReferenceCode":""}`
		},
		"myfatoorah-v2": func(body, _ string) string { return `{"EventType":1,` + body[1:] },
		"gitea-forgejo": func(body, _ string) string { return form("payload", body, "ref", "mine") },
	} {
		f := get(t, name)
		d := f.sign(t, f.sample(""), now)
		var signed strings.Builder
		if err := f.verifier.Watch(t.Context(), d, func(c verify.Comparison) { c.Message.Write(&signed, nil) }); err != nil {
			t.Fatal(err)
		}
		forged := f.withBody(disguise(string(d.Body), signed.String()))
		d.Body, d.Header["Content-Type"] = forged.Body, forged.Header["Content-Type"]
		if f.verifies(d) {
			t.Errorf("%s: %s is accepted", name, d.Body)
		}
	}
}
