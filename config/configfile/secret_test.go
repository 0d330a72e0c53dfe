package configfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"oncegate/config"
	"oncegate/internal/strictyaml"
)

// canary is used as every secret. It must never appear in any output.
const canary = "CANARY-s3cret-7"

func writeConfig(t testing.TB, text string) Options {
	t.Helper()
	dir := t.TempDir()
	path := filepath.Join(dir, "oncegate.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Options{Path: path, Env: []string{"HOME=" + dir, "SECRET=" + canary}}
}

const routeWith = "upstream: http://127.0.0.1:8000\nroutes: {shop: {path: /hook, provider: %s, secrets: %s}}\n"

func TestRejectsMissingOrInvalidSecrets(t *testing.T) {
	newline := filepath.Join(t.TempDir(), "newline")
	if err := os.WriteFile(newline, []byte("\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"empty": `""`, "blank": `"   "`, "unset": `"${NO_SUCH}"`, "undecodable": `"whsec_!!!!"`, "a file with only a newline": "file:" + newline,
		"no file": "file:/nonexistent", "null": "", "an empty list": "[]", "one of two": `[good, ""]`,
	} {
		t.Run(name, func(t *testing.T) {
			c, err := Load(writeConfig(t, fmt.Sprintf(routeWith, "standard-webhooks", text)))
			if err == nil || c != nil {
				t.Fatal("Load accepted the invalid secret")
			}
			if msg := err.Error(); !strings.Contains(msg, "routes.shop.secrets") || strings.Contains(msg, "whsec_") {
				t.Errorf("the error must name the setting but not its value: %s", msg)
			}
		})
	}
}

func TestSecretFileLosesOneNewline(t *testing.T) {
	for content, want := range map[string]string{"s\n": "s", "s\r\n": "s", "s\n\n": "s\n", "s": "s", " s ": " s "} {
		file := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		l := &loader{}
		if got := l.secret("secrets[0]", "file:"+file); got != want || len(l.errs) > 0 {
			t.Errorf("%q is read as %q, want %q; %v", content, got, want, l.errs)
		}
	}
}

func TestNothingPrintsSecrets(t *testing.T) {
	o := writeConfig(t, `
upstream: http://127.0.0.1:8000
namespace: shop
store: {url: "postgres://db/shop?application_name=${SECRET}", user: app, password: "${SECRET}"}
routes: {shop: {path: /hook, provider: stripe, secrets: "${SECRET}"}}
`)
	c, err := Load(o)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(c.Store.URL, canary) {
		t.Fatal("test setup is broken: the store URL does not contain the canary")
	}
	var log bytes.Buffer
	slog.New(slog.NewJSONHandler(&log, nil)).Info("config", "config", c, "store", c.Store, "route", c.Routes[0])
	slog.New(slog.NewTextHandler(&log, nil)).Info("config", "config", c, "store", c.Store, "route", c.Routes[0])
	encoded, err := json.Marshal(c.Store)
	if err != nil {
		t.Fatal(err)
	}
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%d"} {
		fmt.Fprintf(&log, verb+verb+verb+verb, c, *c, c.Store, c.Routes[0])
	}
	if all := log.String() + string(encoded); strings.Contains(all, canary) {
		t.Errorf("a secret is printed:\n%s", all)
	}
}

// The digest of a secret file would confirm a guess of a weak secret.
func TestNothingPrintsWhatOnlyTheLoaderNeeds(t *testing.T) {
	secretFile := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secretFile, []byte(canary), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Load(writeConfig(t, fmt.Sprintf(routeWith, "stripe", "file:"+secretFile)))
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256([]byte(canary))
	if !slices.ContainsFunc(c.Sources.Files, func(f config.SourceFile) bool { return f.Sum == sum }) {
		t.Fatal("test setup is broken: the Config lacks the digest of the secret file")
	}

	var out bytes.Buffer
	slog.New(slog.NewJSONHandler(&out, nil)).Info("config", "summary", c, "whole", *c)
	if !strings.Contains(out.String(), `"RetriesFor"`) {
		t.Fatalf("test setup is broken: the JSON form lacks the routes' fields: %s", &out)
	}
	for _, loaderOnly := range []reflect.Type{reflect.TypeFor[config.Sources](), reflect.TypeFor[config.Provenance]()} {
		for field := range loaderOnly.Fields() {
			if strings.Contains(out.String(), `"`+field.Name+`"`) {
				t.Errorf("the JSON form contains %s.%s", loaderOnly.Name(), field.Name)
			}
		}
	}
	for _, verb := range []string{"%v", "%+v", "%#v", "%d", "%x"} {
		printed := fmt.Sprintf(verb+verb+verb, c, *c, c.Sources)
		if strings.Contains(printed, fmt.Sprintf(verb, sum)) {
			t.Errorf("%s prints the digest of the secret file", verb)
		}
	}
}

// An unescaped /, ? or # in a password makes the rest of it parse as the path, query or
// fragment.
func TestRejectsUnescapedPasswordInURL(t *testing.T) {
	const head = "upstream: http://127.0.0.1:8000\nnamespace: shop\n"
	const route = "routes: {shop: {path: /hook, provider: stripe, secrets: s3cret-of-tests"
	for field, form := range map[string]string{
		"store.url":    route + "}}\nstore: 'postgres://%s'",
		"rabbitmq.url": "queues: {q: {path: /q, key: {json: /id}, rabbitmq: {queue: q, url: 'amqp://%s'}}}",
	} {
		for rest, rejected := range map[string]bool{
			"app:/Xy9=@db/shop": true, "app:123/Xy9@db/shop": true, "app:?Xy9@db": true, "app:1?Xy9=a@db/shop": true, "app:#Xy9@db/shop": true, "app:p@ss/Xy9@db/shop": true,
			"app:%2FXy9@db/shop": false, "app:p@Xy9@db/shop": false, "db/sh%40p": false, "db:5432/shop?user=app@server": false,
		} {
			_, err := Load(writeConfig(t, head+fmt.Sprintf(form, rest)))
			got := fmt.Sprint(err)
			if !rejected && err != nil {
				t.Errorf("%s %s: got error %v, want none", field, rest, err)
			}
			if rejected && !strings.Contains(got, field+": has an @") {
				t.Errorf("%s %s: got error %v, want one about the @", field, rest, err)
			}
			if strings.Contains(got, "Xy9") {
				t.Errorf("%s %s: the error reveals the password: %v", field, rest, err)
			}
		}
	}
}

// Load must never panic. Each error must be one line and must not contain a variable's
// value.
func FuzzConfig(f *testing.F) {
	for _, provider := range []string{"stripe", "standard-webhooks", "idempotency-key", "x"} {
		f.Add(fmt.Sprintf(routeWith, provider, `"${SECRET}"`))
	}
	f.Add("upstream: ${SECRET}\nstore: ${SECRET}\nlease: ${SECRET}\nstate_dir: /x\nroutes: {a: {path: '${SECRET}', verify: {hmac: '${SECRET}', header: '${SECRET}', signed: '{${SECRET}}'}, key: {json: '${SECRET}'}, secrets: '${SECRET}'}}")
	f.Add("store: {url: 'postgres://${SECRET}:x@${SECRET}:y/d', password: '${SECRET}'}\nroutes: {a: {params: {x: '${SECRET}'}, secondary_key: {path: '(${SECRET}'}, handshakes: [{name: '${SECRET}', when: {json: /a, in: ['${SECRET}']}}]}}")
	f.Add("routes: {a: {path: /a, caller: {first: [{query: '${SECRET}'}, {header: a}]}, tags: {a: {form: '${SECRET}'}}, unknown_statuses: ['${SECRET}'], statuses: {busy: '${SECRET}'}}}")
	dir := f.TempDir()
	path := filepath.Join(dir, "oncegate.yaml")
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Contains(text, canary) || strings.Contains(text, "file:") {
			return
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Load(Options{Path: path, Env: []string{"HOME=" + dir, "SECRET=" + canary}})
		if err == nil {
			return
		}
		var errs strictyaml.Errors
		if !errors.As(err, &errs) || len(errs) == 0 {
			t.Fatalf("got an error of type %T, want strictyaml.Errors", err)
		}
		for _, problem := range errs {
			if s := problem.String(); strings.Contains(s, canary) || strings.ContainsAny(s, "\r\n") {
				t.Fatalf("an error contains a secret or a line break: %q", s)
			}
		}
	})
}
