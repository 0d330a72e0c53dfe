package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"oncegate/admin"
	"oncegate/admin/api"
	"oncegate/admin/display"
	"oncegate/admin/health"
	"oncegate/admin/notify"
	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/internal/sleep"
	"oncegate/internal/strictyaml"
)

// printHealth prints the headline, the state of each route, and all problems.
func printHealth(w io.Writer, report *health.Report) error {
	fmt.Fprintln(w, report.Headline)
	table := newProseTable(w)
	if len(report.Routes) > 0 {
		fmt.Fprintln(table, "\nNAME\tSTATE\tDETAILS")
	}
	for _, r := range report.Routes {
		fmt.Fprintf(table, "%s\t%s\t%s\n", printable(r.Name), r.State.Label(), printable(routeDetails(&r)))
	}
	err := table.Flush()
	if n := len(report.Servers); n > 1 {
		fmt.Fprintf(w, "\nRunning on %d servers: %s\n", n, printable(display.Shortened(strings.Join(report.Servers, ", "), 200)))
	}
	printProblems(w, report.AllProblems())
	return err
}

func routeDetails(r *health.Route) string {
	switch {
	case r.Outage != "":
		return r.Outage
	case r.NotEnforced == health.Off:
		return "The mode is off, so duplicates reach the app. Also see below."
	case r.NotEnforced == health.Observing:
		return "The mode is observe, so duplicates reach the app. Also see below."
	case r.State == health.Failing:
		return "See below."
	}
	return strings.TrimSpace(r.Reason + " " + r.NextStep)
}

func printProblems(w io.Writer, problems []health.Problem) {
	for _, problem := range problems {
		prefix := "\n"
		if problem.Warning {
			prefix = "\nwarning: "
		}
		for _, line := range problem.Lines("") {
			fmt.Fprintln(w, prefix+printable(line))
			prefix = "  "
		}
	}
}

// statusRejected implements `oncegate status --rejected`.
func (p *program) statusRejected(ctx context.Context, flags *statusFlags) error {
	return p.withAdmin(ctx, &flags.adminFlags, func(ctx context.Context, a adminAPI) error {
		rejected, err := a.RejectedDeliveries(ctx)
		switch {
		case err != nil:
			return err
		case flags.asJSON:
			return printJSON(p, rejected)
		case len(rejected) == 0:
			_, err := fmt.Fprintln(p.stdout, "no rejected delivery needs to be resent\n"+
				"In `oncegate status`, REJECTED also counts unverified requests, test events, and deliveries that were accepted later.")
			return err
		}
		table := newProseTable(p.stdout)
		fmt.Fprintln(table, "ROUTE\tFIRST REJECTED\tEVENT\tTIMES\tSTATUS\tREASON")
		for _, r := range rejected {
			event, status := display.ShortKey(r.Key, display.KeyWidth), strconv.Itoa(r.Status)
			if event == "" {
				event = fmt.Sprintf("sha256:%.12s", r.Payload)
			}
			if r.Observed {
				status = "observed"
			}
			fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%s\t%s\n", printable(r.Route), r.First.UTC().Format(time.RFC3339),
				printable(event), r.Count, status, printable(r.Detail))
		}
		return table.Flush()
	})
}

// restartAllowance is how long `status --notify` waits before it retries a failed call to the
// admin API. The retry keeps a brief restart from being reported as an outage.
const restartAllowance = 5 * time.Second

// loadForNotifying loads a configuration that has at least one valid notification channel. It
// ignores other errors, because they may be the reason why oncegate is not running.
func loadForNotifying(o configfile.Options) (*config.Config, error) {
	if c, err := configfile.Load(o, configfile.SectionFile); err != nil || len(c.Notify) > 0 {
		return c, err
	}
	if _, err := configfile.Load(o); err != nil {
		return nil, err
	}
	missing := strictyaml.FieldError{File: o.Path, Field: "notify", Msg: "is missing; add at least one notification channel"}
	return nil, configfile.Errors{{FieldError: missing, Section: configfile.SectionNotify}}
}

// checkAndNotify asks the running oncegate for its health report. It sends a notification if
// that process has stopped responding, or has recovered since the last such notification. It
// may return both a report and an error.
func (p *program) checkAndNotify(ctx context.Context, flags adminFlags) (*health.Report, error) {
	c, err := loadForNotifying(p.find(flags.options(p.env)))
	if err != nil {
		return nil, err
	}
	if flags.admin == "" {
		flags.admin = admin.LocalURL(c.Admin)
	}
	at, err := flags.adminURL()
	if err != nil {
		return nil, err
	}
	// Without a token, still send the request. Even a rejection shows that oncegate is running.
	token, tokenErr := p.token(&flags)
	client := &api.Client{URL: at, Token: token, HTTP: &http.Client{Timeout: commandTimeout}}
	report, err := client.Health(ctx)
	if errors.Is(err, api.ErrAPI) {
		if !sleep.For(ctx, restartAllowance) {
			return nil, err
		}
		report, err = client.Health(ctx)
	}
	if errors.Is(err, api.ErrAPI) {
		// The admin API did not respond. Evaluate facts with no replicas, to get a report that says
		// oncegate has stopped.
		report = health.Evaluate(&health.Facts{Now: time.Now(), Config: c, Unread: true})
	}
	if report != nil {
		report.Add(p.checkSite(&flags.configFlags)...)
	}
	return report, errors.Join(cmp.Or(tokenErr, err), notify.External(ctx, c, cmp.Or(report, &health.Report{})))
}
