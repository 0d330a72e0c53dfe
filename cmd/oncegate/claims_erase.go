package main

import (
	"github.com/spf13/cobra"

	"oncegate/lock/decision"
)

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
