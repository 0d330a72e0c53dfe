package configfile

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
		{"same settings", "s", scheme, ""},
		{"different scopes", "t", scheme + ", on_unknown: hold", ""},
		{"observed", "s", scheme + ", on_unknown: hold, mode: observe", "routes.b.scope"},
		{"off", "s", scheme + ", on_unknown: hold, mode: off", ""},
		{"another provider", "s", shared + ", provider: github", "routes.b.scope"},
		{"another app", "s", scheme + ", upstream: http://127.0.0.1:2", "routes.b.scope"},
		{"different on_unknown", "s", scheme + ", on_unknown: hold", "routes.b.on_unknown"},
		{"another number of attempts", "s", scheme + ", max_unknown_attempts: 5", "routes.b.on_unknown"},
	} {
		t.Run(c.name, func(t *testing.T) {
			config, err := Load(writeConfig(t, fmt.Sprintf(route, c.scope, c.more)))
			if err != nil {
				t.Fatal(err)
			}
			messages := fmt.Sprint(config.Warnings)
			if shares := strings.Contains(messages, "route a"); shares != (c.warning != "") || !strings.Contains(messages, c.warning) {
				t.Errorf("got warnings %s, want %q", messages, c.warning)
			}
		})
	}
}

func TestSharedScopeNeedsConfirmation(t *testing.T) {
	const head = "version: 1\nupstream: http://127.0.0.1:1\nstate_dir: /tmp\nroutes:\n"
	const scheme = `, secrets: secret-of-a-route, verify: {hmac: sha256, header: X, format: "{hex}"}`
	const key = ", key: {json: /id}}\n"
	const a, b = "  a: {path: /a, scope: s" + scheme, "  b: {path: /b, scope: s" + scheme
	for _, c := range []struct{ name, routes, wantErr, warning string }{
		{"different paths", a + key + b + key, "routes.a.scope: is shared by routes a and b", ""},
		{"scope_shared on one route", a + ", scope_shared: true" + key + b + key, "routes.b.scope: is shared by routes", ""},
		{"scope_shared on both routes", a + ", scope_shared: true" + key + b + ", scope_shared: true" + key, "", ""},
		{"another app", a + key + b + ", upstream: http://127.0.0.1:2" + key, "routes.b.scope: is shared by routes", ""},
		{"scope is another route's name", "  a: {path: /a" + scheme + key + "  b: {path: /b, scope: a" + scheme + key, "routes.a.scope: is shared by routes", ""},
		{"one path, told apart by the query", "  a: {path: /, match: {query: x, equals: a}, scope: s" + scheme + key + "  b: {path: /, match: {query: x, equals: b}, scope: s" + scheme + key, "routes.b.scope: is shared by routes", ""},
		{"three routes", a + key + b + key + "  c: {path: /c, scope: s, scope_shared: true" + scheme + key, "routes.b.scope: is shared by routes", ""},
		{"after an observed route", "  o: {path: /o, scope: s, mode: observe" + scheme + key + a + key + b + key, "routes.b.scope: is shared by routes a and b", ""},
		{"handlers below one prefix", "  a: {path_prefix: /hooks" + scheme + key, "", "routes.a.path_prefix: treats all paths below it"},
		{"the path in the key", "  a: {path_prefix: /hooks" + scheme + `, key: [{path: "^/hooks/([^/]+)"}, {json: /id}]}` + "\n", "", ""},
		{"one handler below a prefix", "  a: {path_prefix: /hooks, scope_shared: true" + scheme + key, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			config, err := Load(writeConfig(t, head+c.routes))
			if fmt.Sprint(err) != "<nil>" && c.wantErr == "" || !strings.Contains(fmt.Sprint(err), c.wantErr) {
				t.Fatalf("got error %v, want %q", err, c.wantErr)
			}
			if err != nil {
				return
			}
			if messages := fmt.Sprint(config.Warnings); !strings.Contains(messages, c.warning) || c.warning == "" && (strings.Contains(messages, "scope") || strings.Contains(messages, "path_prefix")) {
				t.Errorf("got warnings %s, want %q", messages, c.warning)
			}
		})
	}
}
