package config_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"oncegate/config"
)

func TestBudgetFollowsMemory(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		memory   int64
		explicit string
		want     int64
	}{
		{0, "", 64 * mib}, {4096 * mib, "", 64 * mib}, {128 * mib, "", 32 * mib}, {16 * mib, "", 9 * mib},
		{128 * mib, "ONCEGATE_MAX_IN_FLIGHT_BYTES=48MiB", 48 * mib},
	} {
		path := filepath.Join(t.TempDir(), "oncegate.yaml")
		text := "version: 1\nupstream: http://127.0.0.1:8000\nstate_dir: " + t.TempDir() +
			"\nroutes:\n  a: {path: /a, provider: stripe, secrets: whsec_of_the_budgets_test, max_body: 8MiB, max_stored_response: 1MiB}\n"
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := config.Load(config.Options{Path: path, Env: strings.Fields(c.explicit), Memory: c.memory})
		if err != nil {
			t.Fatal(err)
		}
		if got.MaxInFlightBytes != c.want {
			t.Errorf("%d MiB of memory, %q: %d bytes in flight, want %d", c.memory/mib, c.explicit, got.MaxInFlightBytes, c.want)
		}
	}
}
