package cli

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/internal/sleep"
	"oncegate/lock"
)

func (p *program) eventsRetryCommand() *cobra.Command {
	var flags decideFlags
	cmd := &cobra.Command{
		Use:   "retry [KEY]",
		Short: "Run an event again",
		Long: `Run an event again in one of three ways, and report which was used:

  - If the event is in the inbox, schedule it for delivery now.
  - If its request is stored, send it. oncegate must be running.
  - Otherwise, send nothing, and let the provider's next delivery reach the app.
    Resend the event from the provider afterwards.

If the event may already have taken effect, you are asked to confirm. Without a
terminal, pass --yes. Check the app first, because a retry could repeat the effect.

If an event stopped halfway and its retry does no work, the event stays held.

If the route's signing secret has changed since the event arrived, pass --re-sign.

Stored requests are sent one at a time, oldest first. The command shows its progress,
and ends with a summary. It stops after ten failures in a row. If you run it again, it
keeps that order, and goes on to the events that it has not tried even if the others
fail again.

Events from one batch share a request, so retry them together. In a large batch, only
the last event stores it. The app also receives the events that are done, unless the
route splits batches.` + decideHelp,
		Example: `  oncegate events retry evt_1NxV --reason "no charge found"
  oncegate events retry --status dead --may-have-effect no --reason "handler fixed" --yes`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.decide(cmd.Context(), admin.ActionRetry, &flags, args)
		},
	}
	flags.add(cmd)
	cmd.Flags().BoolVar(&flags.force, "force", false, "retry even if the app may still be running the last attempt")
	cmd.Flags().BoolVar(&flags.nextDelivery, "next-delivery", false, "wait for the provider's next delivery even if the request is stored (not for inbox events)")
	cmd.Flags().BoolVar(&flags.resign, "re-sign", false, "confirm that the stored request is genuine, and sign it with the route's first secret")
	cmd.Flags().BoolVar(&flags.noAgent, "without-agent", false, "run the event without the PHP agent, and ignore its marker")
	return cmd
}

// mayDuplicate reports whether the decision could make e take effect a second time.
func (r *decisionRun) mayDuplicate(e admin.Event) bool {
	return r.request.Action == admin.ActionRetry && e.RetryMayDuplicate
}

// retriesPartial reports whether the decision would retry an event that stopped halfway.
func (r *decisionRun) retriesPartial(events []admin.Event) bool {
	return r.request.Action == admin.ActionRetry && slices.ContainsFunc(events, admin.Event.Partial)
}

// warnIfNothingToSend warns if the decision is a retry of events that have no stored request.
func (r *decisionRun) warnIfNothingToSend(events ...admin.Event) {
	if warning := display.NothingToSend(events...); warning != "" && r.request.Action == admin.ActionRetry {
		fmt.Fprintln(r.stderr, warning)
	}
}

// confirmRetry asks the user before retrying an event that could take effect twice. The
// prompt has no time limit. The retry fails if the event has changed since it was shown.
func (r *decisionRun) confirmRetry(ctx context.Context) error {
	e := r.unconfirmed
	warning := fmt.Sprintf("event %s is %s and may already have taken effect", printable(e.Key), e.Status)
	if e.Partial() {
		warning = fmt.Sprintf("event %s stopped halfway", printable(e.Key))
		fmt.Fprintln(r.stderr, printable(display.RetryWarning(*e)))
	}
	if e.Crashed() {
		fmt.Fprintln(r.stderr, display.Cause(e.Status, lock.CauseCrashed)+".")
	}
	r.warnIfNothingToSend(*e)
	if !r.interactive {
		return &usageError{fmt.Errorf("%s; nothing was changed. Check the app, then pass --yes to retry it anyway", warning)}
	}
	fmt.Fprintf(r.stderr, "The %s. Retry it anyway? [y/N] ", warning)
	line, err := bufio.NewReader(r.stdin).ReadString('\n')
	reply := strings.ToLower(strings.TrimSpace(line))
	confirmed := reply == "y" || reply == "yes"
	if err != nil || !confirmed {
		return errors.New("retry cancelled; nothing was changed")
	}
	return r.withAdmin(ctx, &r.flags.adminFlags, func(ctx context.Context, a adminAPI) error {
		return r.applyPage(ctx, a, admin.Page{Events: []admin.Event{*e}})
	})
}

// queueResends sets aside, for resendAll, the events whose retry sends a stored request to
// the app, and returns the other events. Only a running oncegate can send a request, so if
// there are any, the rest of the command uses the admin API instead of opening the store.
func (r *decisionRun) queueResends(ctx context.Context, events []admin.Event) (rest []admin.Event, err error) {
	if r.request.Action != admin.ActionRetry || r.request.NextDelivery {
		return events, nil
	}
	var toSend []admin.Event
	for _, e := range events {
		if e.RetryMethod == admin.RetrySend {
			toSend = append(toSend, e)
		} else {
			rest = append(rest, e)
		}
	}
	if len(toSend) == 0 {
		return rest, nil
	}
	if err := r.throughAPI(&r.flags.adminFlags); err != nil {
		return nil, err
	}
	err = r.withAdmin(ctx, &r.flags.adminFlags, func(ctx context.Context, a adminAPI) error {
		return r.resends.add(ctx, a, toSend)
	})
	if err != nil {
		return nil, fmt.Errorf("no stored request was sent: %w; sending needs a running oncegate, but --next-delivery does not", err)
	}
	return rest, nil
}

// A resendQueue collects the events that `events retry` will send again, grouped by their
// stored request. The events of a batch share one request, and retrying them in separate API
// calls would send that request several times.
type resendQueue struct {
	groups [][]admin.Event
	index  map[[sha256.Size]byte]int // from a request's hash to its position in groups
}

func (q *resendQueue) add(ctx context.Context, a adminAPI, events []admin.Event) error {
	if q.index == nil {
		q.index = map[[sha256.Size]byte]int{}
	}
	for _, e := range events {
		i := len(q.groups)
		switch stored, err := a.Request(ctx, e.Scope, e.Digest); {
		case errors.Is(err, admin.ErrNoRequest):
		// Without its stored request, the event cannot be grouped with others. Retry it on
		// its own, and let the server report any problem then.
		case err != nil:
			return err
		default:
			sum := sha256.Sum256(fmt.Appendf(stored.Body, "%q%q%q", e.Scope, stored.Target, stored.Header))
			if known, ok := q.index[sum]; ok && len(q.groups[known]) < admin.MaxDecisionEvents {
				i = known
			}
			q.index[sum] = i
		}
		if i == len(q.groups) {
			q.groups = append(q.groups, nil)
		}
		q.groups[i] = append(q.groups[i], admin.Event{
			Scope: e.Scope, Key: e.Key, Digest: e.Digest, Version: e.Version, WaitingFor: e.WaitingFor, Decisions: e.Decisions, Arrival: e.Arrival,
		})
	}
	return nil
}

// minLoggedProgress is the number of requests from which a retry shows its progress even without a
// terminal.
const minLoggedProgress = 20

// resendAll retries the events in r.resends, with one admin API call for each stored
// request. Separate calls let it print results as they arrive, and if a call's response is
// lost, only one request's outcome is uncertain. It skips the remaining events after an API error.
func (r *decisionRun) resendAll(ctx context.Context) (err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	groups := r.resends.groups
	if len(groups) >= minLoggedProgress || len(groups) > 1 && isTerminal(r.stderr) {
		r.bar = progressBar{out: unescaped(r.stderr), redraws: isTerminal(r.stderr), unit: "requests"}
	}
	defer r.bar.clear()
	handled := 0
	send := func(events []admin.Event) (outcomes []admin.Outcome) {
		if outcomes, err = r.resend(ctx, events); err != nil {
			stop()
		}
		if handled++; r.bar.out != nil {
			r.bar.set(handled, len(groups))
		}
		return outcomes
	}
	skip := func(events []admin.Event, why error) {
		for _, e := range events {
			o := admin.Skipped(e.Scope, e.Digest, why)
			o.Key = e.Key
			_ = r.report(&o) // the command fails in any case
		}
	}
	var resends []admin.Resend
	for _, events := range groups {
		resends = append(resends, admin.Resend{
			Turn: admin.Turn{Arrival: events[0].Arrival, Decisions: events[0].Decisions},
			Send: func() []admin.Outcome { return send(events) },
			Skip: func(why error) { skip(events, why) },
		})
	}
	admin.ResendInOrder(ctx, resends)
	return err
}

// resend retries the events of one stored request.
func (r *decisionRun) resend(ctx context.Context, events []admin.Event) (outcomes []admin.Outcome, err error) {
	err = r.withAdmin(ctx, &r.flags.adminFlags, func(ctx context.Context, a adminAPI) (err error) {
		outcomes, err = r.apply(ctx, a, events)
		return err
	})
	if err == nil || errors.Is(err, admin.ErrQuery) {
		return outcomes, err
	}
	for _, e := range events {
		o := admin.Outcome{Scope: e.Scope, Key: e.Key, Code: "failed", Error: "the retry may have run; check with oncegate events show"}
		_ = r.report(&o) // the command fails in any case
	}
	return nil, err
}

// finishRetry prints the outcomes that were held back and the summary, and waits for the replicas.
func (r *decisionRun) finishRetry(ctx context.Context) error {
	admin.CreditBatches(r.heldBack)
	for i := range r.heldBack {
		if o := &r.heldBack[i]; o.Batch == nil { // the others have been reported
			if err := r.report(o); err != nil {
				return err
			}
		}
	}
	if wait := time.Until(r.cachedUntil); wait > 0 {
		sleep.For(ctx, wait)
	}
	if !r.byKey && r.summary.Total() > 0 {
		fmt.Fprintln(r.stderr, "retry:", r.summary)
	}
	return nil
}
