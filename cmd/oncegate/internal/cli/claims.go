package cli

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
	"oncegate/lock/decision"
)

func (p *program) claimsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "claims",
		Short: "Look at what is known of events, and decide",
		Long: `claims looks at the records in the store: which events were seen, what became of
them, and what was answered; and lets an operator decide. It goes to the store
itself, and works while oncegate runs and while it doesn't; with --admin it asks a
running one.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(p.claimsListCommand(), p.claimsShowCommand(),
		p.claimsDoneCommand(), p.claimsReopenCommand(), p.claimsRerunCommand(), p.claimsReleaseCommand(), p.claimsForgetCommand(),
		p.claimsDiscardCommand(), p.claimsDueCommand(), p.claimsEraseCommand())
	return cmd
}

type listFlags struct {
	deskFlags
	filter filterFlags
	limit  int
}

func (p *program) claimsListCommand() *cobra.Command {
	var flags listFlags
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List claims",
		Long: `ls lists claims, at most --limit of them: those that changed last first; of what is
unknown, held, unfinished or asked for by --why, those first whose senders give up
first. Neither bodies nor secrets are part of it. +doubt: an attempt may have taken
effect, whatever WHY says.

  oncegate claims ls --tag order=4471
  oncegate claims ls --held                          what waits for a person
  oncegate claims ls --state unknown --why timeout --since 14:00
  oncegate claims ls --unfinished`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return p.listClaims(cmd.Context(), &flags) },
	}
	flags.add(cmd)
	flags.filter.add(cmd)
	cmd.Flags().IntVar(&flags.limit, "limit", 50, "how many are listed at most")
	return cmd
}

func (p *program) listClaims(ctx context.Context, flags *listFlags) error {
	q, err := flags.filter.ask(flags.limit)
	if err != nil {
		return err
	}
	var page admin.Page
	err = p.withDesk(ctx, &flags.deskFlags, func(ctx context.Context, d desk) (err error) {
		page, err = d.Find(ctx, q)
		return ofDesk(err)
	})
	if err != nil {
		return err
	}
	if flags.asJSON {
		err = printJSON(p, page.Claims)
	} else {
		err = p.printClaims(page.Claims)
	}
	if err == nil && q.Held && !flags.asJSON && page.Totals != nil && page.Totals.Count > 0 {
		fmt.Fprintf(p.stderr, "%s. %s\n", display.Headline(&page.Totals.Sum), display.Stakes(&page.Totals.Sum))
	}
	if err == nil && page.More {
		fmt.Fprintln(p.stderr, "there are more; --limit lists up to", admin.MostListed)
	}
	return err
}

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

func (p *program) claimsDoneCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "done [KEY]",
		Short: "Say that an event has had its effect",
		Long: `done says that an event has had its effect: its claim was unknown or released, and
every later delivery gets --status (200) and --body-file as its answer.` + decideHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), decision.Done, &flags, args)
		},
	}
	flags.add(cmd)
	cmd.Flags().IntVar(&flags.status, "status", 200, "the status that later deliveries get: a 2xx")
	cmd.Flags().StringVar(&flags.bodyFile, "body-file", "", "a `file` with the body that they get")
	return cmd
}

func (p *program) claimsReleaseCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "release [KEY]",
		Short: "Cut an attempt that hangs",
		Long: `release cuts an attempt that hangs: its claim becomes unknown, and the route's
on_unknown decides what follows, once the app can't be working on it any more.
It says nothing of the effect: should the attempt get a 2xx after all, the event
is done. Where you know the effect, say done or reopen next.` + decideHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), decision.Release, &flags, args)
		},
	}
	flags.add(cmd)
	return cmd
}

func (p *program) claimsReopenCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "reopen [KEY]",
		Short: "Let the next delivery of an event run",
		Long: `reopen lets the next delivery of an event run: its claim was unknown, released or
done. While the app may still be working on it, that is refused; --now insists.

What is dead or unknown in the inbox is delivered again, with all of its tries. A dead
event of which an attempt may have taken effect needs --yes, also by its key.

  oncegate claims reopen --state dead --doubt no --reason "bug mended" --yes --all` + decideHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), decision.Reopen, &flags, args)
		},
	}
	flags.add(cmd)
	flags.addNow(cmd)
	return cmd
}

func (p *program) claimsRerunCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "rerun [KEY]",
		Short: "Forward the kept request of an event now",
		Long: `rerun forwards the kept request of an event now, signed anew, and says what the app
answered. It is refused where the request was not kept (see the setting record).
A running oncegate does it: the one at --admin, else the one that the
configuration describes. Several run one after the other, until three have failed.
Each is told as it ends. It ends with 1 unless the app has taken all.
Events of one batch go in one request: name them together, with filters. Unless the
route says batch: split, the app gets the whole batch, also what was not named.` + decideHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), decision.Rerun, &flags, args)
		},
	}
	flags.add(cmd)
	flags.addNow(cmd)
	cmd.Flags().Float64Var(&flags.rate, "rate", 0, "at most this `number` a second")
	return cmd
}

func (p *program) claimsDueCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "due [KEY]",
		Short: "Have the inbox try an event now",
		Long: `due makes an accepted event due at once, whatever its schedule or delay says. A pause
and earlier events of its object still hold it.` + decideHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), decision.Due, &flags, args)
		},
	}
	flags.add(cmd)
	return cmd
}

func (p *program) claimsDiscardCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "discard [KEY]",
		Short: "End an event of the inbox without its effect",
		Long: `discard ends an event that is accepted, dead or unknown in the inbox. Its request,
which is its only copy, is removed, and later deliveries of it don't reach the app.` + decideHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), decision.Discard, &flags, args)
		},
	}
	flags.add(cmd)
	return cmd
}

func (p *program) claimsForgetCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "forget [KEY]",
		Short: "Forget an event",
		Long: `forget removes all that is known of an event that is done or released, evidence
included, but for the digest of its key and the number of its attempts. The next
delivery is forwarded.` + decideHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), decision.Forget, &flags, args)
		},
	}
	flags.add(cmd)
	return cmd
}

func (p *program) claimsEraseCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "erase [KEY]",
		Short: "Remove an event's bodies, and keep its claim",
		Long: `erase removes an event's kept request and the app's answers, from claim and evidence.
Key, tags and state stay, so duplicates are still stopped; it can't be rerun. What
waits in the inbox is refused: deliver or discard it first. With Redis each replica
has its own evidence: say it to each, with --admin.

  oncegate claims erase --tag customer=cus_123 --reason "ticket 881" --yes --all` + decideHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), decision.Erase, &flags, args)
		},
	}
	flags.add(cmd)
	return cmd
}
