package sender

import (
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/provider"
	"oncegate/verify/signing"
)

var hookURL = &url.URL{Scheme: "http", Host: "shop.example", Path: "/hook"}

func signAndVerify(t *testing.T, route *config.Route, body string) error {
	s, err := NewBodySampler(route, hookURL, route.Sample.Header, body)
	if err != nil {
		return err
	}
	d, err := s.Signed(0, time.Now())
	if err != nil {
		return err
	}
	return route.Verifier.Verify(t.Context(), d)
}

// A body that was copied from a provider has an old signature where the sample has a placeholder.
func TestCopiedBodyIsSignedAgain(t *testing.T) {
	presets, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range presets {
		if !strings.Contains(p.Sample.Body+p.Sample.Target, "@signature@") {
			continue
		}
		t.Run(p.Name, func(t *testing.T) {
			body := strings.NewReplacer("@signature@", "0123", "@time@", "1700000000").Replace(p.Sample.Body)
			err := signAndVerify(t, sampleRoute(t, p, p.Name == "amazon-sns"), body)
			if p.Verify[0].JSONInForm == "" && err != nil {
				t.Error(err)
			}
			if err != nil && !strings.Contains(err.Error(), "write @") {
				t.Errorf("got error %q, want advice to write a placeholder", err)
			}
		})
	}
}

func TestMissingSignatureIsAddedToEachItem(t *testing.T) {
	p, err := provider.Get("adyen")
	if err != nil {
		t.Fatal(err)
	}
	const item = `{"NotificationRequestItem": {"merchantAccountCode": "Shop", "eventCode": "CAPTURE", "success": "true", `
	const body = `{"notificationItems": [` + item + `"pspReference": "1"}}, ` + item + `"pspReference": "2", "additionalData": { }}} ]}` + "\n"
	if err := signAndVerify(t, sampleRoute(t, p, false), body); err != nil {
		t.Error(err)
	}
}

// A preset describes its secret with words such as "sk_live_..." or "user:password".
func TestPresetsAcceptSecretsOfTheirDocumentedForm(t *testing.T) {
	presets, err := provider.All()
	if err != nil {
		t.Fatal(err)
	}
	for i, p := range presets {
		if testing.Short() && i%10 != 0 {
			continue
		}
		for form, secret := range documentedSecrets(p) {
			t.Run(p.Name+" "+form, func(t *testing.T) {
				route, _, err := configfile.TrialRoute(p, secret, "")
				if err != nil {
					t.Fatal(err)
				}
				if form != "whpk_" { // a public key cannot sign
					testSample(t, route, p.Sample, hookURL)
				}
			})
		}
	}
}

// documentedSecrets returns a secret for each form that the preset names. If it names none, the
// secret has the encoding of the signature scheme.
func documentedSecrets(p *provider.Preset) map[string]string {
	secrets := map[string]string{}
	for _, match := range regexp.MustCompile(`(\S+_)\.\.\.`).FindAllStringSubmatch(p.Secret.What, -1) {
		secrets[match[1]] = match[1] + "11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo="
	}
	for form, secret := range map[string]string{
		"user:password":  "shop:Zk3mQ8rT1vXy7B",
		"128 hex digits": strings.Repeat("5D41402ABC4B2A76", 8),
		"whole value":    "Bearer Zk3mQ8rT1vXy7B",
	} {
		if strings.Contains(p.Secret.What, form) {
			secrets[form] = secret
		}
	}
	if secret, err := signing.NewSecret(p.Verify); err == nil && len(secrets) == 0 {
		secrets["generated"] = secret
	}
	return secrets
}
