package storedrequest

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"oncegate/delivery"
)

func TestStoredRequestLosesOnlyShopifysExpiredSignature(t *testing.T) {
	v := loadRoute(t, "provider: shopify", oldToken).Verifier
	input := func(tag string, left time.Duration) string {
		return fmt.Sprintf(`%s=("content-digest");created=1;expires=%d;tag=%q`, tag, time.Now().Add(left).Unix(), tag)
	}
	const shopify = "shopify-webhook-v1"
	for _, tt := range []struct {
		name, input  string
		stored, kept bool
	}{
		{"expired", input(shopify, -time.Second), true, false},
		{"expired, after a valid one", input("acme", time.Hour) + ", " + input(shopify, -time.Second), true, false},
		{"still valid", input(shopify, time.Hour), true, true},
		{"live delivery", input(shopify, -time.Second), false, true},
		{"another sender's", input("acme", -time.Second), true, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := &delivery.Delivery{Method: "POST", Target: "/hook", Body: []byte("{}"), Stored: tt.stored, Header: http.Header{
				"Signature-Input": {tt.input},
				"Signature":       {shopify + "=:AAAA:"},
			}}
			header := d.Header.Clone()
			if err := Renew(v, d, header); err != nil {
				t.Fatal(err)
			}
			for name := range d.Header {
				if kept := header.Get(name) != ""; kept != tt.kept {
					t.Errorf("got %s kept %t, want %t", name, kept, tt.kept)
				}
			}
		})
	}
}
