package main

import (
	"github.com/spf13/cobra"

	"oncegate/admin"
)

func (p *program) inboxPauseCommand() *cobra.Command {
	var flags controlFlags
	cmd := &cobra.Command{
		Use:   "pause NAME",
		Short: "Deliver nothing of an inbox or a queue",
		Long: `pause has all replicas begin no more attempts for the route or queue of that name,
through restarts, until inbox resume. An inbox goes on storing and acknowledging; a
queue's messages wait at the broker. Attempts that have begun go on.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			_, err := p.control(cmd.Context(), &flags, admin.VerbPause, args[0], "paused; attempts that have begun go on")
			return err
		},
	}
	flags.add(cmd)
	return cmd
}
