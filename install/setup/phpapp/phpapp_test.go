package phpapp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"oncegate/provider"
)

func folder(t *testing.T, files map[string]string) string {
	t.Helper()
	tree, dir := fstest.MapFS{}, t.TempDir()
	for name, text := range files {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	if err := os.CopyFS(dir, tree); err != nil {
		t.Fatal(err)
	}
	return dir
}

func wantHooks(t *testing.T, hooks []Webhook, want ...string) {
	t.Helper()
	var got []string
	for _, w := range hooks {
		got = append(got, w.Provider+"="+w.Path+w.Optional)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

const routeList = "Deprecated: something [in] a package\n" +
	`[{"verbs":["POST"],"pattern":"billing\/in","handler":"Laravel\\Cashier\\Http\\Controllers\\WebhookController@handleWebhook"},` +
	`{"verbs":["POST"],"pattern":"in","name":"webhook-client-github","handler":"Spatie\\WebhookClient\\Http\\Controllers\\WebhookController"},` +
	`{"verbs":["POST"],"pattern":"pay\/{key?}","handler":"App\\PayPalWebhookController"},` +
	`{"verbs":["GET","POST"],"pattern":"hooks\/twilio\/voice","handler":"Closure"},` +
	`{"verbs":["POST"],"pattern":"paypal\/ipn","handler":"Closure"},` +
	`{"verbs":["POST"],"pattern":"hooks\/stripe-to-slack","handler":"Closure"},` +
	`{"verbs":["POST"],"pattern":"admin\/stripe\/webhooks","handler":"Closure","login":true,"session":true},` +
	`{"verbs":["POST"],"pattern":"stripe\/callback","handler":"Closure"},` +
	`{"verbs":["GET","HEAD"],"pattern":"docs\/stripe\/webhook","handler":"Closure","session":true}]` + "\n"

func TestWebhookClientRoutes(t *testing.T) {
	presets, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	app := Laravel{t.TempDir(), func(_ context.Context, script string, _ ...string) ([]byte, error) {
		if script == webhookClientScript {
			return []byte(`[{"name":"default","header":"Signature"},{"name":"stripe","header":"Signature"},` +
				`{"name":"lemonsqueezy","header":"X-Signature"},{"name":"hostile","header":"${APP_KEY}"}]`), nil
		}
		var routes []route
		for _, name := range []string{"default.x7Kp", "stripe", "lemonsqueezy", "hostile", "custom"} {
			routes = append(routes, route{Verbs: []string{"POST"}, Pattern: name, Name: "api.webhook-client-" + name})
		}
		return json.Marshal(routes)
	}}
	hooks, err := app.Webhooks(t.Context(), presets)
	if err != nil {
		t.Fatal(err)
	}
	wantHooks(t, hooks, "webhook-client=/default.x7Kp", "webhook-client=/stripe", "lemonsqueezy=/lemonsqueezy", "=/hostile", "=/custom")
}

func TestWebhooks(t *testing.T) {
	var presets []*provider.Preset
	for _, name := range []string{"github", "mollie", "paypal", "paypal-ipn", "slack", "stripe", "twilio", "twilio-voice"} {
		p, err := provider.Get(name)
		if err != nil {
			t.Fatal(err)
		}
		presets = append(presets, p)
	}
	dir := folder(t, map[string]string{
		"composer.lock": `{"packages":[{"name":"laravel/cashier"},{"name":"spatie/laravel-webhook-client"}]}`,
		"wp-content/plugins/woocommerce-gateway-stripe/readme.txt": "",

		"index.php": "php://input HTTP_STRIPE_SIGNATURE", "pay/in.php": "php://input HTTP_STRIPE_SIGNATURE",
		"mollie/webhook.php": "$_POST", "contact.php": "$_POST", "vendor/stripe/webhook.php": "php://input",
	})
	var failure error
	app := Laravel{dir, func(context.Context, string, ...string) ([]byte, error) { return []byte(routeList), failure }}
	hooks, err := app.Webhooks(t.Context(), presets)
	if err != nil {
		t.Fatal(err)
	}
	wantHooks(t, hooks, "stripe=/billing/in", "github=/in", "paypal=/pay/{key?}", "twilio-voice=/hooks/twilio/voice", "paypal-ipn=/paypal/ipn", "=/hooks/stripe-to-slack",
		"stripe=/stripe/callback")

	failure = errors.New("exit status 255")
	if hooks, err = app.Webhooks(t.Context(), presets); !errors.Is(err, failure) {
		t.Errorf("got error %v, want PHP's error", err)
	}
	wantHooks(t, hooks, "stripe=/stripe/webhook")
	wantHooks(t, WordPress(dir, nil), "stripe=/?wc-api=wc_stripe")
	if hooks, err = Scripts(dir, presets); err != nil {
		t.Fatal(err)
	}
	wantHooks(t, hooks, "mollie=/mollie/webhook.php", "stripe=/pay/in.php")
}

func TestSecretVariables(t *testing.T) {
	env := map[string]string{
		"STRIPE_SECRET": "x", "STRIPE_WEBHOOK_SECRET": "x", "STRIPE_CONNECT_WEBHOOK_SECRET": "x", "STRIPE_TEST_WEBHOOK_SECRET": "x",
		"STRIPE_WEBHOOK_TOLERANCE": "300", "PADDLE_WEBHOOK_SECRET": "", "LEMON_SQUEEZY_SIGNING_SECRET": "x", "PAYSTACK_SECRET_KEY": "x",
	}
	for name, want := range map[string]string{
		"stripe": "[STRIPE_WEBHOOK_SECRET STRIPE_CONNECT_WEBHOOK_SECRET]", "paddle": "[]",
		"lemonsqueezy": "[LEMON_SQUEEZY_SIGNING_SECRET]", "paystack": "[PAYSTACK_SECRET_KEY]",
	} {
		preset, err := provider.Get(name)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(SecretVariables(preset, env)); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}

func TestComposerLockMustBeRegularFile(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink(os.DevNull, dir+"/composer.lock"); err != nil {
		t.Fatal(err)
	}
	if _, err := installed(dir); err == nil || !strings.Contains(err.Error(), "not a regular file") {
		t.Errorf("got error %v, want a device file to be rejected", err)
	}
}

func TestSettingsFindLongestJobTimeout(t *testing.T) {
	for code, want := range map[string]int{
		`class A implements ShouldQueue { public $timeout = 120; }`:         120,
		`class A implements ShouldQueue { public int $timeout = 60 * 15; }`: 900,
		`class HttpClient { public $timeout = 120; }`:                       60,

		`#[Timeout(120)] class A extends BaseJob {}`:                120,
		`#[Tries(3), Timeout(timeout: 1_200)] class A {}`:           1200,
		`#[\Illuminate\Queue\Attributes\Timeout(120)] class A {}`:   120,
		`#[Timeout(90)] class A {} #[Timeout(120)] class B {}`:      120,
		`#[Tries(3)] class A { function f() { setTimeout(120); } }`: 60,
	} {
		app := Laravel{
			Dir: folder(t, map[string]string{"app/Jobs/A.php": code}),
			PHP: func(context.Context, string, ...string) ([]byte, error) { return []byte("null"), nil },
		}
		if s, err := app.Settings(t.Context()); err != nil || s.Timeout != want {
			t.Errorf("%s: got %d, %v; want %d", code, s.Timeout, err, want)
		}
	}
}
