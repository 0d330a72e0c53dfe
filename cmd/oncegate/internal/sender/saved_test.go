package sender

import (
	"bytes"
	"errors"
	"maps"
	"net/url"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine/storedrequest"
	"oncegate/provider"
	"oncegate/verify/signing"
)

// The saved request has lost its credentials, and is signed with another secret.
func TestStoredRequestOfEachPresetIsSignedAgain(t *testing.T) {
	presets, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	for i, p := range presets {
		if testing.Short() && i%10 != 0 {
			continue
		}
		t.Run(p.Name, func(t *testing.T) {
			live := sampleRoute(t, p, false)
			sample, err := NewSampler(live, p.Sample, hookURL, "")
			if err != nil {
				t.Fatal(err)
			}
			sent, err := sample.Signed(0, time.Now().Add(-time.Hour))
			if errors.Is(err, signing.ErrCannotSign) {
				return // TestSamples lists these presets
			} else if err != nil {
				t.Fatal(err)
			}
			saved := storeAndSave(t, live, sent)
			// In these cases, the error of send tells the user what to add.
			if p.CallerRequired {
				saved.Header["Authorization"] = sent.Header["Authorization"]
			}
			if p.Verify[0].JSONInForm != "" {
				saved.Body = bytes.ReplaceAll(saved.Body, []byte(storedrequest.RedactedText), []byte("@signature@"))
			}
			laptop := sampleRoute(t, p, false)
			s, err := NewSavedSampler(laptop, hookURL, saved)
			if err != nil {
				t.Fatal(err)
			}
			again, err := s.Signed(0, time.Now())
			if err != nil {
				t.Fatal(err)
			}
			if laptop.Verifier != nil {
				if err := laptop.Verifier.Verify(t.Context(), again); err != nil {
					t.Error(err)
				}
			}
			if s.Key != sample.Key {
				t.Errorf("got the key %q, want %q", s.Key, sample.Key)
			}
		})
	}
}

// storeAndSave returns d after it has been stored, redacted and saved in a file.
func storeAndSave(t *testing.T, route *config.Route, d *delivery.Delivery) *delivery.Delivery {
	t.Helper()
	shown, err := storedrequest.Redacted([]*config.Route{route}, storedrequest.Marshal(d))
	if err != nil {
		t.Fatal(err)
	}
	maps.DeleteFunc(shown.Header, func(_ string, values []string) bool { return values[0] == storedrequest.RedactedText })
	var file bytes.Buffer
	if err := delivery.WriteDump(&file, shown); err != nil {
		t.Fatal(err)
	}
	saved, err := delivery.ParseDump(file.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	return saved.Delivery
}

func TestSavedRequestGoesToTheNewAddress(t *testing.T) {
	p, err := provider.Get("stripe")
	if err != nil {
		t.Fatal(err)
	}
	saved, err := delivery.ParseDump([]byte("POST /?wc-api=live&shop=7 HTTP/1.1\nHost: live.example\nX-Forwarded-Host: live.example\n" +
		"X-Note: a\nX-Note: b\n\n" + `{"id": "evt_1"}`))
	if err != nil {
		t.Fatal(err)
	}
	s, err := NewSavedSampler(sampleRoute(t, p, false), &url.URL{Host: "laptop", Path: "/hook", RawQuery: "wc-api=test"}, saved.Delivery)
	if err != nil {
		t.Fatal(err)
	}
	var got bytes.Buffer
	const want = "POST /hook?wc-api=test&shop=7 HTTP/1.1\r\nHost: laptop\r\nX-Note: a\r\nX-Note: b\r\nContent-Length: 15\r\n\r\n" + `{"id": "evt_1"}`
	if err := delivery.WriteDump(&got, s.First); err != nil || got.String() != want {
		t.Errorf("got %q and error %v, want %q", &got, err, want)
	}
}
