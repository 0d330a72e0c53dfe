package verify_test

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"oncegate/verify"
	"oncegate/verify/signing"
)

func inBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

func wrapped() verify.Spec {
	return verify.Spec{HMAC: "sha256", Header: []string{"Sig"}, Envelope: &verify.Envelope{Kind: "base64"}, Format: "{time}:{hex}", Signed: "{time}:{body}", Time: &verify.Time{}}
}

func headerListSpec() verify.Spec {
	return verify.Spec{
		HMAC: "sha256", Header: []string{"Sig"}, List: ",", Format: "h={names},v1={hex}", Signed: "{names}.{headers}.{body}",
		Headers: &verify.Headers{Separator: " ", Item: "{value}", Join: ".", Covered: []string{"Event-Id"}},
	}
}

func detached() verify.Spec {
	return verify.Spec{
		ECDSA: "sha256", Header: []string{"Sig"}, Signed: "{headers}{body}",
		Envelope: &verify.Envelope{Kind: "jws", Names: "h", Equals: map[string]string{"v": "2"}},
		Headers:  &verify.Headers{Separator: ",", Item: "{name}: {value}\n", Covered: []string{"Event-Id"}},
		Keys:     &verify.Keys{URL: "https://keys.example/set", Hosts: []string{"keys.example"}},
	}
}

func TestEnvelopesAndHeaderLists(t *testing.T) {
	now := fmt.Sprint(arrived.Unix())
	timed := fmt.Sprintf("%s:%x", now, mac("key", now+":{}"))
	named := func(names, values string) string {
		return fmt.Sprintf("h=%s,v1=%x", names, mac("key", names+"."+values+".{}"))
	}
	pairs := wrapped()
	pairs.Envelope, pairs.List = nil, " "
	for _, c := range []struct {
		name         string
		spec         verify.Spec
		header, want string
	}{
		{"in base64", wrapped(), inBase64(timed), "ok"},
		{"not in base64", wrapped(), timed, "malformed"},
		{"two signatures with the same timestamp", pairs, fmt.Sprintf("%s:%064d %s", now, 0, timed), "ok"},
		{"two signatures with different timestamps", pairs, fmt.Sprintf("1:%064d %s", 0, timed), "malformed"},
		{"named headers", headerListSpec(), named("kind event-id", "paid.7"), "ok"},
		{"of another ID", headerListSpec(), named("kind event-id", "paid.8"), "mismatch"},
		{"the ID is not named", headerListSpec(), named("kind", "paid"), "malformed"},
		{"listed header is missing", headerListSpec(), named("event-id canary", "7."), "malformed"},
		{"two lists", headerListSpec(), "h=kind," + named("event-id", "7"), "malformed"},
		{"too many", headerListSpec(), named(strings.Repeat("kind ", 32)+"event-id", strings.Repeat("paid.", 32)+"7"), "malformed"},
	} {
		v := mustCompile(t, c.spec, verify.Options{Secrets: secrets("key")})
		err := v.Verify(t.Context(), post("{}", "Sig", c.header, "Event-Id", "7", "Kind", "paid"))
		if outcome(t, err) != c.want || strings.Contains(strings.ToLower(fmt.Sprint(err)), "canary") {
			t.Errorf("%s: %v, want %s", c.name, err, c.want)
		}
	}
}

// TestDetached verifies detached JWS signatures created by go-jose.
func TestDetached(t *testing.T) {
	owner, _, _ := hierarchy()
	web := &verify.FakeWeb{Pages: map[string]string{
		"https://keys.example/set": fmt.Sprintf(`{"keys":[%s]}`, must(jose.JSONWebKey{Key: owner.key.Public(), KeyID: "k1"}.MarshalJSON())),
	}}
	v := mustCompile(t, detached(), verify.Options{Transport: web})
	for _, c := range []struct {
		member jose.HeaderKey
		value  any
		want   string
	}{
		{"jku", "https://evil.example/set", "ok"}, {"kid", "k2", "mismatch"}, {"h", "Event-Id", "mismatch"},
		{"h", "", "malformed"}, {"v", "1", "malformed"}, {"alg", "none", "malformed"}, {"crit", []string{"v"}, "malformed"},
	} {
		options := (&jose.SignerOptions{}).WithHeader("kid", "k1").WithHeader("v", "2").WithHeader("h", "EVENT-ID").WithHeader(c.member, c.value)
		signer := must(jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: owner.key}, options))
		sig := must(must(signer.Sign([]byte("EVENT-ID: 7\n{}"))).DetachedCompactSerialize())
		if err := v.Verify(t.Context(), post("{}", "Sig", sig, "Event-Id", "7")); outcome(t, err) != c.want {
			t.Errorf("%s %v: %v, want %s", c.member, c.value, err, c.want)
		}
	}
	if strings.Contains(fmt.Sprint(web.Requested), "evil") {
		t.Errorf("fetched %v", web.Requested)
	}
}

func TestTokenBindings(t *testing.T) {
	key := strings.Repeat("k", 32)
	digest := func(text string) string {
		sum := sha256.Sum256([]byte(text))
		return base64.URLEncoding.EncodeToString(sum[:])
	}
	const here = "https://shop.example/hook"
	claims := &verify.Claims{NoExpiry: true, URL: "sub", URLSHA256: "u", BodySHA256: "b", Encoding: "base64url"}
	v := mustCompile(t, verify.Spec{JWT: "HS256", Header: []string{"Sig"}, Claims: claims}, verify.Options{Secrets: secrets(key), PublicURL: "https://shop.example"})
	for _, c := range []struct{ name, sub, hashed, more, body, want string }{
		{"genuine", here, here, `,"b":"` + digest("x") + `"`, "x", "ok"},
		{"no body", here, here, "", "", "ok"},
		{"a body put in", here, here, "", "x", "mismatch"},
		{"the body taken out", here, here, `,"b":"` + digest("x") + `"`, "", "mismatch"},
		{"another URL", here + "=", here, "", "", "mismatch"},
		{"another URL's hash", here, here + "2", "", "", "mismatch"},
	} {
		signer := must(jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: []byte(key)}, nil))
		token := must(must(signer.Sign(fmt.Appendf(nil, `{"sub":%q,"u":%q%s}`, c.sub, digest(c.hashed), c.more))).CompactSerialize())
		if err := v.Verify(t.Context(), post(c.body, "Sig", token)); outcome(t, err) != c.want {
			t.Errorf("%s: %v, want %s", c.name, err, c.want)
		}
	}
}

// Compile must reject incomplete settings that would verify less than they appear to.
func TestIncompleteSpecsAreRejected(t *testing.T) {
	_, _, root := hierarchy()
	for _, c := range []struct {
		spec   verify.Spec
		change func(*verify.Spec)
		want   string
	}{
		{headerListSpec(), func(s *verify.Spec) { s.Signed = "{body}" }, "must be used together"},
		{headerListSpec(), func(s *verify.Spec) { s.Headers = nil }, "must be used together"},
		{headerListSpec(), func(s *verify.Spec) { s.Signed = "{headers}{body}" }, "names are not signed"},
		{wrapped(), func(s *verify.Spec) { s.Envelope.Kind = "jws" }, "requires ecdsa or rsa"},
		{detached(), func(s *verify.Spec) { s.Envelope = nil }, "envelope with the key ID"},
		{chained(root), func(s *verify.Spec) { s.Claims.Payload = nil }, "identify your account"},
		{chained(root), func(s *verify.Spec) { s.Claims.Payload["/x"] = "{param:x}" }, "not set"},
		{chained(root), func(s *verify.Spec) { s.Keys.Roots[0] = "abcd" }, "roots[0]"},
		{byAPI(), func(s *verify.Spec) { s.Keys.OAuth.URL = "https://evil.example/token" }, "not in keys.hosts"},
	} {
		c.change(&c.spec)
		if _, err := verify.Compile([]verify.Spec{c.spec}, verify.Options{Secrets: secrets("key")}); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
}

// FuzzEnvelope checks that arbitrary envelopes are rejected with an *Error.
func FuzzEnvelope(f *testing.F) {
	var all []*verify.Verifier
	for _, spec := range []verify.Spec{wrapped(), headerListSpec(), detached(), byAPI()} {
		specs, _ := verify.WithTestKey([]verify.Spec{spec}, must(signing.NewTestKey([]verify.Spec{detached()})))
		all = append(all, must(verify.Compile(specs, verify.Options{Secrets: secrets("key")})))
	}
	zeros := strings.Repeat("0", 64)
	for _, seed := range []string{"1:" + zeros, "h=event-id sig,v1=" + zeros, `{"alg":"ES256","v":"2","h":"Event-Id"}`, `{"kid":"k","sig":"MAA="}`} {
		f.Add(seed, make([]byte, 64))
	}
	f.Fuzz(func(t *testing.T, inside string, sig []byte) {
		encode := base64.RawURLEncoding.EncodeToString
		for _, header := range []string{inside, inBase64(inside), encode([]byte(inside)) + ".." + encode(sig)} {
			for _, v := range all {
				if outcome(t, v.Verify(t.Context(), post("{}", "Sig", header, "Event-Id", "7"))) == "ok" {
					t.Errorf("%q is accepted", header)
				}
			}
		}
	})
}
