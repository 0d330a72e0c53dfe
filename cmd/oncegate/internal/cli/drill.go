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
		Short: "Make faults on purpose against a staging app, and say what happened twice",
		Long: `drill sends a staging app events that look like business, signed as the provider
would: as duplicates, out of order, with slow and cut answers, lost requests and
killed workers. For each route it says whether the handler, app_limit, on_unknown
and the witness hold. It runs only where the configuration says staging: true.

  oncegate drill --count-effects "mysql -Ne 'SELECT COUNT(*) FROM staging.payments'"

It brings a gate of its own, with the route's settings, so no oncegate need run and
no claim is left. The app keeps what it did. It ends with 1 where an event took
effect twice or was lost, or a route could not be drilled. One that is not fit for
it (off, a form, no key, run: latest) is skipped, if another is drilled.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return p.drill(cmd.Context(), &f) },
	}
	f.add(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.route, "route", "", "drill the route of this `name` alone")
	flags.StringArrayVar(&f.bodies, "body", nil, "an event of your own in this `file`, in the sample's place; it gets a new ID each time, and @id@ in it a new number; several in the order in which they happen")
	flags.StringVar(&f.effects, "count-effects", "", "a shell `command` that prints how many effects there are so far; without it runs are counted")
	flags.StringVar(&f.kill, "kill-worker", "", "a shell `command` that kills the staging app's workers; without it that step is left out")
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
		return fmt.Errorf("route %q: %w; there are: %s", f.route, errNotFound, routeNames(c))
	case len(routes) > 1 && f.bodies != nil:
		return &usageError{fmt.Errorf("--body needs --route, one of: %s", routeNames(c))}
	}
	unfit := doctor.Fault // else nothing would be drilled, and all look well
	if slices.ContainsFunc(routes, func(r *config.Route) bool { return drill.Unfit(r) == "" }) {
		unfit = doctor.Skipped
	}
	var report doctor.Report
	for _, route := range routes {
		if why := drill.Unfit(route); why != "" {
			report = append(report, doctor.Finding{What: "drill", Where: route.Name, Verdict: unfit, Found: why})
			continue
		}
		found, err := p.drillRoute(ctx, f, c, route)
		report = append(report, found...)
		if err != nil {
			report = append(report, doctor.Finding{What: "drill", Where: route.Name, Verdict: doctor.Fault, Found: err.Error()})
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
				err = errors.New("--count-effects must print one whole number, and nothing else")
			}
			return n, err
		}
	}
	if f.kill != "" {
		o.KillWorker = func(ctx context.Context) error { _, err := p.shell(ctx, "--kill-worker", f.kill); return err }
	}
	return drill.Run(ctx, o)
}

// drillSamples returns the bodies that are given, under the head of the route's sample;
// else that sample.
func (p *program) drillSamples(f *drillFlags, route *config.Route) (samples []provider.Sample, err error) {
	like, err := sender.SampleOf(route, "business")
	if f.bodies == nil {
		return []provider.Sample{like}, err
	} else if err != nil {
		like = provider.Sample{Method: route.Methods[0], Header: map[string]string{"Content-Type": "application/json"}}
	}
	for _, file := range f.bodies {
		body, err := p.readFile(file)
		if err != nil {
			return nil, fmt.Errorf("--body: %w", err)
		}
		samples = append(samples, provider.Sample{Method: like.Method, Target: like.Target, Header: like.Header, Body: string(body)})
	}
	return samples, nil
}

// shell runs the command that a flag gives. Its error does not quote it: a password may stand in it.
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
