package cli

import (
	"bytes"
	"io"
	"strings"
	"text/tabwriter"
)

// newProseTable returns a table writer for rows whose last column contains sentences. On a
// terminal, long rows are wrapped instead of truncated. For a pipe or file, each row stays
// on one line, so that tools such as grep work. Every row must end with a newline.
func newProseTable(w io.Writer) *tabwriter.Writer {
	if isTerminal(w) {
		w = &rowWrapper{w: w}
	}
	return tabwriter.NewWriter(w, 0, 0, columnGap, ' ', 0)
}

// A rowWrapper applies wrapRow to each complete line that is written to it.
type rowWrapper struct {
	w       io.Writer
	pending []byte
}

func (r *rowWrapper) Write(p []byte) (int, error) {
	r.pending = append(r.pending, p...)
	for {
		row, rest, complete := bytes.Cut(r.pending, []byte("\n"))
		if !complete {
			return len(p), nil
		}
		r.pending = rest
		if _, err := io.WriteString(r.w, wrapRow(string(row))+"\n"); err != nil {
			return 0, err
		}
	}
}

// wrapRow breaks a formatted table row at spaces to fit maxTableWidth. Continuation lines
// are indented to the start of the last column, but by no more than half of maxTableWidth.
func wrapRow(row string) string {
	indent := min(strings.LastIndex(row, "  ")+columnGap, maxTableWidth/2)
	var out strings.Builder
	for len(row) > maxTableWidth {
		end := strings.LastIndexByte(row[:maxTableWidth+1], ' ')
		if end <= indent {
			break // do not split a long word, such as a URL
		}
		out.WriteString(row[:end] + "\n")
		row = strings.Repeat(" ", indent) + row[end+1:]
	}
	return out.String() + row
}
