package main

import (
	"github.com/spf13/cobra"

	"oncegate/lock/decision"
)

func (p *program) claimsReopenCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "reopen [KEY]",
		Short: "Let the next delivery of an event run",
		Long: `reopen lets the next delivery of an event run: its claim was unknown, released or
done. While the app may still be working on it, that is refused; --now insists.

What is dead or unknown in the inbox is delivered again, with all of its tries. A dead
event of which an attempt may have taken effect needs --yes, also by its key.

  oncegate claims reopen --state dead --doubt no --reason "bug mended" --yes --all` + decideHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), decision.Reopen, &flags, args)
		},
	}
	flags.add(cmd)
	flags.addNow(cmd)
	return cmd
}
