package main

import (
	"context"
	"fmt"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
)

func (p *program) turnsListCommand() *cobra.Command {
	var flags deskFlags
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List the turns that are taken",
		Long: `ls lists the turns that are taken, the oldest first. The events that wait for them
are listed by: oncegate claims ls --why waiting`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return p.withDesk(cmd.Context(), &flags, func(ctx context.Context, d desk) error {
				found, err := d.Turns(ctx, "")
				if err != nil {
					return ofDesk(err)
				}
				return p.printTurns(found, flags.asJSON)
			})
		},
	}
	flags.add(cmd)
	return cmd
}

func (p *program) printTurns(found admin.Turns, asJSON bool) error {
	if found.More {
		fmt.Fprintln(p.stderr, "there are more than these")
	}
	if asJSON {
		return printJSON(p, found.Turns)
	}
	if len(found.Turns) == 0 {
		fmt.Fprintln(p.stderr, "no turn is taken")
		return nil
	}
	table := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "OBJECT\tKEY\tHOLDER\tTAKEN\tENDS WITHIN")
	for _, t := range found.Turns {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", t.Of, printable(t.Key), printable(t.Holder), since(t.Since), span(max(0, time.Until(t.Until))))
	}
	return table.Flush()
}
