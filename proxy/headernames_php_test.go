//go:build integration

package proxy_test

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"oncegate/internal/testenv"
)

// punctuation lists the non-alphanumeric characters allowed in header names (RFC 9110,
// section 5.6.2).
const punctuation = "!#$%&'*+-.^_`|~"

// PHP maps several header names to the same variable. None of these variants may allow a
// bypass.
func TestNoBypassByHeaderVariant(t *testing.T) {
	root := testenv.Dir(t)
	const script = `<?php foreach (['HTTP_X_ORIGINAL_URL', 'HTTP_X_REWRITE_URL', 'HTTP_X_HTTP_METHOD_OVERRIDE', 'HTTP_X_HTTP_METHOD', 'HTTP_X_METHOD_OVERRIDE', 'CONTENT_TYPE'] as $name) {
	if (($_SERVER[$name] ?? '') === 'seen' || ($_SERVER[$name] ?? '') === '/hooks/acme') { echo $name, ' '; }
}`
	if err := os.WriteFile(root+"/index.php", []byte(script), 0o644); err != nil {
		t.Fatal(err)
	}
	addr := fmt.Sprintf("127.0.0.1:%d", testenv.Port(t))
	testenv.Run(t, testenv.Command{
		Name: "php", Path: "/usr/bin/php", Args: []string{"-S", addr, "-t", root, root + "/index.php"}, Dir: root,
		Ready: func() error {
			conn, err := net.DialTimeout("tcp", addr, time.Second)
			if err != nil {
				return err
			}
			return conn.Close()
		},
	})
	f := startFixture(t, "http://"+addr, newMem(), "namespace: shop\n"+acmeRoute(jsonID+"\nmethods: [POST]"))
	folded := map[string]int{}
	for _, c := range []struct{ name, value, target, method string }{
		{"X-Original-URL", "/hooks/acme", "/other", "POST"},
		{"X-Rewrite-URL", "/hooks/acme", "/other", "POST"},
		{"X-HTTP-Method-Override", "seen", "/hooks/acme", "GET"},
		{"X-HTTP-Method", "seen", "/hooks/acme", "OPTIONS"},
		{"X-Method-Override", "seen", "/hooks/acme", "GET"},
	} {
		t.Run(c.name, func(t *testing.T) {
			variable := "HTTP_" + strings.ToUpper(strings.ReplaceAll(c.name, "-", "_"))
			for _, variant := range headerVariants(c.name) {
				ask := func(target string) clientResponse {
					return f.raw("", c.method+" "+target+" HTTP/1.1", "Host: h", variant+": "+c.value)
				}
				seen := f.raw("", c.method+" /elsewhere HTTP/1.1", "Host: h", variant+": seen")
				if seen.err != nil || seen.status != 200 {
					t.Fatalf("header %s: got %+v, want 200", variant, seen)
				}
				if !strings.Contains(seen.body, variable+" ") {
					continue
				}
				folded[c.name]++
				resp := ask(c.target)
				if resp.status == 200 || resp.result == "" {
					t.Errorf("header %s: got %d %q, want a rejection by oncegate", variant, resp.status, resp.result)
				}
				if strings.Contains(resp.body, variable) {
					t.Errorf("PHP reads %s as %s, which bypasses the route: %q", variant, variable, resp.body)
				}
			}
			if folded[c.name] < 4 {
				t.Errorf("PHP accepts only %d variants, too few for a meaningful test", folded[c.name])
			}
		})
	}
}

// headerVariants returns name with one or all of its hyphens replaced by each punctuation
// character.
func headerVariants(name string) (all []string) {
	for _, sign := range punctuation {
		for i, c := range name {
			if c == '-' {
				all = append(all, name[:i]+string(sign)+name[i+1:])
			}
		}
		all = append(all, strings.ReplaceAll(name, "-", string(sign)), strings.ToLower(strings.ReplaceAll(name, "-", string(sign))))
	}
	return all
}
