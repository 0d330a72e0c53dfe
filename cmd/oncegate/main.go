// Command oncegate is a sidecar reverse proxy that lets each webhook take effect
// once. `oncegate help` lists what it can do; docs/cli.md says it at length.
//
// One file holds one command: `oncegate claims ls` is in claims_ls.go, with its
// flags, its help and what it does. Files whose names go on where a command's ends
// are that command's alone (explain_print.go). What several commands share stands in
// files that are named for it: configflags.go, filterflags.go and deskflags.go, which
// say where to look and for what; decide.go and reruns.go, behind the commands by which
// operators decide; sample.go and deliver.go, which make deliveries and send them;
// store.go and evidence.go, which open what the configuration names; text.go.
//
// The service is what serve runs, and demo too: service.go starts it and stop.go
// ends it, and the files that it takes are named for its parts, such as journal.go.
// main alone ends the process.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"oncegate/config"
	"oncegate/internal/strictyaml"
)

func main() {
	os.Exit(run(context.Background(), os.Args[1:], os.Environ(), os.Stdin, os.Stdout, os.Stderr))
}

// run does what the arguments ask for, and returns the exit code; see exits.
func run(ctx context.Context, args, env []string, stdin io.Reader, stdout, stderr io.Writer) int {
	silenceRedis()
	p := &program{env: env, stdin: stdin, stdout: &plainWriter{w: stdout}, stderr: &plainWriter{w: stderr}, systemDir: config.SystemDir}
	return p.run(ctx, args)
}

func (p *program) run(ctx context.Context, args []string) int {
	root := p.root()
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err != nil && !p.began {
		err = &usageError{err}
	}
	p.complain(err)
	return exitCode(err)
}

// A program is what the commands work with: the surroundings of a process.
type program struct {
	env            []string
	stdin          io.Reader
	stdout, stderr io.Writer
	systemDir      string // the folder of an installed oncegate's configuration
	// began says that a command's flags and arguments were right, and that it
	// was begun: an error before is one of usage.
	began bool
}

func (p *program) root() *cobra.Command {
	root := &cobra.Command{
		Use:           "oncegate",
		Short:         "Let each webhook take effect once",
		Long:          "oncegate stands in front of a web app and makes every webhook take effect once.\nTry it: oncegate demo",
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		PersistentPreRun: func(*cobra.Command, []string) {
			p.began = true
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetIn(p.stdin)
	root.SetOut(p.stdout)
	root.SetErr(p.stderr)
	root.AddCommand(p.initCommand(), p.undoCommand(), p.drillCommand(), p.reconcileCommand(), p.injectCommand(), p.turnsCommand())
	root.AddCommand(
		p.serveCommand(), p.demoCommand(), p.checkCommand(), p.sendCommand(), p.explainCommand(), p.providersCommand(),
		p.consumeCommand(), p.onceCommand(), p.claimsCommand(), p.statsCommand(), p.pruneCommand(), p.doctorCommand(), p.migrateCommand(), p.healthcheckCommand(), p.versionCommand(),
	)
	root.AddCommand(p.pageCommand(), p.inboxCommand(), p.attentionCommand(), p.reportCommand())
	return root
}

// complain tells a person what went wrong. What is wrong with a configuration
// already says where, one line a fault.
func (p *program) complain(err error) {
	var faults strictyaml.Faults
	switch {
	case err == nil || errors.Is(err, errReported):
	case errors.As(err, &faults):
		fmt.Fprintln(p.stderr, faults)
		hint := ""
		if errors.Is(err, errAskRunning) {
			hint = "; " + errAskRunning.Error()
		}
		fmt.Fprintf(p.stderr, "oncegate: the configuration is not right (%s)%s\n", count(len(faults), "fault"), hint)
	default:
		fmt.Fprintf(p.stderr, "oncegate: %v\n", err)
	}
	if _, ok := errors.AsType[*usageError](err); ok {
		fmt.Fprintln(p.stderr, "`oncegate help` and `oncegate COMMAND --help` say how it is used")
	}
}
