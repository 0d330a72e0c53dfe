package configfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWarnsAboutExposedAdminAndBroadProxies(t *testing.T) {
	for text, warned := range map[string]bool{
		"admin: 0.0.0.0:9181":                                   true,
		"admin: :9181":                                          true,
		"admin: '[::]:9181'":                                    true,
		"admin: '[0:0:0:0:0:0:0:0]:9181'":                       true,
		"admin: '[::ffff:0.0.0.0]:9181'":                        true,
		"admin: 10.1.2.3:9181":                                  true,
		"admin: ops.example:9181":                               true,
		"admin: :9181\nadmin_url: http://ops.example":           true,
		"admin: :9181\nadmin_url: https://ops.example":          false,
		"admin: 127.0.0.1:9181":                                 false,
		"admin: 127.9.9.9:9181":                                 false,
		"admin: '[::1]:9181'":                                   false,
		"admin: localhost:9181":                                 false,
		"admin: '[::ffff:127.0.0.1]:9181'":                      false,
		"trusted_proxies: 0.0.0.0/0":                            true,
		"trusted_proxies: '::/0'":                               true,
		"trusted_proxies: [0.0.0.0/1, 128.0.0.0/1]":             true,
		"trusted_proxies: ['::/1', '8000::/1']":                 true,
		"trusted_proxies: '2000::/3'":                           true,
		"trusted_proxies: [10.0.0.0/8, 64.0.0.0/2]":             true,
		"trusted_proxies: [16.0.0.0/5, 32.0.0.0/5, 40.0.0.0/5]": true,
		"trusted_proxies: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 127.0.0.1, 100.64.0.0/10]": false,
		"trusted_proxies: ['fc00::/7', 'fe80::/10', '2400:cb00::/32', '2606:4700::/32']":         false,
		"trusted_proxies: [173.245.48.0/20, 103.21.244.0/22, 104.16.0.0/13, 35.191.0.0/16]":      false,
		"trusted_proxies: [10.0.0.0/8, 10.0.0.0/8, 10.1.0.0/16]":                                 false,
	} {
		t.Run(text, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "oncegate.yaml")
			whole := fmt.Sprintf("version: 1\nupstream: http://127.0.0.1:1\nstate_dir: %s\n%s\nroutes:\n  github: {path: /g, provider: github, secrets: \"a long enough secret of mine\"}\n", t.TempDir(), text)
			if err := os.WriteFile(file, []byte(whole), 0o600); err != nil {
				t.Fatal(err)
			}
			c, err := Load(Options{Path: file})
			if err != nil {
				t.Fatal(err)
			}
			field, _, _ := strings.Cut(text, ":")
			found := false
			for _, w := range c.Warnings {
				found = found || strings.Contains(w, field+": ")
			}
			if found != warned {
				t.Errorf("warned: %v, want %v: %q", found, warned, c.Warnings)
			}
		})
	}
}
