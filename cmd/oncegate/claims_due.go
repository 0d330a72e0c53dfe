package main

import (
	"github.com/spf13/cobra"

	"oncegate/lock/decision"
)

func (p *program) claimsDueCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "due [KEY]",
		Short: "Have the inbox try an event now",
		Long: `due makes an accepted event due at once, whatever its schedule or delay says. A pause
and earlier events of its object still hold it.` + decideHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), decision.Due, &flags, args)
		},
	}
	flags.add(cmd)
	return cmd
}
