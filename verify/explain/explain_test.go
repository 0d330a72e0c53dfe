package explain_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"oncegate/verify"
	"oncegate/verify/explain"
	"oncegate/verify/signing"
)

func TestExplainTime(t *testing.T) {
	spec := verify.Spec{HMAC: "sha256", Header: []string{"X-Sig"}, Format: "t={time},v1={hex}", Signed: "{time}.{body}", Time: &verify.Time{Unit: "s"}}
	v := mustCompile(t, spec, verify.Options{Secrets: secrets("k")})
	d, err := signing.Complete(v, post("{}"), arrived)
	if err != nil {
		t.Fatal(err)
	}
	d.Arrived = arrived.Add(time.Hour)
	trace := explain.Verify(context.Background(), v, d)
	if e, ok := errors.AsType[*verify.Error](trace.Err); !ok || e.Kind != verify.Stale {
		t.Fatalf("%v", trace.Err)
	}
	if len(trace.Checks) != 1 || !trace.Checks[0].Matches || !trace.Checks[0].At.Equal(arrived.Truncate(time.Second)) || len(trace.Checks[0].Computed[0]) != 8 {
		t.Errorf("unexpected result: %+v", trace.Checks)
	}
}

func TestOffline(t *testing.T) {
	asks := 0
	o := verify.Options{Keys: verify.NewKeyCache(), Transport: roundTrip(func(*http.Request) (*http.Response, error) { asks++; return nil, errors.New("asked") })}
	for name, spec := range map[string]verify.Spec{
		"a certificate": {RSA: "sha256", Header: []string{"X-Sig"}, Format: "{base64}", Signed: "{body}", Keys: &verify.Keys{Certificate: "header:X-Cert", Hosts: []string{"keys.example.com"}}},
		"a verifier":    {HTTP: "https://keys.example.com/check"},
	} {
		t.Run(name, func(t *testing.T) {
			v, err := mustCompile(t, spec, o).Offline()
			if err != nil {
				t.Fatal(err)
			}
			d := post("{}")
			d.Header.Set("X-Sig", strings.Repeat("AAAA", 86))
			d.Header.Set("X-Cert", "https://keys.example.com/a.pem")
			trace := explain.Verify(context.Background(), v, d)
			if e, ok := errors.AsType[*verify.Error](trace.Err); !ok || e.Kind != verify.Unavailable || !errors.Is(trace.Err, verify.ErrOffline) {
				t.Errorf("unexpected result: error = %v", trace.Err)
			}
			if name == "a certificate" && (len(trace.Checks) != 1 || !trace.Checks[0].Skipped || string(trace.Checks[0].Signed) != "{}") {
				t.Errorf("unexpected result: %+v", trace.Checks)
			}
		})
	}
	if asks > 0 {
		t.Errorf("made %d network requests, want none", asks)
	}
}

func TestExplain(t *testing.T) {
	v := mustCompile(t, stripe(), verify.Options{Secrets: secrets("old", "new")})
	d, err := signing.Complete(mustCompile(t, stripe(), verify.Options{Secrets: secrets("other")}), post(`{"id":1}`), arrived)
	if err != nil {
		t.Fatal(err)
	}
	trace := explain.Verify(context.Background(), v, d)
	if e, ok := errors.AsType[*verify.Error](trace.Err); len(trace.Checks) != 1 || !ok || e.Kind != verify.Mismatch {
		t.Fatalf("%+v", trace)
	}
	check := trace.Checks[0]
	if string(check.Signed) != check.Time+`.{"id":1}` || len(check.Given) != 1 || len(check.Computed) != 2 || len(check.Computed[0]) != 8 || check.Matches {
		t.Errorf("unexpected result: %+v", check)
	}
	t.Run("the trace hides the secret", func(t *testing.T) {
		plain := verify.Spec{Hash: "sha512", Header: []string{"H"}, Signed: "{body}{secret}"}
		v := mustCompile(t, plain, verify.Options{Secrets: secrets("s3cret")})
		d, err := signing.Complete(v, post("x"), arrived)
		if err != nil {
			t.Fatal(err)
		}
		if got := explain.Verify(context.Background(), v, d); string(got.Checks[0].Signed) != "x***" || !got.Checks[0].Matches || got.Err != nil {
			t.Errorf("unexpected result: %+v", got)
		}
	})
}
