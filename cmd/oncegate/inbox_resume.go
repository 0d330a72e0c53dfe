package main

import (
	"github.com/spf13/cobra"

	"oncegate/admin"
)

func (p *program) inboxResumeCommand() *cobra.Command {
	var flags controlFlags
	cmd := &cobra.Command{
		Use:   "resume NAME",
		Short: "End a pause or a drain",
		Long:  `resume has the route or queue of that name work as it is configured.`,
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			_, err := p.control(cmd.Context(), &flags, admin.VerbResume, args[0], "resumed")
			return err
		},
	}
	flags.add(cmd)
	return cmd
}
