package cli

import (
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/cmd/oncegate/internal/server"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/lock/store/memstore"
)

// shopifyKey returns a key whose event ID ends with the given digit.
func shopifyKey(topic, digit string) string {
	return "sha256-5f91587553d34bd9a85d69c5ff6ab70d272138a979b4b25e969c5d13d8864b24/shop.myshopify.com/" + topic + "/98880550-7158-44d4-b7cd-2c97c8a091b" + digit
}

// withUnknownEvents returns a Service whose scope shop has an event with each key.
func withUnknownEvents(t *testing.T, keys ...string) *admin.Service {
	store := memstore.New()
	for _, key := range keys {
		r := lock.Record{Key: lock.KeyOf("shop", "shop", key), Text: key, Version: lock.NewVersion(), State: lock.StateUnknown, Cause: lock.CauseResponded, Attempt: 1}
		if _, err := store.Apply(t.Context(), []lock.Change{{Next: r}}); err != nil {
			t.Fatal(err)
		}
	}
	c := &config.Config{Namespace: "shop", Routes: []*config.Route{{Name: "shop", Scope: "shop"}}}
	return server.NewAdmin(store, store, func() *config.Config { return c })
}

func TestCommandsAcceptKeysAsTheyAreCopied(t *testing.T) {
	only, created, paid := shopifyKey("orders%2Fpaid", "1"), shopifyKey("orders%2Fcreate", "2"), shopifyKey("orders%2Fpaid", "2")
	for _, command := range []string{"events show", "events mark-done --reason=sent"} {
		for _, c := range []struct {
			typed string
			code  int
			want  string
		}{
			{" evt_1\r\n", exitOK, "evt_1 of shop: "},
			{"sha256-5f915…/98880550-7158-44d4-b7cd-2c97c8a091b1", exitOK, only + " of shop: "},
			{"sha256-5f…a091b1", exitOK, only + " of shop: "},
			{"job…1", exitOK, "job…1 of shop: "},
			{"sha256-5f…a091b2", exitUsage, "\n  " + paid + "\n"},
			{"sha256-6f…a091b1", exitNotFound, "not found"},
			{"sha256-5f…98880550", exitNotFound, "not found"},
			{"…a091b1", exitNotFound, "not found"},
		} {
			svc := withUnknownEvents(t, "evt_1", "job…1", "job-21", only, created, paid)
			code, out := runWithAPI(t.Context(), t, svc, append(strings.Fields(command), c.typed)...)
			if code != c.code || !strings.Contains(out, c.want) {
				t.Errorf("%s %q: got exit code %d, want %d and %q:\n%s", command, c.typed, code, c.code, c.want, out)
			}
		}
	}
}
