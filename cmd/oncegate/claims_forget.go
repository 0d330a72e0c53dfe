package main

import (
	"github.com/spf13/cobra"

	"oncegate/lock/decision"
)

func (p *program) claimsForgetCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "forget [KEY]",
		Short: "Forget an event",
		Long: `forget removes all that is known of an event that is done or released, evidence
included, but for the digest of its key and the number of its attempts. The next
delivery is forwarded.` + decideHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), decision.Forget, &flags, args)
		},
	}
	flags.add(cmd)
	return cmd
}
