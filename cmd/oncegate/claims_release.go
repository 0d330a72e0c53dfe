package main

import (
	"github.com/spf13/cobra"

	"oncegate/lock/decision"
)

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
