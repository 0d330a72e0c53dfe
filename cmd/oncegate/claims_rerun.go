package main

import (
	"github.com/spf13/cobra"

	"oncegate/lock/decision"
)

func (p *program) claimsRerunCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "rerun [KEY]",
		Short: "Forward the kept request of an event now",
		Long: `rerun forwards the kept request of an event now, signed anew, and says what the app
answered. It is refused where the request was not kept (see the setting record).
A running oncegate does it: the one at --admin, else the one that the
configuration describes. Several run one after the other, until three have failed.
Each is told as it ends. It ends with 1 unless the app has taken all.
Events of one batch go in one request: name them together, with filters. Unless the
route says batch: split, the app gets the whole batch, also what was not named.` + decideHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), decision.Rerun, &flags, args)
		},
	}
	flags.add(cmd)
	flags.addNow(cmd)
	cmd.Flags().Float64Var(&flags.rate, "rate", 0, "at most this `number` a second")
	return cmd
}
