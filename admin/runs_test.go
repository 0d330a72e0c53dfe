package admin_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/internal/testenv"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
	"oncegate/telemetry/outcome"
	"oncegate/transport/agentproto"
)

type entry = deliverylog.Entry

// attempt returns the log entry of a delivery that began an attempt.
func attempt(number int, run outcome.Run, changes ...func(*entry)) entry {
	results := map[outcome.Run]outcome.Result{
		outcome.RunSucceeded: outcome.Fresh, outcome.RunUnknown: outcome.Unknown, outcome.RunNoEffect: outcome.Failed, outcome.RunUnsent: outcome.Unreached,
	}
	e := entry{Count: 1, Result: string(results[run]), Duplicate: number > 1, Details: deliverylog.Details{Attempt: number, Run: run}}
	for _, change := range changes {
		change(&e)
	}
	return e
}

func secondRun(e *entry) { e.SecondRun = true }
func duplicate(e *entry) { e.Duplicate = true }

func duringOutage(e *entry) {
	e.Result = string(outcome.Unclaimed)
	e.NoClaim = true
}

// withoutRun makes e look as the first release wrote it.
func withoutRun(status int) func(*entry) {
	return func(e *entry) {
		e.Run = ""
		e.Status = status
	}
}

// observed returns the log entry of deliveries in observe mode.
func observed(count int, run outcome.Run, changes ...func(*entry)) entry {
	e := attempt(0, run, changes...)
	e.Count = count
	e.Result = string(outcome.Observed)
	if run != outcome.RunSucceeded {
		e.NoClaim = true
		e.EventTags = []string{"order=4471"}
		e.Tags = e.EventTags
	}
	return e
}

// logHistory logs an event's entries a minute apart. The last one has the given age.
func logHistory(t *testing.T, svc *admin.Service, key string, age time.Duration, entries ...entry) {
	t.Helper()
	for i := range entries {
		e := &entries[i]
		e.ID = deliverylog.NewDecision(*e).ID
		e.Key = lock.KeyOf("shop", "stripe", key)
		e.Text = key
		e.First = time.Now().Add(-age - time.Duration(len(entries)-1-i)*time.Minute)
		e.Last = e.First
	}
	if err := svc.DeliveryLog.Write(t.Context(), entries); err != nil {
		t.Fatal(err)
	}
}

func claimed(cause lock.Cause, attempts int, flags lock.Flags) func(*lock.Record) {
	return func(r *lock.Record) {
		r.Cause = cause
		r.Attempt = attempts
		r.Deliveries = attempts
		r.Flags = flags
	}
}

func TestRunsAndRepeats(t *testing.T) {
	const (
		succeeded, unknown, noEffect, unsent = outcome.RunSucceeded, outcome.RunUnknown, outcome.RunNoEffect, outcome.RunUnsent
		responded, doubted                   = lock.CauseResponded, lock.FlagMayHaveRun
	)
	earlierCommit := func(e *entry) {
		e.Result = string(outcome.Fresh)
		e.Agent = &deliverylog.AgentReport{Result: agentproto.Committed, Earlier: true}
	}
	for name, c := range map[string]struct {
		claim   func(*lock.Record) // of a done event; nil if there is none
		entries []entry
		runs    string // with a + for a lower bound
		twice   bool
	}{
		"replays": {claimed(responded, 1, 0), []entry{attempt(1, succeeded), {Result: "replay", Count: 5}}, "1", false},
		"refused connections": {
			claimed(responded, 3, 0), []entry{attempt(1, unsent), attempt(2, unsent), attempt(3, succeeded)}, "1", false,
		},
		"a failure without effect":  {claimed(responded, 2, 0), []entry{attempt(1, noEffect), attempt(2, succeeded)}, "2", false},
		"an unknown outcome":        {claimed(responded, 2, doubted), []entry{attempt(1, unknown), attempt(2, succeeded, secondRun)}, "2", true},
		"a retry that sent nothing": {claimed(lock.CauseOperator, 2, doubted), []entry{attempt(1, unknown), attempt(2, unsent, secondRun)}, "1", false},
		"a marker shows a rollback": {claimed(responded, 2, 0), []entry{attempt(1, unknown), attempt(2, succeeded)}, "2", false},
		"a marker shows a commit":   {claimed(responded, 2, 0), []entry{attempt(1, unknown), attempt(2, noEffect, earlierCommit)}, "2", false},
		"observed duplicates":       {claimed(lock.CauseObserved, 1, 0), []entry{observed(3, succeeded)}, "3+", true},
		"observed after a claim":    {claimed(responded, 1, 0), []entry{attempt(1, succeeded), observed(1, succeeded)}, "2+", true},
		"observed without a claim":  {nil, []entry{observed(2, unknown)}, "2+", true},
		"observed rejections":       {nil, []entry{observed(2, noEffect)}, "2+", false},
		"repeated in a batch":       {claimed(responded, 1, 0), []entry{attempt(1, succeeded), attempt(0, succeeded)}, "2+", true},
		"left out of a batch": {
			claimed(responded, 1, 0), []entry{attempt(1, succeeded), attempt(0, succeeded, func(e *entry) { e.LeftOut = true })}, "1", false,
		},
		"no entries":                         {claimed(responded, 1, 0), nil, "1+", false},
		"no entries, and a doubt":            {claimed(responded, 2, doubted), nil, "1+", true},
		"the first attempt is lost":          {claimed(responded, 2, doubted), []entry{attempt(2, succeeded, secondRun)}, "1+", true},
		"the last attempt is lost":           {claimed(responded, 2, 0), []entry{attempt(1, noEffect)}, "2+", false},
		"the first observed success is lost": {claimed(lock.CauseObserved, 1, 0), []entry{observed(1, succeeded, secondRun, duplicate)}, "2+", true},
		"both observed successes are logged": {
			claimed(lock.CauseObserved, 1, 0), []entry{observed(1, succeeded), observed(1, succeeded, secondRun, duplicate)}, "2+", true,
		},
		"the success after an observed error is lost": {claimed(lock.CauseObserved, 1, 0), []entry{observed(1, unknown)}, "2+", true},
		"the success after an observed 429 is lost":   {claimed(lock.CauseObserved, 1, 0), []entry{observed(1, noEffect)}, "2+", false},
		"the attempt after an observed error is lost": {claimed(responded, 1, 0), []entry{observed(1, unknown)}, "2+", true},
		"the attempt before a store outage is lost":   {claimed(responded, 1, 0), []entry{attempt(0, succeeded, duringOutage)}, "2+", true},
		"a single run during a store outage":          {claimed(lock.CauseUnclaimed, 1, 0), []entry{attempt(0, succeeded, duringOutage)}, "1+", false},
		"forgotten before its claim": {
			claimed(responded, 1, 0), []entry{{Kind: deliverylog.KindDecision, Result: string(admin.ActionForget)}, attempt(1, succeeded)}, "1+", false,
		},
		"a late success": {claimed(responded, 2, doubted|lock.FlagLate), []entry{attempt(1, succeeded)}, "1+", true},
		"a doubt that no attempt explains": {
			claimed(responded, 2, doubted), []entry{attempt(1, unsent), attempt(2, succeeded, secondRun)}, "1+", true,
		},
		"an earlier claim expired": {claimed(responded, 1, 0), []entry{attempt(1, succeeded), attempt(1, succeeded)}, "2+", true},
		"old entries":              {claimed(responded, 2, 0), []entry{attempt(1, unsent, withoutRun(502)), attempt(2, succeeded, withoutRun(200))}, "1+", false},
		"old observed entries":     {claimed(lock.CauseObserved, 1, 0), []entry{observed(3, succeeded, withoutRun(200))}, "3+", true},
		"an old entry with a gateway's 503": {
			claimed(responded, 2, doubted), []entry{attempt(1, noEffect, withoutRun(503)), attempt(2, succeeded, withoutRun(200))}, "2+", true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			svc, _, put := newService(t)
			if c.claim != nil {
				put("stripe", "evt_1", lock.StateDone, c.claim)
			}
			logHistory(t, svc, "evt_1", 0, c.entries...)
			e := show(t, svc, "evt_1")
			if got := fmt.Sprint(e.Runs) + map[bool]string{true: "+"}[e.RunsAtLeast]; got != c.runs {
				t.Errorf("runs = %s, want %s", got, c.runs)
			}
			if e.MayHaveEffectTwice != c.twice {
				t.Errorf("MayHaveEffectTwice = %t, want %t", e.MayHaveEffectTwice, c.twice)
			}
			for _, q := range []admin.Query{{}, {Sorted: true}, {Key: "evt_1"}} {
				q.MayHaveEffect = admin.EffectTwice
				q.Limit = 9
				if got := keys(find(t, svc, q)); len(got) > 1 || (len(got) == 1) != c.twice {
					t.Errorf("%+v lists %v, want the event: %t", q, got, c.twice)
				}
			}
		})
	}
}

func TestAttemptThatAWorkerReportsTwiceIsOneRun(t *testing.T) {
	const succeeded, unknown, noEffect = outcome.RunSucceeded, outcome.RunUnknown, outcome.RunNoEffect
	by := func(token lock.Token) func(*entry) { return func(e *entry) { e.Token = token } }
	ann, annAgain, bob := by(lock.Token{0: 1, 15: 1}), by(lock.Token{0: 1, 15: 2}), by(lock.Token{0: 2, 15: 1})
	twice := func(e *entry) { e.Count = 2 }
	broken := func(e *entry) { e.Error = string(outcome.ErrorBroken) }
	for name, c := range map[string]struct {
		attempts int
		entries  []entry
		runs     int
		repeated bool
	}{
		"settled on two replicas":        {1, []entry{attempt(1, succeeded, ann), attempt(1, succeeded, ann)}, 1, false},
		"settled after a disconnect":     {1, []entry{attempt(1, unknown, ann), attempt(1, succeeded, ann)}, 1, false},
		"settled after two of them":      {1, []entry{attempt(1, unknown, ann, twice), attempt(1, succeeded, ann)}, 1, false},
		"a disconnect after a success":   {1, []entry{attempt(1, succeeded, ann), attempt(1, unknown, ann)}, 1, false},
		"released after a disconnect":    {2, []entry{attempt(1, unknown, ann), attempt(1, noEffect, ann), attempt(2, succeeded, bob, secondRun)}, 2, false},
		"never settled":                  {2, []entry{attempt(1, unknown, ann, twice), attempt(2, succeeded, bob, secondRun)}, 2, true},
		"settled after a second run":     {2, []entry{attempt(1, unknown, ann), attempt(2, succeeded, bob, secondRun), attempt(1, succeeded, ann)}, 2, true},
		"begun again after a disconnect": {1, []entry{attempt(1, unknown, ann, broken), attempt(1, succeeded, annAgain)}, 1, false},
		"two attempts with one owner":    {2, []entry{attempt(1, unknown, ann, broken), attempt(2, succeeded, annAgain, secondRun)}, 2, true},
		"two claims with one owner":      {1, []entry{attempt(1, succeeded, ann), attempt(1, succeeded, annAgain)}, 2, true},
		"an earlier claim expired":       {1, []entry{attempt(1, succeeded, ann), attempt(1, succeeded, bob)}, 2, true},
	} {
		t.Run(name, func(t *testing.T) {
			svc, _, put := newService(t)
			put("stripe", "evt_1", lock.StateDone, claimed(lock.CauseResponded, c.attempts, 0))
			logHistory(t, svc, "evt_1", 0, c.entries...)
			e := show(t, svc, "evt_1")
			if e.Runs != c.runs || e.Deliveries != c.runs || e.LastRun != succeeded {
				t.Errorf("%d runs of %d deliveries, the last one %s; want %d of each, and a success", e.Runs, e.Deliveries, e.LastRun, c.runs)
			}
			listed := len(keys(find(t, svc, admin.Query{MayHaveEffect: admin.EffectTwice, Limit: 9}))) > 0
			if e.MayHaveEffectTwice != c.repeated || listed != c.repeated {
				t.Errorf("MayHaveEffectTwice = %t and listed = %t, want %t", e.MayHaveEffectTwice, listed, c.repeated)
			}
		})
	}
}

func TestRetryThatIsNotLoggedRepeatsOnlyAnEarlierEffect(t *testing.T) {
	for state, cause := range map[lock.State]lock.Cause{lock.StateRunning: "", lock.StateUnknown: lock.CauseExpired} {
		for name, c := range map[string]struct {
			entries []entry
			twice   bool
		}{
			"no effect":          {[]entry{attempt(1, outcome.RunNoEffect)}, false},
			"an unknown outcome": {[]entry{attempt(1, outcome.RunUnknown)}, true},
			"a success":          {[]entry{attempt(1, outcome.RunSucceeded)}, true},
			"a lost entry":       {nil, true},
			"an old entry":       {[]entry{attempt(1, outcome.RunNoEffect, withoutRun(503))}, true},
		} {
			svc, _, put := newService(t)
			put("stripe", "evt_1", state, func(r *lock.Record) {
				claimed(cause, 2, lock.FlagMayHaveRun)(r)
				r.Operator.Count = 1
			})
			logHistory(t, svc, "evt_1", 0, c.entries...)
			if e := show(t, svc, "evt_1"); e.MayHaveEffectTwice != c.twice || !e.RunsAtLeast {
				t.Errorf("%s after %s: MayHaveEffectTwice = %t and RunsAtLeast = %t, want %t and true", state, name, e.MayHaveEffectTwice, e.RunsAtLeast, c.twice)
			}
		}
	}
}

func show(t *testing.T, svc *admin.Service, key string) admin.Event {
	t.Helper()
	histories, err := svc.ShowKey(t.Context(), "stripe", key, false)
	if err != nil {
		t.Fatal(err)
	}
	return histories[0].Event
}

func TestRunsAreALowerBoundWhileTheRouteIsNotEnforced(t *testing.T) {
	svc, _, put := newService(t)
	put("stripe", "evt_1", lock.StateDone, claimed(lock.CauseResponded, 1, 0))
	logHistory(t, svc, "evt_1", 0, attempt(1, outcome.RunSucceeded))
	for handling, want := range map[config.Handling]bool{config.HandleDirect: false, config.HandleObserve: true, config.HandleOff: true} {
		svc.Config = func() *config.Config {
			return &config.Config{Routes: []*config.Route{{Name: "stripe", Scope: "stripe", Handling: handling}}}
		}
		if got := show(t, svc, "evt_1").RunsAtLeast; got != want {
			t.Errorf("%s: RunsAtLeast = %t, want %t", handling, got, want)
		}
	}
}

// startReplica publishes the status of one more replica.
func startReplica(t *testing.T, svc *admin.Service) {
	t.Helper()
	member := fleet.NewMember(svc.Shared(), fleet.MemberOptions{
		Counter: new(fleet.Counter), Log: slog.New(slog.DiscardHandler),
		Load: func() fleet.Load { return fleet.Load{} }, Rejected: func() []deliverylog.RejectionSample { return nil },
	})
	var running sync.WaitGroup
	running.Go(func() { member.Run(t.Context()) })
	t.Cleanup(running.Wait)
	testenv.Eventually(t, "the replica is listed", func() bool {
		replicas, _ := svc.Shared().Replicas(t.Context())
		return slices.ContainsFunc(replicas, func(r fleet.Replica) bool { return r.ID == member.ID() })
	})
}

func TestRunsAreALowerBoundIfAnotherReplicaHasItsOwnLog(t *testing.T) {
	svc, _, put := newService(t)
	svc.Config = func() *config.Config { return &config.Config{Store: config.Store{Kind: "redis"}} }
	put("stripe", "evt_1", lock.StateDone, claimed(lock.CauseResponded, 1, 0))
	logHistory(t, svc, "evt_1", 0, attempt(1, outcome.RunSucceeded))
	for replicas := 1; replicas <= 2; replicas++ {
		startReplica(t, svc)
		want := replicas > 1
		listed := find(t, svc, admin.Query{Limit: 9}).Events[0]
		if shown := show(t, svc, "evt_1"); shown.RunsAtLeast != want || listed.RunsAtLeast != want {
			t.Errorf("%d replicas: RunsAtLeast = %t, and %t in a list, want %t", replicas, shown.RunsAtLeast, listed.RunsAtLeast, want)
		}
		if notice := find(t, svc, admin.Query{MayHaveEffect: admin.EffectTwice, Limit: 9}).DeliveryLogError; (notice != "") != want {
			t.Errorf("%d replicas: the list of repeats has the notice %q, want one: %t", replicas, notice, want)
		}
	}
}

func TestFirstSeenIncludesDeliveriesBeforeTheClaim(t *testing.T) {
	svc, _, put := newService(t)
	put("stripe", "evt_1", lock.StateDone, claimed(lock.CauseResponded, 1, 0))
	entries := []entry{observed(1, outcome.RunUnknown), attempt(1, outcome.RunSucceeded)}
	logHistory(t, svc, "evt_1", 0, entries...)
	if got, want := show(t, svc, "evt_1").FirstSeen, entries[0].First; got.Sub(want).Abs() > time.Millisecond {
		t.Errorf("FirstSeen = %v, want %v", got, want)
	}
}

func TestRetryThatAnEarlierReleaseCountedIsNotADelivery(t *testing.T) {
	svc, _, put := newService(t)
	put("stripe", "evt_1", lock.StateDone, claimed(lock.CauseResponded, 2, 0))
	logHistory(t, svc, "evt_1", 0, attempt(1, outcome.RunNoEffect), attempt(2, outcome.RunSucceeded, func(e *entry) { e.ByOperator = true }))
	if got := show(t, svc, "evt_1").Deliveries; got != 1 {
		t.Errorf("deliveries = %d, want 1", got)
	}
}

func TestRetryDoesNotHideADeliveryThatTheLogLacks(t *testing.T) {
	for attempts, retry := range map[int]entry{1: attempt(0, outcome.RunUnsent), 2: attempt(2, outcome.RunNoEffect)} {
		svc, _, put := newService(t)
		put("stripe", "evt_1", lock.StateUnknown, func(r *lock.Record) {
			r.Attempt = attempts
			r.Deliveries = 1
		})
		retry.ByOperator = true
		logHistory(t, svc, "evt_1", 0, retry)
		if got := show(t, svc, "evt_1").Deliveries; got != 1 {
			t.Errorf("after a retry that ended as %s: deliveries = %d, want 1", retry.Run, got)
		}
	}
}

func withOrderTag(svc *admin.Service) {
	svc.Scopes = func() []admin.Scope { return []admin.Scope{{Name: "stripe", Tags: []string{"order"}}} }
}

func TestSearchFindsAnObservedEventThatNeverSucceeded(t *testing.T) {
	svc, _, _ := newService(t)
	withOrderTag(svc)
	logHistory(t, svc, "evt_1", 0, observed(1, outcome.RunUnknown), observed(1, outcome.RunUnknown, func(e *entry) { e.Status = 500 }))
	for _, q := range []admin.Query{
		{Key: "evt_1"}, {Tag: "order=4471"}, {Tag: "order=4471", Sorted: true}, {Text: "4471"}, {Text: "t_1"}, {MayHaveEffect: "yes"},
		{Text: "4471", Recent: true}, {Text: "order 4471", Recent: true}, {Text: "order #4471"},
	} {
		q.Limit = 9
		events := find(t, svc, q).Events
		if len(events) != 1 {
			t.Errorf("%+v finds %d events, want 1", q, len(events))
		} else if e := events[0]; e.Order != "4471" || e.Runs != 2 || e.LastError != "500 Internal Server Error" {
			t.Errorf("%+v finds order %q with %d runs and the error %q, want 4471, 2 and a 500", q, e.Order, e.Runs, e.LastError)
		}
	}
}

// A claimCounter counts the claims that are read by their keys.
type claimCounter struct {
	lock.Store
	read int
}

func (c *claimCounter) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	c.read += len(keys)
	return c.Store.Read(ctx, keys)
}

func TestSortedSearchReadsOnlyTheLoggedEventsThatMayMatch(t *testing.T) {
	svc, store, _ := newService(t)
	withOrderTag(svc)
	logHistory(t, svc, "evt_1", 24*time.Hour, observed(1, outcome.RunUnknown))
	others := make([]entry, 700) // more than one query returns
	for i := range others {
		others[i] = observed(1, outcome.RunUnknown)
		others[i].EventTags = []string{"order=1"}
	}
	logHistory(t, svc, "evt_2", 0, others...)
	for _, q := range []admin.Query{{Tag: "order=4471"}, {Text: "4471"}, {Text: "t_1"}} {
		counter := &claimCounter{Store: store}
		svc.Store = counter
		q.Sorted = true
		q.Limit = 9
		if got := keys(find(t, svc, q)); len(got) != 1 || counter.read > 1 {
			t.Errorf("%+v finds %v and reads %d claims, want only evt_1 and its claim", q, got, counter.read)
		}
	}
}

func TestSearchFindsAForgottenEventThatWasObservedAgain(t *testing.T) {
	svc, store, put := newService(t)
	withOrderTag(svc)
	put("stripe", "evt_1", lock.StateTombstone, func(r *lock.Record) { r.Text = "" })
	store.Advance(time.Minute)
	logHistory(t, svc, "evt_1", 0, observed(1, outcome.RunUnknown))
	wantEachOnce(t, allPages(t, svc, admin.Query{Tag: "order=4471", Limit: 9}), 1)
	wantEachOnce(t, allPages(t, svc, admin.Query{Limit: 9}), 1)
}

func TestPagesListEventsFromTheStoreAndTheLogOnce(t *testing.T) {
	svc, _, put := newService(t)
	for i := range 4 {
		age := time.Duration(i) * time.Second
		put("stripe", fmt.Sprint("claimed_", i), lock.StateDone, claimed(lock.CauseResponded, 2, lock.FlagMayHaveRun))
		put("stripe", fmt.Sprint("both_", i), lock.StateDone, claimed(lock.CauseObserved, 1, 0))
		logHistory(t, svc, fmt.Sprint("both_", i), age, observed(1, outcome.RunUnknown), observed(1, outcome.RunSucceeded))
		logHistory(t, svc, fmt.Sprint("logged_", i), age, observed(1, outcome.RunUnknown), observed(1, outcome.RunUnknown))
	}
	for _, q := range []admin.Query{{}, {Sorted: true}, {MayHaveEffect: admin.EffectTwice}, {MayHaveEffect: admin.EffectTwice, Sorted: true}} {
		for q.Limit = 1; q.Limit <= 12; q.Limit++ {
			wantEachOnce(t, allPages(t, svc, q), 12)
		}
	}
}

func TestPeriodOfRepeatsIncludesARunWithoutAClaim(t *testing.T) {
	svc, store, put := newService(t)
	put("stripe", "evt_1", lock.StateDone, claimed(lock.CauseObserved, 1, 0))
	store.Advance(30 * time.Minute)
	logHistory(t, svc, "evt_1", 30*time.Minute, observed(1, outcome.RunSucceeded))
	logHistory(t, svc, "evt_1", 0, observed(1, outcome.RunSucceeded))
	wantEachOnce(t, allPages(t, svc, admin.Query{MayHaveEffect: admin.EffectTwice, SeenWithin: time.Minute, Limit: 9}), 1)
}

func TestRecentSearchListsAnEventAtItsLastRun(t *testing.T) {
	svc, _, put := newService(t)
	put("stripe", "evt_1", lock.StateDone, claimed(lock.CauseResponded, 2, 0))
	logHistory(t, svc, "evt_1", 0, attempt(1, outcome.RunNoEffect), attempt(2, outcome.RunSucceeded))
	wantEachOnce(t, allPages(t, svc, admin.Query{Recent: true, Limit: 1}), 1)
	wantEachOnce(t, allPages(t, svc, admin.Query{Recent: true, SeenWithin: 30 * time.Second, Limit: 1}), 1)
	wantEachOnce(t, allPages(t, svc, admin.Query{Recent: true, NotSeenFor: 30 * time.Second, Limit: 1}), 0)
}

func TestOnlyErasingRefersToEventsWithoutAClaim(t *testing.T) {
	for _, action := range admin.Actions() {
		got := len(action.Candidates([]admin.Event{{Status: admin.StatusAbsent}})) == 1
		if want := slices.Contains([]admin.Action{admin.ActionErase, admin.ActionForget}, action); got != want {
			t.Errorf("%s keeps the event: %t, want %t", action, got, want)
		}
	}
}

func TestExportKeepsTheNameOfATag(t *testing.T) {
	at := time.Date(2027, 1, 5, 2, 43, 0, 0, time.UTC)
	var file strings.Builder
	err := admin.Export(&file, admin.Query{}, func(admin.Query) (admin.Page, error) {
		return admin.Page{Events: []admin.Event{{
			Scope: "stripe", Key: "evt_1", Tags: []string{"order=4471", "status=paid"}, Status: admin.StatusDone,
			FirstSeen: at, LastSeen: at.Add(time.Minute), Deliveries: 4, Runs: 3, RunsAtLeast: true,
		}}}, nil
	})
	want := "scope,key,order,status,event_status,first_seen,last_seen,deliveries,runs,runs_at_least\n" +
		"stripe,evt_1,4471,paid,done,2027-01-05T02:43:00Z,2027-01-05T02:44:00Z,4,3,true\n"
	if err != nil || file.String() != want {
		t.Errorf("got %q and the error %v, want %q", file.String(), err, want)
	}
}
