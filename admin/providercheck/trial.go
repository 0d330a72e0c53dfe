package providercheck

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/provider"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// A Trial is a preset on a route of its own, with keys that were made for it.
type Trial struct {
	Route *config.Route
	// Secret is the route's, where it needs one; TestKey stands for the keys that it
	// would fetch, and is empty where it fetches none.
	Secret, TestKey string

	warnings []string
}

// NewTrial compiles the preset as serve would. Its route asks nobody for anything.
func NewTrial(p *provider.Preset) (*Trial, error) {
	secret, err := signing.NewSecret(p.Verify)
	if errors.Is(err, signing.ErrCannotSign) {
		secret, err = rand.Text(), nil // for the API that keys are fetched from, if at all
	}
	t := &Trial{Secret: secret}
	if _, fetches := verify.WithTestKey(p.Verify, ""); fetches && err == nil {
		t.TestKey, err = signing.NewTestKey(p.Verify)
	}
	if err != nil {
		return nil, err
	}
	if t.Route, t.warnings, err = config.TrialRoute(p, t.Secret, t.TestKey); err != nil {
		return nil, err
	}
	t.Route.Verifier, err = t.Route.Verifier.Offline()
	return t, err
}

// A Sample is one of a preset's deliveries, under the name of its field.
type Sample struct {
	Name string
	provider.Sample
}

// Samples returns those of the sample, its retry and the probe that the preset has.
func (t *Trial) Samples() (all []Sample) {
	s := t.Route.Sample
	if !s.Empty() {
		all = append(all, Sample{"sample", s})
	}
	if s.Retry != "" || s.RetryHeader != nil {
		all = append(all, Sample{"sample.retry", s.Again()})
	}
	if probe := t.Route.Probe.Over(s); !probe.Empty() {
		all = append(all, Sample{"probe", probe})
	}
	return all
}

// Sign returns a sample as the provider would send it to the route at that moment.
func (t *Trial) Sign(s provider.Sample, at time.Time) (*delivery.Delivery, error) {
	d := s.Delivery("")
	d.Target, d.Arrived = strings.TrimSuffix(t.Route.Path+"?"+d.RawQuery(), "?"), at
	if t.Route.Verifier == nil {
		return d, nil
	}
	return signing.Complete(t.Route.Verifier, d, at)
}

func (t *Trial) verifies(ctx context.Context, d *delivery.Delivery) bool {
	return t.Route.Verifier == nil || t.Route.Verifier.Verify(ctx, d) == nil
}

// key returns the delivery's event keys as one text; empty where the route reads none.
func (t *Trial) key(d *delivery.Delivery) (string, error) {
	if t.Route.Rules == nil {
		return "", nil
	}
	values, err := t.Route.Rules.Extract(keyextract.Parse(d))
	return strings.Join(values.Keys, " "), err
}

// handshake returns the name of the handshake whose shape a delivery has; empty: none.
func (t *Trial) handshake(d *delivery.Delivery) string {
	for _, h := range t.Route.Handshakes {
		if holds, err := h.When.Holds(keyextract.Parse(d)); err == nil && holds && slices.Contains(h.Methods, d.Method) {
			return h.Name
		}
	}
	return ""
}
