package admin_test

import (
	"testing"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/lock"
)

func TestDecidedEventRepliesWithTheProvidersAcknowledgement(t *testing.T) {
	c, err := configfile.Load(configfile.Options{
		Env:   []string{"ONCEGATE_STATE_DIR=/srv", "DROPBOX_SIGN_WEBHOOK_SECRET=secret_of_these_tests_only"},
		Flags: configfile.Flags{Upstream: "http://127.0.0.1:8000", Routes: []string{"dropbox-sign=/webhook"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	const acknowledgement = "Hello API Event Received"
	for name, test := range map[string]struct {
		scope    string
		state    lock.State
		decision admin.Decision
		want     string
	}{
		"mark-done": {"dropbox-sign", lock.StateUnknown, admin.Decision{Action: admin.ActionMarkDone}, acknowledgement},
		"discard":   {"dropbox-sign", lock.StateAccepted, admin.Decision{Action: admin.ActionDiscard}, acknowledgement},
		"own body":  {"dropbox-sign", lock.StateUnknown, admin.Decision{Action: admin.ActionMarkDone, ResponseBody: []byte("mine")}, "mine"},
		"no route":  {"jobs", lock.StateUnknown, admin.Decision{Action: admin.ActionMarkDone}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			svc, store, put := newService(t)
			svc.Config = func() *config.Config { return c }
			put(test.scope, "evt_1", test.state, func(r *lock.Record) {
				r.Retain = 0
				if test.state == lock.StateAccepted {
					r.Flags |= lock.FlagAcknowledged
				}
			})
			key := lock.KeyOf("shop", test.scope, "evt_1")
			read := func() lock.Record {
				records, err := store.Read(t.Context(), []lock.Key{key})
				if err != nil {
					t.Fatal(err)
				}
				return records[0]
			}

			d := test.decision
			d.Who = "ana"
			d.Reason = "a test"
			d.Events = []admin.Ref{{Scope: key.Scope, Digest: key.Digest, Version: read().Version}}
			if outcomes, err := svc.Decide(t.Context(), d); err != nil || !outcomes[0].Applied() {
				t.Fatalf("got the outcomes %+v and the error %v", outcomes, err)
			}
			stored := read().Response
			got, err := stored.Decode()
			if err != nil {
				t.Fatal(err)
			}
			if got.Status != 200 || string(got.Body) != test.want {
				t.Errorf("duplicates receive %d %q, want 200 %q", got.Status, got.Body, test.want)
			}
		})
	}
}
