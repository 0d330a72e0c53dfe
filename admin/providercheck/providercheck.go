// Package providercheck tries a provider file: its samples are signed, verified, keyed and
// mutated on a route that is compiled as serve would, and its vectors are verified.
//
// Samples are signed by oncegate, as the file says. So they show that the file agrees
// with itself and lets no forgery pass; that it agrees with the provider only a vector
// shows, which somebody else has signed.
package providercheck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/provider"
	"oncegate/verify/signing"
)

// A Level says what a Finding means for the file.
type Level string

// The levels. A Warning is a weakness of the provider's, or something that the file
// does not show; a Fault is something that it must not be used with.
const (
	OK      Level = "ok"
	Warning Level = "warning"
	Fault   Level = "FAULT"
)

// A Finding is what came of one check.
type Finding struct {
	Level Level
	// Field is the file's that it is about: "sample", "vectors[0]".
	Field string
	Text  string
}

// A Report is all findings, in the order of the checks.
type Report []Finding

// Count returns how many findings are of a level.
func (r Report) Count(level Level) int {
	return len(slices.DeleteFunc(slices.Clone(r), func(f Finding) bool { return f.Level != level }))
}

// A checker is the work on one preset.
type checker struct {
	*Trial
	preset *provider.Preset
	now    time.Time
	report Report
}

func (c *checker) add(level Level, field, format string, args ...any) {
	c.report = append(c.report, Finding{level, field, fmt.Sprintf(format, args...)})
}

// Check tries a preset. An error says that no route can be made of it.
func Check(ctx context.Context, p *provider.Preset) (Report, error) {
	trial, err := NewTrial(p)
	if err != nil {
		return nil, err
	}
	forger, err := NewTrial(p)
	if err != nil {
		return nil, err
	}
	c := &checker{Trial: trial, preset: p, now: time.Now()}
	if p.Sample.Empty() {
		c.add(Fault, "sample", "is missing: give one delivery of the provider's, not yet signed, as in sample: {body: '...'}")
	}
	keys := map[string]string{}
	for _, s := range c.Samples() {
		if d := c.genuine(ctx, s); d != nil {
			keys[s.Name] = c.keyed(s, d)
			c.forged(ctx, s, forger)
			c.mutated(ctx, s, d)
		}
	}
	c.compareKeys(keys)
	c.vectors(ctx)
	c.statuses()
	c.gaps()
	return c.report, ctx.Err()
}

// genuine returns the sample, signed; nil where that is not accepted.
func (c *checker) genuine(ctx context.Context, s Sample) *delivery.Delivery {
	d, err := c.Sign(s.Sample, c.now)
	if err == nil && c.Route.Verifier != nil {
		err = c.Route.Verifier.Verify(ctx, d)
	}
	switch {
	case errors.Is(err, signing.ErrCannotSign):
		c.add(Fault, s.Name, "can't be signed: write @signature@, @time@ and @bodyhash@ where the scheme puts these into body or target; what a verifier of one's own judges can't be proven")
		return nil
	case err != nil:
		c.add(Fault, s.Name, "is not what the scheme needs: %v", err)
		return nil
	case c.Route.Verifier != nil:
		c.add(OK, s.Name, "signed and verified (%s)", c.preset.SignedBy())
	}
	return d
}

// keyed returns the key under which the route would claim the sample; empty: none.
func (c *checker) keyed(s Sample, d *delivery.Delivery) string {
	key, err := c.key(d)
	switch handshake := c.handshake(d); {
	case !slices.Contains(c.Route.Methods, d.Method):
		c.add(Fault, s.Name, "would not be claimed: %s is not among methods", d.Method)
	case handshake != "" && s.Name == "probe":
		c.add(OK, s.Name, "is the handshake %s", handshake)
	case handshake != "":
		c.add(Fault, s.Name, "is taken for the handshake %s, and would reach the app each time; narrow its condition", handshake)
	case err != nil:
		c.add(Fault, s.Name, "would not be claimed: %v", err)
	case s.Name == "sample" && s.Key != "" && key != s.Key && !c.preset.CallerRequired:
		c.add(Fault, "sample.key", "says %q, and the key rule finds %q", s.Key, key)
	case key != "":
		c.add(OK, s.Name, "keyed: %s", key)
	}
	return key
}

// forged tries the sample without a signature, and with one by another secret.
func (c *checker) forged(ctx context.Context, s Sample, forger *Trial) {
	if c.Route.Verifier == nil {
		return
	}
	unsigned := s.Delivery(c.Route.Path)
	unsigned.Arrived = c.now
	switch other, err := forger.Sign(s.Sample, c.now); {
	case err != nil:
		c.add(Fault, s.Name, "can't be signed with another secret: %v", err)
	case c.verifies(ctx, unsigned):
		c.add(Fault, s.Name, "is accepted without a signature")
	case c.verifies(ctx, other):
		c.add(Fault, s.Name, "is accepted whatever the route's secret is; take secrets out of verify")
	default:
		c.add(OK, s.Name, "refused without a signature, and with another secret's")
	}
}

// compareKeys holds the keys of the samples, by name, against each other.
func (c *checker) compareKeys(keys map[string]string) {
	key := keys["sample"]
	if key == "" {
		return
	}
	if key == keys["probe"] {
		c.add(Fault, "key", "is the same for sample and probe: of two events the second would be lost")
	}
	if c.preset.StableRetries == "no" {
		c.add(Warning, "stable_retries", "a retry has another key, and runs again")
		return
	}
	var again string
	d, err := c.Sign(c.Route.Sample.Again(), c.now.Add(time.Hour))
	if err == nil {
		again, err = c.key(d)
	}
	if err != nil || again != key {
		c.add(Fault, "key", "is %q for the sample and %q for its retry, signed an hour later: the event would run twice", key, again)
		return
	}
	c.add(OK, "key", "the same for a retry that is signed an hour later")
	if c.preset.Sample.Retry != "" && c.Route.OnMismatch == config.MismatchReject {
		c.add(Fault, "on_mismatch", "the retry has another body, and would be refused for it; say on_mismatch: replay")
	}
}

// gaps warns of what the file leaves open.
func (c *checker) gaps() {
	for _, w := range c.warnings {
		field, text, _ := strings.Cut(w, ": ")
		c.add(Warning, field, "%s", text)
	}
	p := c.preset
	if c.Route.Verifier == nil {
		c.add(Warning, "verify", "nothing is verified: whoever knows the path can send events")
	}
	if p.Harmless().Empty() {
		c.add(Warning, "probe", "is missing: send has nothing to send that no handler acts on")
	}
	if p.RetriesFor() == "" {
		c.add(Warning, "retries.for", "is not known: see to it yourself that retention is longer")
	}
}
