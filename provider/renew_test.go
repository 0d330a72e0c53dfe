package provider

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/delivery"
	"oncegate/verify"
	"oncegate/verify/signing"
)

func mustValue[V any](v V, err error) V {
	if err != nil {
		panic(err)
	}
	return v
}

func verifierOf(p *Preset, specs []verify.Spec, texts ...string) (*verify.Verifier, error) {
	o := verify.Options{PublicURL: "https://shop.example", Params: map[string]string{}, Secrets: secrets(texts...)}
	for name, param := range p.Params {
		o.Params[name] = param.Example
	}
	return verify.Compile(specs, o)
}

// A stored request must be re-signed with the scheme and secret that the provider used. In
// this test, the app accepts only that scheme, and knows only the second of the route's
// secrets.
func TestResignUsesOriginalSecret(t *testing.T) {
	later, tried := now.Add(48*time.Hour), 0
	for _, p := range all(t) {
		if verify.Unverified(p.Verify) {
			continue
		}
		alternatives := p.Verify[0].Any
		if alternatives == nil {
			alternatives = p.Verify[:1]
		}
		for i, spec := range alternatives {
			if spec.HMAC+spec.Hash == "" && !spec.Token && !spec.Basic && !strings.HasPrefix(spec.JWT, "HS") {
				continue
			}
			one := []verify.Spec{spec}
			first, second := mustValue(signing.NewSecret(one)), mustValue(signing.NewSecret(one))
			app, route := mustValue(verifierOf(p, one, second)), mustValue(verifierOf(p, p.Verify, first, second))
			d, err := signing.Complete(app, p.Delivery("/hook"), now)
			if err != nil || route.Verify(t.Context(), d) != nil || app.Verify(t.Context(), d) != nil {
				continue // the sample belongs to another alternative
			}
			d.Arrived = later
			rotated := mustValue(verifierOf(p, p.Verify, first))
			if !mustValue(route.Recognizes(d)) || mustValue(rotated.Recognizes(d)) {
				t.Errorf("%s, alternative %d: the delivery must be recognized only while its secret is listed", p.Name, i)
			}
			maps.Copy(d.Header, mustValue(signing.Renew(route, d, later)))
			tried++
			if err := app.Verify(t.Context(), d); err != nil {
				t.Errorf("%s, alternative %d: %v", p.Name, i, err)
			}
			if len(spec.Header) > 0 && !signing.MayExpire(app) {
				maps.Copy(d.Header, mustValue(signing.Sign(route, d, later)))
				if err := rotated.Verify(t.Context(), d); err != nil {
					t.Errorf("%s, alternative %d, after moving to the first secret: %v", p.Name, i, err)
				}
			}
		}
	}
	if tried < 100 {
		t.Errorf("tested %d schemes, want at least 100", tried)
	}
}

func keyedSum(secret, text string) []byte {
	h := hmac.New(sha256.New, []byte(secret))
	h.Write([]byte(text))
	return h.Sum(nil)
}

// renewed returns a signature header after a route with two secrets re-signs it an hour
// later.
func renewed(spec verify.Spec, line string) string {
	spec.Header = []string{"Sig"}
	v := mustValue(verify.Compile([]verify.Spec{spec}, verify.Options{Secrets: secrets("new", "old")}))
	d := &delivery.Delivery{Header: http.Header{"Sig": {line}}, Body: []byte("{}")}
	return mustValue(signing.Renew(v, d, now.Add(time.Hour))).Get("Sig")
}

func TestResignPreservesHeaderLayout(t *testing.T) {
	line := func(at time.Time) string {
		text := fmt.Sprint(at.Unix(), ".{}")
		return fmt.Sprintf("t=%d,te=,v1=%x,v1=%x", at.Unix(), keyedSum("old", text), keyedSum("new", text))
	}
	spec := verify.Spec{HMAC: "sha256", Format: "t={time},v1={hex}", List: ",", Signed: "{time}.{body}", Time: &verify.Time{Unit: "auto"}}
	if got, want := renewed(spec, line(now)), line(now.Add(time.Hour)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestRenewedTokenKeepsItsClaims(t *testing.T) {
	const claim = `"account":9007199254740993`
	text := base64.RawURLEncoding
	signed := text.EncodeToString([]byte(`{"alg":"HS256"}`)) + "." + text.EncodeToString([]byte("{"+claim+"}"))
	spec := verify.Spec{JWT: "HS256", Format: "Bearer {jwt}", Claims: &verify.Claims{Issuer: []string{"acme"}}}
	token := renewed(spec, "Bearer "+signed+"."+text.EncodeToString(keyedSum("old", signed)))
	if claims := mustValue(text.DecodeString(strings.Split(token, ".")[1])); !strings.Contains(string(claims), claim) {
		t.Errorf("the re-signed token lost the account claim: %s", claims)
	}
}
