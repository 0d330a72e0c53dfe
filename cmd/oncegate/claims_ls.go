package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
)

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
