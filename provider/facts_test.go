package provider

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"oncegate/keyextract/fields"
	"oncegate/verify"
)

// TestDescribe: of each built-in preset it is said what one needs to set it up.
func TestDescribe(t *testing.T) {
	for _, p := range all(t) {
		t.Run("P09 "+p.Name, func(t *testing.T) {
			labels := []string{"set at the provider", "what goes wrong", "what is signed", "last looked at", "sources"}
			if !verify.Unverified(p.Verify) {
				labels = append(labels, "secret", "signature")
				if !strings.HasPrefix(p.Secret.What, "none") {
					labels = append(labels, "secret is found")
				}
			}
			lines := p.Describe()
			for _, label := range labels {
				if !slices.ContainsFunc(lines, func(l Line) bool { return l.Label == label }) {
					t.Errorf("nothing under %q", label)
				}
			}
			if verify.Unverified(p.Verify) != strings.Contains(p.SignedBy(), "nothing") {
				t.Errorf("signed by %s", p.SignedBy())
			}
		})
	}
}

// TestWhatCannotBeMendedIsStated: where a provider has a trap, its description names it.
func TestWhatCannotBeMendedIsStated(t *testing.T) {
	for _, c := range [][3]string{
		{"P11", "coinbase-commerce", "X-Hook0-Signature"},
		{"P12", "paypal", "repeats its events' IDs"},
		{"P12", "wise", "{retries for 370h}"},
		{"P12", "wise", "{takes as accepted 200}"},
		{"P12", "bigcommerce", "before 2025 may sign nothing"},
		{"P14", "idempotency-key", "Follows draft-07"},
	} {
		t.Run(c[0]+" "+c[1], func(t *testing.T) {
			p, err := Get(c[1])
			if err != nil || !strings.Contains(fmt.Sprint(p.Describe()), c[2]) {
				t.Errorf("no word of %q: %v", c[2], err)
			}
		})
	}
}

// TestSamplesAreFull: what handlers commonly read is there.
func TestSamplesAreFull(t *testing.T) {
	for name, pointers := range map[string]string{
		"stripe":       "/api_version /data/object/customer /data/object/amount_paid /data/object/lines/data/0/period/end",
		"paypal":       "/resource/amount/total /resource/billing_agreement_id /resource/custom",
		"paddle":       "/data/customer_id /data/subscription_id /data/invoice_number /data/details/totals/tax /data/billed_at",
		"lemonsqueezy": "/data/attributes/customer_id /data/attributes/first_order_item/variant_id /data/attributes/urls/receipt",
		"paystack":     "/data/currency /data/customer/email /data/authorization/authorization_code",
		"razorpay":     "/payload/payment/entity/order_id /payload/payment/entity/status",
		"square":       "/data/object/payment/amount_money/amount /data/object/payment/order_id",
		"shopify":      "/financial_status /customer/id /line_items/0/sku /shipping_address/zip",
		"woocommerce":  "/billing/email /line_items/0/product_id",
		"github":       "/head_commit/id /commits/0/author/email /repository/owner/login /sender/login",
		"clerk":        "/data/email_addresses/0/email_address /data/primary_email_address_id",
	} {
		t.Run("P13 "+name, func(t *testing.T) {
			p, err := Get(name)
			if err != nil {
				t.Fatal(err)
			}
			have := fields.Of(p.Delivery("/"))
			for pointer := range strings.FieldsSeq(pointers) {
				if !slices.ContainsFunc(have, func(f fields.Field) bool { return f.Selector.JSON == pointer && f.Value != "" }) {
					t.Errorf("no %s", pointer)
				}
			}
		})
	}
}
