package configfile

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	acmeFile  = "verify: {hmac: sha256, header: X-Sig}\nkey: {json: /id}\n"
	acmeRoute = "upstream: http://127.0.0.1:1\nproviders_dir: own\nroutes:\n  a: {path: /a, provider: acme, secrets: 5d41402abc4b2a76b9719d911017c592}\n"
)

// withProviders writes a configuration and the files in its providers_dir.
func withProviders(t *testing.T, text string, files map[string]string) Options {
	t.Helper()
	o := writeConfig(t, text)
	w := &watchFixture{t: t, dir: filepath.Dir(o.Path)}
	w.mkdir("own")
	for name, text := range files {
		w.write("own/"+name, text)
	}
	return o
}

func TestProviderFileErrors(t *testing.T) {
	for line, message := range map[string]string{
		"sender_timout: 1s":                     "sender_timout: unknown setting; did you mean sender_timeout?",
		"statuses: {busy: 200}":                 "statuses.busy: must be between 400 and 599",
		"on_overload: foward":                   "on_overload: must be one of reject, forward", //nolint:misspell // on purpose
		"success: [OK]":                         "success[0]: must be a status",
		"mode: off":                             "mode: must be one of",
		"secondary_key: {json: id}":             "secondary_key[0].json: ",
		"handshakes: {name: a, unsigned: true}": "handshakes[0].when: is missing",
		"split_batches: true":                   "split_batches: cannot be used: deliveries are not batches",
		"methods: [post]":                       "methods[0]: must be an uppercase HTTP method",
		"dashboard_url: https://{key}/a":        "dashboard_url: must be an https URL with a fixed host",
		"handshakes: {name: a, methods: [get], when: {query: a, present: true}}":                               "handshakes[0].methods[0]: must be an uppercase HTTP method",
		"handshakes: [{name: a, when: {query: a, present: true}}, {name: a, when: {query: b, present: true}}]": "handshakes[1].name: is already used",
		"name: ../a": "name: must be",
	} {
		t.Run(line, func(t *testing.T) {
			_, err := Load(withProviders(t, acmeRoute, map[string]string{"acme.yaml": acmeFile, "unused.yaml": acmeFile + line}))
			if !strings.Contains(fmt.Sprint(err), "own/unused.yaml:3: "+message) {
				t.Errorf("unexpected error for a file in providers_dir: %v", err)
			}
			_, err = Load(withProviders(t, acmeRoute+"presets:\n  acme:"+strings.ReplaceAll("\n"+acmeFile+line, "\n", "\n    "), nil))
			if !strings.Contains(fmt.Sprint(err), "oncegate.yaml:9: presets.acme."+message) {
				t.Errorf("unexpected error for an inline preset: %v", err)
			}
		})
	}
}

func TestProviderFiles(t *testing.T) {
	for name, c := range map[string]struct{ more, file, text, message string }{
		"duplicate name":               {"", "b.yml", "name: acme\n" + acmeFile, "acme is defined twice"},
		"name of a built-in preset":    {"", "stripe.yaml", acmeFile, "overrides the built-in preset"},
		"object ID as key":             {"", "acme.yaml", strings.Replace(acmeFile, "/id", "/order_id", 1), "looks like the ID of an object"},
		"no scheme":                    {"", "acme.yaml", "key: {json: /id}", "verify: no signature scheme is set"},
		"anchors in the configuration": {"presets: {b: &b {}}", "README", "", "anchors (&name) are not supported"},
		"an editor's file":             {"", ".acme.yaml", "{", "[] key signed: true"},
	} {
		t.Run(name, func(t *testing.T) {
			files := map[string]string{"acme.yaml": acmeFile}
			files[c.file] = c.text
			loaded, err := Load(withProviders(t, acmeRoute+c.more, files))
			message := fmt.Sprint(err)
			if err == nil {
				message = fmt.Sprint(loaded.Warnings, " key signed: ", loaded.Routes[0].KeySigned)
			}
			if !strings.Contains(message, c.message) {
				t.Error(message)
			}
		})
	}
}

// The configuration must be reloaded both when a missing provider file is created and when
// that file is edited.
func TestProviderFilesAreWatched(t *testing.T) {
	o := withProviders(t, acmeRoute, nil)
	for _, text := range []string{acmeFile, acmeFile + "empty_error_body: true\n"} {
		l := newLoader(o)
		l.load()
		sources := l.sources
		if !slices.Equal(reread(sources), sources) {
			t.Fatal("a change was reported before the file was written")
		}
		if err := os.WriteFile(filepath.Join(filepath.Dir(o.Path), "own/acme.yaml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if slices.Equal(reread(sources), sources) {
			t.Errorf("writing %q was not detected as a change", text)
		}
	}
}

func TestProviderFileDescribesTheSender(t *testing.T) {
	const sender = `verify: {http: "http://127.0.0.1:2"}
key: {json: /id}
payments: true
key_signed: true
compare_method_and_url: true
empty_error_body: true
`
	const text = "upstream: http://127.0.0.1:1\nproviders_dir: own\nroutes: {a: {path: /a, provider: acme}}"
	c, err := Load(withProviders(t, text, map[string]string{"acme.yaml": sender}))
	if err != nil {
		t.Fatal(err)
	}
	r := c.Routes[0]
	for name, field := range map[string]struct{ got, want bool }{
		"Payments":             {r.Payments, true},
		"KeySigned":            {r.KeySigned, true},
		"MismatchCoversTarget": {r.MismatchCoversTarget, true},
		"EmptyErrorBody":       {r.EmptyErrorBody, true},
	} {
		if field.got != field.want {
			t.Errorf("%s = %v, want %v", name, field.got, field.want)
		}
	}
}

func TestDigestCannotBeTheKeyOfAProviderThatSendsGET(t *testing.T) {
	const (
		unsigned  = "verify: {none: true}\n"
		signed    = "verify: {hmac: sha256, header: X-Signature}\n"
		digest    = "key: {digest: body}\n"
		handshake = "handshakes: [{name: check, methods: [GET], when: {query: mode, equals: check}}]\n"
		secret    = "secrets: 5f1c9a7e0b3d4c68a2e1"
	)
	for name, c := range map[string]struct {
		provider, route string
		rejected        bool
	}{
		"the file lists GET":             {unsigned + digest + "methods: [GET]", "", true},
		"the route lists GET":            {unsigned + digest, "methods: [GET]", true},
		"a secondary key":                {unsigned + "key: {query: id}\nsecondary_key: {digest: body}\nmethods: [GET]", "", true},
		"an optional field of the body":  {unsigned + "key: [{json: /id, optional: true}, {digest: body}]\nmethods: [GET]", "", true},
		"an optional field of the URL":   {unsigned + "key: [{query: id, optional: true}, {digest: body}]\nmethods: [GET]", "", false},
		"optional alternatives":          {unsigned + "key: [{first: [{json: /id}, {form: id}], optional: true}, {digest: body}]\nmethods: [GET]", "", true},
		"a handshake and only GET":       {signed + digest + handshake + "methods: [GET]", secret, true},
		"a handshake and no signature":   {unsigned + digest + handshake + "methods: [POST, GET]", "", true},
		"GET only verifies a handshake":  {signed + digest + handshake + "methods: [POST, GET]", secret, false},
		"the route adds that handshake":  {signed + digest + handshake, secret + ", methods: [POST, GET]", false},
		"the route has a key of its own": {unsigned + digest + "methods: [GET]", "key: {query: id}", false},
		"the route accepts only POST":    {unsigned + digest + "methods: [GET]", "methods: [POST]", false},
	} {
		text := "upstream: http://127.0.0.1:1\nproviders_dir: own\nroutes: {a: {path: /a, provider: acme, " + c.route + "}}"
		_, err := Load(withProviders(t, text, map[string]string{"acme.yaml": c.provider}))
		switch {
		case !c.rejected && err != nil:
			t.Errorf("%s: got the error %v, want none", name, err)
		case c.rejected && (err == nil || !strings.Contains(err.Error(), "the same for every GET")):
			t.Errorf("%s: got the error %v, want the key to be rejected", name, err)
		}
	}
}
