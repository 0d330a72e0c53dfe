package server

import (
	"strings"
	"testing"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/lock/store/memstore"
)

func TestOnlyAProvidersEventHasADeadline(t *testing.T) {
	queue := func(scope string) *config.Queue {
		return &config.Queue{Route: &config.Route{Scope: scope, Handling: config.HandleDirect, Provenance: config.Provenance{FromBroker: true}}}
	}
	c := &config.Config{
		Routes: []*config.Route{{Scope: "shared", Handling: config.HandleDirect}},
		Queues: []*config.Queue{queue("payments"), queue("shared")},
	}
	store := memstore.New()
	svc := &admin.Service{
		Store: store, Catalog: store, Namespace: "shop",
		Config: func() *config.Config { return c }, Scopes: func() []admin.Scope { return scopesOf(c) },
	}
	for scope, want := range map[string]string{"payments": "it becomes a dead letter", "shared": "may stop retrying"} {
		failed := lock.Record{Key: lock.KeyOf("shop", scope, "e"), Version: lock.NewVersion(), State: lock.StateReleased, Attempt: 1}
		if _, err := store.Apply(t.Context(), []lock.Change{{Next: failed, Seen: true}}); err != nil {
			t.Fatal(err)
		}
		history, err := svc.Show(t.Context(), scope, failed.Digest, false)
		if err != nil {
			t.Fatal(err)
		}
		if outlook := display.Outlook(&history.Event); !strings.Contains(outlook[len(outlook)-1], want) {
			t.Errorf("%s: outlook = %q, want its last sentence to contain %q", scope, outlook, want)
		}
	}
}
