package cli

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/telemetry/deliverylog"
)

// printTimeline prints the deliveries and decisions, one line each.
func printTimeline(w io.Writer, history *admin.History) error {
	if !history.Evidence {
		_, err := fmt.Fprintf(w, "\n  %s\n", display.NoEvidence(history.EvidenceError))
		return err
	}
	if len(history.Timeline) == 0 {
		_, err := fmt.Fprintln(w, "\n  no delivery is in evidence yet; it is written a second behind")
		return err
	}
	fmt.Fprintln(w)
	table := tabwriter.NewWriter(w, 2, 0, 2, ' ', 0)
	fmt.Fprintln(table, "  TIME (UTC)\tCOUNT\tRESULT\tSTATUS\tATTEMPT\tTOOK\tFROM\tMORE")
	for _, m := range display.Timeline(history) {
		at, remarks := m.At.UTC().Format("2006-01-02 15:04:05.000"), orDash(printable(display.Remarks(&m)))
		if m.Kind != "delivery" {
			fmt.Fprintf(table, "  %s\t%s\t%s\t\t\t\t\t%s\n", at, number(m.Count), printable(m.Result), remarks)
			continue
		}
		took := (time.Duration(m.Total) * time.Microsecond).Round(100 * time.Microsecond)
		fmt.Fprintf(table, "  %s\t%d\t%s\t%s\t%d\t%s\t%s\t%s\n", at, m.Count, m.Result, orDash(number(m.Status)), m.Attempt, took,
			orDash(m.Remote), remarks)
	}
	return table.Flush()
}

func number(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprint(n)
}

// printAnswer prints the stored answer: its status, its headers, and its body
// where it was asked for.
func printAnswer(w io.Writer, a *admin.Answer) error {
	if a == nil {
		return nil
	}
	kept := fmt.Sprintf("%d bytes", a.Size)
	if a.Stub {
		kept = "body too large to be kept"
	}
	fmt.Fprintf(w, "\n  answer %d, %s\n", a.Status, kept)
	for _, l := range a.Header {
		fmt.Fprintf(w, "    %s: %s\n", printable(l.Name), printable(l.Value))
	}
	return printBody(w, a.Body)
}

// printAppAnswers prints what the app answered to attempts, but for the one whose
// answer the claim has.
func printAppAnswers(w io.Writer, history *admin.History) error {
	for i := range history.Timeline {
		m := &history.Timeline[i]
		if m.Answer == nil || history.Answer != nil && m.Attempt == history.Claim.Attempt && m.AppStatus == history.Answer.Status {
			continue
		}
		what := "the app answered"
		if m.Attempt > 0 {
			what = fmt.Sprintf("attempt %d: the app answered", m.Attempt)
		}
		fmt.Fprintf(w, "\n  %s %d, %d bytes%s\n", what, m.AppStatus, m.Answer.Size, keptOf(m.Answer))
		for _, l := range m.Answer.Header {
			fmt.Fprintf(w, "    %s: %s\n", printable(l.Name), printable(l.Value))
		}
		if err := printBody(w, m.Answer.Body); err != nil {
			return err
		}
	}
	return nil
}

func keptOf(a *deliverylog.Answer) string {
	switch {
	case a.Kept == a.Size:
		return ""
	case a.Kept == 0:
		return ", of which none is kept (record: unsettled keeps the first of them)"
	}
	return fmt.Sprintf(", of which the first %d are kept", a.Kept)
}

// printBody prints a body as a terminal may show it; --json has its bytes.
func printBody(w io.Writer, body []byte) error {
	if body == nil {
		return nil
	}
	lines := strings.Split(string(body), "\n")
	for i := range lines {
		lines[i] = printable(strings.ReplaceAll(strings.TrimSuffix(lines[i], "\r"), "\t", "    "))
	}
	_, err := fmt.Fprintf(w, "\n%s\n", strings.Join(lines, "\n"))
	return err
}
