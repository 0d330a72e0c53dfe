package configfile

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"oncegate/config"
)

// loadSecret loads a route that reads its secret from a file.
func loadSecret(t *testing.T, preset, secret string) (*config.Config, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	return Load(writeConfig(t, fmt.Sprintf(routeWith, preset, "file:"+file)))
}

func TestRejectsPlaceholderSecrets(t *testing.T) {
	for _, secret := range []string{
		"a", "changeme", "CHANGE_ME", "change-me", "secret", "your_webhook_secret", "<your secret here>", "whsec_...", "whsec_…", "whsec_xxx", "whsec_XXXXXXXX",
		"whsec_", "whsec_changeme", "whsec_your_secret", "xxx", "xxxxxxxxxxxx", "***", "...", "00000000", "0123", "short", "password", " changeme \n",
		"whsec_test", "whsec_testing123", "your_signing_secret", "my-webhook-secret", "test-token", "TEST_KEY_1234", "secret123", "replace-with-your-secret", "insert_key_here", "dummy",
		"12345678901234567890", "0123456789", "abcdefghijklmnop", "abababababab", "XyXyXyXyXy", "whsec_1234567890", "whsec_a9F3kQ", "a9F3kQz", "letmein",
	} {
		t.Run(secret, func(t *testing.T) {
			c, err := loadSecret(t, "stripe", secret)
			if c != nil {
				t.Error("got a configuration, want none")
			}
			if err == nil || !strings.Contains(err.Error(), "routes.shop.secrets") {
				t.Fatalf("got error %v, want the secret to be rejected", err)
			}
			// Look for the secret only in the text after the setting's name. The error
			// starts with a temporary file's path, which contains the subtest's name and
			// could match the secret.
			_, messages, _ := strings.Cut(err.Error(), "routes.shop.secrets")
			if text := strings.TrimSpace(secret); len(text) > 6 && strings.Contains(messages, text) {
				t.Errorf("the error reveals the secret: %v", err)
			}
		})
	}
	for preset, secret := range map[string]string{
		"stripe": "whsec_9f0cW3a81kQzP0x7", "github": "It's a Secret to Everybody", "paystack": "sk_live_9f0c2b7a41d06e58", "shopify": "shpss_0123456789abcdef", "telegram": "abcabcab", "gitlab": "aaaaaaab", "box": "key to the sea, 9",
	} {
		if _, err := loadSecret(t, preset, secret); err != nil {
			t.Errorf("%s: a real secret was rejected: %v", preset, err)
		}
	}
}

func TestRejectsOtherCredentialsAsSecrets(t *testing.T) {
	for _, c := range [][3]string{
		{"stripe", "sk_live_", "51H8canary"}, {"stripe", "pk_live_", "51H8canary"}, {"stripe", "rk_test_", "51H8canary"}, {"stripe", "we_", "1H8canary"},
		{"github", "ghp_", "0123canary"}, {"gitlab", "glpat-", "0123canary"}, {"slack", "xoxb-", "0123canary"}, {"shopify", "shpat_", "0123canary"},
		{"paystack", "pk_live_", "0123canary"}, {"calendly", "sk_test_", "0123canary"}, {"xendit", "xnd_", "development_canary"},
	} {
		t.Run(c[0]+" "+c[1], func(t *testing.T) {
			_, err := loadSecret(t, c[0], c[1]+c[2])
			if err == nil || !strings.Contains(err.Error(), "starts with "+c[1]) {
				t.Fatalf("got error %v, want one that shows the secret's prefix", err)
			}
			if strings.Contains(err.Error(), c[2]) {
				t.Errorf("the error reveals the secret: %v", err)
			}
		})
	}
}

func TestReadsSecretsAsPeopleSaveThem(t *testing.T) {
	const own, stripe = "s3cret-of-shop", "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
	utf16 := "\xff\xfe" + strings.Join(strings.Split(own+"\r\n", ""), "\x00") + "\x00"
	for saved, want := range map[string][]string{
		"\ufeff" + own + "\r\n": {own},
		utf16:                   {own},
		stripe + " \r\n":        {stripe},
		`"` + stripe + `"`:      {stripe},
		own + "\n\n":            {own + "\n", own},
		"'" + own + "'":         {"'" + own + "'", own},
		" " + own:               {" " + own, own}, // as WooCommerce generates some
		"shop_" + stripe:        {"shop_" + stripe},
		"Bearer " + stripe:      {"Bearer " + stripe},
		"v1," + stripe:          {"v1," + stripe},
		"./a8$K,3Jx9Qp2v=Lm7Zt": {"./a8$K,3Jx9Qp2v=Lm7Zt"},
		"K3J_KEYX9QP2VLM7ZT==":  {"K3J_KEYX9QP2VLM7ZT=="},
		"/etcK3Jx9Qp2vLm7Zt":    {"/etcK3Jx9Qp2vLm7Zt"},
	} {
		c, err := loadSecret(t, "github", saved)
		if err != nil {
			t.Errorf("%q: %v", saved, err)
		} else if got := c.Routes[0].Verifier.Secrets(); !slices.Equal(got, want) {
			t.Errorf("%q: got the secrets %q, want %q", saved, got, want)
		}
	}
}

func TestReadsEncodedSecretsWithStrayCharacters(t *testing.T) {
	for provider, secret := range map[string]string{"adyen": "9f86d081884c7d659a2feaa0c55ad015", "svix": "TWZLUTlyOEdLWXFyVHdqVQ=="} {
		for _, saved := range []string{secret + " \n\n", `"` + secret + `"`} {
			if _, err := loadSecret(t, provider, saved); err != nil {
				t.Errorf("%q: %v", saved, err)
			}
		}
	}
}

func TestRejectsValuesThatAreNotOneSecret(t *testing.T) {
	const secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
	for text, want := range map[string]string{
		secret + ", " + secret:                   "other text before whsec_",
		secret + "\n" + secret:                   "other text before whsec_",
		"STRIPE_WEBHOOK_SECRET=" + secret:        "other text before whsec_",
		"“" + secret + "”":                       "other text before whsec_",
		"/run/secrets/stripe":                    "put file: in front",
		"/home/forge/shop/stripe.txt":            "put file: in front",
		"./secrets/stripe":                       "put file: in front",
		"GITHUB_WEBHOOK_SECRET=MfKQ9r8GKYqrTwjU": "begins with a variable's name",
		"MfKQ9r8GKYqrTwjU, PD8ILPZIo2LaLaSw":     "looks like two secrets",
		`""`:                                     "is empty",
	} {
		if _, err := loadSecret(t, "stripe", text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "MfKQ") {
			t.Errorf("%q: got error %v, want %q without the secret", text, err, want)
		}
	}
}

func TestRejectsLaravelsEnvFunctionAsASecret(t *testing.T) {
	_, err := Load(writeConfig(t, fmt.Sprintf(routeWith, "github", `"env('GITHUB_WEBHOOK_SECRET')"`)))
	if want := "write variables as ${NAME}"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want %q", err, want)
	}
}

func TestNotificationURLIgnoresSurroundingSpace(t *testing.T) {
	load := func(url string) []config.Channel {
		o := writeConfig(t, "notify: ${CHAT}\n"+fmt.Sprintf(routeWith, "github", "s3cret-of-shop"))
		o.Env = append(o.Env, "CHAT="+url)
		c, err := Load(o)
		if err != nil {
			t.Fatalf("%q: %v", url, err)
		}
		return c.Notify
	}
	const url = "https://chat.example/hooks/a1"
	if got, want := load(" "+url+" \r\n"), load(url); !reflect.DeepEqual(got, want) {
		t.Errorf("got the channels %v, want %v", got, want)
	}
}

func TestPathIgnoresSurroundingSpace(t *testing.T) {
	c, err := Load(writeConfig(t, "upstream: http://127.0.0.1:8000\nstate_dir: /srv\nroutes:\n  shop: {path: \"/hook \", provider: github, secrets: s3cret-of-shop}\n"))
	if err != nil || c.Routes[0].Pattern.Path != "/hook" {
		t.Errorf("want the path /hook, got error %v", err)
	}
}

func TestWarnsAboutStrayCharactersInSecrets(t *testing.T) {
	for name, secret := range map[string]string{
		"a space in front": " s3cret-of-shop", "two newlines": "s3cret-of-shop\n\n", "quotes": `"s3cret-of-shop"`,
		"zero width": "s3cret\u200b-of-shop", "a NUL": "s3cret\x00-of-shop", "an ideographic space": "s3cret\u3000-of-shop", "Latin-1": "s3cr\xe9t-of-shop",
	} {
		t.Run(name, func(t *testing.T) {
			c, err := loadSecret(t, "github", secret)
			if err != nil {
				t.Fatal(err)
			}
			messages := strings.Join(c.Warnings, "\n")
			for _, want := range []string{"routes.shop.secrets[0]", "a mistake"} {
				if !strings.Contains(messages, want) {
					t.Errorf("got warnings %q, want them to contain %q", messages, want)
				}
			}
			if strings.Contains(messages, "s3cr") {
				t.Errorf("the warnings reveal the secret: %q", messages)
			}
		})
	}
	for _, secret := range []string{"s3cret-of-shop", "s3cret-of-shop\n", "s3cret-of-shop\r\n", "It's a Secret to Everybody", "sécret-of-shop"} {
		c, err := loadSecret(t, "github", secret)
		if err != nil || strings.Contains(strings.Join(c.Warnings, "\n"), "every delivery will be rejected") {
			t.Errorf("%q: want no warning about stray characters and no error, got error %v", secret, err)
		}
	}
}
