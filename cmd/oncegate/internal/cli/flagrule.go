package cli

import (
	"cmp"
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

// checkFlags returns an error if cmd would silently ignore a part of args, which it has already
// parsed. Without that part, the command could select more events, or use another server.
func checkFlags(cmd *cobra.Command, args []string) error {
	if cmd.DisableFlagParsing { // shell completion, whose args are incomplete
		return nil
	}
	if slices.Contains(unattended, cmd.CommandPath()) {
		return nil
	}
	return cmp.Or(checkValues(cmd, args), checkOperands(cmd), checkCombinations(cmd))
}

// checkValues parses args again, because the flags keep only their last values.
func checkValues(cmd *cobra.Command, args []string) error {
	flags := pflag.NewFlagSet(cmd.Name(), pflag.ContinueOnError)
	flags.AddFlagSet(cmd.Flags())
	given := map[*pflag.Flag]string{}
	return flags.ParseAll(args, func(flag *pflag.Flag, value string) error {
		earlier, repeated := given[flag]
		given[flag] = value
		_, isList := flag.Value.(pflag.SliceValue)
		switch next := flagNamedBy(flags, value); {
		case strings.TrimSpace(value) == "": // an unset shell variable in quotes
			return fmt.Errorf("--%s must not be empty; give it a value, or leave it out", flag.Name)
		case next != nil: // an unset shell variable without quotes
			return fmt.Errorf("--%s needs a value, but is followed by --%s", flag.Name, next.Name)
		case repeated && value != earlier && !isList: // the values may be secrets, so do not print them
			return fmt.Errorf("--%s accepts only one value, but was given several", flag.Name)
		}
		return nil
	})
}

// flagNamedBy returns the flag that an argument such as --yes, --tag=a=b or -c sets, or nil.
func flagNamedBy(flags *pflag.FlagSet, arg string) *pflag.Flag {
	arg, _, _ = strings.Cut(arg, "=")
	if name, isLong := strings.CutPrefix(arg, "--"); isLong {
		return flags.Lookup(name)
	}
	if letter, isShort := strings.CutPrefix(arg, "-"); isShort && len(letter) == 1 {
		return flags.ShorthandLookup(letter)
	}
	return nil
}

// checkOperands rejects an empty operand, under the name that the command's usage line gives it.
func checkOperands(cmd *cobra.Command) error {
	words := strings.Fields(cmd.Use)
	for i, operand := range cmd.Flags().Args() {
		if strings.TrimSpace(operand) == "" {
			name := words[min(i+1, len(words)-1)]
			return fmt.Errorf("%s must not be empty", strings.Trim(name, "[]."))
		}
	}
	return nil
}

// checkCombinations rejects the flags that have no effect with, or without, another part of the
// command line. Flags that contradict each other use [cobra.Command.MarkFlagsMutuallyExclusive].
func checkCombinations(cmd *cobra.Command) error {
	given := cmd.Flags().Changed
	// ignored returns an error for the first of the named flags that is given.
	ignored := func(when string, names ...string) error {
		if i := slices.IndexFunc(names, given); i >= 0 {
			return fmt.Errorf("--%s has no effect %s", names[i], when)
		}
		return nil
	}
	switch cmd.CommandPath() {
	case "oncegate send":
		if given("make-key") {
			return ignored("with --make-key", "url", "event", "count", "parallel", "body", "header", "sample", "yes", "dry-run")
		}
		if given("provider") {
			return ignored("with --provider; use --route instead", "config", "site")
		}
	case "oncegate doctor":
		if given("only-public") {
			return ignored("with --only-public", "laravel", "run-as", "artisan")
		}
		if !given("laravel") {
			return ignored("without --laravel", "run-as", "artisan")
		}
	case "oncegate providers":
		if cmd.Flags().NArg() == 0 {
			return ignored("without NAME", "yaml")
		}
	case "oncegate events retry", "oncegate dashboard", "oncegate status":
		// These find the admin API in the configuration.
	default:
		if !given("admin") {
			return ignored("without --admin", "token-file")
		}
	}
	return nil
}
