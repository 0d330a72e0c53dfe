package main

import (
	"github.com/spf13/cobra"

	"oncegate/admin"
)

func (p *program) inboxTryCommand() *cobra.Command {
	var flags controlFlags
	cmd := &cobra.Command{
		Use:   "try NAME",
		Short: "Let an open breaker try now",
		Long: `try has each open breaker of the route or queue of that name try an event that is due,
at once. If the app takes it, the others follow.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			_, err := p.control(cmd.Context(), &flags, admin.VerbTry, args[0], "an open breaker tries now")
			return err
		},
	}
	flags.add(cmd)
	return cmd
}
