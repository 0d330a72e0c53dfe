package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/net/http/httpguts"
	"golang.org/x/sync/errgroup"

	"oncegate/cmd/oncegate/internal/sender"
	"oncegate/config"
	"oncegate/internal/strictyaml"
	"oncegate/provider"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// Bounds of what one `send` sends.
const (
	maxSent     = 10_000
	maxParallel = 256
)

type sendFlags struct {
	configFlags
	url, route, provider, event string
	key, makeKey, body          string
	headers                     []string
	params                      map[string]string
	count, parallel             int
	timeout                     time.Duration
	unsigned, dryRun, yes       bool
	sample                      string
}

func (p *program) sendCommand() *cobra.Command {
	var flags sendFlags
	cmd := &cobra.Command{
		Use:   "send",
		Short: "Send a signed sample of a provider's to a route or an app",
		Long: `send signs the provider's sample with the route's secret, sends it, and prints
what was answered. With --count it sends the same event again and again, as
providers do; each time it is run it makes another event, unless --event names
one. Without --url it sends to the route, where this configuration listens.

The sample is one that no handler acts on: of a type that the provider does not
have, or its own ping, with IDs that nobody has. So it can be sent to an app that
works for real. --sample business sends one that looks like business, and is
business to the app behind the route: an order may be marked as paid. It asks for
--yes where it would go to another machine.

  oncegate send --route stripe --count 20 --parallel 20
  STRIPE_WEBHOOK_SECRET=whsec_... oncegate send --provider stripe --url http://127.0.0.1:8000/stripe/webhook

A route of a sender that no preset knows has no sample; --body FILE is signed and
sent there (with any provider in place of its sample), as it is each time.

With --dry-run it sends nothing and prints the first delivery as a raw request,
which explain reads.

PayPal, Amazon SNS, Plaid and Pub/Sub sign with a private key of their own, so a
test route has to trust another: --make-key FILE makes one, test_key on the route
names it, and send signs with it (where the route knows its public part only,
--key names it). --unsigned sends a sample as it is; an enforced route refuses it.

  oncegate send --route paypal --make-key test.pem

It ends with 0 where every delivery was answered 2xx.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return p.send(cmd.Context(), &flags) },
	}
	flags.add(cmd)
	cmd.Flags().StringVar(&flags.url, "url", "", "where to send to: an http or https `URL`")
	cmd.Flags().StringVar(&flags.route, "route", "", "the route's `name` in the configuration")
	cmd.Flags().StringVar(&flags.provider, "provider", "", "a provider, without a configuration; the secret is `NAME`_WEBHOOK_SECRET in the environment")
	cmd.Flags().StringVar(&flags.event, "event", "", "the event's `ID`, instead of a new one")
	cmd.Flags().IntVarP(&flags.count, "count", "n", 1, "how many deliveries of the event are sent")
	cmd.Flags().IntVar(&flags.parallel, "parallel", 1, "how many of them at a time")
	cmd.Flags().DurationVar(&flags.timeout, "timeout", time.Minute, "how long one delivery waits for its answer")
	cmd.Flags().StringVar(&flags.body, "body", "", "send what is in this `file`, or - for standard input, in place of a sample")
	cmd.Flags().StringArrayVarP(&flags.headers, "header", "H", nil, "with --body: a header of its own, as `NAME:VALUE`; without one, Content-Type: application/json")
	cmd.Flags().StringVar(&flags.key, "key", "", "sign with the private key in this `file`, in PEM, where the route checks with a public one")
	cmd.Flags().StringVar(&flags.makeKey, "make-key", "", "make a private key for a test route, write it to this new `file`, and send nothing")
	cmd.Flags().StringToStringVar(&flags.params, "param", nil, "with --provider: what it needs beside the secret, as `NAME=VALUE`, such as webhook_id=...")
	cmd.Flags().Lookup("param").DefValue = "" // else the help shows an empty list as the default
	cmd.Flags().StringVar(&flags.sample, "sample", "test", "test, which no handler acts on, or `business`, which the app may well act on")
	cmd.Flags().BoolVar(&flags.yes, "yes", false, "with --sample business: send it to another machine too")
	cmd.Flags().BoolVar(&flags.unsigned, "unsigned", false, "send without a signature")
	cmd.Flags().BoolVar(&flags.dryRun, "dry-run", false, "send nothing; print the first delivery")
	return cmd
}

func (p *program) send(ctx context.Context, flags *sendFlags) error {
	if flags.count < 1 || flags.count > maxSent || flags.parallel < 1 || flags.parallel > maxParallel {
		return &usageError{fmt.Errorf("--count must be between 1 and %d, --parallel between 1 and %d", maxSent, maxParallel)}
	}
	if flags.makeKey != "" {
		return p.makeTestKey(flags)
	}
	if err := flags.checkSample(); err != nil {
		return err
	}
	var target *url.URL
	if flags.url != "" {
		var err error
		if target, err = targetOf(flags.url); err != nil {
			return err
		}
	}
	c, route, err := p.sendRoute(flags, target)
	if err != nil {
		return err
	}
	if target == nil {
		if target, err = url.Parse("http://" + reachable(c.Listen) + route.Pattern.Target()); err != nil {
			return err
		}
	}
	if err := flags.checkReach(route, target); err != nil {
		return err
	}
	s, err := p.sampler(flags, route, target)
	if err != nil {
		return err
	}
	if flags.url == "" {
		s.AsPublic(c)
	}
	s.Unsigned = flags.unsigned
	if flags.key != "" {
		if err := p.signWith(s, flags.key); err != nil {
			return err
		}
	}
	if flags.dryRun {
		return p.printDelivery(s)
	}
	answers, err := sendAll(ctx, s, target, flags)
	if err != nil {
		return err
	}
	if flags.body == "" && flags.sample == "test" {
		fmt.Fprintf(p.stdout, "sent: %s\n", route.Probe.Ignored)
	}
	return p.printAnswers(s.Key, target, answers)
}

// sampler makes the deliveries that the flags ask for.
func (p *program) sampler(flags *sendFlags, route *config.Route, target *url.URL) (*sender.Sampler, error) {
	switch {
	case flags.body == "" && len(flags.headers) > 0:
		return nil, &usageError{errors.New("--header has no meaning without --body")}
	case flags.body == "":
		sample, err := sender.SampleOf(route, flags.sample)
		if err != nil {
			return nil, err
		}
		s, err := sender.NewSampler(route, sample, target, flags.event)
		if _, ok := errors.AsType[sender.EventIDError](err); ok {
			return nil, &usageError{err}
		}
		return s, err
	case flags.event != "":
		return nil, &usageError{errors.New("--event has no meaning with --body, which is sent as it is")}
	}
	body, err := p.readFile(flags.body)
	if err != nil {
		return nil, fmt.Errorf("--body: %w", err)
	}
	header := map[string]string{"Content-Type": "application/json"}
	for _, line := range flags.headers {
		name, value, ok := strings.Cut(line, ":")
		value = strings.TrimSpace(value)
		if !ok || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return nil, &usageError{errors.New("--header must be NAME: VALUE")}
		}
		header[http.CanonicalHeaderKey(name)] = value
	}
	return sender.NewBodySampler(route, target, header, string(body))
}

// targetOf reads the address to send to. Credentials in it would end up in
// shells' histories and logs.
func targetOf(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
		return nil, &usageError{errors.New("--url must be an http:// or https:// URL, without a user")}
	}
	u.Fragment = ""
	return u, nil
}

// sendRoute finds the route to send as: one of the configuration's, or one made
// of a provider alone.
func (p *program) sendRoute(flags *sendFlags, target *url.URL) (*config.Config, *config.Route, error) {
	o := flags.options(p.env)
	o.Instead = "do without one: --provider stripe --url http://127.0.0.1:8080/stripe/webhook"
	switch {
	case flags.provider != "" && flags.route != "":
		return nil, nil, &usageError{errors.New("--route and --provider say the same thing in two ways; give one")}
	case flags.provider != "" && target == nil:
		return nil, nil, &usageError{errors.New("--provider needs --url, where to send to")}
	case flags.provider != "":
		o.Path = ""
		o.Flags.Upstream = "http://127.0.0.1:8000"       // asked for by the configuration, and not used
		o.Flags.Routes = []string{flags.provider + "=/"} // nothing is received: any form of any path can be sent to
		o.Flags.Params = flags.params
	default:
		o = p.find(o)
	}
	c, err := config.Load(o)
	if err != nil {
		return nil, nil, asProvider(err)
	}
	name := flags.route
	if name == "" && len(c.Routes) == 1 {
		return c, c.Routes[0], nil
	}
	for _, r := range c.Routes {
		if r.Name == name {
			return c, r, nil
		}
	}
	if name == "" {
		return nil, nil, &usageError{fmt.Errorf("--route must say which of the routes: %s", routeNames(c))}
	}
	return nil, nil, fmt.Errorf("route %q: %w; there are: %s", name, errNotFound, routeNames(c))
}

// asProvider names the flag that was given, where --provider was made a route.
func asProvider(err error) error {
	var faults strictyaml.Faults
	if errors.As(err, &faults) {
		for i := range faults {
			if name, ok := strings.CutPrefix(faults[i].Field, "--route "); ok {
				faults[i].Field = "--provider " + name
			}
		}
	}
	return err
}

// checkSample looks at what is asked for before anything is read.
func (f *sendFlags) checkSample() error {
	switch {
	case f.sample != "test" && f.sample != "business":
		return &usageError{errors.New("--sample must be test or business")}
	case f.sample == "business" && f.body != "":
		return &usageError{errors.New("--sample has no meaning with --body, which is sent in place of a sample")}
	case f.yes && f.sample != "business":
		return &usageError{errors.New("--yes has no meaning without --sample business")}
	}
	return nil
}

// checkReach keeps what looks like business on this machine, unless it is said
// that it may leave: to the app behind an address it is business. The app of a
// configuration's route is looked at as well, since oncegate hands it on.
func (f *sendFlags) checkReach(route *config.Route, target *url.URL) error {
	if f.sample != "business" || f.yes || f.dryRun {
		return nil
	}
	var far string
	switch up := route.Upstream; {
	case !onThisMachine(target.Hostname()):
		far = target.Host
	case f.provider == "" && up.Host != "" && !onThisMachine(up.Host):
		far = up.Address + ", where route " + route.Name + " leads,"
	default:
		return nil
	}
	return &usageError{fmt.Errorf("--sample business looks like business, and is business to the app that gets it: an order may be marked as paid; %s is not this machine, so say --yes if that app may act on it, or leave --sample out", far)}
}

// makeTestKey writes a private key that suits the provider into a new file, and
// says how a route comes to trust it.
func (p *program) makeTestKey(flags *sendFlags) error {
	preset, err := p.presetOf(flags)
	if err != nil {
		return err
	}
	file := flags.makeKey
	key, err := signing.NewTestKey(preset.Verify)
	if errors.Is(err, signing.ErrCannotSign) {
		return fmt.Errorf("%s signs with a secret that both sides know; no key is needed: %w", preset.Title, err)
	}
	if err != nil {
		return err
	}
	out, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = out.WriteString(key)
	if err = errors.Join(err, out.Close()); err != nil {
		return err
	}
	if file, err = filepath.Abs(file); err != nil {
		return err
	}
	field := "secrets"
	if _, fetched := verify.WithTestKey(preset.Verify, key); fetched {
		field = "test_key"
	}
	_, err = fmt.Fprintf(p.stdout, "a private key for tests is in %s\n\na test route trusts it by\n\n    %s: file:%s\n\nand refuses %s's own deliveries then, so never leave it on a route that %s calls\n",
		file, field, file, preset.Title, preset.Title)
	return err
}

// presetOf is the preset that the flags name, or that the route has.
func (p *program) presetOf(flags *sendFlags) (*provider.Preset, error) {
	if flags.provider != "" {
		return findProvider(p.catalog(&flags.configFlags), flags.provider)
	}
	_, route, err := p.sendRoute(flags, nil)
	if err != nil {
		return nil, err
	}
	if route.Preset == nil {
		return nil, fmt.Errorf("route %s has no preset: make a key that suits its scheme with openssl", route.Name)
	}
	return route.Preset, nil
}

// signWith lets a sampler sign with the private key in a file.
func (p *program) signWith(s *sender.Sampler, file string) error {
	key, err := p.readFile(file)
	if err != nil {
		return fmt.Errorf("--key: %w", err)
	}
	signer, err := signing.WithKey(s.Route.Verifier, string(key))
	if err != nil {
		return fmt.Errorf("--key: the key in %s doesn't suit route %s: %w", printable(file), s.Route.Name, err)
	}
	s.Signer = signer
	return nil
}

// sendAll sends the event's deliveries. The error is about sending at all; what
// became of each delivery is its answer.
func sendAll(ctx context.Context, s *sender.Sampler, target *url.URL, flags *sendFlags) ([]sender.Response, error) {
	client := sender.NewClient(flags.timeout)
	answers := make([]sender.Response, flags.count)
	var group errgroup.Group
	group.SetLimit(flags.parallel)
	for i := range answers {
		group.Go(func() error {
			d, err := s.Signed(i, time.Now())
			if err != nil {
				return err
			}
			answers[i] = sender.Deliver(ctx, client, target, d)
			return nil
		})
	}
	return answers, group.Wait()
}

// printAnswers prints how many answers there were of each kind.
func (p *program) printAnswers(key string, target *url.URL, answers []sender.Response) error {
	of := "event " + key
	if key == "" {
		of = "the sample, in which the route reads no event key,"
	}
	fmt.Fprintf(p.stdout, "%s of %s to %s\n\n", countDeliveries(len(answers)), of, target.Redacted())
	table := tabwriter.NewWriter(p.stdout, 0, 0, 3, ' ', 0)
	fmt.Fprintln(table, "DELIVERIES\tSTATUS\tRESULT\tSLOWEST")
	failed := 0
	for _, g := range grouped(answers) {
		fmt.Fprintf(table, "%d\t%s\t%s\t%s\n", g.count, g.status, g.result, g.slowest.Round(time.Millisecond))
		if !g.good {
			failed += g.count
		}
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if slices.ContainsFunc(answers, func(a sender.Response) bool { return a.Status != 0 && a.Result == "-" }) {
		fmt.Fprintf(p.stderr, "answered without Oncegate-Result: either no route of oncegate's has the path %s, so that it passed through, or something else listens there\n", printable(target.EscapedPath()))
	}
	if failed > 0 {
		return fmt.Errorf("%s not answered 2xx", countDeliveries(failed))
	}
	return nil
}

// printDelivery prints a delivery as it would be sent. Where it can't be signed it is
// printed all the same, and that is said beside it.
func (p *program) printDelivery(s *sender.Sampler) error {
	d, err := s.Signed(0, time.Now())
	if errors.Is(err, signing.ErrCannotSign) {
		fmt.Fprintf(p.stderr, "not signed: %s\n", sender.WhyUnsigned(s.Route.Preset))
		d, err = s.First, nil
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(p.stdout, "%s %s HTTP/1.1\r\nHost: %s\r\n", d.Method, d.Target, d.Host)
	for _, name := range sortedKeys(d.Header) {
		for _, value := range d.Header[name] {
			fmt.Fprintf(p.stdout, "%s: %s\r\n", name, value)
		}
	}
	_, err = fmt.Fprintf(p.stdout, "Content-Length: %d\r\n\r\n%s", len(d.Body), d.Body)
	return err
}

// A kind is a number of answers that are alike.
type kind struct {
	count          int
	status, result string
	good           bool
	slowest        time.Duration
}

// grouped gathers answers by status and result, those of the most first.
func grouped(answers []sender.Response) []kind {
	var kinds []kind
	for _, a := range answers {
		status := "-"
		if a.Status != 0 {
			status = strconv.Itoa(a.Status)
		}
		i := slices.IndexFunc(kinds, func(k kind) bool { return k.status == status && k.result == a.Result })
		if i < 0 {
			i = len(kinds)
			kinds = append(kinds, kind{status: status, result: a.Result, good: a.Good()})
		}
		kinds[i].count++
		kinds[i].slowest = max(kinds[i].slowest, a.Took)
	}
	slices.SortStableFunc(kinds, func(a, b kind) int { return b.count - a.count })
	return kinds
}
