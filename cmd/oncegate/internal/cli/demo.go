package cli

import (
	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/demo"
)

func (p *program) demoCommand() *cobra.Command {
	var once bool
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "See it work: a careless shop, without oncegate and with it",
		Long: `demo starts a little web shop that charges a customer for every webhook it gets,
twice: once bare, and once with oncegate in front of it. It sends both the same
signed Stripe events, each several times over, as Stripe does when an answer is
late or lost, and shows what the shop did.

Everything runs on free ports of this machine, with SQLite in a temporary folder,
and through real connections. It keeps running, so that one can look and send
more, until Ctrl-C; with --once it ends by itself, with 0 if the numbers are
exactly right.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return demo.Run(cmd.Context(), p.stdout, thisBuild().Version, once)
		},
	}
	cmd.Flags().BoolVar(&once, "once", false, "end after the table")
	return cmd
}
