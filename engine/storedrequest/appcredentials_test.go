package storedrequest

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/delivery"
	"oncegate/internal/disk"
	"oncegate/provider"
	"oncegate/verify/signing"
)

const (
	oldStripe  = "provider: stripe, secrets: whsec_q7Zr2Lm9Xc4Vb8Ndold"
	newStripe  = "provider: stripe, secrets: whsec_q7Zr2Lm9Xc4Vb8Ndnew"
	bothStripe = "provider: stripe, secrets: [whsec_q7Zr2Lm9Xc4Vb8Ndold, whsec_q7Zr2Lm9Xc4Vb8Ndnew]"
	unsigned   = "verify: none, key: {json: /id}"

	sharedStore = "namespace: shop\nstore: postgres://shop@127.0.0.1/shop"
)

// newServer returns the top-level settings of a server whose SQLite store has a spare key of its own.
func newServer(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	if err := disk.CreateSecret(filepath.Join(dir, config.SpareKeyFile)); err != nil {
		t.Fatal(err)
	}
	return "state_dir: " + dir
}

func routeOn(t testing.TB, server, settings string) *config.Route {
	t.Helper()
	text := fmt.Sprintf("upstream: http://127.0.0.1:1\npublic_url: https://shop.example\n%s\nroutes:\n  acme: {path: /hook, %s}\n", server, settings)
	c, err := configfile.Load(configfile.Options{Path: "shop.yaml", Overlay: map[string]string{"shop.yaml": text}, Env: []string{"HOME=" + t.TempDir()}})
	if err != nil {
		t.Fatal(err)
	}
	return c.Routes[0]
}

// guarded returns a delivery for r with credentials that only the app checks.
func guarded(t *testing.T, r *config.Route) *delivery.Delivery {
	t.Helper()
	d := &delivery.Delivery{Method: "POST", Target: "/hook?shop=1&token=HIDDEN", Body: []byte(`{"id":"evt_1"}`), Header: http.Header{
		"Authorization": {"Basic HIDDEN"}, "Cookie": {"a=HIDDEN"}, "X-Api-Key": {"HIDDEN"}, "X-Original-Uri": {"/hook?token=HIDDEN"},
	}}
	if r.Verifier == nil {
		return d
	}
	d, err := signing.Complete(r.Verifier, d, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestAnyKeyDecryptsAppCredentials(t *testing.T) {
	server := newServer(t)
	for name, c := range map[string]struct{ before, after *config.Route }{
		"rotation":                {routeOn(t, server, oldStripe), routeOn(t, server, newStripe)},
		"restore on a new server": {routeOn(t, server, oldStripe), routeOn(t, newServer(t), oldStripe)},
		"other replica":           {routeOn(t, sharedStore, oldStripe), routeOn(t, sharedStore, oldStripe)},
		"end of an overlap":       {routeOn(t, sharedStore, bothStripe), routeOn(t, sharedStore, newStripe)},
		"move to a shared store":  {routeOn(t, server, unsigned), routeOn(t, server+"\n"+sharedStore, unsigned)},
	} {
		t.Run(name, func(t *testing.T) {
			d := guarded(t, c.before)
			wantHiddenAndWhole(t, MarshalFor(c.before, d), c.after, d)
		})
	}
}

func TestRequestIsNotSentWithoutAppCredentials(t *testing.T) {
	r := routeOn(t, sharedStore, oldStripe)
	stored := Confirm(MarshalFor(r, guarded(t, r)))
	if _, err := Parse(stored, routeOn(t, sharedStore, newStripe)); !errors.Is(err, ErrWithheld) {
		t.Errorf("got %v, want ErrWithheld", err)
	}
}

func TestReleaseThatIgnoresSparesDecryptsAppCredentials(t *testing.T) {
	r := routeOn(t, newServer(t), oldStripe)
	d := guarded(t, r)
	stored := bytes.Replace(MarshalFor(r, d), []byte(`"spares"`), []byte(`"a"`), 1)
	wantHiddenAndWhole(t, stored, routeOn(t, sharedStore, oldStripe), d)
}

func TestDoneRequestHidesAppCredentials(t *testing.T) {
	r := routeOn(t, newServer(t), unsigned+", store_requests: full")
	d := guarded(t, r)
	stored := KeepDone(r)(MarshalFor(r, d))
	d.Header.Del("Authorization")
	d.Header.Del("Cookie")
	wantHiddenAndWhole(t, stored, r, d)
}

// The provider could send its token in Authorization, but here the app's password is there.
func TestAppCredentialSurvivesRotationOfToken(t *testing.T) {
	server := newServer(t)
	d := &delivery.Delivery{Method: "POST", Target: "/hook?access_token=" + oldToken, Header: http.Header{"Authorization": {"Basic HIDDEN"}}}
	stored := Confirm(MarshalFor(routeOn(t, server, "provider: cloudevents, secrets: "+oldToken), d))
	if bytes.Contains(stored, []byte("HIDDEN")) {
		t.Errorf("a credential is readable in %s", stored)
	}
	rotated := routeOn(t, server, "provider: cloudevents, secrets: "+newToken)
	got := mustParse(t, stored, rotated)
	if strings.Contains(got.Target, oldToken) {
		t.Errorf("the spare key reveals the route's token in %s", got.Target)
	}
	wantSigned(t, rotated, got)
	if got, want := got.Header.Get("Authorization"), d.Header.Get("Authorization"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAppCredentialsStayReadableWithoutSafeKey(t *testing.T) {
	const (
		encryptionKeys = "\nencryption_keys: [{id: k1, key: cTdacjJMbTlYYzRWYjhOZDNLZjZIajFUcDVXczBZZzQ=}]"
		publicKey      = "provider: discord-events, secrets: d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"
	)
	d := guarded(t, new(config.Route))
	for name, r := range map[string]*config.Route{
		"shared store":    routeOn(t, newServer(t)+"\n"+sharedStore, unsigned),
		"public key":      routeOn(t, sharedStore, publicKey),
		"inbox":           routeOn(t, newServer(t), unsigned+", mode: inbox, app_checks_time: false"),
		"encryption_keys": routeOn(t, newServer(t)+encryptionKeys, oldStripe),
	} {
		if got := MarshalFor(r, d); !bytes.Equal(got, Marshal(d)) {
			t.Errorf("%s: got %s, want %s", name, got, Marshal(d))
		}
	}
}

func TestOrdinaryNamesAreNotCredentials(t *testing.T) {
	d := &delivery.Delivery{Method: "POST", Target: "/hook?author=1&design=2&keyword=3&token", Header: http.Header{
		"Stripe-Signature": {"t=1,v1=00"}, "Cf-Ja3-Hash": {"1"}, "X-Sigsci-Requestid": {"2"}, "X-Vercel-Proxy-Signature": {"3"},
	}}
	if got := MarshalFor(routeOn(t, newServer(t), oldStripe), d); !bytes.Equal(got, Marshal(d)) {
		t.Errorf("got %s, want %s", got, Marshal(d))
	}
}

func TestNoPresetHasAppCredentials(t *testing.T) {
	presets, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	server := newServer(t)
	for _, p := range presets {
		secret, err := signing.NewSecret(p.Verify)
		if err != nil || len(p.Params) > 0 {
			continue
		}
		r := routeOn(t, server, "store_requests: full, provider: "+p.Name+", secrets: "+strconv.Quote(secret))
		d, err := signing.Complete(r.Verifier, p.Delivery("/hook"), time.Now())
		if err != nil {
			t.Fatalf("%s: %v", p.Name, err)
		}
		stored := MarshalFor(r, d)
		for _, request := range [][]byte{stored, KeepDone(r)(stored)} {
			if e, _, _ := decode(request); e.hasWithheld() {
				t.Errorf("%s: an ordinary delivery depends on a key: %s", p.Name, request)
			}
		}
	}
}
