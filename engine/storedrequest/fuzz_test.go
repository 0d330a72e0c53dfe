package storedrequest

import (
	"bytes"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http/httpguts"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/verify/signing"
)

// fuzzed returns a delivery with the given parts. Each line of values is a line of the named header.
// It returns nil if the HTTP server would refuse the request, or if a part imitates a credential.
func fuzzed(query, name, values, body string) *delivery.Delivery {
	target := "/hook?" + query
	lines := strings.Split(values, "\n")
	_, err := url.ParseRequestURI(target)
	invalid := func(line string) bool { return !httpguts.ValidHeaderFieldValue(line) }
	if err != nil || !httpguts.ValidHeaderFieldName(name) || slices.ContainsFunc(lines, invalid) {
		return nil
	}
	if strings.Contains(strings.ToUpper(query+name+values+body), "HID") {
		return nil
	}
	header := http.Header{http.CanonicalHeaderKey(name): lines}
	return &delivery.Delivery{Method: "POST", Target: target, Header: header, Body: []byte(body)}
}

// wantOnlyBodyReadable checks every form of a stored request for a credential in the URL or a header.
func wantOnlyBodyReadable(t *testing.T, r *config.Route, stored []byte) {
	t.Helper()
	shown, err := Redacted([]*config.Route{r}, stored)
	if err != nil {
		t.Fatal(err)
	}
	forms := map[string][]byte{"stored": stored, "confirmed": Confirm(stored), "done": KeepDone(r)(stored), "shown": Marshal(shown)}
	for name, form := range forms {
		d := mustParse(t, form)
		d.Body = nil
		if head := Marshal(d); bytes.Contains(head, []byte("HIDDEN")) {
			t.Errorf("a credential is readable in the %s request: %s", name, head)
		}
	}
}

func wantRestored(t *testing.T, r *config.Route, stored []byte, want *delivery.Delivery) {
	t.Helper()
	if got := Marshal(mustParse(t, stored, r)); !bytes.Equal(got, Marshal(want)) {
		t.Errorf("restored %q, want %q", got, Marshal(want))
	}
}

// The app's credentials are surrounded by what a sender wrote, and a proxy repeats the URL.
func FuzzAppCredentials(f *testing.F) {
	f.Add("shop=1", "&page=2", "X-Note", "plain", `{"id":"evt_1"}`)
	f.Add("%zz=1&=&?", "#top", "Cookie", "a=\xff\n", "")
	f.Add("token=", "&token", "Authorization", "", "\x00\n")
	f.Add("", "", "X-Original-Uri", "/earlier?key=1", "{}")
	server := newServer(f)
	r := routeOn(f, server, oldStripe+", store_requests: full")
	rotated := routeOn(f, server, newStripe)
	f.Fuzz(func(t *testing.T, before, after, name, values, body string) {
		d := fuzzed(before+after, name, values, body)
		if d == nil {
			return
		}
		d.Target = "/hook?" + before + "&api_key=HIDDEN" + after
		d.Header.Add("Authorization", "Basic HIDDEN")
		d.Header.Add("Cookie", "a=HIDDEN")
		d.Header.Add("X-Api-Key", "HIDDEN")
		d.Header.Add("X-Original-Uri", d.Target)
		d, err := signing.Complete(r.Verifier, d, time.Now())
		if err != nil {
			return
		}
		stored := MarshalFor(r, d)
		wantOnlyBodyReadable(t, r, stored)
		wantRestored(t, r, stored, d)
		wantRestored(t, rotated, stored, d)
	})
}

// The sender repeats the route's token wherever the input has an @.
func FuzzRepeatedTokens(f *testing.F) {
	const longToken = "HIDDEN0123456789abcdefgh"
	type setup struct {
		preset, token  string
		route, rotated *config.Route
	}
	var setups []setup
	server := newServer(f)
	for _, preset := range []string{"gitlab", "azure-event-grid", "moyasar"} {
		for _, token := range []string{oldToken, longToken} {
			settings := "store_requests: full, provider: " + preset + ", secrets: "
			f.Add(uint8(len(setups)), "shop=1", "Referer", "https://shop.example/?t=@", `{"url":"/hook?t=@","secret_token":"@"}`)
			f.Add(uint8(len(setups)), "again=@&key=@&@", "X-Note", "\xff@@\n@", `{"secret_token":"@","@":["@@"]}`)
			setups = append(setups, setup{preset, token, routeOn(f, server, settings+token), routeOn(f, server, settings+newToken)})
		}
	}
	f.Fuzz(func(t *testing.T, choice uint8, query, name, values, body string) {
		s := setups[int(choice)%len(setups)]
		d := fuzzed(query, name, values, body)
		if d == nil {
			return
		}
		repeat := strings.NewReplacer("@", s.token).Replace
		if s.token == longToken { // in a URL, as in a body, a short token may be an ordinary word
			d.Target = repeat(d.Target)
		}
		d.Header[http.CanonicalHeaderKey(name)] = strings.Split(repeat(values), "\n")
		d.Body = []byte(repeat(body))
		switch s.preset {
		case "gitlab":
			d.Header.Set("X-Gitlab-Token", s.token)
		case "azure-event-grid":
			d.Target += "&token=" + s.token
		}
		if s.route.Verifier.Verify(t.Context(), d) != nil {
			return
		}

		stored := MarshalFor(s.route, d)
		wantOnlyBodyReadable(t, s.route, stored)
		wantRestored(t, s.route, stored, d)

		// Without the old secret, only the readable body is left.
		got := string(mustParse(t, Confirm(stored), s.rotated).Body)
		want := string(d.Body)
		if s.token == longToken {
			want = strings.ReplaceAll(want, s.token, "")
			if strings.Contains(got, s.token) {
				t.Errorf("the long token is readable in the body %q", got)
			}
		}
		if tokenIsInBody := s.preset == "moyasar"; !tokenIsInBody && got != want {
			t.Errorf("the body after a rotation is %q, want %q", got, want)
		}
	})
}
