package main

import (
	"github.com/spf13/cobra"

	"oncegate/lock/decision"
)

func (p *program) claimsDoneCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "done [KEY]",
		Short: "Say that an event has had its effect",
		Long: `done says that an event has had its effect: its claim was unknown or released, and
every later delivery gets --status (200) and --body-file as its answer.` + decideHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), decision.Done, &flags, args)
		},
	}
	flags.add(cmd)
	cmd.Flags().IntVar(&flags.status, "status", 200, "the status that later deliveries get: a 2xx")
	cmd.Flags().StringVar(&flags.bodyFile, "body-file", "", "a `file` with the body that they get")
	return cmd
}
