package cli

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/lock"
)

type auditFlags struct {
	adminFlags
	period periodFlags
	csv    bool
}

func (p *program) eventsAuditCommand() *cobra.Command {
	var flags auditFlags
	cmd := &cobra.Command{
		Use:   "audit",
		Short: "List who retried, resolved or erased which events",
		Long: `List the audit log, newest first. It records every decision about an event, and every
pause, resume and drain, with the operator's name and reason. Entries are kept for
delivery_log_retention. Times are in UTC. On a terminal, long values are truncated;
--json and --csv print them in full.

RESULT is how a retry ended:
  succeeded   the app handled the stored request successfully
  failed      the app responded with an error, whose status follows
  unanswered  the request was sent, but the app did not respond
  not_sent    the stored request did not reach the app
  scheduled   the event became due in the inbox
  allowed     nothing was sent, but the next delivery may run
  started     the retry is still running, or its end was not recorded

A retry of several events also has one entry with the action bulk-retry. Its totals are
in --json and --csv, and follow the table if events were left. Its RESULT is started,
finished, or why it stopped: interrupted, shutdown or, after ten failures in a row,
app_failed, store_failed or blocked. In the totals, unsent counts the events whose
request could not be sent, and not_sent those that wait for a delivery.

If that retry leaves an event alone, the event has an entry with the action skipped,
which is no decision. Its RESULT is changed, already_done, unconfirmed or rejected.
The events that were left when the retry stopped are only counted.

With Redis, each replica has its own audit log, so repeat the command with --admin
for every replica.`,
		Example: `  oncegate events audit --since 24h
  oncegate events audit --since 2026-01-01 --until 2026-02-01 --csv > january.csv`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return p.listDecisions(cmd.Context(), &flags) },
	}
	flags.add(cmd)
	flags.period.add(cmd, "decisions made")
	cmd.Flags().BoolVar(&flags.csv, "csv", false, "print CSV")
	cmd.MarkFlagsMutuallyExclusive("csv", "json")
	return cmd
}

func (p *program) listDecisions(ctx context.Context, flags *auditFlags) error {
	now := time.Now()
	since, until, err := p.resolvePeriod(&flags.period, now)
	if err != nil {
		return err
	}
	q := admin.AuditQuery{Limit: admin.MaxLimit}
	if since > 0 {
		q.From = now.Add(-since)
	}
	if until > 0 {
		q.To = now.Add(-until)
	}
	pages := p.auditPages(ctx, &flags.adminFlags, q)
	switch {
	case flags.csv:
		return admin.ExportDecisions(p.stdout, pages)
	case !flags.asJSON:
		return p.printDecisions(pages)
	}
	for page, err := range pages {
		if err != nil {
			return err
		}
		if err := printJSON(p, page); err != nil {
			return err
		}
	}
	return nil
}

// auditPages yields the pages of the audit log, and prints what they may lack to standard error. It
// stops after an error. A missing log is one, because an empty list would claim that nobody decided
// anything.
func (p *program) auditPages(ctx context.Context, flags *adminFlags, q admin.AuditQuery) iter.Seq2[[]admin.LogEntry, error] {
	return func(yield func([]admin.LogEntry, error) bool) {
		unreadable := 0
		for more := true; more; more = q.After != "" {
			var page admin.AuditPage
			err := p.withAdmin(ctx, flags, func(ctx context.Context, a adminAPI) (err error) {
				page, err = a.Decisions(ctx, q)
				return adminError(err)
			})
			if page.Missing != "" {
				err = errors.New(page.Missing)
			}
			p.warnBeyondRetention(page.BeyondRetention)
			if page.DeliveryLog == admin.DeliveryLogLocal && q.After == "" {
				fmt.Fprintln(p.stderr, "with Redis, this is the audit log of one replica; for each other replica, repeat the command with its --admin URL")
			}
			if !yield(page.Decisions, err) || err != nil {
				return
			}
			for _, e := range page.Decisions {
				if e.Unreadable {
					unreadable++
				}
			}
			q.After = page.Next
		}
		if unreadable > 0 {
			fmt.Fprintf(p.stderr, "warning: the name, reason and key of %s cannot be read; check encryption_keys\n", count(unreadable, "decision"))
		}
	}
}

func (p *program) printDecisions(pages iter.Seq2[[]admin.LogEntry, error]) error {
	rows := [][]string{{timeTitle, "ACTION", "ROUTE", keyTitle, "RESULT", "WHO", "REASON"}}
	var unfinished []admin.LogEntry
	for page, err := range pages {
		if err != nil {
			return err
		}
		for _, e := range page {
			key := e.Key
			if key == "" && e.Digest != (lock.Digest{}) && !e.Unreadable && e.Action != admin.Skipped {
				key = "(forgotten)"
			}
			if e.Totals != nil {
				key = "(" + count(e.Totals.Selected, "event") + ")"
			}
			result := string(e.Result)
			if e.Status != 0 {
				result += fmt.Sprint(" ", e.Status)
			}
			if e.LeftEvents() {
				unfinished = append(unfinished, e)
			}
			rows = append(rows, []string{
				e.At.UTC().Format(lastSeenLayout), e.Action, orDash(e.Route), orDash(key), orDash(result), orDash(e.Who), orDash(e.Reason),
			})
		}
	}
	if len(rows) == 1 {
		_, err := fmt.Fprintln(p.stdout, "no decisions")
		p.noteSite()
		return err
	}
	err := writeTable(p.stdout, rows)
	for _, e := range unfinished {
		fmt.Fprintf(p.stderr, "%s at %s: %s\n", e.Action, e.At.UTC().Format(lastSeenLayout), printable(display.RetryEnding(e)))
	}
	if len(unfinished) > 0 {
		fmt.Fprintln(p.stderr, p.siteOf(p.searched).InText("to see what is left, run `oncegate events list --status unfinished`"))
	}
	return err
}
