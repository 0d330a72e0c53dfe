package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/admin/health"
	"oncegate/internal/strictyaml"
	"oncegate/lock"
	"oncegate/telemetry/fleet"
)

type statusFlags struct {
	adminFlags
	since         string
	quiet, notify bool
	rejected      bool
	site          string // the name to print, if the command reports on several sites
}

func (p *program) statusCommand() *cobra.Command {
	var flags statusFlags
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show whether each route is protected, and what needs attention",
		Long: `Show whether each route, queue and job scope is protected, taking turns, observing, off,
not yet confirmed or failing, with the reason and the next step. Counts of deliveries
follow. DUPLICATES counts the deliveries that oncegate stopped, or that it would have
stopped if the route were enforced. It omits the retries that a failed event needed.
A duplicate is "late" if it arrives more than five minutes after the first delivery.
A dash means that the route does not keep that count in its mode.

Late duplicates that may come from the provider's Resend button are listed last, with the
command that runs each event again.

The exit status is 1 if you need to act, and 4 if the store or the admin API cannot
be used. Warnings do not affect the exit status.

A running oncegate sends its own notifications. To be told when oncegate itself is down,
run "status --quiet --notify" from cron or a systemd timer.`,
		Example: `  oncegate status
  oncegate status --rejected`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return p.statusOfSites(cmd.Context(), &flags) },
	}
	flags.add(cmd)
	f := cmd.Flags()
	f.StringVar(&flags.since, "since", "", "count deliveries of the last `duration`, in whole hours (default 24h)")
	f.BoolVarP(&flags.quiet, "quiet", "q", false, "print only what needs attention")
	f.BoolVar(&flags.notify, "notify", false, "send a notification if the running oncegate has stopped responding or has recovered")
	f.BoolVar(&flags.rejected, "rejected", false, "list the verified deliveries that were rejected and have not been accepted since")
	return cmd
}

// validate checks the flags and returns the value of --since, or 0 if it is not set.
func (f *statusFlags) validate() (time.Duration, error) {
	hasReportFlag := f.quiet || f.notify || f.since != ""
	switch {
	case f.rejected && hasReportFlag:
		return 0, errors.New("--rejected cannot be used with --quiet, --notify or --since")
	case f.since == "":
		return 0, nil
	}
	period, err := strictyaml.ParseDuration(f.since)
	if err != nil || period <= 0 || period > fleet.Retention {
		return 0, errors.New("--since must be a positive duration of at most 35d, such as 1h or 7d")
	}
	return period, nil
}

// statusOfSites prints the status of every site that init has set up, so that a failing site is
// not overlooked. It covers only one site if the user has selected a configuration or an admin
// URL, or has passed --rejected.
func (p *program) statusOfSites(ctx context.Context, flags *statusFlags) (err error) {
	selected := flags.configFlags != configFlags{} || flags.admin != "" || p.getenv("ONCEGATE_CONFIG") != ""
	if len(p.candidates) < 2 || selected || flags.rejected {
		return p.status(ctx, flags)
	}
	for _, site := range p.candidates {
		p.systemDir = site.ConfigDir
		flags.configFlags = *p.siteConfig()
		flags.site = site.Name
		if siteErr := p.status(ctx, flags); siteErr != nil {
			p.printError(fmt.Errorf("%s: %w", site.Name, siteErr))
			err = errors.Join(err, siteErr, errReported)
		}
	}
	return err
}

func (p *program) status(ctx context.Context, flags *statusFlags) error {
	period, err := flags.validate()
	if err != nil {
		return &usageError{err}
	}
	var s statusResult
	switch {
	case flags.rejected:
		return p.statusRejected(ctx, flags)
	case flags.notify:
		s.Report, err = p.checkAndNotify(ctx, flags.adminFlags)
	case flags.quiet:
		s, err = p.readStatus(ctx, &flags.adminFlags, nil)
	default:
		s, err = p.readStatus(ctx, &flags.adminFlags, &period)
	}
	if s.Report == nil {
		return err
	}
	s.addSite(p.siteOf(cmp.Or(flags.path, p.announced)))
	if err := errors.Join(err, p.printStatus(&s, flags)); err != nil {
		return err
	}
	switch {
	case s.storeFailed():
		return errors.Join(errReported, lock.ErrUnavailable)
	case s.NeedsAttention:
		return errReported
	}
	return nil
}

// A statusResult is the output of `oncegate status`.
type statusResult struct {
	Site string `json:"site,omitempty"`
	*health.Report
	Counts *admin.Stats `json:"counts,omitempty"`
}

func (s *statusResult) storeFailed() bool {
	return slices.ContainsFunc(s.Problems, func(p health.Problem) bool { return p.Kind == health.KindStore })
}

// readStatus returns the health report. Unless period is nil, it adds the counts of that
// period's deliveries. If counting fails, it returns the report along with the error.
func (p *program) readStatus(ctx context.Context, flags *adminFlags, period *time.Duration) (s statusResult, err error) {
	flags.allowInvalid = true // the report lists the errors
	err = p.withAdmin(ctx, flags, func(ctx context.Context, a adminAPI) (err error) {
		// With --admin, ctx has the long apiTimeout. Shorten it, so that a hung oncegate is
		// reported promptly.
		prompt, cancel := context.WithTimeout(ctx, commandTimeout)
		defer cancel()
		if s.Report, err = a.Health(prompt); err != nil {
			return err
		}
		if flags.admin == "" {
			s.Add(p.checkSite(&flags.configFlags)...)
		}
		if period != nil && !s.Unread() {
			s.Counts, err = a.Stats(ctx, *period)
		}
		return adminError(err)
	})
	return s, err
}

func (p *program) printStatus(s *statusResult, flags *statusFlags) error {
	hasOutput := s.NeedsAttention || !flags.quiet
	if flags.site != "" && !flags.asJSON && hasOutput {
		fmt.Fprintf(p.stdout, "\n== %s ==\n", flags.site)
	}
	switch {
	case flags.asJSON:
		s.Site = flags.site
		return json.NewEncoder(p.stdout).Encode(s)
	case flags.quiet:
		if s.NeedsAttention {
			fmt.Fprintln(p.stdout, s.Headline)
			printProblems(p.stdout, s.Failures())
		}
		return nil
	}
	if err := printHealth(p.stdout, s.Report); err != nil || s.Counts == nil {
		return err
	}
	fmt.Fprintln(p.stdout)
	if err := printDeliveryCounts(p.stdout, s); err != nil {
		return err
	}
	printLateDuplicates(p.stdout, s.Counts.LateDuplicates)
	return nil
}

func printLateDuplicates(w io.Writer, all []admin.LateDuplicate) {
	if len(all) == 0 {
		return
	}
	fmt.Fprintf(w, "\nLate duplicates. %s\n", display.LateAdvice)
	for _, d := range all {
		event := strings.TrimSpace(d.Key + " " + d.Type)
		if d.Order != "" {
			event += ", order " + d.Order
		}
		fmt.Fprintf(w, "\n%s: %s, on %s. %s\n", printable(d.Scope), printable(event), display.UTC(d.At), display.RunAgain(d))
		fmt.Fprintf(w, "  %s\n", printable(d.Command))
	}
}

func printDeliveryCounts(w io.Writer, s *statusResult) error {
	fmt.Fprintf(w, "Deliveries since %s, and the events that are still unfinished:\n", display.UTC(s.Counts.Since))
	rows := [][]string{{"ROUTE", "DELIVERIES", "FINISHED", "UNFINISHED", "REJECTED", "DUPLICATES", "LATE"}}
	for _, r := range s.Counts.Routes {
		count := func(n int64) string {
			if n == 0 && len(s.RoutesOff(r.Route)) > 0 {
				return display.NotCounted
			}
			return strconv.FormatInt(n, 10)
		}
		finished := count(r.Finished)
		if !display.CountsFinished(&r.Figures) {
			finished = display.NotCounted
		}
		unfinished := strconv.Itoa(s.UnfinishedOn(r.Route))
		if s.AtLeast && unfinished != "0" {
			unfinished += "+"
		}
		duplicates := r.Stopped + r.Avoided + r.WouldStop // without the retries that an event needed
		rows = append(rows, []string{r.Route, count(r.Deliveries), finished, unfinished, count(r.Rejected), count(duplicates), count(r.Late)})
	}
	err := writeTable(w, rows)
	if s.Counted != nil {
		fmt.Fprintf(w, "There are so many unfinished events that they were last counted %s.\n", display.Relative(*s.Counted))
	}
	if s.storeFailed() {
		fmt.Fprintln(w, "The counts omit the deliveries that the replicas cannot record in the store yet.")
	}
	return err
}
