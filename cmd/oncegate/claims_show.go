package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/lock"
)

type showFlags struct {
	deskFlags
	scope         string
	body, request bool
}

func (p *program) claimsShowCommand() *cobra.Command {
	var flags showFlags
	cmd := &cobra.Command{
		Use:   "show KEY",
		Short: "Show the life of one event",
		Long: `show says what is known of the event with this key: what became of it, what happens
next by itself, until when its sender tries, which decisions are open; each of its
deliveries in the order in which they came, what operators decided, what the app
answered to each attempt, and what is answered. It ends with 6 where nothing is
known of it. Bodies are part of it with --body and --request only.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return p.showClaim(cmd.Context(), &flags, args[0]) },
	}
	flags.add(cmd)
	cmd.Flags().StringVar(&flags.scope, "scope", "", "the claim's `scope`, where several routes know the key")
	cmd.Flags().BoolVar(&flags.body, "body", false, "the bodies of answers too, as far as they are kept")
	cmd.Flags().BoolVar(&flags.request, "request", false, "the kept request too, without its credentials and signatures")
	return cmd
}

func (p *program) showClaim(ctx context.Context, flags *showFlags, key string) error {
	return p.withDesk(ctx, &flags.deskFlags, func(ctx context.Context, d desk) error {
		histories, err := d.ShowKey(ctx, flags.scope, key, flags.body)
		if err != nil {
			return fmt.Errorf("event %s: %w; `oncegate claims ls --part TEXT` looks for a part of a key", printable(key), ofDesk(err))
		}
		for i, history := range histories {
			if i > 0 && !flags.asJSON {
				fmt.Fprintln(p.stdout)
			}
			err = errors.Join(err, p.showEvent(ctx, d, flags, history))
		}
		return err
	})
}

func (p *program) showEvent(ctx context.Context, d desk, flags *showFlags, history *admin.History) (err error) {
	c := &history.Claim
	shown := struct {
		*admin.History
		Request *admin.Request `json:"request,omitempty"`
	}{History: history}
	if flags.request {
		shown.Request, err = d.Request(ctx, c.Scope, c.Digest)
	}
	if flags.asJSON {
		return errors.Join(err, printJSON(p, []any{shown}))
	}
	return errors.Join(err, p.printHistory(history), p.printKeptRequest(shown.Request))
}

func (p *program) printKeptRequest(r *admin.Request) error {
	if r == nil {
		return nil
	}
	fmt.Fprintf(p.stdout, "\n  request %s %s\n    Host: %s\n", printable(r.Method), printable(r.Target), printable(r.Host))
	for _, l := range r.Header {
		fmt.Fprintf(p.stdout, "    %s: %s\n", printable(l.Name), printable(l.Value))
	}
	return printBody(p.stdout, r.Body)
}

func (p *program) printHistory(history *admin.History) error {
	c := &history.Claim
	fmt.Fprintf(p.stdout, "event %s of %s: %s\n", orDash(printable(c.Key)), c.Scope, display.Verdict(c))
	for _, sentence := range append(display.Outlook(c), display.Open(c), "") {
		fmt.Fprintln(p.stdout, printable(sentence))
	}
	table := tabwriter.NewWriter(p.stdout, 2, 0, 2, ' ', 0)
	fmt.Fprintf(table, "  %s\tfirst delivery\n", since(c.FirstSeen))
	if c.LastSeen.After(c.FirstSeen) {
		fmt.Fprintf(table, "  %s\tlatest delivery that changed something\n", since(c.LastSeen))
	}
	if c.State != admin.Absent {
		fmt.Fprintf(table, "  %s\t%s\n", since(c.Changed), lastChange(c))
	}
	for _, line := range ahead(c) {
		fmt.Fprintf(table, "  %s\t%s\n", line[0], line[1])
	}
	fmt.Fprintln(table)
	for _, tag := range c.Tags {
		name, value, _ := strings.Cut(tag, "=")
		fmt.Fprintf(table, "  tag %s\t%s\n", printable(name), printable(value))
	}
	if c.Marks != nil {
		fmt.Fprintf(table, "  marks\t%s\n", strings.Join(c.Marks, ", "))
	}
	if c.Taken != nil {
		fmt.Fprintf(table, "  taken by\t%s, %s\n", printable(c.Taken.Who), since(c.Taken.Since))
	}
	if c.DashboardURL != "" {
		fmt.Fprintf(table, "  at the provider\t%s\n", c.DashboardURL)
	}
	if c.RequestKept {
		fmt.Fprintln(table, "  request\tkept")
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if err := printTimeline(p.stdout, history); err != nil {
		return err
	}
	if err := printAppAnswers(p.stdout, history); err != nil {
		return err
	}
	return printAnswer(p.stdout, history.Answer)
}

// lastChange says what the claim's last write was.
func lastChange(c *admin.Claim) string {
	switch c.State {
	case "alias":
		return "written"
	case lock.StateRunning.String():
		return fmt.Sprintf("attempt %d began, or renewed its lease", c.Attempt)
	}
	return fmt.Sprintf("attempt %d: %s", c.Attempt, c.State)
}

// ahead says what will happen by itself.
func ahead(c *admin.Claim) (lines [][2]string) {
	for _, f := range []struct {
		left *float64
		what string
	}{
		{c.LeaseLeft, "the lease runs out, unless it is renewed"},
		{c.MayRunFor, "the app can't be working on it any more"},
		{c.KeptFor, "the record is removed; a delivery after that is a new event"},
	} {
		if f.left != nil && (*f.left != 0 || f.left == c.KeptFor) {
			lines = append(lines, [2]string{due(time.Duration(*f.left * float64(time.Second))), f.what})
		}
	}
	return lines
}

func due(left time.Duration) string {
	if left < 0 {
		return ago(-left)
	}
	return "in " + span(left)
}
