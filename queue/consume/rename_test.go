package consume

import (
	"context"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/lock"
	"oncegate/lock/store/memstore"
	"oncegate/lock/store/storetest"
	"oncegate/telemetry/fleet"
)

// A deploy is one start of the queue.
type deploy struct {
	from    string // the broker's queue, or Kafka's topic/group, which is also the default scope
	scope   string // the scope setting
	offsets bool   // the Kafka group has offsets
	claims  bool   // the queue's scope has claims
}

// consumes reloads the queue, and reports whether it takes a message.
func (f *fixture) consumes(d deploy) bool {
	f.queue.Route = &config.Route{Name: "enrol", Provider: "fake", Scope: d.scope}
	f.queue.HasDefaultScope = d.scope == ""
	if f.queue.HasDefaultScope {
		f.queue.Scope = d.from
	}
	driver := f.Drivers["fake"]
	driver.IsNewGroup = nil
	f.queue.Kafka = nil
	if topic, group, ok := strings.Cut(d.from, "/"); ok {
		f.queue.Kafka = &config.Kafka{Topic: topic, Group: group}
		driver.IsNewGroup = func(context.Context, *config.Consumer) (bool, error) { return !d.offsets, nil }
	}
	f.Drivers["fake"] = driver
	if d.claims {
		claim := storetest.Begin("a")
		claim.Next.Key = lock.KeyOf("shop", f.queue.Scope, "a")
		storetest.MustApply(f.t, f.Shared.Store, claim)
	}
	f.runFor(time.Second)
	f.publish("m")
	return f.runFor(time.Minute).Done > 0
}

func (f *fixture) shareStore() {
	store := memstore.New()
	f.Shared = fleet.Registry{Store: store, Namespace: "shop"}
	f.Catalog = store
}

func TestQueueWaitsAfterARename(t *testing.T) {
	for name, c := range map[string]struct{ before, after deploy }{
		"queue":                       {deploy{from: "old", claims: true}, deploy{from: "new"}},
		"group":                       {deploy{from: "paid/old", claims: true}, deploy{from: "paid/new"}},
		"group whose offsets expired": {deploy{from: "paid/old", claims: true}, deploy{from: "paid/new", claims: true}},
		"topic":                       {deploy{from: "old/shop", claims: true}, deploy{from: "new/shop"}},
		"topic with mirrored offsets": {deploy{from: "old/shop", claims: true}, deploy{from: "new/shop", offsets: true}},
		"broker":                      {deploy{from: "old", claims: true}, deploy{from: "new/shop"}},
		"removed scope":               {deploy{from: "paid/shop", scope: "old", claims: true}, deploy{from: "paid/shop", offsets: true}},
	} {
		withFixture(t, func(f *fixture) {
			f.shareStore()
			f.consumes(c.before)
			advice := "set `scope: " + f.queue.Scope + "`"
			if f.consumes(c.after) || !strings.Contains(f.Status()[0].Error, advice) {
				t.Errorf("%s: the status is %+v, want the queue to wait and advise to %s", name, f.Status()[0], advice)
			}
		})
	}
}

func TestQueueDoesNotWaitInAKnownScope(t *testing.T) {
	for name, deploys := range map[string][]deploy{
		"the old scope":        {{from: "old", claims: true}, {from: "new", scope: "old"}},
		"a confirmed scope":    {{from: "old", claims: true}, {from: "new", scope: "new"}, {from: "new"}},
		"a queue with claims":  {{from: "a", claims: true}, {from: "b", claims: true}},
		"a topic with claims":  {{from: "a/shop", claims: true}, {from: "b/shop", claims: true}},
		"a group with offsets": {{from: "paid/a", claims: true}, {from: "paid/b", offsets: true}},
		"a quiet shard":        {{from: "quiet"}, {from: "busy", claims: true}, {from: "quiet"}, {from: "busy"}},
		"a quiet topic":        {{from: "quiet/shop"}, {from: "busy/shop", claims: true}, {from: "quiet/shop"}},
	} {
		withFixture(t, func(f *fixture) {
			f.shareStore()
			for i, d := range deploys {
				if !f.consumes(d) {
					t.Errorf("%s: deploy %d has the status %+v, want it to consume", name, i+1, f.Status()[0])
				}
			}
		})
	}
}
