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

// Export writes the scope, key and tags of every event that matches q as CSV (RFC 4180), with a
// header and a column for each tag. It calls find for each page, and writes nothing if find fails.
func Export(w io.Writer, q Query, find func(Query) (Page, error)) error {
	type row struct {
		scope, key string
		tags       []string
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
			rows = append(rows, row{e.Scope, e.Key, e.Tags})
			for _, tag := range e.Tags {
				name, _, _ := strings.Cut(tag, "=")
				tagNames[name] = true
			}
		}
		more = page.More
		q.After = page.Next
	}

	names := slices.Sorted(maps.Keys(tagNames))
	out := csv.NewWriter(w)
	_ = out.Write(append([]string{"scope", "key"}, names...)) // out.Error reports failed writes
	for _, r := range rows {
		cells := []string{r.scope, inertCell(r.key)}
		for _, name := range names {
			cells = append(cells, inertCell(outcome.Tag(r.tags, name)))
		}
		_ = out.Write(cells)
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
