package provider

import (
	"net/http"
	"testing"

	"oncegate/delivery"
	"oncegate/keyextract"
)

// A handshake, such as a provider's URL check, is forwarded without duplicate detection.
// Adding an unsigned header must not make an event look like one, or anyone who captured a
// delivery could run it again.
func TestHandshakeHeaders(t *testing.T) {
	for _, p := range all(t) {
		for _, h := range p.Handshakes {
			if h.Unsigned {
				continue
			}
			t.Run(p.Name+"/"+h.Name, func(t *testing.T) {
				d := p.Delivery("/x")
				setMatchingHeaders(d, h.When)
				match, err := keyextract.CompileCondition(h.When)
				if err != nil {
					t.Fatal(err)
				}
				if ok, _ := match.Matches(keyextract.Parse(d)); ok {
					t.Error("the sample event matches the handshake after adding its headers")
				}
			})
		}
	}
}

// setMatchingHeaders changes d's headers to satisfy the condition.
func setMatchingHeaders(d *delivery.Delivery, when keyextract.Condition) {
	for _, each := range when.All {
		setMatchingHeaders(d, each)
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
