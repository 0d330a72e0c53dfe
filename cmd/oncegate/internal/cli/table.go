package cli

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"oncegate/admin/display"
)

// Table dimensions, in characters.
const (
	maxTableWidth  = 120
	minColumnWidth = 10
	columnGap      = 2
)

// The titles and the layout of a column of times, which are never truncated.
const (
	timeTitle      = "TIME"
	lastSeenTitle  = "LAST SEEN"
	lastSeenLayout = "2006-01-02 15:04:05Z"
)

// keyTitle is the title of a column of event keys. They are shortened in the middle, to a form that
// commands accept.
const keyTitle = "EVENT KEY"

// terminalKeyWidth is the width of a column of keys on a terminal. It fits a UUID.
const terminalKeyWidth = 36

// writeTable writes rows of equal length as aligned columns. Cells may contain untrusted
// text. Except for long event keys, they are truncated only on a terminal.
func writeTable(w io.Writer, rows [][]string) error {
	if isTerminal(w) {
		truncateCells(rows)
	}
	out := bufio.NewWriter(w) // a tabwriter writes each cell and each gap separately
	table := tabwriter.NewWriter(out, 0, 0, columnGap, ' ', 0)
	for _, row := range rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			if rows[0][i] == keyTitle {
				cell = display.ShortKey(cell, display.KeyWidth)
			}
			cells[i] = printable(cell)
		}
		fmt.Fprintln(table, strings.Join(cells, "\t"))
	}
	return cmp.Or(table.Flush(), out.Flush())
}

// truncateCells shortens the cells of a table that would be wider than maxTableWidth.
func truncateCells(rows [][]string) {
	widths := columnWidths(rows)
	for i, title := range rows[0] {
		shorten := display.Shortened
		if title == keyTitle {
			shorten = display.ShortKey
		}
		for _, row := range rows {
			row[i] = shorten(row[i], widths[i])
		}
	}
}

// columnWidths fits the columns into maxTableWidth. It narrows the last column first,
// because that is the least important, and then whichever column can lose most.
func columnWidths(rows [][]string) []int {
	widths := make([]int, len(rows[0]))
	last := len(widths) - 1
	total := last * columnGap
	for i := range widths {
		for _, row := range rows {
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
		}
		if rows[0][i] == keyTitle {
			widths[i] = min(widths[i], terminalKeyWidth)
		}
		total += widths[i]
	}
	spare := make([]int, len(widths)) // how many characters each column can lose
	for i, title := range rows[0] {
		spare[i] = widths[i] - minWidth(title)
	}
	for ; total > maxTableWidth; total-- {
		i := last
		if spare[i] <= 0 {
			i = slices.Index(spare, slices.Max(spare))
		}
		if spare[i] <= 0 {
			break
		}
		spare[i]--
		widths[i]--
	}
	return widths
}

// minWidth returns the width below which the column with the given title is not truncated.
func minWidth(title string) int {
	if title == timeTitle || title == lastSeenTitle {
		return len(lastSeenLayout)
	}
	return minColumnWidth
}

// printJSON prints one JSON object per line.
func printJSON[T any](p *program, list []T) error {
	out := json.NewEncoder(p.stdout)
	for i := range list {
		if err := out.Encode(&list[i]); err != nil {
			return err
		}
	}
	return nil
}
