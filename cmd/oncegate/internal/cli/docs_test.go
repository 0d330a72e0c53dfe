package cli

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/server"
	"oncegate/internal/strictyaml"
	"oncegate/lock"
)

var update = flag.Bool("update", false, "write docs/reference/cli.md anew")

const cliPage = "../../../../docs/reference/cli.md"

// docs/reference/cli.md is what the program says of itself: its commands, their flags, and
// the exit codes. `go test ./cmd/oncegate/internal/cli -update` writes it anew.
func TestPageSaysWhatTheProgramSays(t *testing.T) {
	want := pageText()
	if *update {
		writeFile(t, cliPage, want)
		if err := os.Chmod(cliPage, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(cliPage)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Error("docs/reference/cli.md is not what the program says; write it anew: go test ./cmd/oncegate/internal/cli -update")
	}
}

func pageText() string {
	var b strings.Builder
	b.WriteString(`# The command line

Written from the program by a test: see cmd/oncegate/internal/cli/docs_test.go.

## Exit codes

| code | meaning |
|---|---|
`)
	for _, e := range exits {
		fmt.Fprintf(&b, "| %d | %s |\n", e.code, e.meaning)
	}
	var write func(cmd *cobra.Command)
	write = func(cmd *cobra.Command) {
		if cmd.Name() == "help" || cmd.Name() == "completion" {
			return
		}
		if cmd.HasParent() {
			about := cmd.Long
			if about == "" {
				about = cmd.Short
			}
			fmt.Fprintf(&b, "\n## %s\n\n```\n%s\n\nusage: %s\n", cmd.CommandPath(), about, cmd.UseLine())
			if flags := cmd.LocalFlags().FlagUsages(); flags != "" {
				fmt.Fprintf(&b, "\n%s", flags)
			}
			b.WriteString("```\n")
		}
		for _, sub := range cmd.Commands() {
			write(sub)
		}
	}
	root := (&program{}).root()
	root.InitDefaultHelpCmd()
	write(root)
	b.WriteString("\n`oncegate completion bash|zsh|fish|powershell` prints a completion script for a shell.\n")
	return b.String()
}

// Each kind of error has its code, wrapped twice too, and each code its meaning.
func TestExitCodes(t *testing.T) {
	wrapped := func(err error) error { return fmt.Errorf("b: %w", fmt.Errorf("a: %w", err)) }
	for _, c := range []struct {
		err  error
		want int
	}{
		{nil, exitDone},
		{errors.New("any"), exitFailed},
		{server.ErrHurried, exitFailed},
		{&usageError{errors.New("flag")}, exitUsage},
		{strictyaml.Faults{{Msg: "fault"}}, exitConfig},
		{lock.ErrUnavailable, exitUnavailable},
		{lock.ErrUnfit, exitUnfit},
		{errNotFound, exitNotFound},
	} {
		err := c.err
		if err != nil {
			err = wrapped(err)
		}
		if got := exitCode(err); got != c.want {
			t.Errorf("%v: %d, want %d", c.err, got, c.want)
		}
	}
	for i, e := range exits {
		if e.code != i || e.meaning == "" {
			t.Errorf("the table of exit codes lacks %d", i)
		}
	}
}

// Blocks are run by other tests. This holds also what a sentence names in passing to
// the commands and flags that there are.
func TestPagesNameCommandsThatExist(t *testing.T) {
	pages, err := filepath.Glob("../../../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	inline, flag := regexp.MustCompile("`(?:\\./)?oncegate\\s+([a-z][^`|&;]*)"), regexp.MustCompile(`\s--([a-z][a-z-]*)`)
	root, found := (&program{}).root(), 0
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, page := range append(pages, "../../../../README.md", "../../../../SECURITY.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range inline.FindAllStringSubmatch(string(text), -1) {
			found++
			line, _, _ := strings.Cut(m[1], " -- ")
			cmd, _, err := root.Find(strings.Fields(line))
			if err != nil || cmd == root {
				t.Errorf("%s: there is no oncegate %s", page, line)
				continue
			}
			for _, f := range flag.FindAllStringSubmatch(line, -1) {
				if cmd.Flag(f[1]) == nil && f[1] != "help" {
					t.Errorf("%s: %s has no --%s", page, cmd.CommandPath(), f[1])
				}
			}
		}
	}
	if found < 50 {
		t.Errorf("only %d commands were found", found)
	}
}
