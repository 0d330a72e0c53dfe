package cli

import (
	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/demo"
)

func (p *program) demoCommand() *cobra.Command {
	var once bool
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Show a sample shop with and without oncegate",
		Long: `Start two copies of a small shop that charges a customer for every webhook it
receives. One copy is behind oncegate. Send both the same signed Stripe events with
duplicates, and compare the number of charges.

The demo uses free local ports and a temporary SQLite database. It prints a link to
the dashboard, and keeps running until you press Ctrl-C.`,
		Example: `  oncegate demo
  oncegate demo --once`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return demo.Run(cmd.Context(), p.stdout, thisBuild().Version, once)
		},
	}
	cmd.Flags().BoolVar(&once, "once", false, "exit after printing the results; the status is 0 if they are as expected")
	return cmd
}
