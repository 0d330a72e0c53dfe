package cli

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/claims"
	"oncegate/queue/runonce"
)

type onceFlags struct {
	address, scope, key     string
	appLimit, wait, timeout time.Duration
	unknownExits            []int
}

func (p *program) onceCommand() *cobra.Command {
	var flags onceFlags
	cmd := &cobra.Command{
		Use:   "once --scope SCOPE --key KEY -- COMMAND [ARG...]",
		Short: "Run a command once, on whichever host comes first",
		Long: `once claims a key at this host's oncegate, and runs the command if it gets the claim.

  oncegate once --scope cron --key invoices-2026-11-30 --app-limit 10m -- php artisan invoices:send

It ends with the command's exit status. 0 makes the claim done, with the last 4 KiB
of output as its answer; any other releases it, but for those of --unknown-exit,
and any after its output could not be passed on, as into a pipe that was closed.
Where it is done or running elsewhere, once says so and ends with 0; where an earlier
run may have taken effect, with 1; where oncegate does not answer, with 4.

SIGTERM, SIGINT, SIGHUP and SIGQUIT are passed on. The command and its process group
are killed at the app limit, when the claim is taken away, and when once ends. What
the command starts in another group escapes: a daemon, or timeout within a script
(say exec timeout, or timeout --foreground). The command reads no terminal. A token
for the claims API is taken from ONCEGATE_CLAIMS_TOKEN.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return p.once(cmd.Context(), &flags, args) },
	}
	f := cmd.Flags()
	f.SetInterspersed(false)
	f.StringVar(&flags.address, "claims", "", "the `address` of the claims API; without it ONCEGATE_CLAIMS, else "+claims.DefaultAddress)
	f.StringVar(&flags.scope, "scope", "", "one of the configuration's scopes, by `name`")
	f.StringVar(&flags.key, "key", "", "the `text` that names this run, alike on all hosts")
	f.DurationVar(&flags.appLimit, "app-limit", 0, "the longest that the command may run; without it the scope's")
	f.DurationVar(&flags.wait, "wait", 0, "how long to wait for a run elsewhere, to take its place if it fails")
	f.DurationVar(&flags.timeout, "timeout", 30*time.Second, "how long oncegate may be away, before the command and after it; or the claim be settling")
	f.IntSliceVar(&flags.unknownExits, "unknown-exit", nil, "exit `statuses` after which it may have taken effect: 137,143 for SIGKILL and SIGTERM")
	return cmd
}

func (p *program) once(ctx context.Context, flags *onceFlags, args []string) error {
	if flags.scope == "" || flags.key == "" {
		return &usageError{errors.New("say what is to run once: --scope and --key")}
	}
	if flags.appLimit < 0 || flags.wait < 0 || flags.timeout <= 0 {
		return &usageError{errors.New("--app-limit, --wait and --timeout must be positive")}
	}
	address, _, _ := strings.Cut(cmp.Or(flags.address, p.variable("ONCEGATE_CLAIMS"), claims.DefaultAddress), ",")
	client := claims.NewClient(address, p.variable("ONCEGATE_CLAIMS_TOKEN"))
	defer client.Close()

	command := exec.Command(args[0], args[1:]...)
	command.Env, command.Stdout, command.Stderr = p.env, unescaped(p.stdout), unescaped(p.stderr)
	if file, ok := p.stdin.(*os.File); !ok || !isTerminal(file) { // which would stop a group in the background
		command.Stdin = p.stdin
	}
	job := &runonce.Job{
		Client: client, Command: command, UnknownExits: flags.unknownExits, Timeout: flags.timeout, Notes: p.stderr,
		Claim: claims.BeginRequest{Scope: flags.scope, Key: flags.key, AppLimit: claims.SecondsOf(flags.appLimit), Wait: new(claims.SecondsOf(flags.wait))},
	}
	status, err := job.Run(ctx)
	if status != 0 {
		return commandStatus(status)
	}
	return err
}
