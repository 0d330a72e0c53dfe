package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
)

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
