package provider

import (
	"net/http"
	"testing"

	"oncegate/delivery"
	"oncegate/keyextract"
)

// TestHandshakeHeaders: a header that is not signed makes no handshake of an
// event, or whoever holds a genuine delivery could have it run again.
func TestHandshakeHeaders(t *testing.T) {
	for _, p := range all(t) {
		for _, h := range p.Handshakes {
			if h.Unsigned {
				continue
			}
			t.Run("B08 "+p.Name+"/"+h.Name, func(t *testing.T) {
				d := p.Delivery("/x")
				claim(d, h.When)
				match, err := keyextract.CompileCondition(h.When)
				if err != nil {
					t.Fatal(err)
				}
				if holds, _ := match.Matches(keyextract.Parse(d)); holds {
					t.Error("the event in the sample is one, with that header")
				}
			})
		}
	}
}

// claim gives a delivery the headers that a condition asks for.
func claim(d *delivery.Delivery, when keyextract.Condition) {
	for _, each := range when.All {
		claim(d, each)
	}
	switch {
	case when.Header == "":
	case when.Present != nil && !*when.Present:
		d.Header.Del(when.Header)
	case when.Equals != nil:
		d.Header[http.CanonicalHeaderKey(when.Header)] = []string{*when.Equals}
	default:
		d.Header[http.CanonicalHeaderKey(when.Header)] = []string{"x"}
	}
}
