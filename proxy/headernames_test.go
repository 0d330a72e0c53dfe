package proxy_test

import (
	"strings"
	"testing"
)

// PHP can read a header such as Content_Type as Content-Type. If a request has both with
// different values, oncegate cannot know how the app will parse the form.
func TestContentTypeVariants(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), acmeRoute("key: {form: id}"))
	for _, line := range []string{"Content_Type: application/json", "content.type: text/plain", "Content_Type: multipart/form-data; boundary=x"} {
		t.Run(line, func(t *testing.T) {
			resp := f.raw("id=1", "POST /hooks/acme HTTP/1.1", "Host: h", "Content-Type: application/x-www-form-urlencoded", line, "X-Sig: "+mac(secret, "id=1"))
			if resp.status != 400 {
				t.Errorf("got %d %q", resp.status, resp.result)
			}
		})
	}
	f.wantHits(0)
}

// Redaction covers all variants of a header's name.
func TestHeaderVariantsAreRedacted(t *testing.T) {
	t.Parallel()
	f := newFixture(t, newApp(t), newMem(), acmeRoute(jsonID+"\nstore_requests: full\nredact: [X-Api-Key]"))
	lines := map[string]string{"X_Api_Key": "canary-1", "x.api.key": "canary-2", "X-Api.Key": "canary-3", "Proxy_Authorization": "canary-4", "X-Other": "left-alone"}
	req := f.acme(`{"id":"evt_1"}`)
	for name, value := range lines {
		req.Header[name] = []string{value}
	}
	f.expect(req, 200, "fresh")
	stored := string(f.claim("acme").Request)
	for name, value := range lines {
		t.Run(name, func(t *testing.T) {
			if got, want := strings.Contains(stored, value), value == "left-alone"; got != want {
				t.Errorf("stored: %v, want %v", got, want)
			}
		})
	}
}
