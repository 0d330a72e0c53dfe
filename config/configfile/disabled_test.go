package configfile

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestLoadForPagesFailsIfPagesCannotBeRecognized(t *testing.T) {
	for _, text := range []string{
		"routes: {a: {path: /a",
		"routes: {a: /a}",
		"routes: {a: {provider: stripe}}",
		"routes: {a: {path: '${UNSET}'}}",
		"routes: {a: {path: '/a/{id}'}}",
		"routes: {a: {path: /a, path: /b}}",
		"routes: {a: {path: /a}, a: {path: /b}}",
		"routes: {a: {path: /a, host: '${UNSET}'}}",
		"routes: {a: {path: /a, match: {qery: x}}}",
		"routes: {a: {path: /a}}\nqeues: {}",
		"routes: {a: {path: /a}}\ntrusted_proxies: [x]",
		"queues: {q: {rabbitmq: {queue: q}}}",
		"queues: {q: {path: /q, tries: x}, 'bad name': {path: /r}}",
		"routes: {a: {path: /a, hosts: x}}",
		"routes: {a.b: /a}",
		"routes: {a.b: {path: /a, wait: x}}",
		"routes: {a: {paht: /a}}",
		"routes: {a: {wait: x}}",
		"routes: {a: {provider: strpe}}",
		"routes: {a: {path: /a, path_prefix: /b, wait: x}}",
		"routes: {a: {path: '/a/{id}', wait: x}}",
		"routes: {a: {path: /a, match: {}, wait: x}}",
		"routes: {a: }",
		"routes: [a]",
		"queues: {q.r: /q}",
		"queues: {q.r: {path: /q, tries: x}}",
		"queues: {q: /q}",
		"queues: {q: {tries: x}}",
		"queues: {q: {paht: /q}}",
		"queues: {q: {path: q, tries: x}}",
		"queues: {'bad name': {path: /q}}",
		"routes: {q: {path: /a}}\nqueues: {q: {tries: 1}}",
	} {
		files := map[string]string{"f": "state_dir: /s\nupstream: http://app\n" + text}
		if _, err := Load(Options{Path: "f", Overlay: files}, ForPages); err == nil {
			t.Errorf("%q: got no error", text)
		}
	}
}

func TestLoadForPagesDoesNotGuessTheStore(t *testing.T) {
	c, err := Load(Options{
		EnvFile: "/dev/null/.env",
		Env:     []string{"HOME=/h", "STRIPE_WEBHOOK_SECRET=whsec_of_these_tests_only", "ONCEGATE_STORE=laravel"},
		Flags:   Flags{Upstream: "http://app", Routes: []string{"stripe=/a"}},
	}, ForPages)
	if err != nil {
		t.Fatal(err)
	}
	if c.Disabled.Store == nil {
		t.Errorf("got the store %s, although the app's .env is unreadable", c.Store)
	}
}

func TestLoadForPagesFromVariables(t *testing.T) {
	c, err := Load(Options{
		Env:   []string{"HOME=/h", "STRIPE_WEBHOOK_SECRET=whsec_of_these_tests_only", "ONCEGATE_STORE=postgres://u:1/hunter2@db/shop", "ONCEGATE_NOTIFY=x"},
		Flags: Flags{Upstream: "http://app", Routes: []string{"stripe=/a", "github=/b", "strpe=/c"}},
	}, ForPages)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := slices.Sorted(maps.Keys(c.Disabled.Errors)), []string{"", "github", "strpe"}; !slices.Equal(got, want) {
		t.Errorf("got errors for %q, want %q", got, want)
	}
	if c.Disabled.Store == nil {
		t.Error("the store is not disabled")
	}
	if got := c.String(); strings.Contains(got, "hunter2") {
		t.Errorf("the summary contains the password: %s", got)
	}
}
