package verify_test

import (
	"net/http"
	"strings"
	"testing"

	"oncegate/delivery"
	"oncegate/verify"
)

func TestWithoutTokensRemovesLongTokenFromBody(t *testing.T) {
	const random = "0123456789abcdef0123456789abcdef"
	for _, tt := range []struct {
		name, token string
		padding     int
		removed     bool
	}{
		{"random token", random, 0, true},
		{"token that may be a word", "acme-shop", 0, false},
		{"body too large to store twice", random, 1 << 20, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := must(verify.Compile([]verify.Spec{{Token: true, Query: "token", Secrets: []string{tt.token}}}, verify.Options{}))
			body := `{"Url":"https://shop.example/hook?token=` + tt.token + `"}` + strings.Repeat(" ", tt.padding)
			d := &delivery.Delivery{Method: "POST", Target: "/hook?token=" + tt.token, Header: http.Header{}, Body: []byte(body)}
			want := body
			if tt.removed {
				want = strings.Replace(body, tt.token, "", 1)
			}
			if got := string(v.WithoutTokens(d).Body); got != want {
				t.Errorf("got the body %.100s, want %.100s", got, want)
			}
			if string(d.Body) != body {
				t.Errorf("the delivery's own body changed to %.100s", d.Body)
			}
		})
	}
}
