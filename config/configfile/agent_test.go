package configfile

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"oncegate/config"
)

const transactionTop = "upstream: http://127.0.0.1:1\nstate_dir: /tmp\nnamespace: shop\n"

func loadWithAgentKey(t *testing.T, key, yaml string) (*config.Config, error) {
	t.Helper()
	file := t.TempDir() + "/key"
	if err := os.WriteFile(file, []byte(key+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return Load(writeConfig(t, transactionTop+"agent_key_file: "+file+"\n"+yaml))
}

func transactionRoute(settings string) string {
	return "routes:\n  a: {path: /a, agent: transaction, " + settings + "}\n"
}

func TestTransactionCombinations(t *testing.T) {
	const (
		secret = "secrets: whsec_5d41402abc4b2a76b9719d911017c592, "
		own    = "verify: none, key: {json: /id}, lock: {key: {json: /c}}, "
	)
	route := transactionRoute
	for _, c := range []struct{ name, yaml, wantError, wantWarning string }{
		{"own lock", route(own), "", ""},
		{"neither lock nor inbox", route(secret + "provider: stripe"), "set mode: inbox, or add a lock", ""},
		{"concurrency without a lock", route(secret + "provider: stripe, mode: inbox, concurrency: 8"), "", "one at a time"},
		{"order without a lock", route(secret + "provider: stripe, mode: inbox, order: arrival"), "would block all the others", ""},
		{"batch", route(own + "each: /events"), "cannot be used with batches", ""},
		{"latest", route("provider: mollie-classic"), "cannot be used with run: latest", ""},
		{"unsigned caller", route("provider: idempotency-key, caller: {header: Authorization}"), "has the caller setting", ""},
		{"missing key forwarded", route(own + "on_missing_key: forward"), "set on_missing_key: reject", ""},
		{"outage forwarded", route(own) + "on_store_outage: forward", "set on_store_outage: reject", ""},
		{"overload forwarded", route(own + "on_overload: forward"), "set on_overload: reject", ""},
		{"daily limit", route("provider: paypal-ipn, lock: {key: {form: txn_id}}"), "cannot be used with agent: transaction", ""},
		{"daily limit in an inbox", route("provider: paypal-ipn, mode: inbox"), "cannot be used with agent: transaction", ""},
		{"no daily limit", route("provider: paypal-ipn, lock: {key: {form: txn_id}}, max_daily_events: 0"), "", "fill the store"},
		{"optional lock", route(own) + "objects: {a: {on_timeout: forward}}", "on_timeout: reject", ""},
		{"provider never retries", route(secret + "provider: github"), "requires mode: inbox", ""},
		{"provider deletes webhooks", route(secret + "provider: shopify"), "requires mode: inbox", ""},
		{"inbox", route(secret + "provider: shopify, mode: inbox"), "", "unencrypted"},
		{"observed", route(secret + "provider: github, mode: observe"), "", ""},
		{"relative prefix", route(own + "agent_prefix: api"), "must be a plain path", ""},
		{"prefix with a query", route(own + "agent_prefix: '/a?'"), "must be a plain path", ""},
		{"prefix at the handler", route(own + "agent_prefix: /a"), "use a shorter prefix", ""},
		{"no app limit", route(own + "app_limit: 0"), "must not be 0", ""},
		{"short retention", route(own + "retention: 1s"), "at least app_limit", ""},
		{"scope without a worker", "scopes: {cron: {app_limit: 1m, agent: transaction}}", "only for Laravel's queued jobs", ""},
		{"unordered queue", "queues: {q: {path: /q, agent: transaction, sqs: {url: 'https://sqs/1/q'}}}", "", "two messages for one object"},
	} {
		t.Run(c.name, func(t *testing.T) {
			loaded, err := loadWithAgentKey(t, strings.Repeat("k", 32), c.yaml)
			if (err == nil) != (c.wantError == "") || !strings.Contains(fmt.Sprint(err), c.wantError) {
				t.Fatalf("got error %v, want %q", err, c.wantError)
			}
			if err != nil {
				return
			}
			warnings := fmt.Sprint(loaded.Warnings)
			if !strings.Contains(warnings, c.wantWarning) || c.wantWarning == "" && strings.Contains(warnings, ".agent") {
				t.Errorf("got warnings %s, want %q", warnings, c.wantWarning)
			}
			if r := loaded.RoutesAndQueues()[0]; !r.Agent.On() || r.OnUnknown != config.UnknownHold {
				t.Errorf("got transaction %v and on_unknown %s, want true and hold", r.Agent.On(), r.OnUnknown)
			}
		})
	}
}

func TestTransactionScopesInheritSettings(t *testing.T) {
	const scopes = "scopes: {jobs: {app_limit: 1m, agent: transaction}, jobs/A: {wait: 1s}, jobs/B: {agent: off}, jobs/C: {on_unknown: retry}}\n"
	for top, want := range map[string]string{
		"":                  "true hold, true hold, false retry, true retry, ",
		"on_unknown: retry": "true retry, true retry, false retry, true retry, ",
	} {
		c, err := Load(writeConfig(t, transactionTop+scopes+top))
		if err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		for _, s := range c.Claims.Scopes[:4] {
			fmt.Fprintf(&got, "%v %s, ", s.Policy.Agent, s.OnUnknown)
		}
		if got.String() != want {
			t.Errorf("with %q: got %q, want %q", top, &got, want)
		}
	}
}

func TestAgentKeyIsRequiredOnlyIfUsed(t *testing.T) {
	route := transactionRoute("verify: none, key: {json: /id}")
	if _, err := Load(writeConfig(t, transactionTop+route)); !strings.Contains(fmt.Sprint(err), "is required with the agent") {
		t.Errorf("without a key: got %v", err)
	}
	if _, err := loadWithAgentKey(t, "xyzzy", route); !strings.Contains(fmt.Sprint(err), "at least 32 characters") {
		t.Errorf("with a short key: got %v", err)
	}
	if _, err := loadWithAgentKey(t, "", strings.Replace(route, "transaction", "off", 1)); err != nil {
		t.Errorf("with an unused key: got %v", err)
	}
}

func TestTrackingKeepsTheRoutesSettings(t *testing.T) {
	for _, settings := range []string{"provider: stripe", "provider: github", "provider: shopify"} {
		load := func(mode string) *config.Route {
			t.Helper()
			yaml := fmt.Sprintf("routes: {a: {path: /a, secrets: whsec_5d41402abc4b2a76b9719d911017c592, agent: %s, %s}}", mode, settings)
			c, err := loadWithAgentKey(t, strings.Repeat("k", 32), yaml)
			if err != nil {
				t.Fatal(err)
			}
			return c.Routes[0]
		}
		off, track := load("off"), load("track")
		if track.OnStoreOutage != off.OnStoreOutage {
			t.Errorf("%s: on_store_outage = %s, want %s as without the agent", settings, track.OnStoreOutage, off.OnStoreOutage)
		}
		if track.OnOverload != off.OnOverload {
			t.Errorf("%s: on_overload = %s, want %s as without the agent", settings, track.OnOverload, off.OnOverload)
		}
		if track.OnMissingKey != off.OnMissingKey {
			t.Errorf("%s: on_missing_key = %s, want %s as without the agent", settings, track.OnMissingKey, off.OnMissingKey)
		}
		if track.Ordering != nil {
			t.Errorf("%s: got the lock %+v, want none", settings, track.Ordering)
		}
		if track.OnUnknown != config.UnknownHold {
			t.Errorf("%s: on_unknown = %s, want hold", settings, track.OnUnknown)
		}
	}
}

func TestAgentRequiresNamespace(t *testing.T) {
	for _, yaml := range []string{
		"routes: {a: {path: /a, verify: none, key: {json: /id}, agent: track}}",
		"queues: {q: {path: /q, agent: transaction, sqs: {url: 'https://sqs/1/q'}}}",
		"scopes: {jobs: {app_limit: 1m}, jobs/A: {agent: track}}",
	} {
		_, err := Load(writeConfig(t, "upstream: http://127.0.0.1:1\nstate_dir: /tmp\n"+yaml))
		if !strings.Contains(fmt.Sprint(err), "namespace: is required with the agent") {
			t.Errorf("%s: got %v", yaml, err)
		}
	}
}
