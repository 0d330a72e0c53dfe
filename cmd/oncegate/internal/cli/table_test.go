package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"oncegate/admin"
	"oncegate/admin/health"
	"oncegate/lock"
)

var cellGap = regexp.MustCompile(`  +`)

// onTerminal returns the tables in the output of a command as a terminal would show them.
func onTerminal(t *testing.T, output string) string {
	t.Helper()
	var rows [][]string
	var out strings.Builder
	flush := func() {
		if rows != nil {
			truncateCells(rows)
		}
		if err := writeTable(&out, rows); err != nil {
			t.Fatal(err)
		}
		rows = nil
	}
	for line := range strings.Lines(output) {
		cells := cellGap.Split(strings.TrimSpace(line), -1)
		if rows != nil && len(cells) != len(rows[0]) {
			flush()
		}
		rows = append(rows, cells)
	}
	flush()
	return out.String()
}

func TestTablesFit120Columns(t *testing.T) {
	long := strings.Repeat("é", 200)
	stats := &admin.Stats{Routes: []admin.RouteReport{{Route: long, Figures: admin.Figures{Deliveries: 1e9}}}}
	for name, write := range map[string]func(*program) error{
		"events": func(p *program) error {
			return p.printEvents([]admin.Event{{Scope: long, Key: long, Status: admin.StatusDiscarded, Tags: []string{"order=" + long}}})
		},
		"locks": func(p *program) error {
			return p.printLocks(admin.ObjectLocks{Locks: []admin.ObjectLock{{Key: long, Holder: long}}}, false)
		},
		"inboxes": func(p *program) error { return p.printInboxTable([]admin.Inbox{{Scope: long}}) },
		"status": func(p *program) error {
			return p.printStatus(&statusResult{Report: &health.Report{}, Counts: stats}, &statusFlags{})
		},
		"providers": func(p *program) error { return p.listProviders(nil) },
	} {
		var out strings.Builder
		if err := write(&program{stdout: &out}); err != nil || out.Len() == 0 {
			t.Fatalf("%s: wrote %d bytes, error %v", name, out.Len(), err)
		}
		for line := range strings.SplitSeq(onTerminal(t, out.String()), "\n") {
			if width := utf8.RuneCountInString(line); width > 120 {
				t.Errorf("%s: line is %d columns wide: %s", name, width, line)
			}
		}
	}
}

// If the event table is too wide, it must truncate the tags and not the event key, which
// operators copy into other commands.
func TestEventTableKeepsKeysWhole(t *testing.T) {
	const key = "72d3162e-cc78-11e3-81ab-4c9367dc0958"
	event := admin.Event{
		Scope: "github", Key: key, Status: admin.StatusHeld, Cause: lock.CauseResponded, MayHaveEffect: true, OutcomeUnknown: true,
		Changed: time.Now(), Tags: []string{"note=" + strings.Repeat("x", 200), "order=4471"},
	}
	var out strings.Builder
	if err := (&program{stdout: &out}).printEvents([]admin.Event{event}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{key, "held", "possible", "order=4471"} {
		if !strings.Contains(onTerminal(t, out.String()), want) {
			t.Errorf("table lacks %q:\n%s", want, &out)
		}
	}
}

func TestEventTableShortensLongKeys(t *testing.T) {
	event := admin.Event{
		Scope: "shopify", Key: shopifyKey("orders%2Fpaid", "1"), Status: admin.StatusDone, Changed: time.Now(),
		Tags: []string{"customer=115310627314", "order=#4471", "shop=shop.myshopify.com"},
	}
	var out strings.Builder
	if err := (&program{stdout: &out}).printEvents([]admin.Event{event}); err != nil {
		t.Fatal(err)
	}
	if want := " sha256-5f915…/98880550-7158-44d4-b7cd-2c97c8a091b1 "; !strings.Contains(out.String(), want) {
		t.Errorf("in a pipe, the table lacks %q:\n%s", want, &out)
	}
	for _, want := range []string{" sha256-5f…158-44d4-b7cd-2c97c8a091b1 ", "order=#4471"} {
		if shown := onTerminal(t, out.String()); !strings.Contains(shown, want) {
			t.Errorf("on a terminal, the table lacks %q:\n%s", want, shown)
		}
	}
}

type writeCounter struct{ writes int }

func (c *writeCounter) Write(b []byte) (int, error) {
	c.writes++
	return len(b), nil
}

func TestLongTableIsWrittenInBlocks(t *testing.T) {
	rows := slices.Repeat([][]string{{"retry", "stripe", "evt_1"}}, 1000)
	var out writeCounter
	if err := writeTable(&out, rows); err != nil || out.writes > 10 {
		t.Errorf("1,000 rows took %d writes, want at most 10 (error: %v)", out.writes, err)
	}
}
