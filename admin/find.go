package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/lock/document"
	"oncegate/telemetry/deliverylog"
)

// A Page is one page of search results.
type Page struct {
	Events []Event `json:"events"`         // the events, in the requested order
	More   bool    `json:"more,omitempty"` // there may be more results
	// The value to pass as `after` for the next page. Adding or removing events between
	// requests does not cause others to be skipped.
	Next    string     `json:"next,omitempty"`
	Reached *time.Time `json:"reached,omitempty"` // how far back the delivery log has been searched, if there is a next page
	// Totals across all pages. They are included if a sorted list has only unfinished events, or
	// is filtered by may_have_effect.
	Totals           *Totals `json:"totals,omitempty"`
	Unsorted         bool    `json:"unsorted,omitempty"`           // too many events match to sort them
	FromLog          bool    `json:"from_log,omitempty"`           // prefer_log took effect, so events that the delivery log lacks are missing
	DeliveryLogError string  `json:"delivery_log_error,omitempty"` // why details and events from the delivery log are missing
	// The retentions before which the period begins, so that older events may be missing. Only the
	// first page has them.
	BeyondRetention []Retention `json:"beyond_retention,omitempty"`
}

// Find returns a page of the events that match q. It searches in one of three ways:
//
//   - With Recent or Result, it reads the delivery log backwards. This misses the events that the
//     log has lost, and can list an event on two pages. [Query.PreferLog] may read the log too.
//   - With Key, it reads that key's claims and log entries.
//   - Otherwise it scans the store, which finds every claim, and adds the matches that only the log
//     reveals. The scan uses an index if [Query.OnlyUnfinished] is true.
//
// Find returns ErrQuery if q is invalid, or if nothing matches and q names an unknown scope or
// tag. If ctx expires, the error wraps context.DeadlineExceeded, and not lock.ErrUnavailable.
// Other errors come from the store or the delivery log.
func (svc *Service) Find(ctx context.Context, q Query) (Page, error) {
	s, err := svc.newSearch(q)
	if err != nil {
		return Page{}, err
	}
	var page Page
	switch {
	case q.Recent, q.Result != "":
		page, err = s.throughLog(ctx)
	case q.Key != "":
		page, err = s.byKey(ctx)
	case q.PreferLog && q.selectsAll() && svc.DeliveryLogLocation() == DeliveryLogShared:
		page, err = s.latest(ctx)
		if len(page.Events) == 0 { // the log is empty or unreadable
			page, err = s.scan(ctx)
		}
	default:
		page, err = s.scan(ctx)
	}
	if err != nil {
		return Page{}, s.explainTimeout(ctx, err)
	}
	page.BeyondRetention = s.exceededRetentions()
	// The events are still useful without the delivery log.
	if err := cmp.Or(s.logErr, svc.addDeliveryLog(ctx, page.Events, q.Body)); err != nil {
		page.DeliveryLogError = err.Error()
	}
	otherLogs := svc.hasOtherLogs(ctx)
	if otherLogs {
		markLowerBounds(page.Events)
	}
	switch {
	case q.MayHaveEffect != EffectTwice, q.After != "", page.DeliveryLogError != "":
	case svc.DeliveryLog == nil:
		page.DeliveryLogError = "it is disabled or does not exist yet, and only it records runs without a claim"
	case otherLogs:
		page.DeliveryLogError = "a part of it is on other replicas, so repeat the search on each of them"
	}
	if len(page.Events) == 0 && q.After == "" {
		return page, svc.checkFilterNames(&s.Query)
	}
	return page, nil
}

// explainTimeout returns err unless the search has run out of time, which a store reports as an
// outage.
func (s *search) explainTimeout(ctx context.Context, err error) error {
	// A driver can notice the deadline just before ctx does.
	if deadline, ok := ctx.Deadline(); !ok || time.Now().Before(deadline) {
		return err
	}
	advice := "check the store with `oncegate doctor`"
	if s.Scans() {
		advice = "in a large store, use `oncegate events show KEY`, the dashboard's search, or a status such as held; otherwise " + advice
	}
	return fmt.Errorf("the search timed out (%w); %s", context.DeadlineExceeded, advice)
}

// maxUnresolved is the maximum number of events that Unresolved returns.
const maxUnresolved = 100

// Unresolved returns the held and unknown events that may have taken effect, for the named
// route or scope, or for all scopes if name is empty. Callers use it to warn an operator who
// turns enforcement off, because the next delivery would then run these events again.
func (svc *Service) Unresolved(ctx context.Context, name string) (Page, error) {
	return svc.Find(ctx, Query{
		Scope: svc.scopeOf(name), Status: string(StatusHeld + "," + StatusUnknown), MayHaveEffect: "yes", Limit: maxUnresolved,
	})
}

// A search is a valid Query, with the values that are derived from it.
type search struct {
	Query
	svc      *Service
	after    position // Query.After; zero on the first page
	textTags []string // the tags that Query.Text could refer to
	scope    func(name string) *Scope
	logErr   error // the first error from the delivery log that has not ended the search
}

func (svc *Service) newSearch(q Query) (*search, error) {
	if err := q.check(); err != nil {
		return nil, err
	}
	if q.Route != "" {
		if err := svc.CheckRouteName(q.Route); err != nil {
			return nil, err
		}
		q.Scope = svc.scopeOf(q.Route)
	}
	after, err := parsePosition(q.After)
	if err != nil {
		return nil, err
	}
	return &search{Query: q, svc: svc, after: after, textTags: svc.textTags(&q), scope: svc.scopeCache()}, nil
}

// selects reports whether r passes every filter except Result, which applies to deliveries.
// entries are the event's log entries. Without them, the claim alone decides.
func (s *search) selects(r *lock.Record, entries []deliverylog.Entry) bool {
	scope := s.scope(r.Scope)
	changesByItself := r.State == lock.StateAccepted || r.State == lock.StateRunning
	switch {
	case document.IsScope(r.Scope),
		r.Role == lock.RoleAlias,
		s.Scope != "" && r.Scope != s.Scope,
		s.Status != "" && !scope.selectedBy(r, s.statuses()...),
		s.InInbox && !r.Acknowledged(),
		s.NeedsAttention && scope.waitingFor(r) != WaitsForOperator,
		s.Cause != "" && r.Cause != s.Cause,
		s.Group != "" && !hasGroup(r, s.Group),
		!s.matchesKeyAndTags(r),
		s.SeenWithin > 0 && s.Result == "" && r.LastSeen > s.SeenWithin,
		s.NotSeenFor > 0 && r.LastSeen < s.NotSeenFor,
		s.UnchangedFor > 0 && r.Written < s.UnchangedFor && !changesByItself,
		s.ChangedWithin > 0 && r.FirstSeen < s.ChangedWithin,
		s.ChangedWithin > 0 && r.LastSeen >= s.ChangedWithin && (r.Written >= s.ChangedWithin || changesByItself):
		return false
	}
	return s.matchesEffect(r, entries)
}

func (s *search) matchesKeyAndTags(r *lock.Record) bool {
	switch {
	case s.Key != "" && !hasKey(r, s.Key),
		s.Tag != "" && !hasAnyTag(r, s.Tag, toggleHash(s.Tag)),
		s.Text != "" && !s.matchesText(r):
		return false
	}
	return true
}

func (s *search) matchesEffect(r *lock.Record, entries []deliverylog.Entry) bool {
	history := func() *Event {
		e := &Event{Status: s.scope(r.Scope).status(r), claim: r}
		e.countRuns(runsOf(entries, s.svc.routesOf(r.Scope)), isComplete(entries))
		return e
	}
	switch {
	case s.MayHaveEffect == "":
		return true
	case s.MayHaveEffect == EffectTwice && entries == nil:
		return suggestsRepeat(r)
	case s.MayHaveEffect == EffectTwice:
		return history().MayHaveEffectTwice
	case s.MayHaveEffect == "responded":
		responded := r.Cause == lock.CauseResponded || r.Cause == lock.CauseCrashed
		return r.State == lock.StateUnknown && responded && r.NoResponses == 0
	case !r.Exists():
		return s.MayHaveEffect == effectFilterValue(history().MayHaveEffect)
	}
	return s.MayHaveEffect == effectFilterValue(mayHaveEffect(r))
}

func (s *search) matchesText(r *lock.Record) bool {
	inKey := strings.Contains(r.Text, s.Text) || strings.Contains(r.Text, keyextract.Escape(s.Text))
	isWanted := func(tag string) bool {
		return slices.ContainsFunc(s.textTags, func(wanted string) bool { return strings.EqualFold(tag, wanted) })
	}
	return inKey || slices.ContainsFunc(r.Tags, isWanted) || hasKey(r, s.Text)
}

// A match is a record that a search has selected.
type match struct {
	lock.Record
	read time.Time // when the record was read, which its ages are relative to
}

// newMatch returns a match for r. It leaves out the bodies, which no list shows and which can be large.
func newMatch(r *lock.Record) *match {
	m := &match{*r, time.Now()}
	m.Response.Body = nil
	switch request, err := lock.Unseal(m.Request); {
	case err != nil:
		m.Request = []byte{0} // equally unreadable
	case request != nil:
		m.Request = lock.Seal([]byte{0})
	}
	return m
}

// matching returns the records from a scan of the store that s selects.
func (s *search) matching(ctx context.Context, records []lock.Record) (matches []*match) {
	var keys []lock.Key
	for i := range records {
		if s.selects(&records[i], nil) {
			matches = append(matches, newMatch(&records[i]))
			keys = append(keys, records[i].Key)
		}
	}
	if s.MayHaveEffect != EffectTwice {
		return matches
	}
	entries := s.entriesOf(ctx, keys) // they can show that an attempt did nothing
	return slices.DeleteFunc(matches, func(m *match) bool { return !s.matchesEffect(&m.Record, entries[m.Key]) })
}

// distinct removes all but the first match of each event. A search can find an event twice, by its
// key and by a tag, or because its state has changed in the meantime.
func distinct(matches []*match) []*match {
	seen := make(map[lock.Key]bool, len(matches))
	return slices.DeleteFunc(matches, func(m *match) bool {
		repeated := seen[m.Key]
		seen[m.Key] = true
		return repeated
	})
}

// events returns the first s.Limit matches as events.
func (s *search) events(matches []*match) []Event {
	events := []Event{}
	for _, m := range matches[:min(len(matches), s.Limit)] {
		events = append(events, s.svc.event(&m.Record, m.read))
	}
	return events
}

// byKey looks events up by the digest of their key. This is fast in a store of any size, and
// also finds forgotten events.
func (s *search) byKey(ctx context.Context) (Page, error) {
	matches, err := s.lookUp(ctx, s.Key)
	if err != nil {
		return Page{}, err
	}
	// A search for the key "42" also looks up "#42", which is how the JSON number 42 is
	// stored. These are different events, so keep only the exact match if there is one.
	exact := func(m *match) bool { return m.Digest == lock.KeyOf("", "", s.Key).Digest }
	if slices.ContainsFunc(matches, exact) {
		matches = slices.DeleteFunc(matches, func(m *match) bool { return !exact(m) })
	}
	return s.page(matches, byDigest), nil
}

// lookUp returns the matching events that have the given event key.
func (s *search) lookUp(ctx context.Context, key string) (matches []*match, _ error) {
	if key == "" {
		return nil, nil
	}
	events, err := s.load(ctx, s.svc.keys(s.Scope, key))
	for i := range events {
		l := &events[i]
		if !l.claim.Exists() && l.last(isDelivery) == nil {
			continue
		}
		if m := s.match(l, nil); m != nil {
			matches = append(matches, m)
		}
	}
	return matches, err
}

func isDelivery(e *deliverylog.Entry) bool { return e.Kind == deliverylog.KindDelivery }
