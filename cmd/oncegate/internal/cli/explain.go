package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/delivery"
	"oncegate/proxy"
	"oncegate/verify"
)

type explainFlags struct {
	configFlags
	route, at string
}

func (p *program) explainCommand() *cobra.Command {
	var flags explainFlags
	cmd := &cobra.Command{
		Use:   "explain FILE",
		Short: "Debug the signature and event key of a saved request",
		Long: `Show how a route would handle a saved request: which bytes are signed, whether the
signature matches and why it might not, where the event key is, and what the
response would be. Nothing is forwarded or stored, and the network is not used.

FILE contains a raw HTTP request, as "events show --raw" prints it. Use - to read
standard input.`,
		Example: `  oncegate explain request.http`,
		Args:    cobra.ExactArgs(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return p.explain(cmd.Context(), &flags, args[0]) },
	}
	flags.add(cmd)
	cmd.Flags().StringVar(&flags.route, "route", "", "the route's `name` (default: the route that matches the request)")
	cmd.Flags().StringVar(&flags.at, "at", "", "the `time` at which the request arrived, such as 2026-01-02T15:04:05Z (default: now)")
	return cmd
}

func (p *program) explain(ctx context.Context, flags *explainFlags, file string) error {
	arrived := time.Now()
	if flags.at != "" {
		var err error
		if arrived, err = time.Parse(time.RFC3339, flags.at); err != nil {
			return &usageError{errors.New("--at must be a time such as 2026-01-02T15:04:05Z")}
		}
	}
	c, err := configfile.Load(p.find(flags.options(p.env)))
	if err != nil {
		return err
	}
	request, err := p.readCapture(file)
	if errors.Is(err, delivery.ErrDumpFormat) && filepath.Ext(file) == ".json" {
		return fmt.Errorf("%w\nIf the file contains only a body, run: oncegate send --route NAME --body %s --dry-run | oncegate explain -", err, printable(file))
	}
	if err != nil {
		return err
	}
	request.Delivery.Arrived = arrived
	route, err := routeFor(c, flags.route, request.Delivery)
	if err != nil {
		return err
	}
	if route, err = offline(route); err != nil {
		return err
	}
	run := proxy.Explain(ctx, route, request.Delivery)
	e := &explainer{out: p.stdout, config: c, route: route, request: request, DryRun: run}
	e.print(ctx)
	if run.Err != nil {
		return fmt.Errorf("the route would not claim this delivery: %w", run.Err)
	}
	return nil
}

// offline returns a copy of r whose verifier makes no network requests.
func offline(r *config.Route) (*config.Route, error) {
	v, err := r.Verifier.Offline()
	if err != nil {
		return nil, err
	}
	same := *r
	same.Verifier = v
	return &same, nil
}

func (p *program) readCapture(file string) (delivery.Dump, error) {
	text, err := p.readFile(file)
	if err != nil {
		return delivery.Dump{}, err
	}
	request, err := delivery.ParseDump(text)
	if err != nil {
		return request, fmt.Errorf("%s: %w", printable(file), err)
	}
	return request, nil
}

func routeFor(c *config.Config, name string, d *delivery.Delivery) (*config.Route, error) {
	if name == "" {
		routes := proxy.RoutesOf(c, d)
		for _, r := range routes {
			if signed, _ := r.Verifier.Recognizes(d); signed { // the explanation shows any error
				return r, nil
			}
		}
		if len(routes) > 0 {
			return routes[0], nil
		}
		return nil, fmt.Errorf("route for the path %s: %w; pass --route with one of: %s", printable(d.RawPath()), errNotFound, routeNames(c))
	}
	for _, r := range c.Routes {
		if r.Name == name {
			return r, nil
		}
	}
	return nil, fmt.Errorf("route %q: %w; available routes: %s", name, errNotFound, routeNames(c))
}

// otherVerifyingRoutes returns the names of the routes, except current, that accept the
// signature of d.
func otherVerifyingRoutes(ctx context.Context, c *config.Config, current string, d *delivery.Delivery) (names []string) {
	for _, r := range c.Routes {
		var v *verify.Verifier
		if r.Name != current && r.Verifier != nil {
			v, _ = r.Verifier.Offline() // cannot fail: the same scheme has already been compiled
		}
		if v != nil && v.Verify(ctx, d) == nil {
			names = append(names, r.Name)
		}
	}
	return names
}
