package sender

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/provider"
	"oncegate/verify/signing"
)

// sampleRoute returns a route for p with a suitable secret. If testKey is set, a generated
// key replaces the provider's public keys.
func sampleRoute(t *testing.T, p *provider.Preset, testKey bool) *config.Route {
	t.Helper()
	text := "version: 1\nupstream: http://127.0.0.1:1\nstate_dir: " + t.TempDir() + "\npublic_url: https://shop.example\nroutes:\n  shop:\n    path: /hook\n    provider: " + p.Name + "\n"
	if secret, err := signing.NewSecret(p.Verify); err == nil {
		text += fmt.Sprintf("    secrets: %q\n", secret)
	} else if p.Name == "plaid" || p.Name == "ebay" {
		text += "    secrets: of-the-api\n"
	}
	if testKey {
		key, err := signing.NewTestKey(p.Verify)
		if err != nil {
			t.Fatal(err)
		}
		text += fmt.Sprintf("    test_key: %q\n", key)
	}
	if p.CallerRequired {
		text += "    caller: {header: Authorization}\n"
	}
	if len(p.Params) > 0 {
		text += "    params:\n"
	}
	for _, name := range slices.Sorted(maps.Keys(p.Params)) {
		text += fmt.Sprintf("      %s: %q\n", name, p.Params[name].Example)
	}
	file := filepath.Join(t.TempDir(), "oncegate.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := configfile.Load(configfile.Options{Path: file})
	if err != nil {
		t.Fatal(err)
	}
	return c.Routes[0]
}

// For every preset, each Sampler must produce a new event whose first delivery and retry
// both pass verification.
func TestSamples(t *testing.T) {
	presets, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	target := &url.URL{Scheme: "http", Host: "shop.example", Path: "/hook"}
	var unsignable []string
	for _, p := range presets {
		route := sampleRoute(t, p, false)
		if s, err := NewSampler(route, p.ProbeSample(), target, ""); err != nil {
			t.Fatal(err)
		} else if _, err := s.Signed(0, time.Now()); errors.Is(err, signing.ErrCannotSign) {
			unsignable = append(unsignable, p.Name)
			route = sampleRoute(t, p, true)
		}
		t.Run(p.Name, func(t *testing.T) { testSample(t, route, p.Sample, target) })
		t.Run("harmless "+p.Name, func(t *testing.T) { testSample(t, route, p.ProbeSample(), target) })
	}
	if want := []string{"amazon-sns", "apple-app-store-v2", "ebay", "google-cloud-tasks", "google-play-rtdn", "google-pubsub", "paypal", "plaid", "truelayer"}; !slices.Equal(unsignable, want) {
		t.Errorf("can't be signed without a test key: %v, want %v", unsignable, want)
	}
}

func testSample(t *testing.T, route *config.Route, sample provider.Sample, target *url.URL) {
	p := route.Preset
	one, err := NewSampler(route, sample, target, "")
	if err != nil {
		t.Fatal(err)
	}
	other, err := NewSampler(route, sample, target, "")
	if err != nil {
		t.Fatal(err)
	}
	if string(one.First.Body)+one.First.Target+fmt.Sprint(one.First.Header) == string(other.First.Body)+other.First.Target+fmt.Sprint(other.First.Header) {
		t.Error("two samplers produced identical requests")
	}
	if len(p.Key) > 0 && (one.Key == other.Key || one.Key == "") {
		t.Errorf("event key %q is empty or not unique", one.Key)
	}
	for n := range 2 {
		d, err := one.Signed(n, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		if route.Verifier != nil {
			if err := route.Verifier.Verify(t.Context(), d); err != nil {
				t.Errorf("delivery %d: %v", n, err)
			}
		}
		if key, err := one.keyOf(d); err != nil || key != one.Key {
			t.Errorf("delivery %d: key %q, want %q (%v)", n, key, one.Key, err)
		}
	}
}

func TestIDReplacement(t *testing.T) {
	for _, c := range []struct {
		sample         provider.Sample
		key, id        string
		from, to, want string
	}{
		{provider.Sample{}, "acct/evt_1", "evt_2", "evt_1", "evt_2", ""},
		{provider.Sample{}, "#12", "x", "", "", "IDs are numbers"},
		{provider.Sample{}, "a", `"`, "", "", "without quotes"},
		{provider.Sample{EventID: "uuid"}, "sha256-00", "other", "uuid", "other", ""},
		{provider.Sample{EventID: "901"}, "AC1/SM901", "SM0a1b", "SM901", "SM0a1b", ""},
		{provider.Sample{EventID: "901"}, "AC1/SM901", "MM0a1", "SM901", "MM0a1", ""},
		{provider.Sample{EventID: "901"}, "AC1/SM901", "902", "901", "902", ""},
		{provider.Sample{EventID: "abc", EventIDBase64: true}, "k", "xyz123", "YWJj", "eHl6MTIz", ""},
		{provider.Sample{EventID: "abc", EventIDBase64: true}, "k", "xy", "", "", "multiple of 3"},
	} {
		from, to, err := idReplacement(&c.sample, c.key, c.id)
		if from != c.from || to != c.to {
			t.Errorf("ID %q replaces %q with %q, want %q with %q", c.id, from, to, c.from, c.to)
		}
		if (err == nil) != (c.want == "") {
			t.Errorf("ID %q: error = %v, want an error: %v", c.id, err, c.want != "")
		}
		if err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("ID %q: error = %v, want it to contain %q", c.id, err, c.want)
		}
	}
}

func TestRandomIDLike(t *testing.T) {
	for id, form := range map[string]string{
		"evt_1NxV5y":                           `^evt_[1-9][A-Z][a-z][A-Z][1-9][a-z]$`,
		"72d3162e-cc78-11e3-81ab-4c9367dc0958": `^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`,
		"1234567":                              `^[1-9]{7}$`,
		"":                                     `^$`,
	} {
		got := randomIDLike(id)
		if !regexp.MustCompile(form).MatchString(got) || id != "" && got == id {
			t.Errorf("randomIDLike(%s) = %s, want a different ID in the same format", id, got)
		}
	}
}

func TestLastPart(t *testing.T) {
	for key, want := range map[string]string{
		"evt_1": "evt_1", "acct_1/evt_1": "evt_1", "a%2Fb": "a/b", "x/%23": "#",
	} {
		if got, number := lastPart(key); got != want || number {
			t.Errorf("lastPart(%s) = %s, %v", key, got, number)
		}
	}
	if got, number := lastPart("x/#12"); got != "12" || !number {
		t.Errorf("lastPart of a number = %s, %v; want 12, true", got, number)
	}
}
