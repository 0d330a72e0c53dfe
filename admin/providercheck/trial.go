package providercheck

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"time"

	"oncegate/config"
	"oncegate/config/configfile"
	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/provider"
	"oncegate/verify"
	"oncegate/verify/signing"
)

// A Trial is a test route for a preset, with newly generated secrets.
type Trial struct {
	Route *config.Route
	// Secret is the route's signing secret. If the route would normally download the
	// provider's public keys, TestKey is a generated key that is used instead. Otherwise
	// TestKey is empty.
	Secret, TestKey string

	warnings []string
}

// NewTrial compiles a preset as serve would, except that the route makes no network
// requests.
func NewTrial(p *provider.Preset) (*Trial, error) {
	secret, err := signing.NewSecret(p.Verify)
	if errors.Is(err, signing.ErrCannotSign) {
		secret, err = rand.Text(), nil // only used, if at all, to authenticate key downloads
	}
	t := &Trial{Secret: secret}
	if _, fetches := verify.WithTestKey(p.Verify, ""); fetches && err == nil {
		t.TestKey, err = signing.NewTestKey(p.Verify)
	}
	if err != nil {
		return nil, err
	}
	if t.Route, t.warnings, err = configfile.TrialRoute(p, t.Secret, t.TestKey); err != nil {
		return nil, err
	}
	t.Route.Verifier, err = t.Route.Verifier.Offline()
	return t, err
}

// A Sample is an example delivery, named after its field in the provider file.
type Sample struct {
	Name string
	provider.Sample
}

// Samples returns the example deliveries that the preset defines: a realistic event
// ("sample"), a redelivery of it ("sample.retry") and a harmless test event ("probe").
func (t *Trial) Samples() (all []Sample) {
	s := t.Route.Sample
	if !s.Empty() {
		all = append(all, Sample{"sample", s})
	}
	if s.Retry != "" || s.RetryHeader != nil {
		all = append(all, Sample{"sample.retry", s.Retried()})
	}
	if probe := t.Route.Probe.AsSample(s); !probe.Empty() {
		all = append(all, Sample{"probe", probe})
	}
	return all
}

// Sign returns the sample as the provider would send it at the given time.
func (t *Trial) Sign(s provider.Sample, at time.Time) (*delivery.Delivery, error) {
	d := s.Delivery("")
	d.Target = strings.TrimSuffix(t.Route.Path+"?"+d.RawQuery(), "?")
	d.Arrived = at
	if t.Route.Verifier == nil {
		return d, nil
	}
	return signing.Complete(t.Route.Verifier, d, at)
}

func (t *Trial) verifies(ctx context.Context, d *delivery.Delivery) bool {
	return t.Route.Verifier == nil || t.Route.Verifier.Verify(ctx, d) == nil
}

// key returns the delivery's event keys joined by spaces, or "" if the route has no key
// rule.
func (t *Trial) key(d *delivery.Delivery) (string, error) {
	if t.Route.Rules == nil {
		return "", nil
	}
	values, err := t.Route.Rules.Extract(keyextract.Parse(d))
	return strings.Join(values.Keys, " "), err
}

// handshake returns the name of the route's handshake rule that d matches, or "". A
// handshake is a request that carries no event, such as a provider's check of the webhook
// URL.
func (t *Trial) handshake(d *delivery.Delivery) string {
	for _, h := range t.Route.Handshakes {
		if matches, err := h.When.Matches(keyextract.Parse(d)); err == nil && matches && slices.Contains(h.Methods, d.Method) {
			return h.Name
		}
	}
	return ""
}
