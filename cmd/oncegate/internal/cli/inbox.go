package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
)

func (p *program) inboxCommand() *cobra.Command {
	status := p.inboxStatusCommand()
	cmd := &cobra.Command{
		Use:   "inbox",
		Short: "Look at inboxes and queues; pause, resume and drain them",
		Long: `inbox is about events that are stored and acknowledged, and not done. By itself it is
inbox status. Single events are listed and decided on with oncegate claims:

  oncegate claims ls --state accepted,dead`,
		Args: cobra.NoArgs,
		RunE: status.RunE,
	}
	cmd.Flags().AddFlagSet(status.Flags())
	cmd.AddCommand(status, p.inboxPauseCommand(), p.inboxResumeCommand(), p.inboxDrainCommand(), p.inboxTryCommand())
	return cmd
}

func (p *program) inboxStatusCommand() *cobra.Command {
	var flags deskFlags
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Say what inboxes and queues hold, and how they deliver",
		Long: `status counts the events of each inbox, none of which is done, says how each queue is
consumed, and what is amiss with either.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return p.withDesk(cmd.Context(), &flags, func(ctx context.Context, d desk) error {
				inboxes, inboxesErr := d.Inboxes(ctx)
				queues, queuesErr := d.Queues(ctx)
				if err := cmp.Or(inboxesErr, queuesErr); err != nil {
					return err
				}
				if flags.asJSON {
					return printJSON(p, []map[string]any{{"inboxes": inboxes, "queues": queues}})
				}
				return p.printInboxes(inboxes, queues)
			})
		},
	}
	flags.add(cmd)
	return cmd
}

func (p *program) printInboxes(inboxes []admin.Inbox, queues []admin.QueueStatus) error {
	table := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', 0)
	if len(inboxes) == 0 {
		fmt.Fprintln(table, "no route is of mode: inbox, and nothing is stored")
	}
	for i := range inboxes {
		head, row := "INBOX\tSTATE", inboxes[i].Scope+"\t"+display.InboxState(&inboxes[i])
		for _, l := range display.InboxLines(&inboxes[i]) {
			head, row = head+"\t"+strings.ToUpper(l.Label), row+"\t"+l.Count
		}
		if i == 0 {
			fmt.Fprintln(table, head)
		}
		fmt.Fprintln(table, row)
	}
	if len(queues) > 0 {
		fmt.Fprintln(table, "\nQUEUE\tHOST\tSTATE\tAT THE BROKER\tIN FLIGHT\tDONE\tPARKED\tDEAD LETTERS\tERROR")
	}
	for _, q := range queues {
		lag := "-"
		if q.Lag >= 0 {
			lag = fmt.Sprint(q.Lag)
		}
		for _, c := range q.Consumers {
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%d\t%d\t%d\t%d\t%s\n", q.Name, printable(c.Host), c.State, lag, c.InFlight, c.Done, c.Parked, c.Dead, orDash(printable(c.Error)))
		}
	}
	for _, t := range display.Troubles(inboxes, queues) {
		fmt.Fprintf(table, "\n%s.\n  %s.\n", printable(t.Text), t.Advice)
	}
	return table.Flush()
}

func (p *program) inboxPauseCommand() *cobra.Command {
	var flags controlFlags
	cmd := &cobra.Command{
		Use:   "pause NAME",
		Short: "Deliver nothing of an inbox or a queue",
		Long: `pause has all replicas begin no more attempts for the route or queue of that name,
through restarts, until inbox resume. An inbox goes on storing and acknowledging; a
queue's messages wait at the broker. Attempts that have begun go on.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			_, err := p.control(cmd.Context(), &flags, admin.VerbPause, args[0], "paused; attempts that have begun go on")
			return err
		},
	}
	flags.add(cmd)
	return cmd
}

func (p *program) inboxResumeCommand() *cobra.Command {
	var flags controlFlags
	cmd := &cobra.Command{
		Use:   "resume NAME",
		Short: "End a pause or a drain",
		Long:  `resume has the route or queue of that name work as it is configured.`,
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			_, err := p.control(cmd.Context(), &flags, admin.VerbResume, args[0], "resumed")
			return err
		},
	}
	flags.add(cmd)
	return cmd
}

func (p *program) inboxTryCommand() *cobra.Command {
	var flags controlFlags
	cmd := &cobra.Command{
		Use:   "try NAME",
		Short: "Let an open breaker try now",
		Long: `try has each open breaker of the route or queue of that name try an event that is due,
at once. If the app takes it, the others follow.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			_, err := p.control(cmd.Context(), &flags, admin.VerbTry, args[0], "an open breaker tries now")
			return err
		},
	}
	flags.add(cmd)
	return cmd
}

func (p *program) inboxDrainCommand() *cobra.Command {
	var flags controlFlags
	var wait time.Duration
	cmd := &cobra.Command{
		Use:   "drain NAME",
		Short: "Empty an inbox, and keep it empty",
		Long: `drain has the route of that name store no more events, until inbox resume: new ones go
straight to the app or, under order: arrival, are refused so that they come again. It
ends a pause. It waits until the inbox is empty, and ends with 1 where it is not in
time, or all that is left is dead. Drain before a downgrade or a change of store.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			scope, err := p.control(cmd.Context(), &flags, admin.VerbDrain, args[0], "draining, until `oncegate inbox resume`")
			if err != nil || wait == 0 {
				return err
			}
			return p.awaitEmpty(cmd.Context(), &flags.deskFlags, scope, time.Now().Add(wait))
		},
	}
	flags.add(cmd)
	cmd.Flags().DurationVar(&wait, "timeout", 10*time.Minute, "how long to wait for it to be empty; 0: not at all")
	return cmd
}

func (p *program) awaitEmpty(ctx context.Context, flags *deskFlags, scope string, deadline time.Time) error {
	for {
		var left admin.Inbox
		began := time.Now()
		err := p.withDesk(ctx, flags, func(ctx context.Context, d desk) error {
			inboxes, err := d.Inboxes(ctx)
			for _, in := range inboxes {
				if in.Scope == scope {
					left = in
				}
			}
			return err
		})
		switch {
		case err != nil:
			return err
		case left.Events == 0:
			_, err = fmt.Fprintln(p.stderr, "the inbox is empty")
			return err
		case left.Events == left.Dead || left.Draining == nil || time.Now().After(deadline):
			return fmt.Errorf("the inbox is %s, and not empty: %d accepted, %d running, %d unknown, %d dead; `oncegate claims due` tries accepted "+
				"events before their time, and `oncegate claims ls --held` lists those that wait for you",
				display.InboxState(&left), left.Accepted, left.Running, left.Unknown, left.Dead)
		}
		select {
		case <-time.After(min(max(time.Second, 4*time.Since(began)), time.Until(deadline))): // counting a long backlog slows its delivery
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
