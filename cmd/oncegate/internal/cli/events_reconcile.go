package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/cmd/oncegate/internal/reconcile"
	"oncegate/cmd/oncegate/internal/stores"
	"oncegate/config"
	"oncegate/internal/strictyaml"
)

type reconcileFlags struct {
	configFlags
	since, keyFile, endpoint, api, to string
	include                           []string
	apply, asJSON                     bool
}

func (p *program) reconcileCommand() *cobra.Command {
	var f reconcileFlags
	cmd := &cobra.Command{
		Use:   "reconcile ROUTE",
		Short: "Fetch missed events from the provider and deliver them",
		Long: `Compare the provider's list of sent events with the store, and list those that are
not done. Stripe, Paddle and GitHub are supported. With --apply, re-sign the missing
and unfinished events and send them through the running oncegate, oldest first.

An event that may have reached the app without a claim is delivered only if you name
it with --include. That includes every event from before the route was enforced.

Provide a read-only API key with --key-file or a variable such as
STRIPE_RECONCILE_KEY. See docs/guides/reconcile.md for the permissions it needs.
The exit status is 1 if any event is neither done nor in progress.`,
		Example: `  oncegate events reconcile stripe --since 24h
  oncegate events reconcile stripe --since 24h --apply`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return p.reconcile(cmd.Context(), &f, args[0]) },
	}
	f.add(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.since, "since", "24h", "how far to look back, as a `duration`: 90m, 3d")
	flags.BoolVar(&f.apply, "apply", false, "deliver the events instead of only listing them")
	flags.StringSliceVar(&f.include, "include", nil, "the `keys` of uncertain events that you know the app never received, or \"all\"")
	flags.StringVar(&f.keyFile, "key-file", "", "a `file` with the key for the provider's API")
	flags.StringVar(&f.endpoint, "endpoint", "", "the webhook endpoint's `ID` at the provider (default: the one that matches public_url)")
	flags.StringVar(&f.api, "api", "", "the base `URL` of the provider's API, for a sandbox or GitHub Enterprise")
	flags.StringVar(&f.to, "to", "", "the `URL` of the running oncegate (default: the configured listen address)")
	flags.BoolVar(&f.asJSON, "json", false, "print JSON, one object per line")
	return cmd
}

func (p *program) reconcile(ctx context.Context, f *reconcileFlags, name string) error {
	within, err := strictyaml.ParseDuration(f.since)
	if err != nil || within <= 0 {
		return &usageError{errors.New("--since must be a duration, such as 24h or 3d")}
	}
	r, permissions, err := p.reconciler(f, name)
	if err != nil {
		return err
	}
	to, ok := config.ParseOrigin(cmp.Or(f.to, "http://"+dialAddress(r.Config.Listen)))
	if !ok {
		return &usageError{errors.New("--to must be a URL without a path, such as http://127.0.0.1:8080")}
	}
	events, err := r.List(ctx, within)
	if errors.Is(err, reconcile.ErrKey) {
		return fmt.Errorf("%w; it must be %s", err, permissions)
	} else if err != nil {
		return err
	}
	items, err := compareWithClaims(ctx, r, events)
	if err != nil {
		return err
	}
	for i, item := range items {
		if item.Status == reconcile.Uncertain && (slices.Contains(f.include, item.Key) || slices.Contains(f.include, "all")) {
			items[i].Status = reconcile.Missing
		}
	}
	if f.apply {
		err = r.Deliver(ctx, to, items)
	}
	return cmp.Or(err, p.printItems(items, f))
}

// reconciler returns a Reconciler for the named route, and a description of the API key that
// it needs. name may also be a provider that only one route uses.
func (p *program) reconciler(f *reconcileFlags, name string) (r *reconcile.Reconciler, permissions string, err error) {
	c, err := config.Load(p.find(f.options(p.env)))
	if err != nil {
		return nil, "", err
	}
	routes := slices.DeleteFunc(slices.Clone(c.Routes), func(r *config.Route) bool { return r.Name != name })
	if len(routes) == 0 {
		routes = slices.DeleteFunc(slices.Clone(c.Routes), func(r *config.Route) bool { return r.Provider != name })
	}
	if len(routes) != 1 {
		return nil, "", fmt.Errorf("route %q: %w; available routes: %s", name, errNotFound, routeNames(c))
	}
	provider, err := reconcile.Lookup(routes[0].Provider)
	if err != nil {
		return nil, "", err
	}
	api := reconcile.API{URL: strings.TrimSuffix(cmp.Or(f.api, provider.URL), "/")}
	if u, err := url.Parse(api.URL); err != nil || u.User != nil || u.Scheme != "https" && !config.IsLoopback(u.Hostname()) {
		return nil, "", &usageError{errors.New("--api must be an https:// URL, because oncegate signs the fetched events and the app trusts them")}
	}
	variable := strings.ToUpper(routes[0].Provider) + "_RECONCILE_KEY"
	for _, line := range p.env {
		if value, ok := strings.CutPrefix(line, variable+"="); ok {
			api.Key = value
		}
	}
	if f.keyFile != "" {
		text, err := p.readFile(f.keyFile)
		if err != nil {
			return nil, "", fmt.Errorf("--key-file: %w", err)
		}
		api.Key = strings.TrimSpace(string(text))
	}
	if api.Key == "" {
		return nil, "", &usageError{fmt.Errorf("%s or --key-file must contain %s", variable, provider.Permissions)}
	}
	return &reconcile.Reconciler{Config: c, Route: routes[0], API: api, Endpoint: f.endpoint}, provider.Permissions, nil
}

func compareWithClaims(ctx context.Context, r *reconcile.Reconciler, events []reconcile.Event) (items []reconcile.Item, err error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	err = stores.WithExisting(ctx, r.Config, func(ctx context.Context, store stores.Backend) error {
		deliveryLog, err := stores.OpenExistingDeliveryLog(ctx, r.Config)
		switch {
		case err != nil:
		case deliveryLog == nil:
			items, err = r.Compare(ctx, events, store, nil)
		default:
			items, err = r.Compare(ctx, events, store, deliveryLog)
			err = errors.Join(err, deliveryLog.Close())
		}
		return err
	})
	return items, err
}

// printItems prints the result of reconciling: the events that were not already done
// followed by totals, or every event with --json. It returns errReported if any event is
// neither done nor in progress.
func (p *program) printItems(items []reconcile.Item, f *reconcileFlags) (err error) {
	counts := map[reconcile.Status]int{}
	table := newProseTable(p.stdout)
	for _, item := range items {
		counts[item.Status]++
		if f.asJSON {
			err = errors.Join(err, json.NewEncoder(p.stdout).Encode(item))
		} else if item.Status != reconcile.Done {
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", item.Status, printable(item.Key), printable(item.Type), item.Created.UTC().Format(time.RFC3339), printable(item.Detail))
		}
	}
	left := len(items) - counts[reconcile.Done] - counts[reconcile.Running] - counts[reconcile.Pending] - counts[reconcile.Delivered]
	if !f.asJSON {
		fmt.Fprintf(table, "%s: %d done before, %d delivered now, %d left\n", count(len(items), "event"), counts[reconcile.Done], counts[reconcile.Delivered], left)
		if due := counts[reconcile.Missing] + counts[reconcile.Unfinished]; due > 0 && !f.apply {
			fmt.Fprintf(table, "Nothing was sent; --apply delivers %s.\n", count(due, "event"))
		}
		if counts[reconcile.Uncertain] > 0 {
			fmt.Fprintln(table, "Some events may already have reached the app. Check there, and use --include KEY to deliver any that did not.")
		}
	}
	if err = errors.Join(err, table.Flush()); err == nil && left > 0 {
		return errReported
	}
	return err
}
