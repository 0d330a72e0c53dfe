package dashboard

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/lock/document"
	"oncegate/lock/store/sqlitestore"
	"oncegate/telemetry/fleet"
)

// TestOrdinaryDay visits the main screens of a shop that has a day of traffic and one held
// event. With -screenshots, it produces pictures for the monitoring guide.
func TestOrdinaryDay(t *testing.T) {
	t.Parallel()
	g := serve(t, newPHPShop(t, 1).URL, fmt.Sprintf("notify: [%q]", newChannel(t).url))
	g.addPastTraffic()
	g.deliverTo("/connect", typedOrder(4466, "payout.paid"), "")
	g.deliver(typedOrder(4467, "invoice.paid"), "fresh")
	g.deliver(typedOrder(4468, "charge.refunded"), "fresh")
	g.deliver(faultyOrder(4471, "database down"), "failed")
	g.deliver(order(4471), "held")
	g.deliver(typedOrder(4472, "checkout.session.completed"), "fresh")
	g.waitForLog(6)

	tb := g.tab(newBrowser(t), "alice", "/")
	tb.waitFor("duplicates are counted")
	layout := regexp.MustCompile(`Overview Events Routes Audit log 1 event needs attention.* Health .*stripe failing.* Traffic .* Recent events .*` +
		`checkout.session.completed evt_\w+ · order 4472 · 49.00 EUR · cus_R4nT8k done stripe \w+ \d+ \d\d:\d\d:\d\d`)
	if !layout.MatchString(tb.text()) {
		t.Errorf("the overview does not match %s:\n%s", layout, tb.text())
	}
	tb.shows("Unfinished 1 Rejected 0 Need a person 1", "Review events")
	wantNoCommand := func() {
		t.Helper()
		if text := tb.text(); strings.Contains(text, "oncegate events") {
			t.Errorf("the screen recommends a command although it has a button: %s", text)
		}
	}
	wantNoCommand()
	tb.picture("overview")

	tb.follow(eventLink)
	timeline := tb.eval(`() => document.querySelector(".timeline").innerText`)
	if times := regexp.MustCompile(`\d\d:\d\d:\d\d| ago`).FindAllString(timeline, -1); len(times) != 2 || tb.count(".timeline li") != 2 {
		t.Errorf("want the event's two deliveries, with one time each:\n%s", timeline)
	}
	tb.shows("Attempt 1 failed", "Delivery postponed, because the event is held")
	wantNoCommand()
	tb.picture("event")
	tb.follow("Events")
	tb.picture("events")
	tb.follow("Routes")
	tb.shows("stripe failing", "connect observing")
	tb.picture("routes")
}

func typedOrder(number int, eventType string) harness.Delivery {
	body := bytes.Replace(order(number).Body, []byte("payment_intent.succeeded"), []byte(eventType), 1)
	return harness.Event{Body: body}.Delivery()
}

// addPastTraffic writes delivery counts for the previous 24 hours directly to the store.
func (g *gate) addPastTraffic() {
	store := sqlitestore.Open(g.StateDir+"/oncegate.db", sqlitestore.Options{})
	defer store.Close()
	now := time.Now().UTC()
	for i, events := range []int64{58, 66, 61, 49, 40, 27, 16, 9, 7, 8, 12, 19, 31, 44, 52, 63, 57, 48, 51, 59, 54, 46, 38, 29} {
		duplicates := events/12 + events%5
		counts := fleet.Counts{Results: map[string]int64{"fresh": events, "replay": duplicates}, Duplicates: duplicates, Late: duplicates / 4}
		counts.Effects[fleet.Stopped] = duplicates
		name := "hour/" + now.Add(-time.Duration(i+1)*time.Hour).Format("2006-01-02T15")
		hour := document.New[fleet.Hour]("shop", document.Shared, name)
		hour.Value.Routes = map[string]fleet.Counts{"stripe": counts}
		hour.Retain = time.Hour
		if err := document.Write(g.t.Context(), store, hour); err != nil {
			g.t.Fatal(err)
		}
	}
}
