package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/net/http/httpguts"

	"oncegate/config"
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
		s.asPublic(c)
	}
	s.unsigned = flags.unsigned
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
	return p.printAnswers(s.key, target, answers)
}

// sampler makes the deliveries that the flags ask for.
func (p *program) sampler(flags *sendFlags, route *config.Route, target *url.URL) (*sampler, error) {
	switch {
	case flags.body == "" && len(flags.headers) > 0:
		return nil, &usageError{errors.New("--header has no meaning without --body")}
	case flags.body == "":
		sample, err := sampleOf(route, flags.sample)
		if err != nil {
			return nil, err
		}
		return newSampler(route, sample, target, flags.event)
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
	return ownSampler(route, target, header, string(body))
}
