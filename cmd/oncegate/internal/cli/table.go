package cli

import (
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
	minColumnWidth = 10 // columns are not truncated below this
	columnGap      = 2
)

// writeTable writes rows of equal length as aligned columns. Cells may contain untrusted
// text. They are truncated only on a terminal, because a script needs whole keys.
func writeTable(w io.Writer, rows [][]string) error {
	if isTerminal(w) {
		truncateCells(rows)
	}
	table := tabwriter.NewWriter(w, 0, 0, columnGap, ' ', 0)
	for _, row := range rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = printable(cell)
		}
		fmt.Fprintln(table, strings.Join(cells, "\t"))
	}
	return table.Flush()
}

// truncateCells shortens the cells of a table that would be wider than maxTableWidth.
func truncateCells(rows [][]string) {
	widths := columnWidths(rows)
	for _, row := range rows {
		for i, cell := range row {
			row[i] = display.Shortened(cell, widths[i])
		}
	}
}

// columnWidths fits the columns into maxTableWidth. It narrows the last column first,
// because that is the least important, and then whichever column is widest.
func columnWidths(rows [][]string) []int {
	widths := make([]int, len(rows[0]))
	last := len(widths) - 1
	total := last * columnGap
	for i := range widths {
		for _, row := range rows {
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
		}
		total += widths[i]
	}
	for ; total > maxTableWidth; total-- {
		i := last
		if widths[i] <= minColumnWidth {
			i = slices.Index(widths, slices.Max(widths))
		}
		if widths[i] <= minColumnWidth {
			break
		}
		widths[i]--
	}
	return widths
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
