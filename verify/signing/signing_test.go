package signing

import (
	"net/http"
	"testing"
	"time"

	"oncegate/delivery"
	"oncegate/verify"
)

func TestSignAddsHeaderIfQueryLacksToken(t *testing.T) {
	schemes := []verify.Spec{{Any: []verify.Spec{
		{Token: true, Header: []string{"Authorization"}, Format: "Bearer {token}"},
		{Token: true, Query: "token"},
	}}}
	v, err := verify.Compile(schemes, verify.Options{Secrets: func() ([]string, error) { return []string{"current-token"}, nil }})
	if err != nil {
		t.Fatal(err)
	}
	for target, want := range map[string]string{"/hook": "Bearer current-token", "/hook?token=current-token": ""} {
		header, err := Sign(v, &delivery.Delivery{Method: "POST", Target: target, Header: http.Header{}}, time.Now())
		if got := header.Get("Authorization"); err != nil || got != want {
			t.Errorf("%s: got %q, %v, want %q", target, got, err, want)
		}
	}
}
