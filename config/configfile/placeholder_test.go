package configfile

import (
	"fmt"
	"os"
	"path/filepath"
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

func TestWarnsAboutStrayCharactersInSecrets(t *testing.T) {
	for name, secret := range map[string]string{
		"a space before the newline": "s3cret-of-shop \n", "a tab": "s3cret-of-shop\t", "CRLF and a space": "s3cret-of-shop \r\n", "two newlines": "s3cret-of-shop\n\n",
		"a space in front": " s3cret-of-shop", "a byte order mark": "\ufeffs3cret-of-shop\n", "UTF-16": "\xff\xfes\x003\x00c\x00r\x00", "NBSP": "s3cret-of-shop\u00a0\n",
		"zero width": "s3cret\u200b-of-shop", "a NUL": "s3cret\x00-of-shop", "an ideographic space": "s3cret\u3000-of-shop", "Latin-1": "s3cr\xe9t-of-shop",
	} {
		t.Run(name, func(t *testing.T) {
			c, err := loadSecret(t, "github", secret)
			if err != nil {
				t.Fatal(err)
			}
			messages := strings.Join(c.Warnings, "\n")
			for _, want := range []string{"routes.shop.secrets[0]", "every delivery will be rejected"} {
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
