package cli

import (
	"bytes"
	"io"
	"strings"
	"text/tabwriter"
)

// newProseTable returns a table whose last column contains sentences, which must not be
// truncated. On a terminal they are wrapped. Otherwise each row stays on one line, for
// tools such as grep. Every row must end with a newline.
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

// wrapRow breaks an aligned row at spaces to fit maxTableWidth. Continuation lines start
// under the last column, or in the middle of the line if that column is too narrow.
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
