package cli

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"oncegate/admin/display"
	"oncegate/config"
)

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// printable makes untrusted text safe to show on one terminal line. It replaces control
// characters with their Unicode symbols.
func printable(s string) string {
	var previous rune
	return strings.Map(func(r rune) rune {
		visible := display.Visible(previous, r)
		previous = r
		switch {
		case r < ' ':
			return '\u2400' + r
		case !visible:
			return '\uFFFD'
		}
		return r
	}, s)
}

// since formats a past time relative to now.
func since(at time.Time) string { return ago(time.Since(at)) }

func ago(age time.Duration) string { return display.Span(age) + " ago" }

// count formats n with a noun, as in "1 route" or "2 routes".
func count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

func countDeliveries(n int) string {
	if n == 1 {
		return "1 delivery"
	}
	return fmt.Sprintf("%d deliveries", n)
}

func routeNames(c *config.Config) string {
	names := make([]string, len(c.Routes))
	for i, r := range c.Routes {
		names[i] = r.Name
	}
	return strings.Join(names, ", ")
}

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
