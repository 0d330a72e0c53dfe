package main

import (
	"github.com/spf13/cobra"

	"oncegate/lock/decision"
)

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
