package providercheck

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"oncegate/config/configfile"
	"oncegate/provider"
)

// A file maps the fields of a provider file to their YAML values.
type file map[string]string

// validFile is a provider file without errors. Its test vector is the example signature from
// GitHub's documentation.
var validFile = file{
	"verify":  `{hmac: sha256, header: X-Sig}`,
	"key":     `{json: /id}`,
	"retries": `{for: 1d}`,
	"sample":  `{header: {X-Id: a}, body: '{"id":"e1","try":1,"shop":"s"}', retry: '{"id":"e1","try":2,"shop":"s"}'}`,
	"probe":   `{header: {X-Id: b}, body: '{"id":"e9","try":9,"shop":"s"}'}`,
	"vectors": `{secret: "It's a Secret to Everybody", body: "Hello, World!", header: {X-T: "1767225600", X-Sig: 757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17}}`,
}

// preset writes and loads a provider file that consists of validFile, overridden by the
// fields in f.
func (f file) preset(t *testing.T) *provider.Preset {
	t.Helper()
	all, text := maps.Clone(validFile), ""
	maps.Copy(all, f)
	for field, value := range all {
		text += field + ": " + value + "\n"
	}
	name := filepath.Join(t.TempDir(), "acme.yaml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := configfile.ReadProvider(name)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestCheck(t *testing.T) {
	if report, err := Check(t.Context(), validFile.preset(t)); err != nil || report.Count(OK) != len(report) {
		t.Fatalf("Check = %v, %v; want every finding to be OK", report, err)
	}
	for finding, f := range map[string]file{
		"ERROR sample is missing":                          {"sample": "{}"},
		"ERROR sample cannot be signed":                    {"verify": `[{hmac: sha256, header: X-Sig}, {http: "http://127.0.0.1:1"}]`},
		"ERROR sample does not fit the signature scheme":   {"verify": `{hmac: sha256, header: X-Sig, signed: "{header:X-No}{body}"}`},
		"ERROR sample would not be claimed":                {"key": "{json: /ID}"},
		"ERROR sample matches the handshake":               {"handshakes": "{name: ping, when: {json: /shop, present: true}}"},
		"ERROR sample is accepted regardless":              {"verify": "{hmac: sha256, header: X-Sig, secrets: 5d41402abc4b2a76b9719d911017c592}"},
		"ERROR sample.key is":                              {"sample": `{body: '{"id":"e1"}', key: e2}`},
		"ERROR key is the same for sample and probe":       {"key": "{json: /shop}"},
		`ERROR key is "#1" for the sample and "#2"`:        {"key": "{json: /try}"},
		`ERROR key is "a" for the sample and "b"`:          {"key": "{header: X-Id}", "sample": "{body: x, header: {X-Id: a}, retry_header: {x-id: b}}"},
		"ERROR key_signed a changed sample is accepted":    {"key": "{header: X-Id}", "key_signed": "true"},
		"or without one: header X-Id dropped":              {"handshakes": "{name: ping, when: {header: X-Id, present: false}}"},
		"ERROR on_mismatch the retry has a different body": {"key": "{header: X-Id}"},
		"ERROR statuses the provider gives up after":       {"retries": `{final: "4xx but 429"}`},
		`ERROR retries.final "any response" is not a`:      {"retries": "{final: any response}"},
		"ERROR vectors[0] signature mismatch":              {"verify": `{hmac: sha256, header: X-Sig, signed: "v0:{body}"}`},
		"ERROR vectors[0] it was signed in the year 19":    {"verify": "{hmac: sha256, header: X-Sig, time: {header: X-T, unit: ms}}"},
		"warning key anyone who has a delivery can turn":   {"key": "{header: X-Id}"},
		"unsigned fields: json /try; json /shop":           {"verify": `{hmac: sha256, header: X-Sig, signed: "{json:/id}"}`},
		"warning vectors none given":                       {"vectors": "[]"},
	} {
		t.Run(finding, func(t *testing.T) {
			if report, err := Check(t.Context(), f.preset(t)); !strings.Contains(fmt.Sprint(report), finding) {
				t.Errorf("Check = %v, %v; want the finding %q", report, err, finding)
			}
		})
	}
}

// Mutant.Signed must be set on each modified delivery whose change affects signed data.
// Check relies on it to detect a verifier that wrongly accepts such a change.
func TestMutantsKnowWhatIsSigned(t *testing.T) {
	trial, err := NewTrial(file{"verify": `{hmac: sha256, header: X-Sig, signed: "{header:x-id}.{time}.{json:/id}", time: {header: X-T}}`}.preset(t))
	if err != nil {
		t.Fatal(err)
	}
	d, err := trial.Sign(trial.Route.Sample, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	signed := map[string]int{}
	for m := range trial.Mutants(t.Context(), d) {
		if m.Signed {
			signed[m.Field]++
		}
	}
	if want := map[string]int{"json /id": 4, "header X-Id": 5, "header X-T": 5, "header X-Sig": 2}; !maps.Equal(signed, want) {
		t.Errorf("%v, want %v", signed, want)
	}
}
