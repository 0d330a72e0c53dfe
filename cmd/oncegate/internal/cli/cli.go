// Package cli implements oncegate's commands. It parses flags, calls the packages that
// do the work, prints the results and maps errors to exit codes.
//
// Each command is in the file of its name, together with its subcommands. For example,
// `oncegate claims ls` is in claims.go. The other files hold shared flags and formatting.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/server"
	"oncegate/config"
	"oncegate/internal/strictyaml"
)

// Run executes the command that args name and returns its exit code. args does not
// include the program name. The exit codes are listed in exit.go.
func Run(ctx context.Context, args, env []string, stdin io.Reader, stdout, stderr io.Writer) int {
	server.SilenceRedis()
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
