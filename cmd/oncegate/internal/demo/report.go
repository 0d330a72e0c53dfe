package demo

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"text/tabwriter"
)

func printReport(w io.Writer, without, with *demoResult) error {
	a, b := without.totals(), with.totals()
	table := tabwriter.NewWriter(w, 0, 0, 3, ' ', tabwriter.AlignRight)
	row := func(name string, left, right any) { fmt.Fprintf(table, "%-32s\t%v\t%v\t\n", name, left, right) }
	row("", "WITHOUT ONCEGATE", "WITH ONCEGATE")
	row("webhook deliveries sent", a.sent, b.sent)
	row("2xx responses", a.good, b.good)
	row("distinct events", demoEvents, demoEvents)
	row("the shop charged", fmt.Sprintf("%d times", a.charges), fmt.Sprintf("%d times", b.charges))
	row("the shop enrolled", fmt.Sprintf("%d times", a.enrolments), fmt.Sprintf("%d times", b.enrolments))
	row("duplicates stopped by oncegate", "-", b.duplicates)
	row("customers charged twice or more", a.twice, b.twice)
	if err := table.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, `
What happened: the demo repeated every event. Stripe repeats only some, as when a
response is late or lost. The shop has no duplicate check, so without oncegate it
charged %d customers more than once. oncegate verified each signature, forwarded
the first delivery of each event, and stored the shop's response in SQLite. The
other %d deliveries received that stored response and never reached the shop.
The shop's code is the same in both columns.
`, a.twice, b.duplicates)
	return err
}

// printHints prints the dashboard's login link, and commands to try against the running demo.
// before contains the totals without the held event.
func printHints(w io.Writer, e *environment, loginLink string, before totals) error {
	_, err := fmt.Fprintf(w, `
One more event has just failed with a 500 after the customer was charged. By
default, its retry would charge again. The demo sets "on_unknown: hold", so
oncegate is holding the event instead. With this event and its retry, the totals
are now %[6]d deliveries and %[7]d duplicates stopped. Resolve it in the dashboard:

  %[1]s

The link works once, and expires after two minutes. To get another, run:

  %[2]s dashboard --config %[3]s

The demo is still running. Try these in another terminal:

  # See what needs attention.
  %[2]s status --config %[3]s

  # Send one new event ten times at once.
  %[2]s send --config %[3]s --count 10 --parallel 10

  # List the shop's charges.
  curl http://%[4]s/

The log is in %[5]s. Press Ctrl-C to stop.
`, loginLink, selfName(), e.config, e.front.Host, e.log, before.sent+heldCopies, before.duplicates+heldCopies-1)
	return err
}

// selfName returns the shell command that runs this program.
func selfName() string {
	self, err := os.Executable()
	if err != nil || strings.Contains(self, string(filepath.Separator)+"go-build") {
		return "go run ./cmd/oncegate" // go run uses a temporary binary
	}
	if found, err := exec.LookPath(filepath.Base(self)); err == nil && found == self {
		return filepath.Base(self)
	}
	return self
}
