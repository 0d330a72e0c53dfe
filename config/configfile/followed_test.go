package configfile

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestFollowedSecretsReplaceASecretFile(t *testing.T) {
	const copied, next = "whsec_that_init_has_copied", "whsec_that_the_app_has_now"
	const both, onlyNext = `{"A.secret": ["` + copied + `", "` + next + `"]}`, `{"A.secret": ["` + next + `"]}`
	for name, c := range map[string]struct {
		credential, runtime string
		want                []string
	}{
		"no rotation":            {credential: "{}", want: []string{copied}},
		"restart in a rotation":  {credential: both, want: []string{copied, next}},
		"replaced by init":       {credential: onlyNext, want: []string{copied}},
		"changed since starting": {credential: both, runtime: onlyNext, want: []string{next}},
		"unreadable":             {credential: "{", runtime: `{"A.secret": []}`, want: []string{copied}},
	} {
		dir, credentials, runtime := t.TempDir(), t.TempDir(), t.TempDir()
		for file, text := range map[string]string{
			dir + "/oncegate.yaml":                   "upstream: http://127.0.0.1:8000\nroutes: {stripe: {path: /a, provider: stripe, secrets: 'file:" + dir + "/A.secret'}}",
			dir + "/A.secret":                        copied,
			filepath.Join(credentials, FollowedFile): c.credential,
			filepath.Join(runtime, FollowedFile):     c.runtime,
		} {
			if text == "" {
				continue
			}
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		env := []string{"STATE_DIRECTORY=" + dir, "CREDENTIALS_DIRECTORY=" + credentials, "RUNTIME_DIRECTORY=/run/nonexistent:" + runtime}
		loaded, err := Load(Options{Path: dir + "/oncegate.yaml", Env: env})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := loaded.Routes[0].Verifier.Secrets(); !slices.Equal(got, c.want) {
			t.Errorf("%s: got the secrets %q, want %q", name, got, c.want)
		}
		for _, file := range loaded.Files() { // doctor reports each one that is missing
			if _, err := os.Stat(file); err != nil {
				t.Errorf("%s: Files lists a missing file: %v", name, err)
			}
		}
	}
}
