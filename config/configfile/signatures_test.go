package configfile

import (
	"testing"
)

func TestSecretsIDFollowsVerificationSettings(t *testing.T) {
	const presets = "presets: {shops: {verify: {hmac: sha256, header: X-A, signed: '{param:shop}{body}'}, key: {json: /id}, params: {shop: {example: a}}}}"
	id := func(settings string) string {
		t.Helper()
		c, err := Load(writeConfig(t, "{upstream: 'http://app', "+presets+", routes: {acme: {path: /acme, key: {json: /id}, "+settings+"}}}"))
		if err != nil {
			t.Fatal(err)
		}
		return c.Routes[0].SecretsID
	}
	const secret = "secrets: secret_of_these_tests_only"
	seen := map[string]string{}
	for _, settings := range []string{
		"verify: none",
		secret + ", verify: {hmac: sha256, header: X-A}",
		secret + ", verify: {hmac: sha256, header: X-B}",
		"verify: {hmac: sha256, header: X-A, " + secret + "_1}",
		"verify: {hmac: sha256, header: X-A, " + secret + "_2}",
		secret + ", provider: shops, params: {shop: a}",
		secret + ", provider: shops, params: {shop: b}",
	} {
		got := id(settings)
		if other, ok := seen[got]; ok {
			t.Errorf("%q and %q have the same ID", settings, other)
		}
		seen[got] = settings
		if id("mode: observe, "+settings) != got {
			t.Errorf("the ID of %q depends on the mode", settings)
		}
	}
}
