package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// unattended are the commands that start, probe and stop a service. Their flags come from units and
// manifests, which pass an empty value to get the default, and repeat a flag to override it. To
// reject that would keep the service from restarting.
var unattended = []string{"oncegate serve", "oncegate consume", "oncegate check", "oncegate healthcheck", "oncegate prestop"}

// checkFlags returns an error if cmd would silently ignore one of the flags in args, which it has
// already parsed. Without that flag, the command could select more events, or use another server.
func checkFlags(cmd *cobra.Command, args []string) error {
	if cmd.DisableFlagParsing { // shell completion, whose args are incomplete
		return nil
	}
	if slices.Contains(unattended, cmd.CommandPath()) {
		return nil
	}
	flags := pflag.NewFlagSet(cmd.Name(), pflag.ContinueOnError)
	flags.AddFlagSet(cmd.Flags())
	given := map[*pflag.Flag]string{}
	return flags.ParseAll(args, func(flag *pflag.Flag, value string) error {
		earlier, repeated := given[flag]
		given[flag] = value
		_, isList := flag.Value.(pflag.SliceValue)
		name, _, _ := strings.Cut(value, "=")
		name, hasDashes := strings.CutPrefix(name, "--")
		switch {
		case strings.TrimSpace(value) == "": // an unset shell variable in quotes
			return fmt.Errorf("--%s must not be empty; give it a value, or leave it out", flag.Name)
		case hasDashes && flags.Lookup(name) != nil: // an unset shell variable without quotes
			return fmt.Errorf("--%s needs a value, but is followed by --%s", flag.Name, name)
		case repeated && value != earlier && !isList: // the values may be secrets, so do not print them
			return fmt.Errorf("--%s accepts only one value, but was given several", flag.Name)
		}
		return nil
	})
}
