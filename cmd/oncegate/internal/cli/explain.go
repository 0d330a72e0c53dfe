package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/delivery/requestdump"
	"oncegate/proxy"
	"oncegate/transport/routing"
	"oncegate/verify"
)

type explainFlags struct {
	configFlags
	route, at      string
	entry          int
	fetch, suggest bool
}

func (p *program) explainCommand() *cobra.Command {
	var flags explainFlags
	cmd := &cobra.Command{
		Use:   "explain FILE...",
		Short: "Debug the signature and event key of a saved request",
		Long: `Show how a route would handle a saved request: which bytes are signed, whether the
signature matches and why it might not, where the event key is, and what the
response would be. Nothing is forwarded or stored. Only --fetch uses the network.

FILE contains a raw HTTP request, a curl command, a HAR file or one HAR entry.
Use - to read standard input.

With --suggest, compare several deliveries from one sender and propose a key rule.
This needs no configuration and prints no field values. It also accepts folders, and
.json files that contain only a body. Put each event's deliveries in a separate
folder if you can. Otherwise explain guesses which deliveries are retries.`,
		Example: `  oncegate explain request.http
  oncegate explain --suggest captures/`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if flags.suggest {
				return p.suggestKey(args)
			}
			if len(args) > 1 {
				return &usageError{errors.New("explain accepts only one file, unless you pass --suggest")}
			}
			return p.explain(cmd.Context(), &flags, args[0])
		},
	}
	flags.add(cmd)
	cmd.Flags().StringVar(&flags.route, "route", "", "the route's `name` (default: the route that matches the request)")
	cmd.Flags().StringVar(&flags.at, "at", "", "the `time` at which the request arrived, such as 2026-01-02T15:04:05Z (default: now)")
	cmd.Flags().IntVar(&flags.entry, "entry", 0, "the `number` of the HAR entry, starting at 1 (default: the only one that matches a route)")
	cmd.Flags().BoolVar(&flags.fetch, "fetch", false, "allow fetching the provider's public keys, or calling the route's remote verifier")
	cmd.Flags().BoolVar(&flags.suggest, "suggest", false, "propose a key rule from several captured deliveries")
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
	c, err := config.Load(p.find(flags.options(p.env)))
	if err != nil {
		return err
	}
	requests, err := p.readCapture(file)
	if errors.Is(err, requestdump.ErrFormat) && filepath.Ext(file) == ".json" {
		return fmt.Errorf("%w\nIf the file contains only a body, run: oncegate send --route NAME --body %s --dry-run | oncegate explain -", err, printable(file))
	}
	if err != nil {
		return err
	}
	request, err := choose(c, flags, requests)
	if err != nil {
		return err
	}
	request.Delivery.Arrived = arrived
	route, err := routeFor(c, flags.route, request.Delivery)
	if err != nil {
		return err
	}
	if !flags.fetch {
		if route, err = offline(route); err != nil {
			return err
		}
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

func (p *program) readCapture(file string) ([]requestdump.Request, error) {
	text, err := p.readFile(file)
	if err != nil {
		return nil, err
	}
	folder := "."
	if file != "-" {
		folder = filepath.Dir(file)
	}
	requests, err := requestdump.Read(text, requestdump.Options{ReadFile: func(name string) ([]byte, error) {
		if !filepath.IsAbs(name) {
			name = filepath.Join(folder, name)
		}
		return p.readFile(name)
	}})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", printable(file), err)
	}
	return requests, nil
}

// choose picks the request to explain from a file that may contain several.
func choose(c *config.Config, flags *explainFlags, requests []requestdump.Request) (requestdump.Request, error) {
	if flags.entry != 0 {
		if flags.entry < 0 || flags.entry > len(requests) {
			return requestdump.Request{}, &usageError{fmt.Errorf("--entry must be between 1 and %d, the number of requests in the file", len(requests))}
		}
		return requests[flags.entry-1], nil
	}
	if len(requests) == 1 {
		return requests[0], nil
	}
	var fits []int
	for i, r := range requests {
		on := proxy.RouteOf(c, routingRequest(r.Delivery))
		if on != nil && (flags.route == "" || on.Name == flags.route) && slices.Contains(on.Methods, r.Delivery.Method) {
			fits = append(fits, i)
		}
	}
	if len(fits) != 1 {
		return requestdump.Request{}, &usageError{fmt.Errorf("the file has %d requests, of which %d match a route; choose one with --entry (the first is 1)", len(requests), len(fits))}
	}
	return requests[fits[0]], nil
}

func routingRequest(d *delivery.Delivery) routing.Request {
	return routing.Request{Method: d.Method, Host: d.Host, Target: d.Target, Header: d.Header}
}

func routeFor(c *config.Config, name string, d *delivery.Delivery) (*config.Route, error) {
	if name == "" {
		if r := proxy.RouteOf(c, routingRequest(d)); r != nil {
			return r, nil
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
