package cli

import (
	"strings"
	"testing"
)

func TestHelpShowsBooleanFlagsWithoutAValue(t *testing.T) {
	for command, want := range map[string]string{
		"--help":                 " --version  ",
		"events retry --help":    " --force  ",
		"help check":             " --without-secrets  ",
		"completion bash --help": " --no-descriptions  ",
	} {
		var out strings.Builder
		if code := Run(t.Context(), strings.Fields(command), nil, nil, &out, &out); code != exitOK {
			t.Fatalf("%s: exit code %d:\n%s", command, code, &out)
		}
		if got := out.String(); !strings.Contains(got, want) || strings.Contains(got, "[=") || strings.Contains(got, "(default false)") {
			t.Errorf("%s: want %q, and no value after any boolean flag, in:\n%s", command, want, got)
		}
	}
}
