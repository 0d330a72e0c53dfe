package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"oncegate/admin/display"
	"oncegate/config"
	"oncegate/telemetry/fleet"
)

const (
	// Anyone can send a request with a bad signature, so one such request does not make a
	// working route fail. The route fails once persistentCount of them have arrived, spread
	// over at least persistentPeriod, with no valid signature in between. A provider's retries
	// produce that pattern when the route's secret is wrong.
	persistentCount  = 3
	persistentPeriod = time.Minute
	// mixedPeriod replaces persistentPeriod if bad signatures have been arriving between valid
	// ones, so that the route does not fail in each pause between deliveries.
	mixedPeriod = time.Hour
	// scanPeriod is how long a scanner may keep sending requests to a route without a signature.
	scanPeriod = time.Hour
	// deployPeriod is how long the app may fail before the route does. A deploy ends sooner.
	deployPeriod = 5 * time.Minute
	// retryGap exceeds the longest delay in the inbox's default schedule. An event that still
	// waits there fails again within that time.
	retryGap = 75 * time.Minute
	// warningPeriod is how long a warning about a past delivery is shown.
	warningPeriod = 24 * time.Hour
)

const (
	findUnclaimed = "Search oncegate's log for the result `unclaimed` to find the cause."
	listRejected  = "oncegate status --rejected"
)

// route returns a route's state and problems. It never sets the state Failing, which
// [Route.applyProblems] later derives from the problems.
func (f *Facts) route(r *config.Route) Route {
	s := f.Signals[r.Name]
	h := Route{Name: r.Name, Type: TypeRoute, Scope: r.Scope}
	h.State, h.Reason, h.NextStep = f.modeState(r, &s)
	if h.State != Off {
		h.Problems = slices.Concat(f.probes(&s), f.signatures(r, &s), f.badKeys(r, &s), f.unfinished(r, &s), f.unclaimed(&s))
	}
	if r.Agent.On() && h.State != Off && h.State != Observing {
		h.Problems = append(h.Problems, agent(&s)...)
	}
	h.Problems = slices.Concat(f.app(r.Name), h.Problems, f.scopeProblems(r.Scope, r.RetryWindow()))
	f.addReadiness(&h, r)
	if h.State == Protected || h.State == Unconfirmed {
		f.applyRunningMode(&h)
	}
	return h
}

// applyRunningMode changes the state of an enforced route to Observing or Off if a running
// replica has the route in that mode. The modes can differ if the configuration file was
// edited and the replica has not reloaded it.
func (f *Facts) applyRunningMode(h *Route) {
	states := map[config.Mode]State{config.ModeObserve: Observing, config.ModeOff: Off}
	for _, replica := range f.running() {
		mode := config.Mode(replica.Modes[h.Name])
		if state, ok := states[mode]; ok {
			h.State = state
			h.Reason = fmt.Sprintf("The configuration enforces the route, but the mode on %s is %s, so duplicates reach the app.", replica.Host, mode)
			h.NextStep = "Check that replica's log for a failed reload, then reload or restart oncegate."
			return
		}
	}
}

func (f *Facts) modeState(r *config.Route, s *fleet.Signals) (state State, reason, nextStep string) {
	const sendTest = "Send a test event from the provider."
	const ownMode = " A route's own `mode` overrides the top-level one."
	// A route is confirmed once it has accepted a delivery at its current path. If the route checks
	// signatures, it must also have seen a valid signature. s.Accepted alone does not prove that,
	// because sending a stored event from the inbox sets it too.
	verified := r.Verifier == nil || !s.Verified.IsZero()
	confirmed := s.Path == r.Pattern.String() && !s.Accepted.IsZero() && verified
	switch off := f.Off[r.Name]; {
	case off != nil:
		return Off, fmt.Sprintf("The route was switched off by %s until %s.", off.Who, display.UTC(off.Until)), "To enforce sooner, switch the route on in the dashboard."
	case r.Mode == config.ModeOff:
		return Off, "The mode is off, so duplicates reach the app.", "Set `mode: enforce` when you are ready." + ownMode
	case r.Mode == config.ModeObserve:
		return Observing, "The mode is observe, so duplicates are counted but still reach the app.", "" // see addReadiness
	case s.Unclaimed.After(s.Accepted):
		return Unconfirmed, "The latest delivery was forwarded without a claim, so its duplicates can reach the app.", findUnclaimed
	case !confirmed && !s.Tested.IsZero():
		return Unconfirmed, "`oncegate send` works, but only a delivery from the provider can confirm the route.", sendTest
	case !confirmed:
		return Unconfirmed, "The route is enforced, but has not accepted a delivery with its current signature settings and path.", sendTest
	case s.Succeeded.IsZero():
		return Unconfirmed, "Deliveries arrive, but no event has succeeded yet.", "Check the app's log."
	case persistent(s.MissingSignatures) && !r.WhenVerified && !f.headersArrive(s):
		return Unconfirmed, "Only unsigned requests have arrived lately.", "Set `public_url`, so that oncegate can check whether a proxy removes the signatures."
	case f.Now.Sub(s.Unclaimed) <= warningPeriod:
		return Protected, "Duplicates are stopped, except for deliveries that are forwarded without a claim.", findUnclaimed
	case r.WhenVerified:
		return Protected, "Signed duplicates are stopped, but unsigned deliveries always reach the app.", "Set `mode: enforce` once the provider signs every delivery."
	case !f.probing():
		return Protected, "Duplicates are stopped, but oncegate would not notice if webhooks started to bypass it.", "Set `public_url`, and keep `probe_interval` above 0."
	case f.Config.PublicURL == nil:
		return Protected, "Duplicates are stopped, but oncegate checks for a bypass only at the `probe_urls`.", "Set `public_url` to the address that providers use."
	}
	return Protected, "Duplicates are stopped.", ""
}

func (f *Facts) probing() bool {
	hasURL := f.Config.PublicURL != nil || len(f.Config.ProbeURLs) > 0
	return f.Config.ProbeInterval > 0 && hasURL
}

// headersArrive reports whether probes show that signatures are passed on to oncegate.
func (f *Facts) headersArrive(s *fleet.Signals) bool {
	return f.probing() && !s.Headers.At.IsZero() && !s.Headers.Failed()
}

func (f *Facts) probes(s *fleet.Signals) (problems []Problem) {
	if !f.probing() {
		return nil
	}
	if s.Bypass.Failed() {
		problems = append(problems, Problem{
			Kind: KindBypassed, Since: &s.Bypass.Since,
			Reason:   "oncegate is bypassed, so duplicates reach the app (" + s.Bypass.Error + ").",
			NextStep: "Make the web server send this URL to oncegate again, and check the app for duplicate effects.",
		})
	}
	if c := s.Blocked; c.Failed() {
		problems = append(problems, Problem{
			Kind: KindPublicURL, Since: &c.Since, Warning: true,
			Reason:   "oncegate could not check for a bypass (" + c.Error + ").",
			NextStep: "Allow this server's IP address in the firewall. If there is no firewall, check that the web server sends this URL to oncegate.",
		})
	}
	if c := s.Headers; c.Failed() && f.Config.PublicURL != nil {
		// If a signature has been valid since, the provider takes another way or uses other headers.
		problems = append(problems, Problem{
			Kind: KindSignatures, Since: &c.Since, Warning: s.Verified.After(c.Since),
			Reason:   "A proxy removes headers that the signature check needs (" + c.Error + ").",
			NextStep: "Make the CDN, load balancer or web server in front of oncegate pass these headers on.",
		})
	}
	if c := s.PublicURL; c.Failed() {
		// Some servers cannot reach their own public address, although providers can.
		onlyProbesFail := s.Bypass.At.IsZero() || s.Verified.After(c.Since)
		problems = append(problems, Problem{
			Kind: KindPublicURL, Since: &c.Since, Warning: onlyProbesFail || c.At.Sub(c.Since) < persistentPeriod,
			Reason:   "The public URL does not respond to probes, so oncegate could not check for a bypass (" + c.Error + ").",
			NextStep: "Check the web server, DNS and the TLS certificate, and that this server can reach its own public address.",
		})
	}
	return problems
}

func persistent(s fleet.Streak) bool {
	return s.Count >= persistentCount && s.Last.Sub(s.First) >= persistentPeriod
}

// signatures reports the requests that did not pass verification.
func (f *Facts) signatures(r *config.Route, s *fleet.Signals) (problems []Problem) {
	worked := !s.Verified.IsZero()
	// add reports requests in the provider's format. streak counts those since the last valid one.
	add := func(streak fleet.Streak, all fleet.Tally, oneIsEnough bool, what, nextStep string) {
		p := Problem{Kind: KindSignatures, NextStep: nextStep}
		onlyAPause := all.Count-streak.Count >= persistentCount && streak.Last.Sub(streak.First) < mixedPeriod
		switch {
		case persistent(streak) && !onlyAPause, streak.Count > 0 && oneIsEnough:
			what += " and none passed"
			p.setDeadline(r, streak.First)
		case all.Active(f.Now):
			streak = all.Streak
			p.Warning = true
			p.Notify = persistent(streak)
		default:
			return
		}
		problems = append(problems, p.describing(r, streak, what))
	}
	add(s.WrongSignatures, s.AllWrong, !worked, "failed the signature check", secretAdvice(r, s))
	add(s.Unverifiable, s.AllUnverifiable, false, "could not be verified",
		"If the provider lists failed deliveries, fix the cause and resend the events.")

	// Unsigned requests may come from a scanner, so they never cause a notification.
	unsigned := s.MissingSignatures
	mayBeStripped := persistent(unsigned) && !r.WhenVerified && !f.headersArrive(s)
	if mayBeStripped || !worked && unsigned.Count > 0 {
		p := Problem{
			Kind: KindSignatures, Warning: true,
			NextStep: "If the provider lists failed deliveries, check the route's `provider` setting, and that no proxy removes the signature header. " +
				"Otherwise the requests came from another client, and you can ignore them.",
		}
		problems = append(problems, p.describing(r, unsigned, "failed the signature check and none passed"))
	}
	return problems
}

// badKeys reports unsigned requests that are rejected because of their event keys. Without a
// signature, only their persistence tells the provider's deliveries from a scan.
func (f *Facts) badKeys(r *config.Route, s *fleet.Signals) []Problem {
	if r.Public {
		return nil
	}
	p := Problem{
		Kind: KindRejected,
		NextStep: "If the provider lists failed deliveries, change the route's `key` and resend the events. " +
			"Otherwise the requests came from another client, and you can ignore them.",
	}
	p.Notify = s.ReusedKeys.Active(f.Now) && persistent(s.ReusedKeys.Streak)
	switch {
	case s.BadKeys.Active(f.Now) && persistent(s.BadKeys.Streak):
		p.Warning = s.BadKeys.Last.Sub(s.BadKeys.First) < scanPeriod
		return []Problem{p.describing(r, s.BadKeys.Streak, "had no usable event key and none was accepted")}
	case s.ReusedKeys.Active(f.Now):
		p.Warning = true
		return []Problem{p.describing(r, s.ReusedKeys.Streak, "had the key of another event and did not reach the app")}
	}
	return nil
}

// describing returns p with the number of requests in streak, and what happened to them.
func (p *Problem) describing(r *config.Route, streak fleet.Streak, what string) Problem {
	p.Count = streak.Count
	p.Since = &streak.First
	p.Reason = fmt.Sprintf("%s %s (%s), starting on %s.", display.Count(streak.Count, "request", "requests"), what, streak.Detail, display.UTC(streak.First))
	if r.Mode == config.ModeObserve {
		p.Reason += " Enforce mode would reject such requests."
		p.Deadline = nil
	}
	return *p
}

// secretAdvice returns the next step for wrong signatures.
func secretAdvice(r *config.Route, s *fleet.Signals) string {
	const compare = "If you have changed the secret, restart oncegate. Otherwise compare it with the one at the provider, and check this server's clock."
	switch {
	case r.Verifier != nil && r.SecretsID != s.SecretsID:
		// Only a command can see this. The service has a copy of its variables from when it started.
		return "The secret has changed since oncegate loaded it, so restart oncegate."
	case s.AllWrong.Count > s.WrongSignatures.Count:
		return "If the provider has a second endpoint with this URL, add its secret to `secrets`. " + compare
	case strings.Contains(r.Pattern.Target(), "wc_stripe"):
		return "An update of WooCommerce's Stripe plugin can replace the signing secret. " + compare
	}
	return compare
}

// setDeadline records when the provider stops retrying an event that first arrived at the
// given time. It does nothing if the provider's retry window is not known.
func (p *Problem) setDeadline(r *config.Route, arrived time.Time) {
	if r.RetriesFor > 0 {
		p.Deadline = new(arrived.Add(r.RetriesFor))
		p.RetryWindow = r.RetriesFor
	}
}

func (f *Facts) unclaimed(s *fleet.Signals) []Problem {
	if f.Now.Sub(s.Unclaimed) > warningPeriod {
		return nil
	}
	return []Problem{{
		Kind: KindUnclaimed, Warning: true,
		Reason:   "Some events ran without protection against duplicates, most recently on " + display.UTC(s.Unclaimed) + ".",
		NextStep: findUnclaimed,
	}}
}

// app reports the replicas that cannot reach the upstream of the named route or queue.
func (f *Facts) app(name string) []Problem {
	var hosts []string
	var check fleet.Check
	for _, r := range f.running() {
		if c := r.AppErrors[name]; c.Failed() {
			hosts, check = append(hosts, r.Host), c
		}
	}
	if hosts == nil {
		return nil
	}
	slices.Sort(hosts)
	return []Problem{{
		Kind: KindApp, Since: &check.Since, Warning: f.Now.Sub(check.Since) < deployPeriod,
		Reason:   fmt.Sprintf("The app is unreachable from %s (%s).", strings.Join(slices.Compact(hosts), ", "), check.Error),
		NextStep: "Unless a deploy is in progress, start the app or end its maintenance mode. Run `oncegate doctor` to test the connection.",
	}}
}

func agent(s *fleet.Signals) []Problem {
	if !s.Agent.Failed() {
		return nil
	}
	return []Problem{{
		Kind: KindAgent, Since: &s.Agent.Since,
		Reason:   "The PHP agent is not working, so events cannot run (" + s.Agent.Error + ").",
		NextStep: "Run `oncegate doctor` to check the agent's installation.",
	}}
}
