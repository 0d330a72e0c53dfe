package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin/doctor"
	"oncegate/cmd/oncegate/internal/drill"
	"oncegate/cmd/oncegate/internal/sender"
	"oncegate/config"
	"oncegate/provider"
)

type drillFlags struct {
	configFlags
	route, effects, kill string
	bodies               []string
	asJSON               bool
}

func (p *program) drillCommand() *cobra.Command {
	var f drillFlags
	cmd := &cobra.Command{
		Use:   "drill",
		Short: "Test a staging app with duplicates, timeouts and crashes",
		Long: `Send realistic signed events to a staging app while injecting faults: duplicates,
reordering, slow or truncated responses, lost requests and killed workers. For each
route, report whether any event took effect twice or was lost.

On a route with transaction: true, also roll one run back, and list the loaded files
that could have effects that the PHP agent does not detect.

The app really processes these events, so the configuration must set staging: true.
drill runs its own temporary proxy and leaves no claims in your store.

Routes that are off, protect a form, have no key or use run: latest are skipped.
The exit status is 1 if a test fails or cannot run, or if all routes are skipped.`,
		Example: `  oncegate drill --count-effects "mysql -Ne 'SELECT COUNT(*) FROM staging.payments'"`,
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return p.drill(cmd.Context(), &f) },
	}
	f.add(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.route, "route", "", "test only the route with this `name`")
	flags.StringArrayVar(&f.bodies, "body", nil, "use the event in this `file` instead of the sample; its ID and any @id@ change for each test (repeatable, oldest first)")
	flags.StringVar(&f.effects, "count-effects", "", "a shell `command` that prints the number of effects so far (default: count the handler's runs)")
	flags.StringVar(&f.kill, "kill-worker", "", "a shell `command` that kills the staging app's workers (default: skip that test)")
	flags.BoolVar(&f.asJSON, "json", false, "print JSON")
	return cmd
}

func (p *program) drill(ctx context.Context, f *drillFlags) error {
	c, err := config.Load(p.find(f.options(p.env)))
	if err != nil {
		return err
	}
	routes := slices.DeleteFunc(slices.Clone(c.Routes), func(r *config.Route) bool { return f.route != "" && r.Name != f.route })
	switch {
	case !c.Staging:
		return drill.ErrNotStaging
	case len(routes) == 0:
		return fmt.Errorf("route %q: %w; available routes: %s", f.route, errNotFound, routeNames(c))
	case len(routes) > 1 && f.bodies != nil:
		return &usageError{fmt.Errorf("--body needs --route, one of: %s", routeNames(c))}
	}
	// Report a route that drill cannot test as skipped. If it cannot test any route, report
	// errors instead, so that the command does not succeed without testing anything.
	ifUnsupported := doctor.Error
	if slices.ContainsFunc(routes, func(r *config.Route) bool { return drill.SkipReason(r) == "" }) {
		ifUnsupported = doctor.Skipped
	}
	var report doctor.Report
	for _, route := range routes {
		if why := drill.SkipReason(route); why != "" {
			report = append(report, doctor.Finding{What: "drill", Where: route.Name, Verdict: ifUnsupported, Found: why})
			continue
		}
		found, err := p.drillRoute(ctx, f, c, route)
		report = append(report, found...)
		if err != nil {
			report = append(report, doctor.Finding{What: "drill", Where: route.Name, Verdict: doctor.Error, Found: err.Error()})
		}
	}
	return p.printReport(report, f.asJSON)
}

func (p *program) drillRoute(ctx context.Context, f *drillFlags, c *config.Config, route *config.Route) (doctor.Report, error) {
	samples, err := p.drillSamples(f, route)
	if err != nil {
		return nil, err
	}
	target, err := cmp.Or(c.PublicURL, &url.URL{Scheme: "http", Host: "localhost"}).Parse(route.Pattern.Target())
	if err != nil {
		return nil, err
	}
	o := drill.Options{Config: c, Route: route, NewEvents: func() (events []drill.Event, err error) {
		id := strconv.Itoa(1e8 + rand.IntN(9e8))
		for _, sample := range samples {
			sample.Body = strings.ReplaceAll(sample.Body, "@id@", id)
			s, err := sender.NewSampler(route, sample, target, "")
			if err != nil {
				return nil, err
			}
			s.AsPublic(c)
			events = append(events, s.Signed)
		}
		return events, nil
	}}
	if f.effects != "" {
		o.Effects = func(ctx context.Context) (int, error) {
			out, err := p.shell(ctx, "--count-effects", f.effects)
			n, parseErr := strconv.Atoi(strings.TrimSpace(out))
			if err == nil && parseErr != nil {
				err = errors.New("--count-effects must print a single integer")
			}
			return n, err
		}
	}
	if f.kill != "" {
		o.KillWorker = func(ctx context.Context) error { _, err := p.shell(ctx, "--kill-worker", f.kill); return err }
	}
	return drill.Run(ctx, o)
}

// drillSamples returns the provider's realistic sample event, which the app is expected to
// act on. If --body is set, it returns those bodies instead, with the sample's method, URL
// and headers.
func (p *program) drillSamples(f *drillFlags, route *config.Route) (samples []provider.Sample, err error) {
	base, err := sender.SampleOf(route, "business")
	if f.bodies == nil {
		return []provider.Sample{base}, err
	} else if err != nil {
		base = provider.Sample{Method: route.Methods[0], Header: map[string]string{"Content-Type": "application/json"}}
	}
	for _, file := range f.bodies {
		body, err := p.readFile(file)
		if err != nil {
			return nil, fmt.Errorf("--body: %w", err)
		}
		samples = append(samples, provider.Sample{Method: base.Method, Target: base.Target, Header: base.Header, Body: string(body)})
	}
	return samples, nil
}

// shell runs a command from a flag and returns its output. Errors omit the command, which
// may contain a password.
func (p *program) shell(ctx context.Context, flag, command string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Env, cmd.Stderr, cmd.WaitDelay = p.env, p.stderr, time.Second
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", flag, err)
	}
	return string(out), nil
}
