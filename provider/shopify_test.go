package provider

import (
	"slices"
	"strings"
	"testing"

	"oncegate/keyextract"
)

func TestShopifyTagsTheOrderAndCustomerOfEachTopic(t *testing.T) {
	f := get(t, "shopify")
	for _, c := range []struct{ topic, body, want string }{
		{"orders/paid", `{"id": 11, "name": "#4471", "order_number": 4471, "customer": {"id": 22}}`, "customer=22 order=#4471 order_id=11"},
		{"orders/create", `{"id": 11, "name": "EN4471", "order_number": 4471, "customer": null}`, "order=EN4471 order_id=11"},
		{"orders/delete", `{"id": 11}`, "order=11 order_id=11"},
		{"orders/edited", `{"order_edit": {"id": 99, "order_id": 11}}`, "order=11 order_id=11"},
		{"refunds/create", `{"id": 99, "order_id": 11}`, "order=11 order_id=11"},
		{"fulfillments/create", `{"id": 99, "order_id": 11, "name": "#4471.1"}`, "order=11 order_id=11"},
		{"order_transactions/create", `{"id": 99, "order_id": 11}`, "order=11 order_id=11"},
		{"returns/request", `{"id": 99, "name": "#4471-R1", "order": {"id": 11}}`, "order=11 order_id=11"},
		{"draft_orders/create", `{"id": 99, "name": "#D7", "order_id": null, "customer": {"id": 22}}`, "customer=22"},
		{"customers/update", `{"id": 22, "last_order_id": 11, "last_order_name": "#4471"}`, "customer=22"},
		{"customers/redact", `{"shop_id": 99, "customer": {"id": 22}, "orders_to_redact": [11]}`, "customer=22"},
		{"customer_payment_methods/create", `{"token": "a", "customer_id": 22}`, "customer=22"},
		{"products/update", `{"id": 99, "name": "Lamp"}`, ""},
	} {
		d := f.sample(c.body)
		d.Header.Set("X-Shopify-Topic", c.topic)
		values, err := f.rules.Extract(keyextract.Parse(d))
		tags := slices.DeleteFunc(values.Tags, func(tag string) bool {
			return !strings.HasPrefix(tag, "order") && !strings.HasPrefix(tag, "customer")
		})
		if got := strings.Join(tags, " "); got != c.want || err != nil {
			t.Errorf("%s: got the tags %q and error %v, want %q", c.topic, got, err, c.want)
		}
	}
}
