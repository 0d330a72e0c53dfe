package baddays

import (
	"flag"
	"os"
	"slices"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

var (
	whole      = flag.Bool("whole", false, "run every day under every configuration")
	reportFile = flag.String("report", "", "write the results to this `file`, in Markdown")

	binary harness.Binary
)

func TestMain(m *testing.M) { os.Exit(binary.Run(m, testenv.Main)) }

// A configuration is one way to run the app, and what it promises.
type configuration struct {
	name     string
	settings []string // of oncegate's route
	short    bool     // it also runs without -whole
	// databaseQueue makes the app put its mail and its job on Laravel's database queue.
	databaseQueue bool

	// mayRepeat allows an event to repeat if it also repeats with the app alone.
	mayRepeat bool
	// mayHold lists how far a handler can have come if its event is held.
	mayHold []progress
}

// alone is the name of the control, which runs without oncegate.
const alone = "alone"

var configurations = []configuration{
	{name: alone, short: true, mayRepeat: true},
	{name: "defaults", short: true, mayRepeat: true},
	{name: "inbox", settings: []string{"mode: inbox"}, mayRepeat: true},
	{name: "hold", settings: []string{"on_unknown: hold"}, mayHold: []progress{didNothing, wrote, calledAPI, onlySendingLeft, finished}},
	{name: "track", settings: []string{"agent: track"}, short: true, mayHold: []progress{wrote, calledAPI, onlySendingLeft}},
	{name: "transaction", settings: []string{"agent: transaction", "mode: inbox"}, short: true, mayHold: []progress{calledAPI, onlySendingLeft}},
	{name: "track-queued", settings: []string{"agent: track"}, databaseQueue: true, short: true, mayHold: []progress{wrote, calledAPI}},
	{name: "transaction-queued", settings: []string{"agent: transaction", "mode: inbox"}, databaseQueue: true, mayHold: []progress{calledAPI}},
}

func (c *configuration) usesInbox() bool { return slices.Contains(c.settings, "mode: inbox") }

func (c *configuration) usesAgent() bool {
	return slices.Contains(c.settings, "agent: track") || slices.Contains(c.settings, "agent: transaction")
}

func TestBadDays(t *testing.T) {
	all := results{}
	t.Cleanup(func() {
		compareWithAppAlone(t, all)
		t.Log("\n" + all.markdown())
		if *reportFile != "" {
			writeFile(t, *reportFile, all.markdown())
		}
	})
	for _, c := range configurations {
		if !c.short && !*whole {
			continue
		}
		byDay := map[string][]fate{}
		all[c.name] = byDay
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, c)
			for _, d := range days {
				if !d.short && !*whole {
					continue
				}
				t.Run(d.name, func(t *testing.T) {
					byDay[d.name] = s.live(t, d)
					checkPromises(t, c, d, byDay[d.name])
				})
			}
		})
	}
}

func checkPromises(t *testing.T, c configuration, d day, fates []fate) {
	for _, f := range fates {
		if f.lost() {
			t.Errorf("lost: %+v", f)
		}
		if f.repeated() && !c.mayRepeat {
			t.Errorf("repeated: %+v", f)
		}
		if f.held && !slices.Contains(c.mayHold, d.progress) {
			t.Errorf("held: %+v", f)
		}
		if f.heldForNothing() && !slices.Contains(c.mayHold, didNothing) {
			t.Errorf("held although nothing had happened: %+v", f)
		}
	}
	// The control shows that the day's failure struck where it was meant to.
	if want := d.progress != didNothing; c.name == alone && fates[0].repeated() != want {
		t.Errorf("want repeated = %v with the app alone, got %+v", want, fates[0])
	}
}

func compareWithAppAlone(t *testing.T, all results) {
	for day, control := range all[alone] {
		for name, byDay := range all {
			for i, f := range byDay[day] {
				if f.repeated() && !control[i].repeated() {
					t.Errorf("%s, %s: repeated, but not with the app alone: %+v", name, day, f)
				}
			}
		}
	}
}
