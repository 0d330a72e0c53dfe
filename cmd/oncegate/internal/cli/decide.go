package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"oncegate/admin"
	"oncegate/admin/display"
	"oncegate/lock"
	"oncegate/lock/decision"
)

// decideFlags are those of the commands that decide.
type decideFlags struct {
	deskFlags
	filter     filterFlags
	reason, as string
	yes, now   bool
	mixed, all bool
	status     int
	rate       float64
	bodyFile   string
}

func (f *decideFlags) add(cmd *cobra.Command) {
	f.deskFlags.add(cmd)
	f.filter.add(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.reason, "reason", "", "why this is decided; required")
	flags.StringVar(&f.as, "as", "", "the `name` of who decides")
	flags.BoolVar(&f.yes, "yes", false, "decide about all that the filters select")
	flags.BoolVar(&f.all, "all", false, "go on after the first thousand")
	flags.BoolVar(&f.mixed, "mixed", false, "although the claims are in their states for different reasons")
}

// addNow adds the flag of what may be done while the app is at work.
func (f *decideFlags) addNow(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.now, "now", false, "although the app may still be working on it")
}

// decideHelp ends the help of each command that decides.
const decideHelp = `

A reason is required. It is kept with the claim, in its evidence and in the log,
with the name of who decides: the user of this process, or --as.

With filters instead of a key it first shows what it would be about, and changes
nothing; --yes decides. A claim that changes in between is left alone, and told.
Claims that stand there for different reasons, such as an answer of 500 and a
timeout, are not decided on together, unless --mixed says so: --why and --doubt
pick one kind.`

// errNotAll says that a decision does not stand for every claim, or that a rerun has failed.
var errNotAll = errors.New("not everything succeeded")

func (p *program) decide(ctx context.Context, verb decision.Verb, flags *decideFlags, args []string) error {
	if len(args) == 1 {
		if args[0] == "" {
			return &usageError{fmt.Errorf("KEY %w", errEmpty)}
		}
		if flags.filter.query.Key != "" {
			return &usageError{errors.New("a KEY and --key exclude each other")}
		}
		flags.filter.query.Key = args[0]
	}
	request, err := flags.request(verb)
	if err != nil {
		return err
	}
	q, err := flags.filter.ask(admin.MostDecided)
	if err != nil {
		return err
	}
	if verb == decision.Rerun {
		if err := p.throughAPI(&flags.deskFlags); err != nil {
			return err
		}
	}
	if flags.all {
		q.Sort = "" // the one order that deciding does not change
	}
	run := &decisionRun{program: p, verb: verb, flags: flags, request: request, query: q, began: time.Now(), byKey: len(args) == 1, kinds: map[string]int{}}
	for more := true; more; more = run.query.After != "" { // each page has a command's time
		if err := p.withDesk(ctx, &flags.deskFlags, run.next); err != nil {
			return err
		}
	}
	if err := run.rerunEach(ctx); err != nil {
		return err
	}
	return run.end()
}

// A decisionRun is one command's decision, page by page.
type decisionRun struct {
	*program
	verb          decision.Verb
	flags         *decideFlags
	request       admin.Decision
	query         admin.Query
	began         time.Time // when the query's ages were true
	byKey         bool
	kinds         map[string]int // of all pages so far
	reruns        reruns
	tried, failed int
	left          string // what is to be said of claims beyond the last page
}

// find asks for a page. The query's ages grow, so that they stand for the same moments on each.
func (r *decisionRun) find(ctx context.Context, d desk) (admin.Page, error) {
	q := r.query
	for _, age := range []*time.Duration{&q.SeenWithin, &q.NotSeenFor} {
		if *age > 0 {
			*age += time.Since(r.began)
		}
	}
	return d.Find(ctx, q)
}

// next decides on a page, and leaves in the query where the next one begins, if one follows.
func (r *decisionRun) next(ctx context.Context, d desk) error {
	page, err := r.find(ctx, d)
	r.query.After = ""
	switch mix := r.mix(page.Claims); {
	case err != nil:
		return ofDesk(err)
	case len(page.Claims) == 0 && r.tried > 0:
		return nil
	case len(page.Claims) == 0 && r.byKey:
		return fmt.Errorf("event %s: %w: no such claim; `oncegate claims ls --part TEXT` looks for a part of a key", printable(r.query.Key), errNotFound)
	case len(page.Claims) == 0:
		return fmt.Errorf("%w: no claim is selected", errNotFound)
	case len(page.Claims) > 1 && r.byKey:
		return &usageError{fmt.Errorf("%d scopes know this key; say which with --scope", len(page.Claims))}
	case !r.flags.yes && !r.byKey:
		return r.dryRun(r.verb, page, mix, r.flags)
	case !r.flags.yes && r.risksSecondRun(&page.Claims[0]):
		return &usageError{errors.New("it is dead, and an attempt may have taken effect; nothing was changed. Look it up in the app: --yes delivers it again")}
	case len(mix) > 1 && !r.flags.mixed:
		return &usageError{fmt.Errorf("these claims have different reasons (%s), and what is right for one may be wrong for another; pick one with --why, --state and --doubt, or say --mixed", strings.Join(mix, "; "))}
	}
	return r.decideOn(ctx, d, page)
}

func (r *decisionRun) risksSecondRun(c *admin.Claim) bool {
	return (r.verb == decision.Reopen || r.verb == decision.Rerun) && c.State == lock.StateDead.String() && c.MayHaveEffect
}

// request is what the flags say of each claim that they select.
func (f *decideFlags) request(verb decision.Verb) (admin.Decision, error) {
	d := admin.Decision{Verb: verb.String(), Who: whoIs(f.as), Reason: f.reason, Now: f.now, Rate: f.rate, Status: f.status}
	switch {
	case f.reason == "":
		return d, &usageError{errors.New("--reason is required: it is kept with the claim")}
	case !f.filter.any():
		return d, &usageError{errors.New("name an event key, or filters that select claims")}
	}
	if f.bodyFile != "" {
		body, err := os.ReadFile(f.bodyFile)
		if err != nil {
			return d, &usageError{fmt.Errorf("--body-file: %w", err)}
		}
		d.Body = body
	}
	return d, nil
}

// mix counts claims by their state and the reason for it, in order; not for verbs that say
// nothing of the effect.
func (r *decisionRun) mix(claims []admin.Claim) (mix []string) {
	if r.verb == decision.Erase || r.verb == decision.Due {
		return nil
	}
	counts := r.kinds
	for i := range claims {
		c := &claims[i]
		kind := strings.TrimSuffix(c.State+", "+c.Why, ", ")
		if doubt := display.Doubt(c); doubt != "" {
			kind += ", " + doubt + " (--doubt " + doubtFilter(c) + ")"
		}
		counts[kind]++
	}
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		mix = append(mix, fmt.Sprintf("%s: %d", printable(kind), counts[kind]))
	}
	return mix
}

// doubtFilter says what of --doubt parts a claim from the others of its state and reason.
func doubtFilter(c *admin.Claim) string {
	switch {
	case c.State == lock.StateUnknown.String():
		return "answered leaves these out"
	case c.State != lock.StateDead.String():
		return "no leaves these out"
	case c.MayHaveEffect:
		return "yes"
	}
	return "no"
}

// dryRun shows what a decision would be about.
func (p *program) dryRun(verb decision.Verb, page admin.Page, mix []string, flags *decideFlags) error {
	if flags.asJSON {
		return printJSON(p, page.Claims)
	}
	if err := p.printClaims(page.Claims); err != nil {
		return err
	}
	for _, kind := range mix {
		fmt.Fprintln(p.stderr, kind)
	}
	also := ""
	if page.More {
		fmt.Fprintln(p.stderr, map[bool]string{true: "there are more, which --all takes in too", false: noNextPage}[page.Next != ""])
	}
	if len(mix) > 1 && !flags.mixed {
		also = ", if --mixed stands beside it; --why, --state and --doubt pick one kind"
	}
	_, err := fmt.Fprintf(p.stderr, "nothing was changed; --yes says %s of %s%s\n", verb, count(len(page.Claims), "claim"), also)
	return err
}

const noNextPage = "there are more, and --result has no next page: narrow the filters, as by --since and --until"

func (r *decisionRun) decideOn(ctx context.Context, d desk, page admin.Page) error {
	r.tried += len(page.Claims)
	switch {
	case !page.More:
	case page.Next == "":
		r.left = noNextPage
	case r.flags.all:
		r.query.After = page.Next
	default:
		r.left = "there are more; --all goes on past these, but decides again on those that the filters still select"
	}
	if r.verb == decision.Rerun {
		return r.reruns.add(ctx, d, page.Claims)
	}
	_, err := r.send(ctx, d, page.Claims)
	return err
}

// send decides on claims in one call, and says what came of each.
func (r *decisionRun) send(ctx context.Context, d desk, claims []admin.Claim) ([]admin.Outcome, error) {
	request := r.request
	for i := range claims {
		request.Claims = append(request.Claims, claims[i].Ref())
	}
	outcomes, err := d.Decide(ctx, request)
	if err != nil {
		return nil, ofDesk(err)
	}
	for i := range outcomes {
		if !outcomes[i].Succeeded() {
			r.failed++
		}
		if err := r.say(display.Outcome(&outcomes[i]), claims[i]); err != nil {
			return nil, err
		}
	}
	return outcomes, nil
}

// say prints a line for each claim.
func (r *decisionRun) say(text string, claims ...admin.Claim) error {
	for i := range claims {
		if _, err := fmt.Fprintf(r.stdout, "%s of %s: %s\n", cmp.Or(printable(claims[i].Key), "-"), claims[i].Scope, printable(text)); err != nil {
			return err
		}
	}
	return nil
}

// end says what is left to do.
func (r *decisionRun) end() error {
	if r.left != "" {
		fmt.Fprintln(r.stderr, r.left)
	}
	switch {
	case r.failed > 0:
		return fmt.Errorf("%w: %d of %d did not", errNotAll, r.failed, r.tried)
	case r.left != "" && r.flags.all:
		return fmt.Errorf("%w: --all ended after %d", errNotAll, r.tried)
	}
	return nil
}
