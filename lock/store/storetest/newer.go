package storetest

import "oncegate/lock"

// newerCases test records in a format that only a newer release understands.
var newerCases = []testCase{
	{"a record in an unknown format never expires", func(f *fixture) {
		for _, k := range expiringKinds[:3] {
			k.make(f, k.name)
		}
		f.f.Upgrade(f.TB)
		f.pass(2 * retain)
		if removed := f.purge("suite", 100); removed != 0 {
			f.Errorf("%d records were removed", removed)
		}
		if over := f.countExpired(); over != 0 {
			f.Errorf("got %d expired records, want 0", over)
		}
		if stored := f.f.Stored(f.TB); stored != 3 {
			f.Errorf("%d records are stored", stored)
		}
		for _, k := range expiringKinds[:3] {
			f.rejected(begin(k.name), f.readNewer(k.name))
		}
	}},
	{"a record in an unknown format is never replaced", func(f *fixture) {
		f.applied(done(f.applied(begin("done")), "x"))
		f.f.Upgrade(f.TB)
		stored := f.readNewer("done")
		change := begin("done")
		change.Expect = stored.Version
		f.rejected(change, stored)
	}},
	{"due events in an unknown format do not hide others", func(f *fixture) {
		for _, text := range []string{"first", "second", "third"} {
			f.applied(accept(text, lock.DueNow))
		}
		f.f.Upgrade(f.TB)
		f.applied(accept("ours", lock.DueNow))
		due, err := f.s.Due(f.Context(), "suite", "orders", 2)
		if err != nil {
			f.Fatal(err)
		}
		if len(due) != 1 {
			f.Fatalf("got %d due events, want 1", len(due))
		}
		if due[0].Key != key("ours") {
			f.Errorf("the due event's key = %v, want %v", due[0].Key, key("ours"))
		}
	}},
	{"a record in an unknown format is listed only as newer", func(f *fixture) {
		f.applied(begin("running"))
		f.applied(unknown(f.applied(begin("unknown"))))
		f.applied(done(f.applied(begin("done")), "x"))
		f.f.Upgrade(f.TB)
		f.applied(begin("ours"))
		for state, want := range map[lock.State]int{
			lock.StateNone: 4, lock.StateNewer: 3, lock.StateRunning: 1, lock.StateUnknown: 0, lock.StateDone: 0,
		} {
			if got := f.list(lock.Filter{Namespace: "suite", State: state}, lock.Cursor{}, 100); len(got) != want {
				f.Errorf("the filter for state %s selects %d records, want %d", state, len(got), want)
			}
		}
	}},
}

// readNewer reads a record that must be in an unknown format, and so have no content.
func (f *fixture) readNewer(text string) lock.Record {
	r := f.read(key(text))
	if !r.Exists() {
		f.Fatalf("%s: the record is missing", text)
	}
	if !r.Newer() {
		f.Fatalf("%s: got %s, want a record in a newer format", text, brief(r))
	}
	if r.Token != (lock.Token{}) {
		f.Fatalf("%s: token = %x, want none", text, r.Token)
	}
	if r.Response.Body != nil {
		f.Fatalf("%s: response = %q, want none", text, r.Response.Body)
	}
	return r
}
