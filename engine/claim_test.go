package engine

import (
	"testing"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/keyextract"
)

// Each event of a batch stores the whole request, unless the copies would be too large.
func TestBatchStorageLimit(t *testing.T) {
	r := &Route{Route: &config.Route{Scope: "r", Policy: config.Policy{Wait: time.Second}}}
	for name, c := range map[string]struct {
		events, size        int
		storeOnce, keepOnce bool
	}{
		"single event of any size":       {1, 65 << 20, false, false},
		"batch at the limit when done":   {16, 8 << 10, false, false},
		"batch over the limit when done": {16, 8<<10 + 1, false, true},
		"batch at the limit":             {8, 1 << 20, false, true},
		"batch over the limit":           {8, 1<<20 + 1, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			d := &delivery.Delivery{Body: make([]byte, c.size), Arrived: time.Now()}
			ask := r.claimRequest(d, keyextract.Values{Keys: make([]string, c.events)})
			if ask.StoreOnce != c.storeOnce || ask.KeepOnce != c.keepOnce {
				t.Errorf("StoreOnce, KeepOnce = %v, %v, want %v, %v", ask.StoreOnce, ask.KeepOnce, c.storeOnce, c.keepOnce)
			}
		})
	}
}
