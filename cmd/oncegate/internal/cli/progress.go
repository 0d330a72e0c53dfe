package cli

import (
	"cmp"
	"fmt"
	"io"
	"strings"
)

// A progressBar shows how many items have been handled. On a terminal, it redraws one line.
// Otherwise it prints a line for each tenth of the work.
type progressBar struct {
	out     io.Writer
	redraws bool
	unit    string // the items' name; the default is "records"
	tenths  int    // as last printed
	width   int    // of the line on the terminal, or 0
}

// set shows that done of total items have been handled. total must be positive.
func (b *progressBar) set(done, total int) {
	const cells = 30
	filled := cells * done / total
	line := fmt.Sprintf("[%s%s] %3d%%  %d of %d %s", strings.Repeat("#", filled), strings.Repeat(" ", cells-filled), 100*done/total, done, total, cmp.Or(b.unit, "records"))
	if b.redraws {
		fmt.Fprint(b.out, "\r", line)
		b.width = len(line)
	} else if tenths := 10 * done / total; tenths > b.tenths {
		fmt.Fprintln(b.out, line)
		b.tenths = tenths
	}
}

// clear removes the bar from the terminal, so that something else can be printed.
func (b *progressBar) clear() {
	if b.width > 0 {
		fmt.Fprint(b.out, "\r", strings.Repeat(" ", b.width), "\r")
		b.width = 0
	}
}
