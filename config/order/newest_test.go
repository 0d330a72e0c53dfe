package order

import (
	"fmt"
	"testing"
	"time"
)

func TestParseStamp(t *testing.T) {
	const noon = "&{1767268800 0}"
	for text, want := range map[string]string{
		"1767268800": noon, "2026-01-01T12:00:00Z": noon, "2026-01-01T07:00:00-05:00": noon, "2026-01-01 13:00:00 +0100": noon,
		"Thu, 01 Jan 2026 12:00:00 GMT": noon, "2026-01-01T12:00:00.25Z": "&{1767268800 250000000}",
		"9007199254740993": "&{9007199254740993 0}", "1.05": "&{1 50000000}",
		"2026-01-01T12:00:00": "<nil>", "": "<nil>", "-1": "<nil>", "1e9": "<nil>", "1.2.3": "<nil>", "9223372036854775808": "<nil>",
	} {
		if got := fmt.Sprint(parseStamp(text, nil)); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
	if got := fmt.Sprint(parseStamp("2026-01-01T14:00:00", time.FixedZone("", 2*3600))); got != noon {
		t.Errorf("with a default time zone: got %s, want noon UTC", got)
	}
}

func TestAmbiguousLocalTimeIsNotParsed(t *testing.T) {
	zone, err := time.LoadLocation("Europe/Amsterdam")
	if err != nil {
		t.Fatal(err)
	}
	for clock, read := range map[string]bool{"01:59:59": true, "02:00:00": false, "02:59:59": false, "03:00:00": true} {
		if got := parseStamp("2026-10-25 "+clock, zone); (got != nil) != read {
			t.Errorf("%s: got %v; want a stamp: %v", clock, got, read)
		}
	}
}

// FuzzParseStamp checks that a parsed version or timestamp stays the same if it is formatted
// as a decimal number and parsed again.
func FuzzParseStamp(f *testing.F) {
	f.Add("2026-01-01T12:00:00.25Z")
	f.Add("12.0000000019")
	f.Fuzz(func(t *testing.T, text string) {
		s := parseStamp(text, time.UTC)
		if s == nil || s.Whole < 0 {
			return
		}
		if again := parseStamp(fmt.Sprintf("%d.%09d", s.Whole, s.Nanos), nil); again == nil || *again != *s {
			t.Errorf("round trip changed %v to %v", s, again)
		}
	})
}

func TestSeries(t *testing.T) {
	each, among := &Comparison{}, &Comparison{Types: []string{"created", "updated"}}
	if each.series("paid") == "" || each.series("paid") == each.series("refunded") || each.series("") != "" {
		t.Error("without types, each event type should have its own series")
	}
	if among.series("created") == "" || among.series("created") != among.series("updated") || among.series("paid") != "" {
		t.Error("the listed types should share a series, and other types should have none")
	}
}
