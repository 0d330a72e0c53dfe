package admin

import (
	"bytes"
	"compress/gzip"
	"encoding/csv"
	"encoding/gob"
	"errors"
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
	q.Limit = exportPage
	q.Recent = false
	q.PreferLog = false
	q.Sorted = false
	q.After = ""
	table := &exportTable{seen: map[lock.Cursor]bool{}, tagNames: map[string]bool{}}
	began := time.Now()
	for more := true; more; {
		page, err := find(q.Since(began))
		if err != nil {
			return err
		}
		if err := table.add(page.Events); err != nil {
			return err
		}
		more = page.More
		q.After = page.Next
	}
	return table.writeCSV(w)
}

// An exportTable collects the rows of an export, whose columns are known only after the last event.
// It compresses them, because an export may run within a sidecar's memory limit.
type exportTable struct {
	seen     map[lock.Cursor]bool // a search of the delivery log can repeat events
	tagNames map[string]bool
	pages    [][]byte // see packRows
}

type exportRow struct {
	Scope, Key   string
	Tags, Values []string
}

// add adds a row for each event that has none.
func (t *exportTable) add(events []Event) error {
	var rows []exportRow
	for i := range events {
		e := &events[i]
		id := lock.Cursor{Scope: e.Scope, Digest: e.Digest}
		if t.seen[id] {
			continue
		}
		t.seen[id] = true
		rows = append(rows, exportRow{e.Scope, e.Key, e.Tags, exportValues(e)})
		for _, tag := range e.Tags {
			name, _, _ := strings.Cut(tag, "=")
			t.tagNames[name] = true
		}
	}
	page, err := packRows(rows)
	t.pages = append(t.pages, page)
	return err
}

func (t *exportTable) writeCSV(w io.Writer) error {
	names := slices.Sorted(maps.Keys(t.tagNames))
	header := append([]string{"scope", "key"}, names...)
	for _, field := range exportFields {
		for t.tagNames[field] {
			field = "event_" + field
		}
		header = append(header, field)
	}
	out := csv.NewWriter(w)
	_ = out.Write(header) // out.Error reports failed writes
	for _, page := range t.pages {
		rows, err := unpackRows(page)
		if err != nil {
			return err
		}
		for _, r := range rows {
			cells := []string{r.Scope, inertCell(r.Key)}
			for _, name := range names {
				cells = append(cells, inertCell(outcome.Tag(r.Tags, name)))
			}
			_ = out.Write(append(cells, r.Values...))
		}
	}
	out.Flush()
	return out.Error()
}

// packRows encodes and compresses rows. unpackRows reverses it.
func packRows(rows []exportRow) ([]byte, error) {
	var packed bytes.Buffer
	compressor := gzip.NewWriter(&packed)
	err := errors.Join(gob.NewEncoder(compressor).Encode(rows), compressor.Close())
	return bytes.Clone(packed.Bytes()), err // without the buffer's spare capacity
}

func unpackRows(packed []byte) (rows []exportRow, _ error) {
	encoded, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	err = gob.NewDecoder(encoded).Decode(&rows)
	return rows, err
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
