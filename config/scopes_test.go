package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestSharedScopes(t *testing.T) {
	const route = "version: 1\nupstream: http://127.0.0.1:1\nstate_dir: /tmp\nroutes:\n" +
		"  a: {path: /a, scope: s, scope_shared: true, secrets: secret-of-a-route, verify: {hmac: sha256, header: X, format: \"{hex}\"}, key: {json: /id}}\n" +
		"  b: {path: /b, scope: %s, secrets: secret-of-a-route%s, key: {json: /id}}\n"
	const shared = ", scope_shared: true"
	const scheme = shared + ", verify: {hmac: sha256, header: X, format: \"{hex}\"}"
	for _, c := range []struct{ name, scope, more, warning string }{
		{"alike", "s", scheme, ""},
		{"apart", "t", scheme + ", on_unknown: hold", ""},
		{"observed", "s", scheme + ", on_unknown: hold, mode: observe", "routes.b.scope"},
		{"off", "s", scheme + ", on_unknown: hold, mode: off", ""},
		{"B11 another provider", "s", shared + ", provider: github", "routes.b.scope"},
		{"C02 another app", "s", scheme + ", upstream: http://127.0.0.1:2", "routes.b.scope"},
		{"another way with what is unknown", "s", scheme + ", on_unknown: hold", "routes.b.on_unknown"},
		{"another number of attempts", "s", scheme + ", max_unknown_attempts: 3", "routes.b.on_unknown"},
	} {
		t.Run(c.name, func(t *testing.T) {
			config, err := Load(writeConfig(t, fmt.Sprintf(route, c.scope, c.more)))
			if err != nil {
				t.Fatal(err)
			}
			explicit := fmt.Sprint(config.Warnings)
			if shares := strings.Contains(explicit, "route a"); shares != (c.warning != "") || !strings.Contains(explicit, c.warning) {
				t.Errorf("warned %s, want %q", explicit, c.warning)
			}
		})
	}
}

func TestStarvingScopes(t *testing.T) {
	const head = "version: 1\nupstream: http://127.0.0.1:1\nstate_dir: /tmp\nroutes:\n"
	const scheme = `, secrets: secret-of-a-route, verify: {hmac: sha256, header: X, format: "{hex}"}`
	const key = ", key: {json: /id}}\n"
	const a, b = "  a: {path: /a, scope: s" + scheme, "  b: {path: /b, scope: s" + scheme
	for _, c := range []struct{ name, routes, problem, warning string }{
		{"C02 other paths", a + key + b + key, "routes.a.scope: is that of another route too (a, b)", ""},
		{"C02 one of them says it", a + ", scope_shared: true" + key + b + key, "routes.b.scope: is that of another", ""},
		{"C02 both say it", a + ", scope_shared: true" + key + b + ", scope_shared: true" + key, "", ""},
		{"C02 another app", a + key + b + ", upstream: http://127.0.0.1:2" + key, "routes.b.scope: is that of another", ""},
		{"C02 the name of another route", "  a: {path: /a" + scheme + key + "  b: {path: /b, scope: a" + scheme + key, "routes.a.scope: is that of another", ""},
		{"C02 one path, told apart by the query", "  a: {path: /, match: {query: x, equals: a}, scope: s" + scheme + key + "  b: {path: /, match: {query: x, equals: b}, scope: s" + scheme + key, "routes.b.scope: is that of another", ""},
		{"C02 three", a + key + b + key + "  c: {path: /c, scope: s, scope_shared: true" + scheme + key, "routes.b.scope: is that of another", ""},
		{"C02 behind one that is observed", "  o: {path: /o, scope: s, mode: observe" + scheme + key + a + key + b + key, "routes.b.scope: is that of another route too (a, b)", ""},
		{"C02 handlers below one prefix", "  a: {path_prefix: /hooks" + scheme + key, "", "routes.a.path_prefix: takes all that is below it"},
		{"C02 the path in the key", "  a: {path_prefix: /hooks" + scheme + `, key: [{path: "^/hooks/([^/]+)"}, {json: /id}]}` + "\n", "", ""},
		{"C02 one handler below a prefix", "  a: {path_prefix: /hooks, scope_shared: true" + scheme + key, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			config, err := Load(writeConfig(t, head+c.routes))
			if fmt.Sprint(err) != "<nil>" && c.problem == "" || !strings.Contains(fmt.Sprint(err), c.problem) {
				t.Fatalf("faults %v, want %q", err, c.problem)
			}
			if err != nil {
				return
			}
			if explicit := fmt.Sprint(config.Warnings); !strings.Contains(explicit, c.warning) || c.warning == "" && (strings.Contains(explicit, "scope") || strings.Contains(explicit, "path_prefix")) {
				t.Errorf("warned %s, want %q", explicit, c.warning)
			}
		})
	}
}
