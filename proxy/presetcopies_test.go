package proxy_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"oncegate/delivery"
	"oncegate/provider"
	"oncegate/verify/signing"
)

// Some copies of an event run again, because a key that stops them could also lose events. The
// preset's notes then offer that key.
func TestKeysInPresetNotesStopTheirCopies(t *testing.T) {
	t.Parallel()
	setHeader := func(name string) func(*delivery.Delivery) {
		return func(d *delivery.Delivery) { d.Header.Set(name, "2") }
	}
	for name, toCopy := range map[string]func(*delivery.Delivery){
		"gitea-forgejo": setHeader("X-Gitea-Delivery"),
		"github":        setHeader("X-GitHub-Hook-ID"),
		"twilio": func(d *delivery.Delivery) {
			d.Body = append(d.Body, "&ErrorCode=11200&ErrorUrl=https://shop.example/hook"...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			preset, err := provider.Get(name)
			if err != nil {
				t.Fatal(err)
			}
			offered := ""
			for _, match := range regexp.MustCompile("`(\\w+: [^`]+)`").FindAllStringSubmatch(strings.Join(preset.Notes, " "), -1) {
				offered += match[1] + "\n    "
			}
			for _, c := range []struct{ settings, want string }{{"", "fresh"}, {offered, "replay"}} {
				f := newPresetFixture(t, newMem(), name, c.settings)
				d := preset.Delivery("/hook")
				f.expect(f.complete(d), 200, "fresh")
				toCopy(d)
				f.expect(f.complete(d), 200, c.want)
			}
		})
	}
}

// An app that chooses its handler by an unsigned header ignores a copy with another type.
func TestCopyWithAnotherTypeDoesNotUseUpTheEvent(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, header string }{
		{"bitbucket", "X-Event-Key"},
		{"contentful", "X-Contentful-Topic"},
		{"gitea-forgejo", "X-Gitea-Event"},
		{"gitea-forgejo", "X-Forgejo-Event"},
		{"github", "X-GitHub-Event"},
		{"linear", "Linear-Event"},
		{"sentry", "Sentry-Hook-Resource"},
		{"shopify", "X-Shopify-Topic"},
	} {
		t.Run(c.header, func(t *testing.T) {
			preset, err := provider.Get(c.name)
			if err != nil {
				t.Fatal(err)
			}
			f := newPresetFixture(t, newMem(), c.name, "")
			altered := preset.Delivery("/hook")
			altered.Header.Set(c.header, "ping")
			f.expect(f.complete(altered), 200, "fresh")
			f.expect(f.complete(preset.Delivery("/hook")), 200, "fresh")
			f.expect(f.complete(preset.Delivery("/hook")), 200, "replay")
		})
	}
}

func TestChangedPayPalCopyIsReplayedAndReported(t *testing.T) {
	t.Parallel()
	preset, err := provider.Get("paypal")
	if err != nil {
		t.Fatal(err)
	}
	key, err := signing.NewTestKey(preset.Verify)
	if err != nil {
		t.Fatal(err)
	}
	for mode, results := range map[string][]string{"enforce": {"fresh", "replay"}, "inbox": {"accepted", "accepted"}} {
		t.Run(mode, func(t *testing.T) {
			settings := fmt.Sprintf("test_key: %q\n    app_checks_time: false\n    mode: %s", key, mode)
			f := newPresetFixture(t, newMem(), "paypal", settings)
			for i, result := range results {
				d := preset.Delivery("/hook")
				d.Body = fmt.Appendf(nil, `{"id":"WH-1","summary":"copy %d"}`, i)
				d.Header.Set("Paypal-Transmission-Id", fmt.Sprint(i))
				f.expect(f.complete(d), 200, result)
			}
			if got := f.sum("oncegate_payload_mismatches_total"); got != 1 {
				t.Errorf("got %d mismatches, want 1", got)
			}
		})
	}
}

// The app responds with 200 to a forgery too.
func TestForgedIPNDoesNotBlockTheRealOne(t *testing.T) {
	t.Parallel()
	f := newPresetFixture(t, newMem(), "paypal-ipn", "mode: enforce\n    lock: auto")
	const genuine = "txn_id=T1&payment_status=Completed&ipn_track_id=a1&first_name=Ren%E9&verify_sign=A7x"
	f.expect(f.post("/hook", strings.Replace(genuine, "A7x", "guess", 1), "Content-Type", pageForm), 200, "fresh")
	f.expect(f.post("/hook", genuine+"&mc_gross=1", "Content-Type", pageForm), 200, "fresh")
	f.expect(f.post("/hook", genuine, "Content-Type", "text/plain"), 200, "fresh")
	f.expect(f.post("/hook", genuine, "Content-Type", pageForm), 200, "fresh")
	f.expect(f.post("/hook", genuine, "Content-Type", pageForm), 200, "replay")
}
