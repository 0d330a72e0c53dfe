package dashboard

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"oncegate/lock"
	"oncegate/lock/store/sqlitestore"
)

// hold writes held events directly to a running oncegate's store.
func (g *gate) hold(from, to int) {
	store := sqlitestore.Open(g.StateDir+"/oncegate.db", sqlitestore.Options{})
	defer store.Close()
	var changes []lock.Change
	for i := from; i < to; i++ {
		text := fmt.Sprint("evt_", i)
		changes = append(changes, lock.Change{Seen: true, Next: lock.Record{
			Key: lock.KeyOf("shop", "stripe", text), Text: text, State: lock.StateUnknown, Cause: lock.CauseTimeout, Attempt: 1,
			Version: lock.NewVersion(),
		}})
	}
	for batch := range slices.Chunk(changes, 5000) {
		if _, err := store.Apply(g.t.Context(), batch); err != nil {
			g.t.Fatal(err)
		}
	}
}

// "make long SUITE=large" sets this flag to 100. The default is smaller, because the dashboard stops a
// query after a minute, and listing 100,000 events can take that long while other tests run.
var thousands = flag.Int("thousands", 12, "the largest number of held events to show, in thousands (below 1000)")

func TestEachScreenAtEachSize(t *testing.T) {
	g := serve(t, failingApp(t), "")
	tb, before := g.tab(newBrowser(t), "alice", "/"), 0
	tb.window(320, 568, "dark")
	for _, size := range []struct {
		claims          int
		headline, event string
	}{
		{0, "No events need attention", "No such event"},
		{1, "1 event needs attention", "may have taken effect"},
		{50, "50 events need attention", "may have taken effect"},
		{*thousands * 1000, "At least 2,000 events need attention", "may have taken effect"},
	} {
		g.hold(before, size.claims)
		before = size.claims
		overview := size.headline
		if size.claims == 0 {
			overview = "not yet confirmed"
		}
		if size.claims > 50 {
			overview = "events need attention" // the exact number is counted in the background
		}
		for _, screen := range [][2]string{
			{"/", overview}, {"/waiting", size.headline}, {"/events", "Search all stored events"}, {"/events?stored=1", "Filter"},
			{"/event?scope=stripe&digest=" + lock.KeyOf("", "", "evt_0").Digest.String(), size.event},
			{"/routes", "on_unknown: hold"}, {"/rejected", "No deliveries were rejected"}, {"/audit", "No decisions have been made"},
			{"/status", "The store is healthy"},
			{"/inbox", "no events are stored"}, {"/queues", "No queue"},
		} {
			tb.open(screen[0])
			if size.claims > 50 {
				t.Log(screen[0], " responded in ", tb.eval(`() => Math.round(performance.getEntriesByType("navigation")[0].responseStart) + " ms"`))
			}
			tb.shows(screen[1])
			tb.checkLayout()
			if rows := tb.count("[type=checkbox][name=event]"); (screen[0] == "/waiting" || screen[0] == "/events?stored=1") && rows != min(size.claims, 50) {
				t.Errorf("%s has %d rows of %d claims", screen[0], rows, size.claims)
			}
		}
	}
	const keys = `() => [...document.querySelectorAll(".events .key")].map((a) => a.innerText).join(" ")`
	tb.open("/waiting")
	first := tb.eval(keys)
	tb.follow("Next page")
	if both := slices.Compact(slices.Sorted(strings.FieldsSeq(first + " " + tb.eval(keys)))); len(both) != 100 {
		t.Errorf("two pages have %d events", len(both))
	}
}
