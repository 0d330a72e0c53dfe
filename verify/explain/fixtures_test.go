package explain_test

import (
	"net/http"
	"testing"
	"time"

	"oncegate/delivery"
	"oncegate/verify"
)

var arrived = time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC)

func secrets(texts ...string) verify.Secrets { return func() ([]string, error) { return texts, nil } }

func mustCompile(t *testing.T, s verify.Spec, o verify.Options) *verify.Verifier {
	t.Helper()
	v, err := verify.Compile([]verify.Spec{s}, o)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func post(body string) *delivery.Delivery {
	return &delivery.Delivery{Method: "POST", Target: "/hook", Host: "shop.example", Header: http.Header{}, Body: []byte(body), Arrived: arrived}
}

func stripe() verify.Spec {
	return verify.Spec{HMAC: "sha256", Header: []string{"Stripe-Signature"}, List: ",", Format: "t={time},v1={hex}", Signed: "{time}.{body}", Time: &verify.Time{}}
}

func hub() verify.Spec {
	return verify.Spec{HMAC: "sha256", Header: []string{"X-Hub-Signature-256"}, Format: "sha256={hex}"}
}

// roundTrip adapts a function to http.RoundTripper.
type roundTrip func(*http.Request) (*http.Response, error)

func (t roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return t(r) }
