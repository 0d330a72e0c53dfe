package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
)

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
