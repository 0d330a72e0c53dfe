package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
)

func (p *program) turnsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "turns",
		Short: "Look at which objects are being worked on, and free one",
		Long: `Of one object's events one runs at a time: it has the object's turn (docs/guides/ordering.md).
A turn ends by itself, at the latest when the app can't be working any more.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(p.turnsListCommand(), p.turnsFreeCommand())
	return cmd
}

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

func (p *program) turnsFreeCommand() *cobra.Command {
	var flags deskFlags
	var decided admin.TurnDecision
	cmd := &cobra.Command{
		Use:   "free OBJECT KEY",
		Short: "End a turn whose holder is gone",
		Long: `free ends a turn now. It stops nobody: if the app still works on the holder's event,
the next one runs beside it. It decides nothing about that event's claim.

  oncegate turns free order 4471 --reason "php-fpm was restarted"`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			decided.Of, decided.Key, decided.Who = args[0], args[1], whoIs(decided.Who)
			return p.withDesk(cmd.Context(), &flags, func(ctx context.Context, d desk) error {
				return ofDesk(p.freeTurn(ctx, d, decided, flags.asJSON))
			})
		},
	}
	flags.add(cmd)
	cmd.Flags().StringVar(&decided.Reason, "reason", "", "why; it is kept with the decision (required)")
	cmd.Flags().StringVar(&decided.Who, "as", "", "the `name` under which it is decided; without it the user's")
	return cmd
}

func (p *program) freeTurn(ctx context.Context, d desk, decided admin.TurnDecision, asJSON bool) error {
	found, err := d.Turns(ctx, decided.Key)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(found.Turns, func(t admin.Turn) bool { return t.Of == decided.Of && t.Key == decided.Key })
	if i < 0 {
		return fmt.Errorf("%w: nobody has that turn; `oncegate turns ls` lists those that are taken", errNotFound)
	}
	decided.Version = found.Turns[i].Version
	switch o, err := d.FreeTurn(ctx, decided); {
	case err != nil:
		return err
	case !o.Freed:
		return errors.New("the turn has ended or changed meanwhile, and was left alone; look again")
	case asJSON:
		return printJSON(p, found.Turns[i:i+1])
	}
	fmt.Fprintf(p.stdout, "freed; it was held by %s\n", printable(found.Turns[i].Holder))
	return nil
}
