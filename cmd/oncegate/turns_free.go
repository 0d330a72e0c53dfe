package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"oncegate/admin"
)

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
