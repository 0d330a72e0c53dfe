package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"oncegate/admin/display"
	"oncegate/config"
	"oncegate/delivery"
	"oncegate/engine/problem"
	"oncegate/proxy"
	"oncegate/telemetry/outcome"
	"oncegate/verify"
	"oncegate/verify/explain"
)

// An explainer prints how a route would handle a request.
type explainer struct {
	out     io.Writer
	config  *config.Config
	route   *config.Route
	request delivery.Dump
	proxy.DryRun
}

func (e *explainer) printf(format string, args ...any) { fmt.Fprintf(e.out, format+"\n", args...) }

func (e *explainer) print(ctx context.Context) {
	d := e.request.Delivery
	e.printf("route %s, %s, %s", e.route.Name, cmp.Or(e.route.Provider, "custom"), e.route.ModeName())
	e.printf("%s %s, body of %d bytes", printable(d.Method), printable(d.Target), len(d.Body))
	for _, warning := range e.request.Warnings {
		e.printf("  warning: %s", warning)
	}
	if !slices.ContainsFunc(proxy.RoutesOf(e.config, d), func(r *config.Route) bool { return r.Name == e.route.Name }) {
		e.printf("  this route would not handle the request; check its path (%s), host and match settings", &e.route.Pattern)
	}
	if e.Passes {
		e.printf("response: from the app; this request is not a delivery, so it is passed through")
		return
	}
	e.printSignature(ctx)
	if e.route.Run == config.RunTurns {
		e.printf("response: from the app; this route forwards every request, and %s take turns once it is enforced", describeTurns(e.route))
		return
	}
	e.printKey()
	e.printResponse()
}

func (e *explainer) printSignature(ctx context.Context) {
	switch {
	case e.route.Verifier == nil:
		e.printf("signature: not verified on this route")
		return
	case e.Trace == nil: // a handshake that may be unsigned
		e.printf("signature: not required")
		return
	}
	e.printChecks()
	if e.VerifySkipped {
		e.printf("verified: unknown; verification needs the network")
		return
	}
	if e.Trace.Err == nil {
		e.printf("verified: yes")
		return
	}
	e.printf("verified: no, %v", e.Trace.Err)
	for _, hint := range e.hints(ctx) {
		e.printf("  possible cause: %s", printable(hint))
	}
}

// printChecks prints the first few signature checks, and counts the rest. If the last check
// failed, it is printed as well.
func (e *explainer) printChecks() {
	checks := e.Trace.Checks
	shown := min(len(checks), proxy.MaxExplained)
	for i := range checks[:shown] {
		e.printCheck(&checks[i])
	}
	left := len(checks) - shown
	if left == 0 {
		return
	}
	if last := &checks[len(checks)-1]; !last.Matches {
		e.printf("... and %d more that match", left-1)
		e.printCheck(last)
		return
	}
	e.printf("... and %d more that match", left)
}

func (e *explainer) printCheck(check *explain.Check) {
	of := ""
	if check.Item > 0 {
		of = fmt.Sprintf(" of item %d", check.Item)
	}
	e.printf("signature%s in %s", of, check.Location)
	e.printf("  signed text   %s", display.Shortened(printable(string(check.Signed)), 300))
	for _, given := range check.Given {
		e.printf("  received      %s", display.Shortened(printable(given), 100))
	}
	for _, computed := range check.Computed {
		e.printf("  computed      %s... (first 8 characters)", computed)
	}
	if check.URL != "" {
		e.printf("  URL           %s", printable(check.URL))
	}
	if check.Time != "" {
		e.printf("  time          %s (%s)", printable(check.Time), check.At.UTC().Format(time.RFC3339))
	}
	if !check.Skipped {
		e.printf("  matches       %s", yesNo(check.Matches))
	}
}

// hints returns possible causes of a verification failure. It prefers causes that it can
// confirm by making the signature match, and otherwise lists the common ones.
func (e *explainer) hints(ctx context.Context) []string {
	var rejected *verify.Error
	if !errors.As(e.Trace.Err, &rejected) {
		return nil
	}
	if rejected.Kind == verify.Stale {
		return e.staleHints()
	}
	var certain []string
	for _, name := range otherVerifyingRoutes(ctx, e.config, e.route.Name, e.request.Delivery) {
		certain = append(certain, "the signature is valid for route "+name+", so the provider calls the wrong path or the secrets are swapped")
	}
	certain = append(certain, explain.Hints(ctx, e.route.Verifier, e.request.Delivery)...)
	if len(certain) > 0 {
		return certain
	}
	switch rejected.Kind {
	case verify.Missing:
		return []string{
			"the route is configured for a different provider", "a proxy removed the signature",
			"`events show --raw` removed the signature; add a new one with `oncegate send --body FILE --dry-run | oncegate explain -`",
		}
	case verify.Malformed:
		return []string{"the route is configured for a different provider"}
	case verify.Mismatch:
		return e.mismatchHints()
	}
	return nil
}

func (e *explainer) staleHints() []string {
	hints := []string{"a clock is wrong"}
	if n := len(e.Trace.Checks); n > 0 && !e.Trace.Checks[n-1].At.IsZero() {
		at := e.Trace.Checks[n-1].At.UTC().Format(time.RFC3339)
		hints = append([]string{"the request was saved earlier; it was signed at " + at + ", so pass --at " + at + " to verify it as of that time"}, hints...)
	}
	return hints
}

// mismatchHints returns the common causes of a signature mismatch.
func (e *explainer) mismatchHints() []string {
	hints := []string{"the secret belongs to another endpoint", "the body's content was changed in transit"}
	for _, check := range e.Trace.Checks {
		if check.URL != "" {
			hints = append(hints, "the URL registered with the provider differs from public_url plus the request's path and query")
			break
		}
	}
	return hints
}

func (e *explainer) printKey() {
	if e.Handshake != "" {
		e.printf("handshake: %s; forwarded each time, never claimed", e.Handshake)
		return
	}
	if e.route.Rules == nil {
		e.printf("event key: this route has no key rule")
		return
	}
	if e.Found.Items > 0 {
		e.printItems()
	}
	e.printFound(0)
	if e.Found.Items == 0 {
		e.printKeyText(strings.Join(e.Values.Keys, " "))
	}
	if e.Values.SecondaryKey != "" {
		e.printf("secondary key: %s", e.Values.SecondaryKey)
	}
	if len(e.Values.Tags) > 0 && e.Values.ItemTags == nil { // printItems shows those of items
		e.printf("tags: %s", printable(strings.Join(e.Values.Tags, " ")))
	}
}

// printItems prints the first items of a batch, each with its key.
func (e *explainer) printItems() {
	different := "some without an event key, so none is claimed"
	if n := len(e.Values.Keys); n > 0 {
		different = fmt.Sprintf("%d different events", n)
	}
	e.printf("batch: %d items, %s", e.Found.Items, different)
	for i, key := range e.Found.Keys {
		e.printf("item %d", i+1)
		e.printFound(i + 1)
		e.printKeyText(key)
	}
	if left := e.Found.Items - len(e.Found.Keys); left > 0 {
		e.printf("... and %d more items", left)
	}
}

// printFound prints the values that the route's selectors extracted from one item of a
// batch. Items are numbered from 1, and 0 selects the values that belong to the delivery as
// a whole.
func (e *explainer) printFound(item int) {
	for _, f := range e.Found.Found {
		if f.Item != item {
			continue
		}
		value := f.Describe()
		if f.Usable() {
			value = display.Shortened(printable(f.Value.Text), 100)
		}
		e.printf("%-13s %s: %s", f.Of, f.Location, value)
	}
}

func (e *explainer) printKeyText(key string) {
	if key == "" {
		key = "none"
	}
	e.printf("event key: %s", key)
}

func (e *explainer) printResponse() {
	condition := ""
	if e.VerifySkipped {
		condition = ", if the signature is valid"
	}
	if e.Err != nil && problem.Of(e.Err).Kind == outcome.Malformed {
		e.printf("problem: %v", e.Err)
	}
	switch {
	case e.Result == "":
		e.printf("response: from the app if the event is new (fresh), or from the store if it is done (replay)%s", condition)
	case e.Result == outcome.Accepted:
		e.printf("response: %d (accepted) after the event is stored%s; the inbox delivers new events later", e.Status, condition)
	case e.Result == outcome.Observed:
		e.printf("response: from the app (observed); this route forwards every request%s", enforceNote(e.Err))
	case e.Status == 0:
		e.printf("response: from the app (%s)%s", e.Result, condition)
	default:
		e.printf("response: %d (%s); the request does not reach the app", e.Status, e.Result)
	}
}

// enforceNote returns a remark for a delivery that enforce mode would reject with err.
func enforceNote(err error) string {
	if err != nil {
		return ", but mode: enforce would reject this one"
	}
	return ""
}
