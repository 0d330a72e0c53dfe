package verify_test

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/delivery"
	"oncegate/verify"
)

// Error messages are logged and shown to operators, so they must not contain text that the
// sender controls.
func TestErrorsOmitSenderInput(t *testing.T) {
	const canary = "canary"
	named := verify.Spec{
		RSA: "sha256", Header: []string{"X-Sig"}, Format: "{base64}", Signed: "{body}",
		Keys: &verify.Keys{Certificate: "header:Cert-Url", Hosts: []string{"keys.*.example"}},
	}
	for name, w := range map[string]*verify.FakeWeb{
		"not found":      {},
		"no host":        {Err: &net.DNSError{Err: "no such host", Name: "keys." + canary + ".example"}},
		"unreachable":    {Err: &net.OpError{Op: "dial", Err: errors.New(canary)}},
		"wrong TLS host": {Err: x509.HostnameError{Certificate: &x509.Certificate{}, Host: canary}},
		"slow":           {Err: context.DeadlineExceeded},
		"no PEM":         {Pages: map[string]string{"https://keys." + canary + ".example/" + canary: canary}},
		"no DER":         {Pages: map[string]string{"https://keys." + canary + ".example/" + canary: "-----BEGIN CERTIFICATE-----\nY2FuYXJ5\n-----END CERTIFICATE-----\n"}},
		"a redirection":  {Pages: map[string]string{"https://keys." + canary + ".example/" + canary: "redirect:https://" + canary + "/"}},
	} {
		t.Run("a certificate, "+name, func(t *testing.T) { testCertificate(t, named, w, canary) })
	}
	for name, url := range map[string]string{
		"odd": canary + "\x00://", "foreign": "https://" + canary + ".test/", "port": "https://keys." + canary + ".example:" + canary + "/",
	} {
		t.Run("a URL, "+name, func(t *testing.T) {
			v := mustCompile(t, named, verify.Options{Transport: &verify.FakeWeb{}})
			err := v.Verify(t.Context(), &delivery.Delivery{Header: http.Header{"X-Sig": {"AAAA"}, "Cert-Url": {url}}})
			if err == nil || strings.Contains(err.Error(), canary) {
				t.Errorf("unexpected result: error = %v", err)
			}
		})
	}
	in := func(s verify.Spec) verify.Spec {
		s.HMAC, s.Signed, s.Format, s.Secrets = "sha256", "{body}", "{hex}", []string{"a secret of the test's own"}
		return s
	}
	const multipart = "multipart/form-data; boundary=x"
	for i, c := range []struct {
		spec       verify.Spec
		kind, body string
	}{
		{in(verify.Spec{JSON: "/sig"}), "", `{"` + canary + `":1,"` + canary + `":2}`},
		{in(verify.Spec{JSON: "/sig"}), "", `{"sig":` + canary},
		{in(verify.Spec{JSON: "/sig"}), "", `{"sig":"` + canary + `"}`},
		{in(verify.Spec{JSON: "/sig"}), "", `{"sig":{"` + canary + `":1}}`},
		{in(verify.Spec{Form: "sig"}), "application/x-www-form-urlencoded", "sig=%" + canary},
		{in(verify.Spec{Form: "sig"}), multipart, "--x\r\n" + canary + "\r\n\r\n--x--"},
		{in(verify.Spec{Form: "sig"}), multipart, canary + "\r\n--x" + canary},
		{in(verify.Spec{Form: "sig"}), "multipart/" + canary + "; " + canary, canary},
		{in(verify.Spec{Query: "sig"}), "", canary},
	} {
		t.Run(fmt.Sprintf("a body, %d", i), func(t *testing.T) {
			v := mustCompile(t, c.spec, verify.Options{})
			d := &delivery.Delivery{Method: canary, Target: "/?sig=%" + canary, Host: canary, Body: []byte(c.body), Arrived: time.Now(), Header: http.Header{"Content-Type": {c.kind}}}
			if err := v.Verify(t.Context(), d); err == nil || strings.Contains(err.Error(), canary) {
				t.Errorf("unexpected result: error = %v", err)
			}
		})
	}
	t.Run("a token", func(t *testing.T) { testToken(t, canary) })
}

func testCertificate(t *testing.T, named verify.Spec, w *verify.FakeWeb, canary string) {
	v := mustCompile(t, named, verify.Options{Transport: w})
	d := &delivery.Delivery{Method: "POST", Target: "/", Body: []byte("{}"), Arrived: time.Now(), Header: http.Header{
		"X-Sig": {"AAAA"}, "Cert-Url": {"https://keys." + canary + ".example/" + canary},
	}}
	err := v.Verify(t.Context(), d)
	if err == nil || strings.Contains(err.Error(), canary) {
		t.Errorf("unexpected result: error = %v", err)
	}
	if len(w.Requested) == 0 {
		t.Error("the certificate was not requested")
	}
}

func testToken(t *testing.T, canary string) {
	v := mustCompile(t, verify.Spec{JWT: "HS256", Header: []string{"X-Token"}, Claims: &verify.Claims{NoExpiry: true}}, verify.Options{Secrets: secrets("s3cret-of-some-length-for-hs256-keys")})
	for _, text := range []string{canary, canary + "." + canary + "." + canary, "eyJhbGciOiJjYW5hcnkifQ.e30.AAAA"} {
		err := v.Verify(t.Context(), &delivery.Delivery{Header: http.Header{"X-Token": {text}}})
		if err == nil || strings.Contains(err.Error(), canary) {
			t.Errorf("unexpected result: error = %v", err)
		}
	}
}
