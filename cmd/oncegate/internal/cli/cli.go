// Package cli implements oncegate's commands. It parses flags, calls the packages that do
// the work, prints the results and maps errors to exit codes.
//
// Files are named after commands. For example, `oncegate events show` is in events_show.go.
// The other files contain shared flags and formatting.
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/server"
	"oncegate/config/configfile"
	"oncegate/install/setup"
	"oncegate/internal/strictyaml"
)

// SystemRoot is the prefix of the paths at which commands look for an installed oncegate, PHP-FPM
// and Apache. It is empty, except in tests that must not see the machine's installation. Set it
// before the first call to [Run].
var SystemRoot string

// Run executes the command that args name and returns its exit code. args does not
// include the program name. The exit codes are listed in exit.go.
func Run(ctx context.Context, args, env []string, stdin io.Reader, stdout, stderr io.Writer) int {
	server.SilenceRedis()
	p := &program{env: env, stdin: stdin, stdout: &plainWriter{w: stdout}, stderr: &plainWriter{w: stderr}, systemDir: SystemRoot + configfile.SystemDir}
	if file, ok := stdin.(*os.File); ok {
		p.interactive = isTerminal(file)
	}
	return p.run(ctx, args)
}

func (p *program) run(ctx context.Context, args []string) int {
	p.args = args
	root := p.root()
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if err != nil && !p.began {
		err = &usageError{err}
	}
	p.printError(err)
	if p.foundNothing || errors.Is(err, errNotFound) {
		p.noteSite()
	}
	return exitCode(err)
}

// A program holds the environment and standard streams that commands use.
type program struct {
	args, env      []string
	stdin          io.Reader
	stdout, stderr io.Writer
	systemDir      string       // where the installed package keeps its configuration
	candidates     []setup.Site // all sites that init has set up; empty if --site was given
	sites          []setup.Site // all sites that init has set up
	searched       string       // the configuration file of the store that the command has opened
	foundNothing   bool         // a search had an empty result
	announced      string       // the configuration file that find last reported
	interactive    bool         // stdin is a terminal, so commands may prompt
	// began is set once the command line has been parsed. Any earlier error is a usage
	// error.
	began bool
}

func (p *program) root() *cobra.Command {
	var site string
	root := &cobra.Command{
		Use:           "oncegate",
		Short:         "Stop duplicate webhooks, without changing your code",
		Long:          "oncegate is a reverse proxy that stops duplicate webhooks, without changing your code.",
		Example:       "  oncegate demo\n  oncegate serve --upstream http://127.0.0.1:8000 --route stripe=/stripe/webhook",
		Version:       thisBuild().String(),
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			err := cmp.Or(checkFlags(cmd, p.args), cmd.ValidateFlagGroups(), p.selectSite(cmd, site))
			p.began = err == nil
			return err
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetIn(p.stdin)
	root.SetOut(p.stdout)
	root.SetErr(p.stderr)
	setUpHelp(root)
	root.SetVersionTemplate("{{.Version}}\n")
	root.Flags().Bool("version", false, "print the version")
	root.PersistentFlags().StringVar(&site, "site", "", "the host `name` of the site to use, if init has set up several")
	addGroup(root, "Getting started:",
		p.demoCommand(), p.initCommand(), p.checkCommand(), p.serveCommand(), p.sendCommand(), p.statusCommand())
	addGroup(root, "Operations:", p.eventsCommand(), p.inboxCommand(), p.dashboardCommand(), p.storeCommand())
	addGroup(root, "Troubleshooting:", p.doctorCommand(), p.explainCommand(), p.providersCommand())
	addGroup(root, "Deployment:", p.injectCommand(), p.healthcheckCommand(), p.preStopCommand(), p.followSecretsCommand(), p.undoCommand())
	addGroup(root, "Queues:", p.consumeCommand())
	return root
}

func init() { //nolint:gochecknoinits // Cobra has only a global for this option
	// List commands in the order in which they are added.
	cobra.EnableCommandSorting = false
}

// addGroup adds commands to parent, whose help lists them under title.
func addGroup(parent *cobra.Command, title string, commands ...*cobra.Command) {
	parent.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
		parent.AddCommand(cmd)
	}
}

// printError prints err to standard error. Configuration errors get one line each.
func (p *program) printError(err error) {
	var configErrs strictyaml.Errors
	switch {
	case err == nil || errors.Is(err, errReported):
	case errors.As(err, &configErrs) && isConfigDenied(err):
		fmt.Fprintln(p.stderr, configErrs)
		fmt.Fprintln(p.stderr, "oncegate: this user may not read the configuration; "+deniedAdvice)
	case errors.As(err, &configErrs):
		fmt.Fprintln(p.stderr, configErrs)
		hint := ""
		if errors.Is(err, errAskRunning) {
			hint = "; " + errAskRunning.Error()
		}
		fmt.Fprintf(p.stderr, "oncegate: invalid configuration (%s)%s\n", count(len(configErrs), "error"), hint)
	default:
		fmt.Fprintln(p.stderr, "oncegate:", p.siteOf(p.searched).InText(err.Error()))
	}
	if _, ok := errors.AsType[*usageError](err); ok {
		fmt.Fprintln(p.stderr, "Run `oncegate --help` or `oncegate COMMAND --help` for usage.")
	}
}
