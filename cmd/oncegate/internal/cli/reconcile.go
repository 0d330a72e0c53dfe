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
	"text/tabwriter"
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
		Short: "Find events that never came or never finished, and deliver them",
		Long: `reconcile asks the route's provider (Stripe, Paddle or GitHub) what it has sent, and
lists what is not done. With --apply, what is missing or unfinished is signed anew
and sent through the running oncegate, under its own key, the oldest first.

  oncegate reconcile stripe --since 24h

An event that may have reached the app without a claim is in doubt, and is delivered
only when --include names it. The provider is only read, with a key of its own:
STRIPE_RECONCILE_KEY in the environment, or --key-file. docs/guides/reconcile.md has its
rights. It ends with 1 while an event is neither done nor on its way.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return p.reconcile(cmd.Context(), &f, args[0]) },
	}
	f.add(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.since, "since", "24h", "how far to look back, as a `duration`: 90m, 3d")
	flags.BoolVar(&f.apply, "apply", false, "deliver; without it nothing is changed")
	flags.StringSliceVar(&f.include, "include", nil, "take the events in doubt with these `keys` for missing, or all: you have seen that the app never had them")
	flags.StringVar(&f.keyFile, "key-file", "", "a `file` with the key for the provider's API")
	flags.StringVar(&f.endpoint, "endpoint", "", "the webhook's `ID` at the provider; without it, the one at public_url")
	flags.StringVar(&f.api, "api", "", "another `URL` of the provider's API: a sandbox, GitHub Enterprise")
	flags.StringVar(&f.to, "to", "", "the running oncegate's `URL`; without it, where this configuration listens")
	flags.BoolVar(&f.asJSON, "json", false, "print JSON, one object a line")
	return cmd
}

func (p *program) reconcile(ctx context.Context, f *reconcileFlags, name string) error {
	within, err := strictyaml.ParseDuration(f.since)
	if err != nil || within <= 0 {
		return &usageError{errors.New("--since must be a duration, as in 24h or 3d")}
	}
	r, rights, err := p.reconciler(f, name)
	if err != nil {
		return err
	}
	to, ok := config.ParseOrigin(cmp.Or(f.to, "http://"+reachable(r.Config.Listen)))
	if !ok {
		return &usageError{errors.New("--to must be a URL as far as the host, as in http://127.0.0.1:8080")}
	}
	events, err := r.List(ctx, within)
	if errors.Is(err, reconcile.ErrKey) {
		return fmt.Errorf("%w; it must be %s", err, rights)
	} else if err != nil {
		return err
	}
	items, err := compareWithClaims(ctx, r, events)
	if err != nil {
		return err
	}
	for i, item := range items {
		if item.Status == reconcile.InDoubt && (slices.Contains(f.include, item.Key) || slices.Contains(f.include, "all")) {
			items[i].Status = reconcile.Missing
		}
	}
	if f.apply {
		err = r.Deliver(ctx, to, items)
	}
	return cmp.Or(err, p.printItems(items, f))
}

// reconciler is for the route of a name, or for the only one of that provider.
func (p *program) reconciler(f *reconcileFlags, name string) (r *reconcile.Reconciler, rights string, err error) {
	c, err := config.Load(p.find(f.options(p.env)))
	if err != nil {
		return nil, "", err
	}
	routes := slices.DeleteFunc(slices.Clone(c.Routes), func(r *config.Route) bool { return r.Name != name })
	if len(routes) == 0 {
		routes = slices.DeleteFunc(slices.Clone(c.Routes), func(r *config.Route) bool { return r.Provider != name })
	}
	if len(routes) != 1 {
		return nil, "", fmt.Errorf("route %q: %w; there are: %s", name, errNotFound, routeNames(c))
	}
	provider, err := reconcile.Lookup(routes[0].Provider)
	if err != nil {
		return nil, "", err
	}
	api := reconcile.API{URL: strings.TrimSuffix(cmp.Or(f.api, provider.URL), "/")}
	if u, err := url.Parse(api.URL); err != nil || u.User != nil || u.Scheme != "https" && !onThisMachine(u.Hostname()) {
		return nil, "", &usageError{errors.New("--api must be an https:// URL: what it answers is signed, and believed by the app")}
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
		return nil, "", &usageError{fmt.Errorf("%s or --key-file must hold %s", variable, provider.Rights)}
	}
	return &reconcile.Reconciler{Config: c, Route: routes[0], API: api, Endpoint: f.endpoint}, provider.Rights, nil
}

func compareWithClaims(ctx context.Context, r *reconcile.Reconciler, events []reconcile.Event) (items []reconcile.Item, err error) {
	ctx, cancel := context.WithTimeout(ctx, apiTime)
	defer cancel()
	err = stores.WithExisting(ctx, r.Config, func(ctx context.Context, store stores.Backend) error {
		kept, err := stores.OpenExistingDeliveryLog(ctx, r.Config)
		switch {
		case err != nil:
		case kept == nil:
			items, err = r.Compare(ctx, events, store, nil)
		default:
			items, err = r.Compare(ctx, events, store, kept)
			err = errors.Join(err, kept.Close())
		}
		return err
	})
	return items, err
}

// printItems lists what was not done, and sums up. Its error says that something is left.
func (p *program) printItems(items []reconcile.Item, f *reconcileFlags) (err error) {
	counts := map[reconcile.Status]int{}
	table := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', 0)
	for _, item := range items {
		counts[item.Status]++
		if f.asJSON {
			err = errors.Join(err, json.NewEncoder(p.stdout).Encode(item))
		} else if item.Status != reconcile.Done {
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", item.Status, printable(item.Key), printable(item.Type), item.Created.UTC().Format(time.RFC3339), printable(item.Detail))
		}
	}
	left := len(items) - counts[reconcile.Done] - counts[reconcile.Running] - counts[reconcile.Accepted] - counts[reconcile.Delivered]
	if !f.asJSON {
		fmt.Fprintf(table, "%s: %d done before, %d delivered now, %d left\n", count(len(items), "event"), counts[reconcile.Done], counts[reconcile.Delivered], left)
		if due := counts[reconcile.Missing] + counts[reconcile.Unfinished]; due > 0 && !f.apply {
			fmt.Fprintf(table, "Nothing was sent; --apply delivers %s.\n", count(due, "event"))
		}
		if counts[reconcile.InDoubt] > 0 {
			fmt.Fprintln(table, "Look for those in doubt in the app; --include KEY delivers one that it never had.")
		}
	}
	if err = errors.Join(err, table.Flush()); err == nil && left > 0 {
		return errReported
	}
	return err
}
