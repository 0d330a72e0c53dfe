//go:build integration

package setup

import (
	"cmp"
	"context"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"oncegate/admin/doctor"
	"oncegate/config"
)

// newLaravelFixture returns a host with the end-to-end tests' Laravel app. routes replaces the
// app's routes that have no middleware.
func newLaravelFixture(t *testing.T, routes string) fixture {
	f := newFixture(t, mainSite+toPHP+"}")
	app := f.dir + "/releases/1"
	must(t, os.CopyFS(app, os.DirFS("../../e2e/testdata/app")))
	must(t, os.MkdirAll(app+"/bootstrap/cache", 0o777))
	must(t, os.Chmod(app+"/bootstrap/cache", 0o777))
	f.write(t, "current/routes/webhooks.php", `<?php use Illuminate\Support\Facades\Route; $ok = fn () => 'ok'; `+routes)
	return f
}

const stripeRoute = `Route::post('stripe/webhook', $ok);`

// webhookAdvice returns the advice of the warnings about the webhook at a path.
func webhookAdvice(p *Plan, path string) (advice string) {
	for _, f := range p.Report {
		if f.What == "webhook" && f.Where == path && f.Verdict == doctor.Warning {
			advice += f.Advice
		}
	}
	return advice
}

func TestLikelyWebhooksAreListedWithTheirFlag(t *testing.T) {
	f := newLaravelFixture(t, stripeRoute+`
Route::post('api/payment-callback', $ok);
Route::post('slack/events', $ok);
Route::any('pay/razorpay', $ok);
Route::get('bank/postback', $ok);
Route::post('paystackwebhook', $ok);
Route::post('partner/webhook', $ok)->middleware('auth:api');
Route::post('bank/result', $ok)->middleware('web')->withoutMiddleware(App\Http\Middleware\VerifyCsrfToken::class);
Route::post('mpesa/confirmation', $ok);
Route::post('api/payments/confirm', $ok);
Route::post('api/v1/github/push', $ok);
Route::post('api/payments', $ok)->middleware('auth:api');
Route::post('request-a-callback', $ok)->middleware('web');
Route::get('login/github/callback', $ok)->middleware('web');
Route::post('admin/stripe/webhooks', $ok)->middleware(['web', 'auth']);
Route::post('api/email/resend', $ok);`)
	p, output := f.plan(t, "current", Options{Kind: Laravel})
	f.writeFiles(t, p)
	if got := len(p.Config.Routes); got != 1 {
		t.Errorf("got %d routes, want only Stripe's:\n%s", got, output)
	}
	for path, provider := range map[string]string{
		"/api/payment-callback": "PROVIDER", "/slack/events": "slack", "/pay/razorpay": "razorpay", "/bank/postback": "PROVIDER",
		"/paystackwebhook": "paystack", "/partner/webhook": "PROVIDER", "/bank/result": "PROVIDER",
		"/mpesa/confirmation": "PROVIDER", "/api/payments/confirm": "PROVIDER", "/api/v1/github/push": "github",
	} {
		wantTexts(t, webhookAdvice(p, path), "--route "+provider+"="+path)
	}
	for _, page := range []string{"/request-a-callback", "/login/github/callback", "/admin/stripe/webhooks", "/api/email/resend", "/api/payments"} {
		if got := webhookAdvice(p, page); got != "" {
			t.Errorf("%s: got the advice %q, want none", page, got)
		}
	}

	f.write(t, "etc/oncegate.yaml", p.Files[f.configFile()].Written.Text+"# edited\n")
	p, _ = f.plan(t, "current", Options{Kind: Laravel})
	wantTexts(t, webhookAdvice(p, "/slack/events"), "oncegate.yaml")
	if got := webhookAdvice(p, "/stripe/webhook"); got != "" {
		t.Errorf("the protected webhook got the advice %q, want none", got)
	}
}

func TestBrokenControllerDoesNotHideWebhooks(t *testing.T) {
	for name, source := range map[string]string{
		"missing class": "",
		"exception":     "class Broken { function __construct() { throw new \\Exception; } function getMiddleware() {} }",
		"fatal error":   "class Broken implements \\Countable {}",
		"exit":          "exit(1);",
	} {
		t.Run(name, func(t *testing.T) {
			f := newLaravelFixture(t, `Route::post('report', 'App\Broken@run'); Route::post('stripe/webhook', $ok)->middleware('web');
Route::post('paddle/webhook', $ok)->middleware('web');`)
			f.write(t, "current/app/Broken.php", "<?php namespace App; "+source)
			_, output := f.plan(t, "current", Options{Kind: Laravel})
			wantTexts(t, output, `+    path: "/stripe/webhook"`, "add 'paddle/webhook' to $except")
		})
	}
}

func TestControllerThatRequiresLoginIsNotProtected(t *testing.T) {
	f := newLaravelFixture(t, stripeRoute+`Route::post('settings/stripe/webhook', 'App\Settings@save')->middleware('web');`)
	f.write(t, "current/app/Settings.php", `<?php namespace App;
class Settings extends \Illuminate\Routing\Controller { function __construct() { $this->middleware('auth'); } function save() {} }`)
	if _, output := f.plan(t, "current", Options{Kind: Laravel}); strings.Contains(output, "/settings/") {
		t.Errorf("the plan mentions the settings page:\n%s", output)
	}
}

func TestUsualSecretVariablesAreFound(t *testing.T) {
	f := newLaravelFixture(t, stripeRoute+`Route::post('webhooks/mercadopago', $ok); Route::post('api/payment-callback', $ok);`)
	f.write(t, "current/.env", `STRIPE_WEBHOOK_SECRET=whsec_of_these_tests_only
STRIPE_CONNECT_SECRET=whsec_of_the_connect_endpoint
XENDIT_CALLBACK_TOKEN=5d41402abc4b2a76b9719d911017c592
MERCADOPAGO_WEBHOOK_SECRET=7d793037a0760186574b0282f2f435e7
`)
	p, output := f.plan(t, "current", Options{Kind: Laravel})
	wantTexts(t, output, `["file:DIR/etc/STRIPE_WEBHOOK_SECRET.secret"]`, `["file:DIR/etc/STRIPE_CONNECT_SECRET.secret"]`, "file:DIR/etc/MERCADOPAGO_WEBHOOK_SECRET.secret")
	wantTexts(t, webhookAdvice(p, "XENDIT_CALLBACK_TOKEN"), "--route xendit=PATH")

	p, output = f.plan(t, "current", Options{Kind: Laravel, Routes: []string{"xendit=/api/payment-callback"}})
	wantTexts(t, output, "file:DIR/etc/XENDIT_CALLBACK_TOKEN.secret")
	if got := webhookAdvice(p, "XENDIT_CALLBACK_TOKEN") + webhookAdvice(p, "/api/payment-callback"); got != "" {
		t.Errorf("with --route, got the advice %q, want none", got)
	}
}

func TestLikelyScriptsAndPluginsAreListed(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.write(t, "current/public/payfast/notify.php", "$_REQUEST")
	f.write(t, "current/public/wp-content/plugins/bank/bank.php", "add_action( 'woocommerce_api_wc_bank', 'paid' );")
	for kind, want := range map[Kind]string{PHP: "--route payfast=/payfast/notify.php", WordPress: "--route PROVIDER=/wc-api/wc_bank"} {
		_, output := f.plan(t, "current", Options{Kind: kind})
		wantTexts(t, output, want)
	}
}

func TestWooPaymentsIsListedAsUnprotected(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.write(t, "current/public/wp-content/plugins/woocommerce-payments/woocommerce-payments.php", "<?php")
	_, output := f.plan(t, "current", Options{Kind: WordPress})
	wantTexts(t, output, "--route PROVIDER=/wp-json/wc/v3/payments/webhook")

	_, output = f.plan(t, "current", Options{Kind: WordPress, Routes: []string{"woopayments:turns=/wp-json/wc/v3/payments/webhook"}})
	if !strings.Contains(output, "run: turns") || strings.Contains(output, "NOT protected") {
		t.Errorf("with the advised route, want turns and no warning, got:\n%s", output)
	}
}

func TestHandlerThatSleepsGetsNoLock(t *testing.T) {
	const classes = `<?php namespace App;
class Base extends \Illuminate\Routing\Controller { function updated() { usleep(500); } }
trait Waits { function updated() { \Illuminate\Support\Sleep::for(2); } }
class Handler `
	for name, c := range map[string]struct {
		route, class string
		wantLock     bool
	}{
		"closure":         {route: "function () {\nsleep(2);\n}"},
		"another method":  {class: "{ function __invoke() {} function updated() { sleep(2); } }"},
		"parent class":    {class: "extends Base { function __invoke() {} }"},
		"trait":           {class: "{ use Waits; function __invoke() {} }"},
		"comment or text": {class: "{ function __invoke() { /* sleep(2); */ return 'sleep(2)'; } }", wantLock: true},
		"other code":      {route: "$ok", wantLock: true},
	} {
		t.Run(name, func(t *testing.T) {
			handler := cmp.Or(c.route, "'App\\Handler'")
			f := newLaravelFixture(t, "\nRoute::post('stripe/webhook', "+handler+");\nRoute::post('billing/{shop}', "+handler+");")
			f.write(t, "current/app/Handler.php", classes+cmp.Or(c.class, "{}"))
			p := f.apply(t, "current", Options{Kind: Laravel, Routes: []string{"stripe=/billing/acme"}})
			for _, route := range p.Config.Routes {
				if got := route.Ordering != nil; got != c.wantLock {
					t.Errorf("%s has a lock: %t, want %t; the report is %v", route.Path, got, c.wantLock, p.Report)
				}
			}
		})
	}
}

// newWebhookClientFixture returns a host whose app has one route of spatie/laravel-webhook-client.
func newWebhookClientFixture(t *testing.T) fixture {
	f := newLaravelFixture(t, `Route::post('partner', $ok)->name('webhook-client-default');`)
	f.write(t, "current/.env", "PARTNER=the-secret-of-partner\n")
	f.write(t, "current/config/webhook-client.php", `<?php return ['configs' => [[
    'name' => 'default', 'signing_secret' => env('PARTNER'), 'signature_header_name' => 'Signature',
    'signature_validator' => Spatie\WebhookClient\SignatureValidator\DefaultSignatureValidator::class,
]]];`)
	return f
}

// Its senders can use one body for several events, such as {"event": "updated", "order": 7}.
func TestWebhookClientOnlyTakesTurns(t *testing.T) {
	f := newWebhookClientFixture(t)
	p, output := f.plan(t, "current", Options{Kind: Laravel})
	f.writeFiles(t, p)
	if got := p.Config.Routes[0].Run; got != config.RunTurns {
		t.Errorf("run = %v, want turns:\n%s", got, output)
	}
	wantTexts(t, output, "header: Signature", "--route acme.yaml=/partner")
}

// unfinished returns a value for Host.HasUnfinished that always gives the same result.
func unfinished(found bool, err error) func(context.Context, string, string) (bool, error) {
	return func(context.Context, string, string) (bool, error) { return found, err }
}

func TestRouteTakesTurnsOnlyWhenItsEventsAreFinished(t *testing.T) {
	f := newLaravelFixture(t, stripeRoute)
	p, _ := f.plan(t, "current", Options{Kind: Laravel})
	f.writeFiles(t, p)

	turns := Options{Kind: Laravel, Routes: []string{"stripe:turns=/stripe/webhook"}}
	f.HasUnfinished = unfinished(true, nil)
	_, output := f.plan(t, "current", turns)
	wantTexts(t, output, "stripe cannot change to taking turns", "events list --scope stripe")

	f.HasUnfinished = unfinished(false, nil)
	p, output = f.plan(t, "current", turns)
	wantTexts(t, output, "changes to only taking turns")
	f.writeFiles(t, p)
	if _, output = f.plan(t, "current", turns); strings.Contains(output, "changes to only taking turns") {
		t.Errorf("the change is reported again:\n%s", output)
	}
}

func TestUnfinishedEventsOfWebhookClientDoNotBlockARotation(t *testing.T) {
	f := newWebhookClientFixture(t)
	stripe := Options{Kind: Laravel, Routes: []string{"stripe=/billing"}}
	f.write(t, "current/.env", "PARTNER=the-secret-of-partner\nSTRIPE_WEBHOOK_SECRET=whsec_before_the_rotation_of_it\n")
	p, _ := f.plan(t, "current", stripe)
	// Store the site with an event key on the partner's route.
	text := regexp.MustCompile(`run: turns.*`).ReplaceAllLiteralString(p.Files[f.configFile()].Written.Text,
		"verify: {hmac: sha256, header: Signature, format: \"{hex}\"}\n    secrets: the-secret-of-partner\n    key: {digest: body}")
	p.changes = slices.DeleteFunc(p.changes, func(c change) bool { return c.path == f.configFile() })
	must(t, p.write(f.configFile(), text, 0o644))
	f.writeFiles(t, p)

	const rotated = "whsec_after_the_rotation_of_it"
	f.write(t, "current/.env", "PARTNER=the-secret-of-partner\nSTRIPE_WEBHOOK_SECRET="+rotated+"\n")
	for _, step := range []struct {
		unfinished bool
		err        error
		keepsKey   bool
		report     string
	}{
		{true, nil, true, "because it has unfinished events"},
		{false, errors.New("the store is down"), true, "the store is down"},
		{false, nil, false, "changes to only taking turns"},
	} {
		f.HasUnfinished = unfinished(step.unfinished, step.err)
		p, output := f.plan(t, "current", Options{Kind: Laravel})
		wantTexts(t, output, step.report)
		f.writeFiles(t, p)
		partner, billing := p.Config.Routes[0], p.Config.Routes[1]
		if partner.UsesKeys() != step.keepsKey {
			t.Errorf("%+v: the partner's route has keys: %t", step, partner.UsesKeys())
		}
		if got := billing.Verifier.Secrets(); !slices.Equal(got, []string{rotated}) {
			t.Errorf("%+v: the other route has the secrets %q, want the new one", step, got)
		}
	}
}

func TestMolliesClassicWebhookStaysUnsignedBesideItsEvents(t *testing.T) {
	const classic = `Route::post('mollie/payment-webhook', $ok);`
	f := newLaravelFixture(t, classic)
	f.apply(t, "current", Options{Kind: Laravel, Mode: config.ModeEnforce, Agent: "off"})

	f.edit(t, "current/routes/webhooks.php", classic, classic+`Route::post('webhooks/mollie', 'Mollie\Laravel\Controllers\HandleIncomingWebhook@__invoke');`)
	f.write(t, "current/.env", "MOLLIE_WEBHOOK_SIGNING_SECRETS=Zk3mQ8rT1vXy7BqL9wE2nP5sD4fG6hJ8\n")
	p := f.apply(t, "current", Options{Kind: Laravel})
	var got []string
	for _, route := range p.Config.Routes {
		got = append(got, route.Pattern.Path+"="+route.Preset.Name+","+string(route.Mode()))
	}
	if want := []string{"/mollie/payment-webhook=mollie-classic,enforce", "/webhooks/mollie=mollie,enforce"}; !slices.Equal(got, want) {
		t.Errorf("got the routes %q, want %q", got, want)
	}
}
