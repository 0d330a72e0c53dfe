package configfile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"oncegate/config"
	"oncegate/provider"
)

func TestTurnsErrors(t *testing.T) {
	for route, message := range map[string]string{
		"run: turns, " + orderSecret:                "secrets: cannot be combined with run: turns",
		"run: turns, verify: {token: true}":         "verify: cannot be combined with run: turns",
		"run: turns, key: {json: /id}":              "key: cannot be combined with run: turns",
		"run: turns, mode: inbox":                   "mode: cannot be combined with run: turns",
		"run: turns, max_daily_events: 5":           "is only for routes with an event key",
		orderStripe + "max_daily_events: 5":         "is only for routes that verify nothing",
		"provider: stripe":                          "secrets: is missing",
		"provider: stripe, run: latest, secrets: x": "use run: turns",
	} {
		_, err := loadOrder(t, "", route)
		if got := fmt.Sprint(err); !strings.Contains(got, message) {
			t.Errorf("%s: got error %v, want %q", route, err, message)
		}
	}
}

func TestEveryPresetCanTakeTurns(t *testing.T) {
	names, err := provider.Catalog{}.Names()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		c, err := loadOrder(t, "mode: inbox", "run: turns, provider: "+name)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		r := c.Routes[0]
		if r.ModeName() != "enforce" || r.Verifier != nil || len(r.Handshakes) > 0 || len(c.KeyRules()) > 0 || len(c.Warnings) > 0 {
			t.Errorf("%s: got mode %s, verifier %v, handshakes %v, key rules %v and warnings %q; want an enforced route with none of them",
				name, r.ModeName(), r.Verifier, r.Handshakes, c.KeyRules(), c.Warnings)
		}
	}
}

func TestTurnsFromAFlag(t *testing.T) {
	o := Options{Env: []string{"HOME=/tmp"}, Flags: Flags{Upstream: "http://127.0.0.1:1", Routes: []string{"stripe:turns=/a", "bank:turns=/b"}}}
	c, err := Load(o)
	if err != nil {
		t.Fatal(err)
	}
	stripe, bank := c.Routes[0], c.Routes[1]
	if stripe.Run != config.RunTurns || stripe.Ordering.Kinds[0].Wait != 8*time.Second {
		t.Errorf("stripe: run is turns = %t, and the wait is %s, want true and 8s", stripe.Run == config.RunTurns, stripe.Ordering.Kinds[0].Wait)
	}
	if bank.Run != config.RunTurns || bank.Provider != "" {
		t.Errorf("bank: run is turns = %t, and the provider is %q, want true and none", bank.Run == config.RunTurns, bank.Provider)
	}
}

func TestTurnsShareNoLockWithAVerifiedRoute(t *testing.T) {
	c, err := loadOrder(t, "", "run: turns, "+orderLock+"}, b: {path: /b, "+orderStripe+orderLock)
	if err != nil {
		t.Fatal(err)
	}
	if a, b := c.Routes[0].Ordering.Kinds[0].Name, c.Routes[1].Ordering.Kinds[0].Name; a == b {
		t.Errorf("both routes lock %s", a)
	}
	if got := fmt.Sprint(c.Warnings); !strings.Contains(got, "does not share the lock on o with route b") {
		t.Errorf("got the warnings %s, want one about the lock", got)
	}
}

func TestIPNIsEnforcedWithALimit(t *testing.T) {
	c, err := loadOrder(t, "", "provider: paypal-ipn")
	if err != nil {
		t.Fatal(err)
	}
	if r := c.Routes[0]; !r.Enforced() || r.MaxDailyEvents == 0 || len(c.Warnings) > 0 {
		t.Errorf("got mode %s, max_daily_events %d and warnings %q; want enforce, a limit and no warnings", r.Mode(), r.MaxDailyEvents, c.Warnings)
	}
}
