package admin

import (
	"encoding/csv"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// exportPage is the number of events that Export fetches at a time.
const exportPage = 1000

// exportFields name the last columns of an export. If a tag has one of these names, the tag keeps it,
// and the field's column gets the prefix "event_".
var exportFields = []string{"status", "first_seen", "last_seen", "deliveries", "runs", "runs_at_least"}

func exportValues(e *Event) []string {
	return []string{
		string(e.Status), e.FirstSeen.UTC().Format(time.RFC3339), e.LastSeen.UTC().Format(time.RFC3339),
		strconv.Itoa(e.Deliveries), strconv.Itoa(e.Runs), strconv.FormatBool(e.RunsAtLeast),
	}
}

// Export writes every event that matches q as CSV (RFC 4180), with a header. The columns are the scope,
// the key, one for each tag, and exportFields. It calls find for each page, and writes nothing if find fails.
func Export(w io.Writer, q Query, find func(Query) (Page, error)) error {
	type row struct {
		scope, key   string
		tags, values []string
	}
	var rows []row
	seen := map[lock.Cursor]bool{} // a search of the delivery log can repeat events
	tagNames := map[string]bool{}
	q.Limit = exportPage
	q.Recent = false
	q.PreferLog = false
	q.Sorted = false
	q.After = ""
	began := time.Now()
	for more := true; more; {
		page, err := find(q.Since(began))
		if err != nil {
			return err
		}
		for i := range page.Events {
			e := &page.Events[i]
			id := lock.Cursor{Scope: e.Scope, Digest: e.Digest}
			if seen[id] {
				continue
			}
			seen[id] = true
			rows = append(rows, row{e.Scope, e.Key, e.Tags, exportValues(e)})
			for _, tag := range e.Tags {
				name, _, _ := strings.Cut(tag, "=")
				tagNames[name] = true
			}
		}
		more = page.More
		q.After = page.Next
	}

	names := slices.Sorted(maps.Keys(tagNames))
	header := append([]string{"scope", "key"}, names...)
	for _, field := range exportFields {
		for tagNames[field] {
			field = "event_" + field
		}
		header = append(header, field)
	}
	out := csv.NewWriter(w)
	_ = out.Write(header) // out.Error reports failed writes
	for _, r := range rows {
		cells := []string{r.scope, inertCell(r.key)}
		for _, name := range names {
			cells = append(cells, inertCell(outcome.Tag(r.tags, name)))
		}
		_ = out.Write(append(cells, r.values...))
	}
	out.Flush()
	return out.Error()
}

// formulaStart matches where a formula could begin. In many countries, spreadsheets split a file at
// semicolons or tabs. They then ignore the quotes of a comma-separated cell.
var formulaStart = regexp.MustCompile(`(^|[;\t\r\n])([ "]*[=+@-])`)

// inertCell inserts an apostrophe wherever a spreadsheet could run a part of text as a formula.
func inertCell(text string) string {
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		return text
	}
	return formulaStart.ReplaceAllString(text, "$1'$2")
}
