package locktest

import (
	"fmt"

	"oncegate/lock"
)

// newerCases test records with a role, state or mark that only a newer release understands.
var newerCases = func() (cases []testCase) {
	for _, c := range []struct {
		column string
		n      int
	}{
		{"state", int(lock.LastState) + 1}, {"state", 200}, {"state", 0},
		{"role", int(lock.LastRole) + 1}, {"role", 200},
		{"mark", int(lock.KnownMarks) + 1}, {"mark", int(lock.KnownMarks) + 1 + int(lock.MarkOperator)},
	} {
		name := fmt.Sprintf("a record with %s %d", c.column, c.n)
		cases = append(cases,
			testCase{name + " never expires", func(p *fixture) { p.newerNeverExpires(c.column, c.n) }},
			testCase{name + " is reported as newer", func(p *fixture) { p.newerReported(c.column, c.n) }})
	}
	return cases
}()

// newerNeverExpires checks that records of a newer release are kept after their retention
// ends. It simulates them by setting column to the unrecognized value n.
func (p *fixture) newerNeverExpires(column string, n int) {
	for _, k := range expiringKinds[:3] {
		k.make(p, k.name)
	}
	p.f.Rewrite(p.TB, column, n)
	p.pass(2 * retain)
	if removed := p.purge("suite", 100); removed != 0 {
		p.Errorf("%d records were removed", removed)
	}
	if over := p.countExpired(); over != 0 {
		p.Errorf("got %d expired records, want 0", over)
	}
	if stored := p.f.Stored(p.TB); stored != 3 {
		p.Errorf("%d records are stored", stored)
	}
	for _, k := range expiringKinds[:3] {
		previous := p.read(key(k.name))
		if !previous.Exists() || !previous.Newer() {
			p.Fatalf("%s: got %s", k.name, brief(previous))
		}
		p.rejected(begin(k.name), previous)
	}
	if got := p.list(lock.Filter{Namespace: "suite", Newer: true}, lock.Cursor{}, 100); len(got) != 3 {
		p.Errorf("%d records are listed", len(got))
	}
}

// newerReported checks how a newer release's records are listed, counted and read.
func (p *fixture) newerReported(column string, n int) {
	p.applied(begin("running"))
	p.applied(unknown(p.applied(begin("unknown"))))
	p.applied(done(p.applied(begin("done")), "x"))
	p.f.Rewrite(p.TB, column, n)
	p.applied(begin("ours"))
	for _, f := range []lock.Filter{{Newer: true}, {}} {
		f.Namespace = "suite"
		newer := 0
		listed := p.list(f, lock.Cursor{}, 100)
		for i := range listed {
			if listed[i].Newer() {
				newer++
			}
		}
		if newer != 3 || f.Newer && len(listed) != 3 || !f.Newer && len(listed) != 4 {
			p.Errorf("%d of %d listed records are newer, want 3", newer, len(listed))
		}
	}
	counted, err := p.s.Count(p.Context(), "suite")
	if err != nil {
		p.Fatal(err)
	}
	if got := counted.Claims[lock.ScopeState{Scope: "orders", State: lock.StateNewer}]; column == "state" && n != 0 && got != 3 {
		p.Errorf("%d records are counted as newer, want 3: %v", got, counted.Claims)
	}
	for _, text := range []string{"running", "unknown", "done"} {
		previous := p.read(key(text))
		if !previous.Newer() {
			p.Errorf("%s: got %s", text, brief(previous))
		}
		p.rejected(begin(text), previous)
	}
}
