package mysqlstore

import "testing"

func TestURLsOfHostedDatabases(t *testing.T) {
	for query, wantTLS := range map[string]string{"ssl-mode=verify_identity": "true", "ssl-mode=REQUIRED": "skip-verify", "ssl-mode=REQUIRED&tls=true": "true"} {
		config, err := ParseURL("mysql://shop:secret@db.example/shop?" + query)
		if err != nil {
			t.Fatal(err)
		}
		if config.TLSConfig != wantTLS || len(config.Params) > 0 {
			t.Errorf("%s: got TLS %q and the system variables %v, want %q and none", query, config.TLSConfig, config.Params, wantTLS)
		}
	}
}
