package setup

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"oncegate/admin/doctor"
	"oncegate/config"
	"oncegate/install/setup/phpapp"
	"oncegate/provider"
	"oncegate/transport/agentproto"
	"oncegate/verify/signing"
)

func TestCashierRouteLocksTheCustomer(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.write(t, "current/composer.lock", `{"packages": [{"name": "laravel/cashier"}]}`)
	_, output := f.plan(t, "current", Options{Kind: Laravel, Routes: []string{"stripe=/billing/in"}})
	if strings.Count(output, "+    lock: {object: customer, key: {json: /data/object/customer}}") != 2 {
		t.Errorf("both routes should lock the customer:\n%s", output)
	}
}

func TestWooCommerceStripeSucceedsOnlyWith200(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.write(t, "current/public/wp-content/plugins/woocommerce-gateway-stripe/index.php", "<?php")
	f.write(t, "current/public/wp-config.php", "<?php\ndefine('WP_ALLOW_MULTISITE', true);\n// define('MULTISITE', true);\n")
	_, output := f.plan(t, "current", Options{Kind: WordPress})
	wantTexts(t, output, "+    success: [200]")
}

func TestInboxForProviderThatDisablesWebhooks(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.write(t, "current/.env", "SHOPIFY_API_SECRET=5d41402abc4b2a76b9719d911017c592\n")
	for _, mode := range []config.Mode{config.ModeEnforce, config.ModeObserve, config.ModeOff} {
		p, output := f.plan(t, "current", Options{Mode: mode, Routes: []string{"shopify=/shopify"}})
		if p.Config == nil {
			t.Fatalf("--mode %s gave no configuration:\n%s", mode, output)
		}
		if got := p.Config.Routes[0].Mode(); got != mode {
			t.Errorf("mode = %v, want %v", got, mode)
		}
		if got, want := p.Config.Routes[0].Handling == config.HandleInbox, mode == config.ModeEnforce; got != want {
			t.Errorf("--mode %s: inbox = %v, want %v", mode, got, want)
		}
	}
}

func TestMultisiteIsNeverTreatedAsOneSite(t *testing.T) {
	for file, text := range map[string]string{
		"public/wp-config.php":   "<?php define( 'MULTISITE', true );",
		"wp-config.php":          "<?php\nconst MULTISITE = true;",
		"config/application.php": "<?php\nConfig::define(\"MULTISITE\", env('MULTISITE'));",
	} {
		f := newFixture(t, mainSite+"}")
		f.write(t, "current/"+file, text)
		_, output := f.plan(t, "current", Options{Kind: WordPress, Routes: []string{"stripe=/wc-api/wc_stripe"}})
		wantTexts(t, output, "cannot list the sites of this WordPress multisite")
	}
}

func TestWooCommerceStripeLocksTheOrder(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.write(t, "current/public/wp-content/plugins/woocommerce-gateway-stripe/index.php", "<?php")
	_, output := f.plan(t, "current", Options{Kind: WordPress})
	wantTexts(t, output, "+    lock: {object: order, key: {json: /data/object/metadata/order_id}}")
}

func TestNoInboxForQStashWhichReadsTheJobsResult(t *testing.T) {
	f := newFixture(t, mainSite+toPHP+"}")
	f.Environ = []string{phpapp.Variable("qstash", "webhook_secret") + "=sig_5d41402abc4b2a76b9719d911017c592"}
	p, output := f.plan(t, "current", Options{Mode: config.ModeEnforce, Public: "https://shop.example", Routes: []string{"qstash=/jobs"}})
	if p.Config == nil {
		t.Fatalf("init gave no configuration:\n%s", output)
	}
	if got := p.Config.Routes[0].Handling; got != config.HandleDirect {
		t.Errorf("the route's handling is %s, want %s", got, config.HandleDirect)
	}
}

func TestInboxForProviderWhoseRetriesEndWithinAppLimit(t *testing.T) {
	f := newFixture(t, mainSite+toPHP+"}")
	f.write(t, "current/.env", "LEMON_SQUEEZY_SIGNING_SECRET=5d41402abc4b2a76b9719d911017c592\nSLACK_SIGNING_SECRET=5d41402abc4b2a76b9719d911017c593\n")
	for limit, want := range map[time.Duration]bool{60 * time.Second: true, 10 * time.Second: false} {
		p, output := f.plan(t, "current", Options{Mode: config.ModeEnforce, AppLimit: limit, Routes: []string{"lemonsqueezy=/lemon", "slack=/slack"}})
		if p.Config == nil {
			t.Fatalf("--app-limit %s gave no configuration:\n%s", limit, output)
		}
		if got := p.Config.Routes[0].Handling == config.HandleInbox; got != want {
			t.Errorf("--app-limit %s: inbox for Lemon Squeezy = %v, want %v", limit, got, want)
		}
		if p.Config.Routes[1].Handling == config.HandleInbox {
			t.Errorf("--app-limit %s: Slack got an inbox, want none", limit)
		}
		if want {
			wantTexts(t, output, "{webhook /slack warning") // Slack needs the app's response
		}
	}
}

func TestPathWithParametersBecomesAPrefix(t *testing.T) {
	const prefix, skipped = `+    path_prefix: "/webhook/"`, "add each path"
	for path, want := range map[string]string{
		"/webhook/{type}": prefix, "/webhook/*": prefix, "/webhook/:type": prefix, "/webhook/{shop}/{type?}": prefix,
		"/{tenant}/webhook": skipped, "/{type}": skipped, "/webhook-{type}": skipped,
	} {
		f := newFixture(t, mainSite+"}")
		p, output := f.plan(t, "current", Options{Routes: []string{"stripe=" + path}})
		wantTexts(t, output, want)
		if want == skipped {
			continue
		}
		f.writeFiles(t, p)
		if diff := f.apply(t, "current", Options{}).Diff(); diff != "" {
			t.Errorf("%s: the second run changed:\n%s", path, diff)
		}
	}
}

func TestSecretsOutsideDotenv(t *testing.T) {
	const secret = "whsec_that_is_in_no_dotenv_file"
	for name, c := range map[string]struct {
		server, pool string
		environ      []string
	}{
		"shell": {environ: []string{"STRIPE_WEBHOOK_SECRET=" + secret}},
		"pool":  {pool: "env[STRIPE_WEBHOOK_SECRET] = " + secret},
		"nginx": {server: "fastcgi_param STRIPE_WEBHOOK_SECRET " + secret + ";"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, mainSite+toPHP+c.server+"}")
			f.write(t, "current/.env", "STRIPE_WEBHOOK_SECRET=\n")
			f.write(t, "pool.conf", "[www]\nlisten = 9000\n"+c.pool)
			f.Environ = c.environ
			diff := f.apply(t, "current", Options{}).Diff()
			wantTexts(t, diff, "+LoadCredential=STRIPE_WEBHOOK_SECRET.secret:")
			if strings.Contains(diff+f.configText(t), secret) {
				t.Error("the diff or the configuration contains the secret")
			}
			f.Environ = nil
			if diff := f.apply(t, "current", Options{}).Diff(); diff != "" {
				t.Errorf("the second run changed:\n%s", diff)
			}
		})
	}
}

func TestNotifyAddsAChannel(t *testing.T) {
	for _, edit := range []string{"", "# edited\n"} {
		f := newFixture(t, mainSite+"}")
		check := func(url, want string) {
			t.Helper()
			got := ""
			for _, channel := range f.apply(t, "current", Options{Notify: url}).Config.Notify {
				got += channel.URL().Path
			}
			if got != want {
				t.Fatalf("after --notify %q, the channels are %s, want %s", url, got, want)
			}
		}
		check("https://chat.example/a", "/a")
		f.write(t, "etc/oncegate.yaml", f.configText(t)+edit)
		check("https://chat.example/b", "/a/b")
		check("https://chat.example/b", "/a/b")
		must(t, os.Remove(f.ConfigDir+"/notify.secret"))
		check("", "/b")
	}
}

func TestNoWarningIsAboutASettingThatInitChose(t *testing.T) {
	// These warnings are about the provider or the test's secrets, whatever init chooses.
	unavoidable := regexp.MustCompile(`routes\.[\w-]+\.(provider|verify|secrets|params)\b|failed runs are not repeated`)
	presets, err := provider.All()
	must(t, err)
	f := newAgentFixture(t, toPHP)
	f.write(t, "current/.env", "")
	t.Setenv("PATH", "") // starting PHP for each plan would only slow the test down
	for i, preset := range presets {
		if testing.Short() && i%10 != 0 {
			continue
		}
		t.Run(preset.Name, func(t *testing.T) {
			secret, _ := signing.NewSecret(preset.Verify) // empty if the provider signs with no shared secret
			if preset.Params["client_id"].Required {
				secret = cmp.Or(secret, "5d41402abc4b2a76b9719d911017c592") // the client's secret, for fetching keys
			}
			f.Environ = []string{phpapp.Variable(preset.Name, "webhook_secret") + "=" + secret}
			for name, param := range preset.Params {
				f.Environ = append(f.Environ, phpapp.Variable(preset.Name, name)+"="+param.Example)
			}
			for _, mode := range []agentproto.Mode{agentproto.Off, agentproto.Track, agentproto.Transaction} {
				o := enforcing(preset.Name + "=/hook")
				o.Agent = mode
				o.AppLimit = time.Minute
				p, output := f.plan(t, "current", o)
				if p.Config == nil && preset.CallerRequired {
					return // only the user knows what identifies a caller
				} else if p.Config == nil {
					t.Fatalf("the plan has no configuration:\n%s", output)
				}
				for _, warning := range p.Config.Warnings {
					// An inbox for SNS needs app_checks_time: false, which only the user can confirm.
					lacksInbox := strings.Contains(warning, "(app_limit); use mode: inbox") && preset.Name != "amazon-sns"
					if !unavoidable.MatchString(warning) || lacksInbox {
						t.Errorf("--agent %s: %s", mode, warning)
					}
				}
			}
		})
	}
}

func TestInitWarnsAboutUntestedSignature(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	for name, want := range map[string]bool{"tap": true, "btcpay": false} {
		f.Environ = []string{phpapp.Variable(name, "webhook_secret") + "=5d41402abc4b2a76b9719d911017c592"}
		p, output := f.plan(t, "current", enforcing(name+"=/hook"))
		got := slices.ContainsFunc(p.Report, func(finding doctor.Finding) bool { return finding.Found == provider.UntestedAdvice })
		if p.Config == nil || got != want {
			t.Errorf("%s: warned = %v, want %v:\n%s", name, got, want, output)
		}
	}
}
