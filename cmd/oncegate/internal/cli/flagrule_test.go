package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// parseOnly parses a command line as the program does, but does not run the command.
func parseOnly(t *testing.T, args ...string) error {
	t.Helper()
	p := &program{args: args, stdout: io.Discard, stderr: io.Discard, systemDir: t.TempDir()}
	root := p.root()
	for _, cmd := range append(subcommands(root), root) {
		cmd.Args = cobra.ArbitraryArgs
		cmd.RunE = func(*cobra.Command, []string) error { return nil }
	}
	root.SetArgs(args)
	return root.ExecuteContext(t.Context())
}

// eachFlag calls test with each flag of each command that a person runs, and two valid values for that flag.
func eachFlag(t *testing.T, test func(t *testing.T, path []string, flag *pflag.Flag, values [2]string)) {
	t.Helper()
	valuesByType := map[string][2]string{
		"string": {"one", "two"}, "stringArray": {"one", "two"},
		"bool": {"true", "false"}, "int": {"1", "2"}, "duration": {"1s", "2s"},
	}
	for _, cmd := range subcommands((&program{}).root()) {
		if slices.Contains(unattended, cmd.CommandPath()) {
			continue
		}
		path := strings.Fields(cmd.CommandPath())[1:]
		cmd.Flags().AddFlagSet(cmd.InheritedFlags())
		cmd.Flags().VisitAll(func(flag *pflag.Flag) {
			t.Run(strings.Join(path, " ")+" --"+flag.Name, func(t *testing.T) {
				values, ok := valuesByType[flag.Value.Type()]
				if !ok {
					t.Fatalf("add values for the type %s", flag.Value.Type())
				}
				test(t, slices.Clip(path), flag, values)
			})
		})
	}
}

func wantFlagError(t *testing.T, err error, flag *pflag.Flag, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "--"+flag.Name) || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want one with the flag's name and %q", err, text)
	}
}

func TestNoFlagLosesItsFirstValue(t *testing.T) {
	eachFlag(t, func(t *testing.T, path []string, flag *pflag.Flag, values [2]string) {
		err := parseOnly(t, append(path, "--"+flag.Name+"="+values[0], "--"+flag.Name+"="+values[1])...)
		if _, isList := flag.Value.(pflag.SliceValue); !isList {
			wantFlagError(t, err, flag, "only one value")
			return
		}
		alone := parseOnly(t, append(path, "--"+flag.Name+"="+values[0])...)
		if fmt.Sprint(err) != fmt.Sprint(alone) {
			t.Errorf("got the error %v, want %v as for one value", err, alone)
		}
	})
}

func TestEveryFlagMayBeRepeatedWithTheSameValue(t *testing.T) {
	eachFlag(t, func(t *testing.T, path []string, flag *pflag.Flag, values [2]string) {
		arg := "--" + flag.Name + "=" + values[0]
		once := parseOnly(t, append(path, arg)...)
		if twice := parseOnly(t, append(path, arg, arg)...); fmt.Sprint(twice) != fmt.Sprint(once) {
			t.Errorf("got the error %v, want %v as for one flag", twice, once)
		}
	})
}

func TestNoFlagAcceptsAnEmptyValue(t *testing.T) {
	eachFlag(t, func(t *testing.T, path []string, flag *pflag.Flag, _ [2]string) {
		wantFlagError(t, parseOnly(t, append(path, "--"+flag.Name+"=")...), flag, "")
	})
}

func TestServicesAcceptEmptyAndRepeatedFlags(t *testing.T) {
	for _, line := range []string{
		"serve --sidecar=", "serve --sidecar= --sidecar=worker", "serve --keep-serving --mode=", "serve --config=a --config=b",
		"consume --env-file=", "check --config=", "healthcheck --config=", "prestop --config=",
	} {
		if err := parseOnly(t, strings.Fields(line)...); err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestNoFlagUsesTheNextFlagAsItsValue(t *testing.T) {
	eachFlag(t, func(t *testing.T, path []string, flag *pflag.Flag, _ [2]string) {
		if flag.Value.Type() != "bool" {
			wantFlagError(t, parseOnly(t, append(path, "--"+flag.Name, "--help=false")...), flag, "--help")
			wantFlagError(t, parseOnly(t, append(path, "--"+flag.Name, "-h")...), flag, "-h")
		}
	})
}

func TestNoCommandAcceptsAnEmptyOperand(t *testing.T) {
	for _, cmd := range subcommands((&program{}).root()) {
		_, operands, _ := strings.Cut(cmd.Use, " ")
		args := strings.Fields(cmd.CommandPath())[1:]
		for name := range strings.FieldsSeq(operands) {
			want := strings.Trim(name, "[].") + " must not be empty"
			if err := parseOnly(t, append(args, "")...); err == nil || err.Error() != want {
				t.Errorf("%s: got the error %v, want %q", cmd.CommandPath(), err, want)
			}
			args = append(args, "value")
		}
	}
}

func TestFlagWithoutEffectIsRejected(t *testing.T) {
	for line, want := range map[string]string{
		"events erase evt_1 --token-file staging.token":  "--token-file has no effect without --admin",
		"inbox pause stripe --token-file staging.token":  "--token-file has no effect without --admin",
		"send --make-key test.pem --dry-run":             "--dry-run has no effect with --make-key",
		"send --provider stripe -c staging.yaml":         "--config has no effect with --provider; use --route instead",
		"doctor --run-as forge":                          "--run-as has no effect without --laravel",
		"doctor --only-public --laravel /srv/shop":       "--laravel has no effect with --only-public",
		"providers --yaml":                               "--yaml has no effect without NAME",
		"events erase evt_1 --token-file t --admin a":    "<nil>",
		"events retry evt_1 --token-file t":              "<nil>",
		"send --provider acme --make-key k -c acme.yaml": "<nil>",
		"doctor --laravel /srv/shop --run-as forge":      "<nil>",
		"providers stripe --yaml":                        "<nil>",
	} {
		if got := fmt.Sprint(parseOnly(t, strings.Fields(line)...)); got != want {
			t.Errorf("%s: got the error %s, want %s", line, got, want)
		}
	}
}

func TestValueMayBeginWithDashes(t *testing.T) {
	if err := parseOnly(t, "events", "retry", "evt_1", "--reason", "--force was not needed"); err != nil {
		t.Error(err)
	}
}

func TestCompletionAcceptsAnEmptyValue(t *testing.T) {
	code, stdout, stderr := runInProcess(t, nil, cobra.ShellCompRequestCmd, "events", "list", "--status", "")
	if code != exitOK || !strings.Contains(stdout, "held") {
		t.Errorf("got the exit code %d and the output %q, want the statuses", code, stdout+stderr)
	}
}
