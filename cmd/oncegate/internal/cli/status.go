package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/internal/strictyaml"
)

type statusFlags struct {
	adminFlags
	since, exec    string
	quiet          bool
	report, asHTML bool
}

func (p *program) statusCommand() *cobra.Command {
	var flags statusFlags
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show what needs attention, and count events and duplicates",
		Long: `Show anything that needs a person, followed by counts of deliveries and events.
A duplicate is "late" if it arrives more than five minutes after the first delivery.

The exit status is 1 if an event is held or dead, an inbox is 15 minutes behind or
80% full, a circuit breaker is open, or a queue is not being consumed.

For cron or a systemd timer, use --quiet, which prints only those problems. --exec runs
a shell command if there is a problem or the check itself fails. The command receives
the message on standard input, its first line in $SUBJECT, and {"text": ...} in $JSON.

--report prints a summary of stopped duplicates and rejected deliveries instead, with
amounts if the routes have amount and currency tags. It does not check for problems.`,
		Example: `  oncegate status
  oncegate status --quiet --exec 'mail -s "$SUBJECT" ops@shop.example'
  oncegate status --report --since 30d`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return p.status(cmd.Context(), &flags) },
	}
	flags.add(cmd)
	f := cmd.Flags()
	f.StringVar(&flags.since, "since", "", "count deliveries of the last `duration`, such as 1h (default: all logged; with --report: 7d, at most 35d)")
	f.BoolVarP(&flags.quiet, "quiet", "q", false, "print only what needs attention")
	f.StringVar(&flags.exec, "exec", "", "a shell `command` that sends a notification when something needs attention")
	f.BoolVar(&flags.report, "report", false, "print a summary report for the period")
	f.BoolVar(&flags.asHTML, "html", false, "with --report: print HTML for use in an email")
	return cmd
}

// validate checks the flags and returns the value of --since, or 0 if it is not set.
func (f *statusFlags) validate() (time.Duration, error) {
	switch {
	case f.asHTML && !f.report:
		return 0, errors.New("--html requires --report")
	case f.asHTML && f.asJSON:
		return 0, errors.New("--html and --json cannot be used together")
	case f.report && (f.quiet || f.exec != ""):
		return 0, errors.New("--report cannot be used with --quiet or --exec")
	case f.since == "":
		return 0, nil
	}
	period, err := strictyaml.ParseDuration(f.since)
	if err != nil || period <= 0 {
		return 0, errors.New("--since must be a positive duration, such as 1h or 7d")
	}
	return period, nil
}

func (p *program) status(ctx context.Context, flags *statusFlags) error {
	period, err := flags.validate()
	if err != nil {
		return &usageError{err}
	}
	if flags.report {
		return p.statusReport(ctx, flags, cmp.Or(period, defaultReportPeriod))
	}
	var s statusResult
	err = p.withAdmin(ctx, &flags.adminFlags, func(ctx context.Context, d adminAPI) (err error) {
		if s, err = checkAttention(ctx, d); err != nil {
			return err
		}
		// --quiet is meant for periodic checks, so it skips the expensive count of all
		// events.
		if !flags.quiet {
			s.Stats, err = d.Stats(ctx, period)
		}
		return adminError(err)
	})
	if err != nil {
		s.message += fmt.Sprintf("oncegate could not complete its status check\n%v\n", err)
	} else {
		err = p.printStatus(&s, flags)
	}
	if s.message != "" && flags.exec != "" {
		err = errors.Join(err, p.notify(ctx, flags.exec, s.message))
	}
	if s.NeedsAttention && err == nil {
		return errReported
	}
	return err
}

// A statusResult is the output of `oncegate status`.
type statusResult struct {
	NeedsAttention bool                `json:"needs_attention"`
	Waiting        *admin.Totals       `json:"waiting"` // held and dead events
	Inboxes        []admin.Inbox       `json:"inboxes,omitempty"`
	Queues         []admin.QueueStatus `json:"queues,omitempty"`
	*admin.Stats                       // nil with --quiet

	message string // describes what needs attention; empty if nothing does
}

// checkAttention looks for events, inboxes and queues that need a person.
func checkAttention(ctx context.Context, d adminAPI) (s statusResult, err error) {
	// With --admin, ctx has the long apiTimeout. Shorten it, so that a hung oncegate is
	// reported promptly.
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	dashboardURL, err := d.DashboardURL(ctx)
	if err != nil {
		return s, err
	}
	waiting, err := d.Find(ctx, admin.Query{NeedsAttention: true, Limit: 1})
	if err != nil {
		return s, err
	}
	if s.Inboxes, err = d.Inboxes(ctx); err != nil {
		return s, err
	}
	if s.Queues, err = d.Queues(ctx); err != nil {
		return s, err
	}
	s.Waiting = waiting.Totals
	s.message = display.Attention(s.Waiting, display.Problems(s.Inboxes, s.Queues), dashboardURL)
	s.NeedsAttention = s.message != ""
	return s, nil
}

func (p *program) printStatus(s *statusResult, flags *statusFlags) error {
	switch {
	case flags.asJSON:
		return json.NewEncoder(p.stdout).Encode(s)
	case flags.quiet:
		_, err := fmt.Fprint(p.stdout, s.message)
		return err
	}
	fmt.Fprintln(p.stdout, cmp.Or(s.message, "Nothing needs attention.\n"))
	if err := printDeliveryCounts(p.stdout, s.Stats); err != nil {
		return err
	}
	fmt.Fprintln(p.stdout)
	return printEventCounts(p.stdout, s.Stats)
}

// notify runs the --exec command with message as its input.
func (p *program) notify(ctx context.Context, command, message string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	subject, _, _ := strings.Cut(message, "\n")
	asJSON, _ := json.Marshal(map[string]string{"text": shortened(message, 4000)}) // cannot fail for strings
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", command)
	cmd.Env = slices.Concat(p.env, []string{"SUBJECT=" + subject, "JSON=" + string(asJSON)})
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = strings.NewReader(message), p.stderr, p.stderr, time.Second
	// ErrWaitDelay is expected from mail(1), whose child process keeps the pipes open.
	if err := cmd.Run(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return fmt.Errorf("--exec: %w; the notification may not have been sent", err)
	}
	return nil
}
