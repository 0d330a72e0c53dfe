package sender

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/provider"
	"oncegate/verify"
)

func TestResultHeaderIsSanitized(t *testing.T) {
	for in, want := range map[string]string{"fresh": "fresh", "": "-", "\x1b[31m": "-", strings.Repeat("a", 33): "-"} {
		if got := sanitizeResult(in); got != want {
			t.Errorf("sanitizeResult(%q) = %q", in, got)
		}
	}
}

func TestSampleKeepsThePresetsSpelling(t *testing.T) {
	preset, err := provider.Get("clerk")
	if err != nil {
		t.Fatal(err)
	}
	verifier, err := verify.Compile(preset.Verify, verify.Options{Secrets: func() ([]string, error) { return []string{"whsec_c2VjcmV0"}, nil }})
	if err != nil {
		t.Fatal(err)
	}
	s, err := NewBodySampler(&config.Route{Methods: []string{"POST"}, Verifier: verifier}, hookURL, map[string]string{"svix-id": "a", "X-GitHub-Event": "b"}, "{}")
	if err != nil {
		t.Fatal(err)
	}
	d, err := s.Signed(0, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	var sent headerRecorder
	Deliver(t.Context(), &http.Client{Transport: &sent}, hookURL, d)
	want := []string{"X-GitHub-Event", "svix-id", "svix-signature", "svix-timestamp"}
	if got := slices.Sorted(maps.Keys(sent.header)); !slices.Equal(got, want) {
		t.Errorf("the request has the headers %q, want %q", got, want)
	}
}

func TestPresetsSamplesKeepTheirSpelling(t *testing.T) {
	preset, err := provider.Get("github")
	if err != nil {
		t.Fatal(err)
	}
	route := &config.Route{Sample: preset.Sample, Probe: preset.Probe}
	for _, kind := range []string{"test", "business"} {
		sample, err := SampleOf(route, kind)
		if err != nil {
			t.Fatal(err)
		}
		s, err := NewSampler(route, sample, hookURL, "")
		if err != nil {
			t.Fatal(err)
		}
		for n := range 2 {
			d, err := s.Signed(n, time.Now())
			if err != nil {
				t.Fatal(err)
			}
			var sent headerRecorder
			Deliver(t.Context(), &http.Client{Transport: &sent}, hookURL, d)
			if names := slices.Sorted(maps.Keys(sent.header)); !slices.Contains(names, "X-GitHub-Event") {
				t.Errorf("delivery %d of the %s sample has the headers %q, want X-GitHub-Event", n, kind, names)
			}
		}
	}
}

// A headerRecorder is a transport that records a request's headers instead of sending it.
type headerRecorder struct{ header http.Header }

func (r *headerRecorder) RoundTrip(req *http.Request) (*http.Response, error) {
	r.header = req.Header
	return nil, errors.ErrUnsupported
}
