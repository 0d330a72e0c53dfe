package configfile

import (
	"strings"
	"testing"
)

func TestKeyRuleFingerprint(t *testing.T) {
	// This hash of Stripe's key rule is saved in users' stores. If a code change altered it,
	// oncegate would report a changed key rule to all of them after an upgrade.
	const stripe = "c53710273fdb"
	for settings, same := range map[string]bool{
		"provider: stripe":                                    true,
		"provider: stripe, mode: observe":                     true,
		"provider: stripe, mode: inbox":                       true,
		"provider: stripe, tags: {a: {json: /a}}":             true,
		"provider: stripe, key: [{json: /type}, {json: /id}]": false,
		"provider: stripe, each: /events":                     false,
		"provider: stripe, on_mismatch: run":                  false,
		"provider: paddle":                                    false,
	} {
		c, err := Load(writeConfig(t, "upstream: http://127.0.0.1:1\nstate_dir: /tmp\nroutes:\n  a: {path: /a, secrets: whsec_of_these_tests_only, "+settings+"}\n"))
		if err != nil {
			t.Fatal(err)
		}
		if got := c.KeyRules()["a"]; (got == stripe) != same {
			t.Errorf("%s: fingerprint %s; should equal %s: %t", settings, got, stripe, same)
		}
	}
}

func TestCallerNeedsARuleThatKeepsRequestsApart(t *testing.T) {
	const (
		id        = "{header: Idempotency-Key, optional: true}"
		unsigned  = "verify: none, "
		signed    = "verify: {hmac: sha256, header: X-Sig}, secrets: whsec_of_these_tests_only, "
		secondary = "key: {header: Idempotency-Key}, secondary_key: {digest: body}"
	)
	for name, c := range map[string]struct{ settings, rejected string }{
		"an optional ID":               {unsigned + "key: " + id, "key"},
		"the path and an optional ID":  {unsigned + "key: [{method: true}, {path: '^(.*)$'}, " + id + "]", "key"},
		"an ID and an optional one":    {unsigned + "key: [{json: /id}, " + id + "]", ""},
		"an ID in the path":            {unsigned + "key: {path: '^/a/(.+)$'}", ""},
		"a secondary key for everyone": {unsigned + secondary, "secondary_key"},
		"a signed secondary key":       {signed + secondary, ""},
	} {
		t.Run(name, func(t *testing.T) {
			route := "a: {path_prefix: /a/, caller: {header: X-Client}, " + c.settings + "}"
			_, err := Load(writeConfig(t, "upstream: http://127.0.0.1:1\nstate_dir: /tmp\nroutes:\n  "+route+"\n"))
			if (err == nil) != (c.rejected == "") || err != nil && !strings.Contains(err.Error(), "routes.a."+c.rejected+": ") {
				t.Errorf("error = %v, want one for the setting %q", err, c.rejected)
			}
		})
	}
}
