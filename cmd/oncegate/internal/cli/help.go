package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// setUpHelp changes the help of root and its subcommands.
func setUpHelp(root *cobra.Command) {
	usage := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		hideBooleanValues(cmd)
		return usage(cmd)
	})
}

// hideBooleanValues makes cmd's help show --force instead of --force[=true|false]. pflag adds that
// suffix if the flag's value has the method IsBoolFlag, which the wrapper lacks.
func hideBooleanValues(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if flag.Value.Type() == "bool" {
			flag.Value = struct{ pflag.Value }{flag.Value}
		}
	})
}
