package keyextract_test

import (
	"encoding/base64"
	"slices"
	"testing"

	"oncegate/delivery"
	"oncegate/keyextract"
)

// FuzzJWS checks that a payload yields the same key inside a JWS as it does as a plain body.
func FuzzJWS(f *testing.F) {
	for _, seed := range []string{`{"id":"a"}`, `{"id":1,"id":2}`, `{"id":{}}`, ``, `[`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, payload string) {
		keys := func(part keyextract.Selector, body string) []string {
			rules, err := keyextract.Compile(keyextract.Spec{Key: []keyextract.Selector{part}})
			if err != nil {
				t.Fatal(err)
			}
			values, _ := rules.Extract(keyextract.Parse(&delivery.Delivery{Body: []byte(body)})) // on error, Keys is nil
			return values.Keys
		}
		got := keys(keyextract.Selector{JWS: "/t", JSON: "/t/id"}, `{"t":"e30.`+base64.RawURLEncoding.EncodeToString([]byte(payload))+`.c2ln"}`)
		if want := keys(keyextract.Selector{JSON: "/id"}, payload); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
