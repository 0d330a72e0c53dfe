package verify_test

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/delivery"
	"oncegate/verify"
	"oncegate/verify/signing"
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

func post(body string, header ...string) *delivery.Delivery {
	d := &delivery.Delivery{Method: "POST", Target: "/hook", Host: "shop.example", Header: http.Header{}, Body: []byte(body), Arrived: arrived}
	for i := 0; i+1 < len(header); i += 2 {
		d.Header.Add(header[i], header[i+1])
	}
	return d
}

func mac(key, text string) []byte {
	h := hmac.New(sha256.New, []byte(key))
	h.Write([]byte(text))
	return h.Sum(nil)
}

// outcome is the kind of an error, or "ok".
func outcome(t *testing.T, err error) string {
	t.Helper()
	if err == nil {
		return "ok"
	}
	e, ok := errors.AsType[*verify.Error](err)
	if !ok {
		t.Fatalf("error %v is a %T", err, err)
	}
	return e.Kind.String()
}

func stripe() verify.Spec {
	return verify.Spec{HMAC: "sha256", Header: []string{"Stripe-Signature"}, List: ",", Format: "t={time},v1={hex}", Signed: "{time}.{body}", Time: &verify.Time{}}
}

func standard() verify.Spec {
	return verify.Spec{HMAC: "sha256", Header: []string{"webhook-signature"}, List: " ", Format: "v1,{base64}", Encoding: "whsec",
		Signed: "{header:webhook-id}.{time}.{body}", Time: &verify.Time{Header: "webhook-timestamp"}}
}

func hub() verify.Spec {
	return verify.Spec{HMAC: "sha256", Header: []string{"X-Hub-Signature-256"}, Format: "sha256={hex}"}
}

func TestTimedList(t *testing.T) {
	const body = `{"id":"evt_1"}`
	now := arrived.Unix()
	sig := func(key string, at any) string { return hex.EncodeToString(mac(key, fmt.Sprint(at)+"."+body)) }
	v := mustCompile(t, stripe(), verify.Options{Secrets: secrets("old", "new")})
	good, bad := sig("new", now), strings.Repeat("00", 32)
	for _, c := range []struct{ name, header, want string }{
		{"plain", fmt.Sprintf("t=%d,v1=%s", now, good), "ok"},
		{"bad then good", fmt.Sprintf("t=%d,v1=%s,v1=%s", now, bad, good), "ok"},
		{"good then bad", fmt.Sprintf("t=%d,v1=%s,v1=%s", now, good, bad), "ok"},
		{"old secret", fmt.Sprintf("t=%d,v1=%s", now, sig("old", now)), "ok"},
		{"only v0", fmt.Sprintf("t=%d,v0=%s", now, good), "malformed"},
		{"undecodable ignored", fmt.Sprintf("t=%d,v1=zz,v1=%s", now, good), "ok"},
		{"64 signatures", fmt.Sprintf("t=%d%s,v1=%s", now, strings.Repeat(",v1=00", 62), good), "ok"},
		{"65 signatures", fmt.Sprintf("t=%d%s,v1=%s", now, strings.Repeat(",v1=00", 63), good), "malformed"},
		{"10000 signatures", fmt.Sprintf("t=%d%s,v1=%s", now, strings.Repeat(",v1="+bad, 10000), good), "malformed"},
		{"blank after comma", fmt.Sprintf("t=%d, v1=%s", now, good), "ok"},
		{"upper case hex", fmt.Sprintf("t=%d,v1=%s", now, strings.ToUpper(good)), "ok"},
		{"unknown items ignored", fmt.Sprintf("t=%d,x,v9=1,v1=%s,=", now, good), "ok"},
		{"wrong secret", fmt.Sprintf("t=%d,v1=%s", now, sig("other", now)), "mismatch"},
		{"truncated digest", fmt.Sprintf("t=%d,v1=%s", now, good[:62]), "malformed"},
		{"digest of the empty key", fmt.Sprintf("t=%d,v1=%s", now, sig("", now)), "mismatch"},
		{"300 s before", fmt.Sprintf("t=%d,v1=%s", now-300, sig("new", now-300)), "ok"},
		{"301 s before", fmt.Sprintf("t=%d,v1=%s", now-301, sig("new", now-301)), "stale"},
		{"300 s after", fmt.Sprintf("t=%d,v1=%s", now+300, sig("new", now+300)), "ok"},
		{"301 s after", fmt.Sprintf("t=%d,v1=%s", now+301, sig("new", now+301)), "stale"},
		{"letters", "t=abc,v1=" + sig("new", "abc"), "malformed"},
		{"exponent", "t=1e3,v1=" + sig("new", "1e3"), "malformed"},
		{"empty", "t=,v1=" + sig("new", ""), "malformed"},
		{"none", "v1=" + good, "malformed"},
		{"two times", fmt.Sprintf("t=%d,t=%d,v1=%s", now, now, good), "malformed"},
		{"negative", fmt.Sprintf("t=-%d,v1=%s", now, sig("new", -now)), "malformed"},
		{"plus sign", fmt.Sprintf("t=+%d,v1=%s", now, sig("new", fmt.Sprintf("+%d", now))), "malformed"},
		{"2^63", "t=9223372036854775808,v1=" + sig("new", "9223372036854775808"), "malformed"},
		{"leading zero", fmt.Sprintf("t=0%d,v1=%s", now, sig("new", fmt.Sprintf("0%d", now))), "malformed"},
		{"empty header", "", "missing"},
		{"2 MiB header", "t=1,v1=" + strings.Repeat("0", 2<<20), "malformed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := post(body, "Stripe-Signature", c.header)
			wantVerdicts(t, v, d, c.want)
		})
	}
	t.Run("header missing", func(t *testing.T) {
		if got := outcome(t, v.Verify(context.Background(), post(body))); got != "missing" {
			t.Errorf("got %s, want missing", got)
		}
	})
	t.Run("two header lines", func(t *testing.T) {
		d := post(body, "Stripe-Signature", fmt.Sprintf("t=%d,v1=%s", now, bad), "Stripe-Signature", "v1="+good)
		if err := v.Verify(context.Background(), d); err != nil {
			t.Error(err)
		}
	})
	t.Run("timestamp is compared with the arrival time", func(t *testing.T) { testUsesArrivalTime(t, now, sig, v, body) })
}

func wantVerdicts(t *testing.T, v *verify.Verifier, d *delivery.Delivery, want string) {
	t.Helper()
	if got := outcome(t, v.Verify(context.Background(), d)); got != want {
		t.Errorf("Verify: %s, want %s", got, want)
	}
	// Precheck detects missing and malformed headers, but not wrong or stale signatures.
	if want == "mismatch" || want == "stale" {
		want = "ok"
	}
	if got := outcome(t, v.Precheck(d.Header)); got != want {
		t.Errorf("Precheck: %s, want %s", got, want)
	}
}

func testUsesArrivalTime(t *testing.T, now int64, sig func(key string, at any) string, v *verify.Verifier, body string) {
	// Arrived is far from the current time, so this passes only if Verify uses Arrived.
	d := post(body, "Stripe-Signature", fmt.Sprintf("t=%d,v1=%s", now-299, sig("new", now-299)))
	if err := v.Verify(context.Background(), d); err != nil {
		t.Error(err)
	}
}

func TestSpaceList(t *testing.T) {
	const body, id = `{"id":"evt_1"}`, "msg_1"
	key := []byte("0123456789abcdef01234567")
	sum := mac(string(key), fmt.Sprintf("%s.%d.%s", id, arrived.Unix(), body))
	good := "v1," + base64.StdEncoding.EncodeToString(sum)
	bad := "v1," + base64.StdEncoding.EncodeToString(make([]byte, 32))
	v := mustCompile(t, standard(), verify.Options{Secrets: secrets("whsec_" + base64.StdEncoding.EncodeToString(key))})
	for _, c := range []struct{ name, header, want string }{
		{"plain", good, "ok"},
		{"bad then good", bad + " " + good, "ok"},
		{"other version first", "v1a,AAAA " + good, "ok"},
		{"comma and blank between", good + ", " + bad, "ok"},
		{"prefix is compared too", strings.Replace(good, "v1,", "v2,", 1), "malformed"},
		{"not canonical base64", strings.TrimRight(good, "="), "malformed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := post(body, "webhook-id", id, "webhook-timestamp", fmt.Sprint(arrived.Unix()), "webhook-signature", c.header)
			if got := outcome(t, v.Verify(context.Background(), d)); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
	t.Run("two IDs", func(t *testing.T) {
		d := post(body, "webhook-id", id, "webhook-id", "msg_2", "webhook-timestamp", fmt.Sprint(arrived.Unix()), "webhook-signature", good)
		if got := outcome(t, v.Verify(context.Background(), d)); got != "malformed" {
			t.Errorf("got %s, want malformed", got)
		}
	})
	t.Run("no ID", func(t *testing.T) {
		d := post(body, "webhook-timestamp", fmt.Sprint(arrived.Unix()), "webhook-signature", good)
		if got := outcome(t, v.Verify(context.Background(), d)); got != "missing" {
			t.Errorf("got %s, want missing", got)
		}
	})
}

func TestRawBytes(t *testing.T) {
	v := mustCompile(t, hub(), verify.Options{Secrets: secrets("It's a Secret to Everybody")})
	t.Run("published vector", func(t *testing.T) {
		// From GitHub's page on validating deliveries.
		d := post("Hello, World!", "X-Hub-Signature-256", "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17")
		if err := v.Verify(context.Background(), d); err != nil {
			t.Error(err)
		}
	})
	for name, body := range map[string]string{
		"newline at the end": "{}\n", "CRLF": "{\r\n}", "byte order mark": "\xef\xbb\xbf{}", "tabs": "{\t}",
		"escapes": `{"a":"\/\u00e9"}`, "latin-1": "{\"a\":\"\xe9\"}", "empty": "",
	} {
		t.Run(name, func(t *testing.T) {
			d := post(body, "X-Hub-Signature-256", "sha256="+hex.EncodeToString(mac("It's a Secret to Everybody", body)), "Content-Type", "application/json; charset=iso-8859-1")
			if err := v.Verify(context.Background(), d); err != nil {
				t.Error(err)
			}
		})
	}
	for _, header := range []string{"sha256=", "sha1=757107ea", "757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"} {
		t.Run(header, func(t *testing.T) {
			if got := outcome(t, v.Precheck(http.Header{"X-Hub-Signature-256": {header}})); got != "malformed" {
				t.Errorf("got %s, want malformed", got)
			}
		})
	}
}

func TestBadSecrets(t *testing.T) {
	whsec := standard()
	for name, c := range map[string]struct {
		spec verify.Spec
		raw  []string
	}{
		"none": {hub(), nil}, "empty": {hub(), []string{""}}, "blank": {hub(), []string{"   "}},
		"newline": {hub(), []string{"\n"}}, "second empty": {hub(), []string{"good", ""}},
		"undecodable": {whsec, []string{"whsec_!!!!"}}, "prefix alone": {whsec, []string{"whsec_"}},
		"alternatives": {verify.Spec{Any: []verify.Spec{hub(), whsec}}, []string{"good", " "}},
		"no hex":       {verify.Spec{HMAC: "sha256", Header: []string{"H"}, Encoding: "hex"}, []string{"s3cret"}},
		"basic":        {verify.Spec{Basic: true}, []string{"s3cret"}},
		"basic blank":  {verify.Spec{Basic: true}, []string{" : "}},
		"no key":       {verify.Spec{Ed25519: true, Header: []string{"H"}, Encoding: "hex"}, []string{"s3cret"}},
	} {
		t.Run(name, func(t *testing.T) {
			v, err := verify.Compile([]verify.Spec{c.spec}, verify.Options{Secrets: secrets(c.raw...)})
			if err == nil || v != nil {
				t.Fatalf("Compile accepted an invalid secret (error: %v)", err)
			}
			for _, raw := range c.raw {
				if text := strings.TrimSpace(raw); len(text) > 5 && strings.Contains(err.Error(), text) {
					t.Errorf("the error contains the secret: %v", err)
				}
			}
		})
	}
	// These are the encodings of weak Ed25519 public keys (small-order points). Each must be
	// rejected, because anyone can forge signatures for it.
	for _, y := range []string{
		"0000000000000000000000000000000000000000000000000000000000000000",
		"0100000000000000000000000000000000000000000000000000000000000000",
		"ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
		"edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
		"eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
		"26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05",
		"c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a",
	} {
		for _, sign := range []byte{0, 0x80} {
			raw, err := hex.DecodeString(y)
			if err != nil {
				t.Fatal(err)
			}
			raw[31] |= sign
			text := hex.EncodeToString(raw)
			t.Run("ed25519 "+text, func(t *testing.T) {
				spec := verify.Spec{Ed25519: true, Header: []string{"H"}, Encoding: "hex"}
				if v, err := verify.Compile([]verify.Spec{spec}, verify.Options{Secrets: secrets(text)}); err == nil || v != nil {
					t.Fatalf("Compile accepted an invalid secret (error: %v)", err)
				}
			})
		}
	}
	t.Run("nil Verifier rejects", testNilRejects)
	t.Run("secret goes bad later", testSecretGoesBadLater)
}

func testNilRejects(t *testing.T) {
	v, err := verify.Compile([]verify.Spec{{None: true}}, verify.Options{})
	if v != nil || err != nil {
		t.Fatalf("Compile = %v, %v; want no verifier and no error", v, err)
	}
	if v.Verify(context.Background(), post("{}")) == nil || v.Precheck(http.Header{}) == nil {
		t.Error("a nil Verifier accepts")
	}
}

func testSecretGoesBadLater(t *testing.T) {
	raw := []string{"good"}
	v := mustCompile(t, hub(), verify.Options{Secrets: func() ([]string, error) { return raw, nil }})
	raw = []string{""}
	d := post("{}", "X-Hub-Signature-256", "sha256="+hex.EncodeToString(mac("", "{}")))
	if got := outcome(t, v.Verify(context.Background(), d)); got != "unavailable" {
		t.Errorf("got %s, want unavailable", got)
	}
}

func TestSpecErrors(t *testing.T) {
	for name, s := range map[string]verify.Spec{
		"nothing":                              {},
		"two schemes":                          {HMAC: "sha256", Token: true, Header: []string{"H"}},
		"unknown hash":                         {HMAC: "crc", Header: []string{"H"}},
		"no location":                          {HMAC: "sha256"},
		"two locations":                        {HMAC: "sha256", Header: []string{"H"}, Form: "f"},
		"no signature":                         {HMAC: "sha256", Header: []string{"H"}, Format: "v1="},
		"unknown placeholder":                  {HMAC: "sha256", Header: []string{"H"}, Signed: "{bdy}"},
		"time placeholder without time":        {HMAC: "sha256", Header: []string{"H"}, Signed: "{time}.{body}"},
		"url unknown":                          {HMAC: "sha256", Header: []string{"H"}, Signed: "{url}"},
		"param unset":                          {HMAC: "sha256", Header: []string{"H"}, Signed: "{param:x}"},
		"secret placeholder with a public key": {Ed25519: true, Header: []string{"H"}, Signed: "{secret}"},
		"hash without secret":                  {Hash: "md5", Header: []string{"H"}, Signed: "{body}"},
		"open bracket":                         {HMAC: "sha256", Header: []string{"H"}, Signed: "[{body}"},
		"claims without jwt":                   {HMAC: "sha256", Header: []string{"H"}, Claims: &verify.Claims{Issuer: []string{"x"}}},
		"token in two headers":                 {Token: true, Header: []string{"A", "B"}},
		"token in a header with a wildcard":    {Token: true, Header: []string{"A-*"}},
		"signed with token":                    {Token: true, Header: []string{"H"}, Signed: "{body}"},
		"fields unused":                        {HMAC: "sha256", Header: []string{"H"}, Fields: &verify.Fields{}},
		"port without url":                     {HMAC: "sha256", Header: []string{"H"}, Port: "either"},
		"header with any":                      {Any: []verify.Spec{hub()}, Header: []string{"H"}},
		"none in a list":                       {Any: []verify.Spec{{None: true}, hub()}},
	} {
		t.Run(name, func(t *testing.T) {
			v, err := verify.Compile([]verify.Spec{s}, verify.Options{Secrets: secrets("s3cret")})
			if _, ok := errors.AsType[verify.SpecErrors](err); !ok || v != nil {
				t.Errorf("Compile: %v, %v", v, err)
			}
		})
	}
	t.Run("reports all errors", func(t *testing.T) {
		_, err := verify.Compile([]verify.Spec{{HMAC: "crc", Header: []string{"H"}}, {None: true}, {}}, verify.Options{Secrets: secrets("s")})
		if errs, _ := errors.AsType[verify.SpecErrors](err); len(errs) != 3 {
			t.Errorf("got %d errors, want 3: %v", len(errs), err)
		}
	})
}

func TestSignThenVerify(t *testing.T) {
	for name, s := range map[string]verify.Spec{"stripe": stripe(), "standard": standard(), "hub": hub(), "any": {Any: []verify.Spec{standard(), stripe()}}} {
		t.Run(name, func(t *testing.T) {
			v := mustCompile(t, s, verify.Options{Secrets: secrets("whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3")})
			d := post(`{"id":1}`, "webhook-id", "msg_1")
			later := arrived.Add(24 * time.Hour)
			h, err := signing.Sign(v, d, later)
			if err != nil {
				t.Fatal(err)
			}
			if len(d.Header) != 1 {
				t.Error("the delivery was changed")
			}
			for name, values := range h {
				d.Header[name] = values
			}
			d.Arrived = later
			if err := v.Verify(context.Background(), d); err != nil {
				t.Error(err)
			}
			if name != "hub" && !slices.ContainsFunc(v.Schemes(), verify.Scheme.ChecksTimestamp) {
				t.Error("ChecksTimestamp = false, want true")
			}
		})
	}
}

// If a provider has several signature schemes, its sample request has the headers for all of
// them. Complete signs with one scheme, and must remove the headers that this scheme
// forbids.
func TestCompleteRemovesForbiddenHeaders(t *testing.T) {
	token := verify.Spec{Token: true, Header: []string{"X-Token"}, ForbiddenHeaders: []string{"webhook-id"}}
	hmac := verify.Spec{HMAC: "sha1", Header: []string{"X-Hub-Signature"}, ForbiddenHeaders: []string{"webhook-id"}}
	for name, s := range map[string]verify.Spec{"token": token, "signature": hmac} {
		v := mustCompile(t, verify.Spec{Any: []verify.Spec{standard(), s}}, verify.Options{Secrets: secrets("no base64!")})
		d, err := signing.Complete(v, post("{}", "webhook-id", "msg_1"), arrived)
		if err != nil {
			t.Fatal(err)
		}
		if err := v.Verify(context.Background(), d); err != nil {
			t.Errorf("%s: the completed delivery was rejected: %v", name, err)
		}
		if h, err := signing.Sign(v, post("{}", "webhook-id", "msg_1"), arrived); err != nil || len(h) != 1 {
			t.Errorf("%s: Sign = %v, %v; want exactly one header", name, h, err)
		}
	}
}

func TestMutations(t *testing.T) {
	v := mustCompile(t, stripe(), verify.Options{Secrets: secrets("s3cret")})
	d, err := signing.Complete(v, post(`{"id":"evt_1"}`), arrived)
	if err != nil {
		t.Fatal(err)
	}
	for i := range len(d.Body) * 8 {
		d.Body[i/8] ^= 1 << (i % 8)
		if v.Verify(context.Background(), d) == nil {
			t.Errorf("bit %d of the body changed: accepted", i)
		}
		d.Body[i/8] ^= 1 << (i % 8)
	}
	if err := v.Verify(context.Background(), d); err != nil {
		t.Error(err)
	}
}
