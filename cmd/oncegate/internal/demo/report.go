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
What happened: Stripe sends an event again when a response is late or lost. The
shop charges for every delivery it gets, so without oncegate %d customers were
charged more than once. oncegate verified each signature, forwarded the first
delivery of each event, and stored the shop's response in SQLite. The other %d
deliveries received that stored response and never reached the shop.
The shop's code is the same in both columns.
`, a.twice, b.duplicates)
	return err
}

// printHints prints commands that the user can try against the running demo.
func printHints(w io.Writer, e *environment) error {
	self := selfName()
	_, err := fmt.Fprintf(w, `
One more event has just failed with a 500 after the customer was charged. oncegate
is holding that event instead of charging again. You can resolve it in the dashboard.

The demo is still running. Try these in another terminal:

  curl http://%[1]s/           # charges in the shop behind oncegate
  curl http://%[2]s/           # charges in the unprotected shop
  curl http://%[3]s/metrics    # oncegate's metrics
  %[4]s events list --config %[5]s
  %[4]s events list --tag order=evt_demo001 --config %[5]s
  %[4]s events show evt_demo001 --config %[5]s
  %[4]s status --config %[5]s
  %[4]s dashboard --config %[5]s   # prints a login link

Look up an event through the admin API:

  curl -H "Authorization: Bearer $(cat %[9]s)" 'http://%[10]s/v1/history?key=evt_demo001'
  %[4]s events show evt_demo001 --admin http://%[10]s --token-file %[9]s

Send one new event ten times at once:

  %[4]s send --config %[5]s --count 10 --parallel 10

Or send one by hand. If you repeat it, only the first delivery reaches the shop:

  body='{"id":"evt_mine","type":"invoice.paid"}'; t=$(date +%%s)
  v1=$(printf '%%s.%%s' "$t" "$body" | openssl dgst -sha256 -hmac %[6]s | sed 's/.* //')
  curl -i http://%[1]s%[7]s -H "Stripe-Signature: t=$t,v1=$v1" -H 'Content-Type: application/json' -d "$body"

The log is in %[8]s. Press Ctrl-C to stop.
`, e.front.Host, e.unprotected.url.Host, e.health, self, e.config, demoSecret, demoPath, e.log, e.token, e.admin)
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
