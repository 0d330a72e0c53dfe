package lock

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

func TestDecide(t *testing.T) {
	retry := Policy{Lease: time.Minute}
	hold := Policy{Lease: time.Minute, OnUnknown: HoldUnknown}
	asks := Policy{Lease: time.Minute, OnUnknown: WitnessUnknown, Attempts: 1}
	thrice := Policy{Lease: time.Minute, Attempts: 3}
	worker := Policy{Lease: time.Minute, Schedule: &Schedule{}}
	const inbox = MarkAcknowledged
	for _, c := range []struct {
		name   string
		rec    Record
		policy Policy
		want   meaning
		until  time.Duration
	}{
		{"absent", Record{}, retry, meansBegin, 0},
		{"absent, under hold", Record{}, hold, meansBegin, 0},
		{"running under a live lease", Record{State: StateRunning, Lease: 3, RunsUntil: 9}, retry, meansWait, 3},
		{"running past the app limit", Record{State: StateRunning, Lease: 3, RunsUntil: -9}, retry, meansWait, 3},
		{"the lease ends now", Record{State: StateRunning, Lease: 0, RunsUntil: 9}, retry, meansExpired, 0},
		{"the lease has expired", Record{State: StateRunning, Lease: -1, RunsUntil: 9}, retry, meansExpired, 0},
		{"the lease has expired, under hold", Record{State: StateRunning, Lease: -1}, hold, meansExpired, 0},
		{"done", Record{State: StateDone}, retry, meansReplay, 0},
		{"done late, under hold", Record{State: StateDone, Mark: MarkLate | MarkUncertain}, hold, meansReplay, 0},
		{"released", Record{State: StateReleased}, retry, meansBegin, 0},
		{"released after an unknown outcome, under hold", Record{State: StateReleased, Mark: MarkUncertain}, hold, meansBegin, 0},
		{"accepted, to a sender", Record{State: StateAccepted, Mark: inbox}, retry, meansAccepted, 0},
		{"dead, to a sender", Record{State: StateDead, Mark: inbox}, retry, meansAccepted, 0},
		{"unknown and acknowledged, to a sender", Record{State: StateUnknown, Mark: inbox}, retry, meansAccepted, 0},
		{"running and acknowledged, to a sender", Record{State: StateRunning, Mark: inbox, Lease: 3}, retry, meansWait, 3},
		{"accepted, to a worker", Record{State: StateAccepted, Mark: inbox}, worker, meansBegin, 0},
		{"accepted and not acknowledged", Record{State: StateAccepted}, worker, meansHeld, 0},
		{"dead, the app may be running", Record{State: StateDead, Mark: inbox, RunsUntil: 5}, worker, meansSettling, 5},
		{"unknown and acknowledged, to a worker", Record{State: StateUnknown, Mark: inbox}, worker, meansBegin, 0},
		{"tombstone", Record{State: StateTombstone, Attempt: 7}, retry, meansBegin, 0},
		{"unknown, the app may be running", Record{State: StateUnknown, RunsUntil: 5}, retry, meansSettling, 5},
		{"unknown, the app ends now", Record{State: StateUnknown, RunsUntil: 0}, retry, meansBegin, 0},
		{"unknown, the app has ended", Record{State: StateUnknown, RunsUntil: -5}, retry, meansBegin, 0},
		{"unknown under hold, the app may be running", Record{State: StateUnknown, RunsUntil: 5}, hold, meansHeld, 0},
		{"unknown under hold", Record{State: StateUnknown, RunsUntil: -5}, hold, meansHeld, 0},
		{"unknown, a witness can tell, the app may be running", Record{State: StateUnknown, RunsUntil: 5, Unknowns: 9}, asks, meansWitness, 5},
		{"unknown, a witness can tell", Record{State: StateUnknown, RunsUntil: -5, Unknowns: 9}, asks, meansWitness, 0},
		{"two unknown outcomes", Record{State: StateUnknown, RunsUntil: -5, Unknowns: 2}, thrice, meansBegin, 0},
		{"three unknown outcomes", Record{State: StateUnknown, RunsUntil: -5, Unknowns: 3}, thrice, meansHeld, 0},
		{"many unknown outcomes, no limit", Record{State: StateUnknown, RunsUntil: -5, Unknowns: 300}, retry, meansBegin, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got, until := decide(&c.rec, &c.policy); got != c.want || until != c.until {
				t.Errorf("decide = %d, %d; want %d, %d", got, until, c.want, c.until)
			}
		})
	}
}

func TestRunningRecord(t *testing.T) {
	p := Policy{Lease: 2, AppLimit: 5, Retention: 9}
	req := Request{Items: []Item{{Text: "evt"}}, Policy: &p, Payload: Digest{1}}
	old := Record{
		State: StateUnknown, Attempt: 4, NoResponses: 2, Deliveries: 6, Mark: MarkUncertain | MarkLate | MarkOperator | 3*oneDecision,
		Reason: ReasonExpired, ResponseBody: []byte("x"), Request: []byte("y"), Retain: 3, RunsUntil: -1,
	}
	next := runningRecord(&old, Item{Text: "evt"}, &req, Token{7})
	want := Record{
		Text: "evt", State: StateRunning, Attempt: 5, NoResponses: 2, Deliveries: 7, Mark: MarkUncertain | 3*oneDecision,
		Token: Token{7}, Version: next.Version, Lease: 2, RunsUntil: 7, Payload: Digest{1},
		Request: []byte("y"),
	}
	if !same(&next, &want) {
		t.Errorf("runningRecord =\n%+v, want\n%+v", next, want)
	}
	old.State = StateTombstone
	next = runningRecord(&old, Item{Text: "evt"}, &req, Token{7})
	want.Version, want.NoResponses, want.Mark, want.Request = next.Version, 0, 3*oneDecision, nil
	if !same(&next, &want) {
		t.Errorf("runningRecord after a tombstone =\n%+v, want\n%+v", next, want)
	}
}

func TestRunningRecordWithNoStore(t *testing.T) {
	one, two := []Item{{}}, []Item{{}, {}}
	for name, c := range map[string]struct {
		items   []Item
		payload Digest
		mark    Mark
		stays   bool
	}{
		"the same payload":                      {one, Digest{1}, 0, true},
		"another payload":                       {one, Digest{2}, 0, false},
		"an inbox event":                        {one, Digest{2}, MarkAcknowledged, true},
		"a batch with the same item payload":    {[]Item{{Payload: Digest{1}}, {}}, Digest{2}, 0, true},
		"a batch with a different item payload": {[]Item{{Payload: Digest{3}}, {}}, Digest{1}, 0, false},
		"a batch without item payloads":         {two, Digest{2}, 0, true},
	} {
		old := Record{State: StateUnknown, Mark: c.mark, Payload: Digest{1}, Request: []byte("y")}
		req := Request{Items: c.items, Policy: &Policy{}, Payload: c.payload, NoStore: true}
		if next := runningRecord(&old, c.items[0], &req, Token{7}); (next.Request != nil) != c.stays {
			t.Errorf("%s: the request is %q", name, next.Request)
		}
	}
}

// same compares the fields that runningRecord sets.
func same(a, b *Record) bool {
	x, y := *a, *b
	return x.ResponseBody == nil && bytes.Equal(x.Request, y.Request) && x.Tags == nil &&
		x.Text == y.Text && x.State == y.State && x.Attempt == y.Attempt && x.NoResponses == y.NoResponses &&
		x.Deliveries == y.Deliveries && x.Mark == y.Mark && x.Reason == y.Reason && x.Token == y.Token &&
		x.Version == y.Version && x.Lease == y.Lease && x.RunsUntil == y.RunsUntil && x.Payload == y.Payload && x.Retain == y.Retain
}

func TestInOrder(t *testing.T) {
	var items []Item
	for _, id := range []string{"a", "b", "c", "d", "e"} {
		items = append(items, Item{Key: KeyOf("n", "s", id), Text: id})
	}
	requested := slices.Clone(items)
	ordered := (&Request{Items: items}).inOrder()
	if !slices.IsSortedFunc(ordered, func(x, y Item) int { return bytes.Compare(x.Key.Digest[:], y.Key.Digest[:]) }) {
		t.Error("not in digest order")
	}
	if !slices.Equal(items, requested) {
		t.Error("inOrder modified the request's items")
	}
}

func TestCache(t *testing.T) {
	record := func(id string, body int) *Record {
		return &Record{Key: KeyOf("n", "s", id), Text: id, State: StateDone, ResponseBody: make([]byte, body)}
	}
	held := func(m *doneCache) int64 {
		n := len(m.young.encoded) + len(m.old.encoded)
		for _, r := range slices.Concat(slices.Collect(maps.Values(m.young.decoded)), slices.Collect(maps.Values(m.old.decoded))) {
			n += len(r.ResponseBody)
		}
		return int64(n)
	}
	t.Run("the size is limited by evicting the oldest records", func(t *testing.T) {
		m := newDoneCache(10 << 10)
		for i := range 100 {
			m.put(record(string(rune('A'+i)), 1000), time.Now())
			m.get(KeyOf("n", "s", string(rune('A'+i-3))))
			if n := held(m); n > m.limit {
				t.Fatalf("%d bytes", n)
			}
		}
		if _, ok := m.get(KeyOf("n", "s", "A")); ok {
			t.Error("the oldest record is still cached")
		}
		if _, ok := m.get(KeyOf("n", "s", string(rune('A'+99)))); !ok {
			t.Error("the newest record is not cached")
		}
	})
	t.Run("large, unfinished and stale records are not cached", func(t *testing.T) {
		m := newDoneCache(1 << 10)
		m.put(record("a", 2000), time.Now())
		m.put(record("b", 0), time.Now().Add(-CacheTTL))
		r := record("c", 0)
		r.State = StateReleased
		m.put(r, time.Now())
		if n := held(m); n != 0 {
			t.Errorf("%d bytes", n)
		}
	})
	t.Run("the same record is stored only once", func(t *testing.T) {
		m := newDoneCache(1 << 20)
		at := time.Now()
		for range 100 {
			m.put(record("a", 100), at)
		}
		if n := held(m); n != int64(len(record("a", 100).Encode(nil))) {
			t.Errorf("%d bytes", n)
		}
	})
	t.Run("size zero disables the cache", func(t *testing.T) {
		m := newDoneCache(0)
		m.put(record("a", 0), time.Now())
		if held(m) != 0 {
			t.Error("the record was cached")
		}
	})
}

func TestCacheReturnsRecordsUntilTTL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newDoneCache(1 << 20)
		var put []*Record
		for i := range 40 { // through several generations
			r := &Record{
				Key: KeyOf("n", "s", strconv.Itoa(i)), State: StateDone, Version: NewVersion(), Tags: []string{"a=b"},
				ResponseStatus: 200, ResponseBody: Seal([]byte{byte(i)}), FirstSeen: 3, LastSeen: 2, Written: 1,
			}
			m.put(r, time.Now())
			put = append(put, r)
			for j, want := range put {
				got, ok := m.get(want.Key)
				if ok != (i-j < 8) || ok && !reflect.DeepEqual(got, want) {
					t.Fatalf("after %d/8 of the TTL: found = %v, record = %+v", i-j, ok, got)
				}
			}
			time.Sleep(CacheTTL / 8)
		}
	})
}
