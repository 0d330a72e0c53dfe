package lock

import "testing"

func TestWhichEventsOfABatchStoreTheRequest(t *testing.T) {
	for name, c := range map[string]struct {
		events, size int
		state        State
		everyEvent   bool
	}{
		"single event of any size":   {1, 65 << 20, StateDone, true},
		"done, at the limit":         {16, 8 << 10, StateDone, true},
		"done, over the limit":       {16, 8<<10 + 1, StateDone, false},
		"failed, at the limit":       {8, 1 << 20, StateReleased, true},
		"failed, over the limit":     {8, 1<<20 + 1, StateReleased, false},
		"unknown, at the limit":      {8, 1 << 20, StateUnknown, true},
		"unknown, over the limit":    {8, 1<<20 + 1, StateUnknown, false},
		"many small events, unknown": {10_000, 200_000, StateUnknown, false},
	} {
		t.Run(name, func(t *testing.T) {
			req := &Request{
				Items:   make([]Item, c.events),
				Size:    c.size,
				Request: func() []byte { return []byte("request") },
				Policy:  &Policy{KeepRequest: true, KeepDone: func(request []byte) []byte { return request }},
			}
			if stored := req.requestAtEnd(&Record{}, c.state, false) != nil; stored != c.everyEvent {
				t.Errorf("an earlier event stores the request: got %t, want %t", stored, c.everyEvent)
			}
			if req.requestAtEnd(&Record{}, c.state, true) == nil {
				t.Error("the last event does not store the request")
			}
		})
	}
}

func TestOnlyTheLastEventOfALargeFailedBatchStoresTheRequestByDefault(t *testing.T) {
	req := &Request{Items: make([]Item, 100), Size: 70 << 10, Request: func() []byte { return []byte("request") }, Policy: &Policy{KeepFailed: true}}
	for _, isLast := range []bool{false, true} {
		if stored := req.requestAtEnd(&Record{}, StateReleased, isLast) != nil; stored != isLast {
			t.Errorf("last: %t, stored: %t", isLast, stored)
		}
	}
}
