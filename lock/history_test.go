package lock_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
	"oncegate/lock/internal/gatetest"
	"oncegate/lock/janitor"
	"oncegate/lock/journal"
	"oncegate/lock/statetest"
	"oncegate/lock/store/batcher"
	"oncegate/lock/store/memstore"
)

var (
	histories = flag.Int("histories", 150, "how many random histories to run")
	firstSeed = flag.Uint64("seed", 1, "seed of the first history")
)

// TestHistories runs many random scenarios in which several processes share a store while
// faults are injected. The effects in the app must match the responses that senders
// received. To run one scenario:
//
//	go test ./lock -run TestHistories -seed 17 -histories 1
func TestHistories(t *testing.T) {
	var total scenarioCounts
	for i := range *histories {
		seed := *firstSeed + uint64(i)
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newScenario(t, seed)
				s.simulate()
				total.add(&s.counts)
			})
		})
	}
	t.Logf("%+v", total)
	if *histories >= 1000 { // late responses are too rare for smaller runs
		total.check(t)
	}
}

// scenarioCounts records which situations the scenarios covered.
type scenarioCounts struct {
	Runs, Effects, SecondRuns, Broken, Kills, Freezes, Faults, Late, Held, Fenced, Pending, Expired, Replays, Swept, Consulted, Moved, Jumped int
}

func (c *scenarioCounts) add(o *scenarioCounts) {
	c.Runs += o.Runs
	c.Effects += o.Effects
	c.SecondRuns += o.SecondRuns
	c.Broken += o.Broken
	c.Kills += o.Kills
	c.Freezes += o.Freezes
	c.Faults += o.Faults
	c.Late += o.Late
	c.Held += o.Held
	c.Fenced += o.Fenced
	c.Pending += o.Pending
	c.Expired += o.Expired
	c.Replays += o.Replays
	c.Swept += o.Swept
	c.Consulted += o.Consulted
	c.Moved += o.Moved
	c.Jumped += o.Jumped
}

func (c *scenarioCounts) check(t *testing.T) {
	for name, n := range map[string]int{
		"second runs": c.SecondRuns, "broken attempts": c.Broken, "kills": c.Kills, "freezes": c.Freezes, "faults": c.Faults,
		"late responses": c.Late, "held": c.Held, "fenced": c.Fenced, "pending": c.Pending, "expired leases": c.Expired, "replays": c.Replays, "swept": c.Swept, "markers read": c.Consulted,
		"wrong clocks": c.Moved, "clock jumps": c.Jumped,
	} {
		if n == 0 {
			t.Errorf("no history had any %s", name)
		}
	}
}

// A scenario simulates a store, processes, an app, senders and an operator under random
// faults.
type scenario struct {
	t     *testing.T
	store *memstore.Store
	start time.Time

	policy *lock.Policy
	// off is the maximum error of the store's clock. AppLimit includes it as a margin.
	off  time.Duration
	wait time.Duration
	// journals is true if pending writes survive a crash.
	journals bool

	mu     sync.Mutex // guards the fields below
	random *rand.Rand
	faulty bool // faults may still happen
	procs  []*proc
	named  int
	events map[string]*ledger
	jumped time.Time // when the store's clock last jumped past all limits
	counts scenarioCounts
	all    sync.WaitGroup
	log    []string
}

// A ledger records one event's runs and effects in the app, and the responses to senders.
type ledger struct {
	held    time.Time // the earliest possible start of the last run's lease
	until   time.Time // the app is working on it until then
	effects int
	// reviewed is the number of effects at the operator's last decision.
	reviewed  int
	commits   []time.Time     // when each effect becomes visible
	lost      bool            // a 2xx was only in memory and may have been lost in a crash
	responses map[string]bool // bodies of 2xx responses
	replay    string
}

func newScenario(t *testing.T, seed uint64) *scenario {
	s := &scenario{t: t, store: statetest.NewStore(t), start: time.Now(), faulty: true, events: map[string]*ledger{}}
	s.random = rand.New(rand.NewPCG(seed, 1))
	s.policy = &lock.Policy{
		Lease:            s.upTo(3*time.Second) + time.Second,
		AppLimit:         s.upTo(5*time.Second) + 500*time.Millisecond,
		Retention:        time.Hour,
		OnUnknown:        lock.UnknownPolicy(s.pick(2)),
		Agent:            s.chance(33),
		Marker:           s,
		ResolvedResponse: &lock.Response{Status: 200, Body: []byte("marker")},
		KeepRequest:      s.chance(50),
	}
	s.wait = s.upTo(8 * time.Second)
	s.journals = s.chance(30)
	if s.chance(40) {
		s.off = s.upTo(5 * time.Second)
		s.policy.AppLimit += s.off
	}
	return s
}

func (s *scenario) pick(n int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.random.IntN(n)
}

func (s *scenario) upTo(d time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Duration(s.random.Int64N(int64(d)))
}

func (s *scenario) chance(percent int) bool { return s.pick(100) < percent }

// injectFault reports, with the given probability, that a fault should happen now.
func (s *scenario) injectFault(percent int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.faulty && s.random.IntN(100) < percent
}

func (s *scenario) note(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = append(s.log, fmt.Sprintf("%8.3f ", time.Since(s.start).Seconds())+fmt.Sprintf(format, args...))
}

func (s *scenario) count(n *int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*n++
}

// simulate runs senders while injecting faults. It then stops the faults, waits for all work
// to finish and checks the result.
func (s *scenario) simulate() {
	for range 3 {
		s.procs = append(s.procs, s.newProc(s.t.TempDir()))
	}
	ids := 1 + s.pick(3)
	var senders, disruptors sync.WaitGroup
	for i := range ids {
		id := fmt.Sprint("evt_", i)
		s.events[id] = &ledger{responses: map[string]bool{}}
		for range 1 + s.pick(3) {
			senders.Go(func() { s.sender(id) })
		}
	}
	for i := range s.procs {
		disruptors.Go(func() { s.disrupt(i) })
	}
	if s.off > 0 {
		disruptors.Go(s.clock)
	}
	disruptors.Wait()
	s.mu.Lock()
	s.faulty = false
	s.mu.Unlock()
	s.note("no more faults")
	senders.Wait()
	time.Sleep(30 * time.Second) // let pending writes finish
	s.all.Wait()
	s.check(ids)
	for _, p := range s.procs {
		p.end()
	}
	if s.t.Failed() {
		for _, l := range s.log {
			s.t.Log(l)
		}
	}
}

func (s *scenario) check(ids int) {
	for i := range ids {
		id := fmt.Sprint("evt_", i)
		l := s.events[id]
		records, err := s.store.Read(context.Background(), []lock.Key{item(id).Key})
		if err != nil {
			s.t.Fatal(err)
		}
		if r := records[0]; r.State != lock.StateDone && !l.lost {
			s.t.Errorf("%s has unexpected final state %s (%s)", id, r.State, r.Cause)
		}
		if l.effects == 0 {
			s.t.Errorf("%s was acknowledged and had no effect", id)
		}
	}
	for i, p := range s.procs {
		if n := p.gate.Pending(); n != 0 {
			s.t.Errorf("process %d still has %d pending writes", i, n)
		}
		if n := p.gate.InFlight(); n != 0 {
			s.t.Errorf("process %d has %d attempts in flight", i, n)
		}
	}
}

// sender delivers an event until it is acknowledged.
func (s *scenario) sender(id string) {
	time.Sleep(s.upTo(10 * time.Second))
	for range 2000 {
		if s.deliver(id) {
			return
		}
		time.Sleep(100*time.Millisecond + s.upTo(3*time.Second))
	}
	s.t.Errorf("%s is never acknowledged", id)
}

// deliver makes one delivery to some process, and reports whether it was
// acknowledged.
func (s *scenario) deliver(id string) bool {
	s.mu.Lock()
	p := s.procs[s.random.IntN(len(s.procs))]
	s.mu.Unlock()
	ctx := context.Background()
	if s.injectFault(10) {
		hurry, cancel := context.WithTimeout(ctx, s.upTo(2*time.Second))
		defer cancel()
		ctx = hurry
	}
	req := &lock.Request{Items: []lock.Item{item(id)}, Policy: s.policy, Wait: s.wait, Request: func() []byte { return []byte(id) }}
	d := p.gate.Begin(ctx, req)
	switch d.Verdict {
	case lock.Run:
		return s.run(p, id, d.Attempt)
	case lock.Replay:
		if p.isDead() {
			return false
		}
		s.replayed(id, string(d.Response.Body))
		return true
	case lock.Held:
		s.count(&s.counts.Held)
		if s.chance(30) {
			s.operator(id)
		}
	}
	return false
}

// replayed checks the response that a duplicate received.
func (s *scenario) replayed(id, body string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.Replays++
	l := s.events[id]
	if !l.responses[body] {
		s.t.Errorf("%s: replayed %q, which the app never returned", id, body)
	}
	if l.replay != "" && l.replay != body {
		s.t.Errorf("%s: the stored response changed from %q to %q", id, l.replay, body)
	}
	l.replay = body
}

// run forwards and settles an attempt as the proxy would. It reports whether the sender
// received a 2xx.
func (s *scenario) run(p *proc, id string, a *lock.Attempt) bool {
	if s.injectFault(15) {
		time.Sleep(s.upTo(4 * time.Second)) // paused before the first byte
	}
	if p.isDead() {
		a.Settle(lock.Outcome{State: lock.StateReleased, Cause: lock.CauseUnsent})
		return false
	}
	if err := a.Start(); err != nil || p.isDead() {
		s.note("%s start: %v", id, err)
		a.Settle(lock.Outcome{State: lock.StateReleased, Cause: lock.CauseUnsent})
		return false
	}
	body := fmt.Sprint(id, " attempt ", a.Number(), " of ", p.name)
	outcome, ok := s.app(id, body, a)
	if s.injectFault(20) {
		time.Sleep(s.upTo(6 * time.Second)) // paused before the settle
	}
	got := a.Settle(outcome)
	if got == lock.SettlePending {
		s.count(&s.counts.Pending)
	}
	s.note("%s settled %s: %d (dead %v)", body, outcome.State, got, p.isDead())
	if ok && got != lock.SettleSaved && !s.journals {
		s.mu.Lock()
		s.events[id].lost = true // if the process dies too early
		s.mu.Unlock()
	}
	return ok && !p.isDead()
}

// app simulates the app and returns the outcome that the proxy sees, and whether it is a
// 2xx. The app keeps working if the connection breaks.
func (s *scenario) app(id, body string, a *lock.Attempt) (lock.Outcome, bool) {
	latency := s.upTo(s.policy.AppLimit - s.off)
	kind := s.pick(10)
	effect := kind < 4 || s.chance(50)
	breaks := s.injectFault(30)
	// Do not call the attempt with s.mu held. It waits for a renewal, whose store call needs s.mu.
	secondRun := a.SecondRun()

	s.mu.Lock()
	l := s.events[id]
	now := time.Now()
	if l.until.After(now) && !s.jumped.After(l.held) {
		s.t.Errorf("%s overlaps the previous run by %v", body, l.until.Sub(now))
	}
	l.held = now.Add(-s.policy.Lease)
	hasMarker := s.policy.Agent && l.effects > 0
	if l.effects > l.reviewed && !hasMarker {
		if !secondRun {
			s.t.Errorf("%s follows an effect but is not reported as a second run", body)
		}
		if s.policy.OnUnknown != lock.RetryUnknown && effect {
			s.t.Errorf("%s: second effect under hold", body)
		}
	}
	if secondRun {
		s.counts.SecondRuns++
	}
	l.until = now.Add(latency)
	s.counts.Runs++
	if breaks {
		s.counts.Broken++
	}
	happens := effect && kind != 4 && kind != 5 && !hasMarker
	if happens {
		// Count the effect immediately, so that an overlapping run detects it.
		l.effects++
		s.counts.Effects++
		l.commits = append(l.commits, now.Add(time.Duration(s.random.Int64N(int64(latency)+1))))
	}
	if kind < 4 {
		l.responses[body] = true
	}
	s.mu.Unlock()
	s.note("%s runs for %v: kind %d, effect %v, breaks %v", body, latency, kind, happens, breaks)

	if breaks {
		time.Sleep(s.upTo(latency + 1))
		return broken, false
	}
	time.Sleep(latency)
	switch {
	case kind < 4:
		return done(body), true
	case kind < 6:
		return released, false // a 404: nothing happened
	default:
		return serverError, false
	}
}

// Ask implements lock.Resolver as if each effect were committed with a marker.
func (s *scenario) Ask(_ context.Context, q lock.Question) (lock.Answer, error) {
	time.Sleep(s.upTo(50 * time.Millisecond))
	if s.injectFault(20) {
		return lock.Answer{Finding: lock.TookEffect}, gatetest.ErrConnLost
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.Consulted++
	l := s.events[q.Claim.Text]
	for _, at := range l.commits {
		if !at.After(time.Now()) {
			l.responses["marker"] = true
			return lock.Answer{Finding: lock.TookEffect}, nil
		}
	}
	return lock.Answer{Finding: lock.NoEffect}, nil
}

// operator simulates a person who resolves an unknown event. If the event took effect in the
// simulated app, it marks the event done 80% of the time. In all other cases it allows a
// retry.
func (s *scenario) operator(id string) {
	records, err := s.store.Read(context.Background(), []lock.Key{item(id).Key})
	if err != nil || records[0].State != lock.StateUnknown || records[0].MayRunFor > 0 {
		return
	}
	choice := decision.Decision{
		Verb: decision.Reopen, Key: item(id).Key, Version: records[0].Version,
		Who: "op", Why: "checked the ledger", Retention: time.Hour,
	}
	s.mu.Lock()
	l := s.events[id]
	l.reviewed = l.effects
	had := l.effects > 0
	s.mu.Unlock()
	if had && s.chance(80) {
		choice.Verb, choice.Response = decision.Done, &lock.Response{Status: 200, Body: []byte("operator")}
		s.mu.Lock()
		l.responses["operator"] = true
		s.mu.Unlock()
	}
	reported := decision.Decide(context.Background(), s.store.Sibling(), []decision.Decision{choice})[0]
	s.note("operator applied %s to %s: %v", choice.Verb, id, reported.Err)
}

// disrupt randomly freezes, kills or disconnects process i.
func (s *scenario) disrupt(i int) {
	for range 4 {
		time.Sleep(s.upTo(12 * time.Second))
		s.mu.Lock()
		p := s.procs[i]
		s.mu.Unlock()
		switch s.pick(3) {
		case 0:
			s.count(&s.counts.Freezes)
			p.freeze(s.upTo(8 * time.Second))
		case 1:
			s.count(&s.counts.Kills)
			s.note("%s is killed", p.name)
			p.kill()
			s.all.Go(p.end)
			next := s.newProc(p.dir)
			s.mu.Lock()
			s.procs[i] = next
			s.mu.Unlock()
		default:
			p.outage(s.upTo(8 * time.Second))
		}
	}
}

// clock simulates drift by moving the store's clock back and forth by up to s.off. Under
// RetryUnknown it may also make one forward jump that is longer than the lease and the app
// limit.
func (s *scenario) clock() {
	ahead := time.Duration(0)
	for range 6 {
		time.Sleep(s.upTo(6 * time.Second))
		next := s.upTo(s.off)
		s.store.Advance(next - ahead)
		ahead = next
		s.count(&s.counts.Moved)
		s.note("the store's clock is %v ahead", ahead)
		if s.policy.OnUnknown == lock.RetryUnknown && s.chance(8) {
			s.mu.Lock()
			s.jumped = time.Now()
			s.counts.Jumped++
			s.mu.Unlock()
			s.store.Advance(s.policy.Lease + s.policy.AppLimit + s.upTo(time.Minute))
			s.note("the store's clock jumps")
			return
		}
	}
}

// A proc is one simulated process. It implements lock.Store as that process's faulty
// connection.
type proc struct {
	w     *scenario
	name  string
	dir   string
	gate  *lock.Gate
	store *memstore.Store

	journal *journal.Journal
	janitor *janitor.Janitor

	mu     sync.Mutex // guards the fields below
	dead   bool
	out    time.Time     // the store is unreachable until this time
	thawed chan struct{} // closed when the freeze ends
}

func (s *scenario) newProc(dir string) *proc {
	p := &proc{w: s, dir: dir, store: s.store.Sibling()}
	s.mu.Lock()
	p.name = fmt.Sprint("p", s.named)
	s.named++
	s.mu.Unlock()
	var kept lock.Journal
	if s.journals {
		opened, err := journal.Open(dir, 0)
		if err != nil {
			s.t.Error(err)
		}
		p.journal, kept = opened, opened
	}
	p.gate = lock.NewGate(batcher.New(p, 500*time.Millisecond), lock.Options{
		StoreTimeout: 500 * time.Millisecond, CacheSize: 1 << 20, Journal: kept,
		Observe: func(e lock.Event) {
			switch e.Kind {
			case lock.EventFenced:
				s.count(&s.counts.Fenced)
			case lock.EventLeaseExpired:
				s.count(&s.counts.Expired)
			}
		},
	})
	p.janitor = janitor.Start(p.gate, sweptCatalog{p.store, s}, janitor.Options{
		Namespace: "shop", Lease: 4 * time.Second, Policies: map[string]*lock.Policy{"stripe": s.policy},
	})
	return p
}

func (p *proc) isDead() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dead
}

func (p *proc) freeze(d time.Duration) {
	thawed := make(chan struct{})
	p.mu.Lock()
	p.thawed = thawed
	p.mu.Unlock()
	p.w.note("%s is frozen for %v", p.name, d)
	time.Sleep(d)
	close(thawed)
	p.mu.Lock()
	p.thawed = nil
	p.mu.Unlock()
}

func (p *proc) outage(d time.Duration) {
	p.mu.Lock()
	p.out = time.Now().Add(d)
	p.mu.Unlock()
	p.w.note("%s has no store for %v", p.name, d)
}

func (p *proc) kill() {
	p.mu.Lock()
	p.dead = true
	p.mu.Unlock()
	if p.journal != nil {
		_ = p.journal.Close() // a killed process cannot write to it
	}
}

// end stops the process's goroutines. A killed process's remaining store calls fail.
func (p *proc) end() {
	p.janitor.Close()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	err := p.gate.Close(ctx)
	if p.isDead() {
		return
	}
	if p.journal != nil {
		err = errors.Join(err, p.journal.Close())
	}
	if err != nil {
		p.w.t.Errorf("close %s: %v", p.name, err)
	}
}

// pass blocks while the process is frozen or disconnected. It reports whether the call is
// applied and whether its reply arrives.
func (p *proc) pass(ctx context.Context) (applied, replied bool) {
	p.mu.Lock()
	thawed, out, dead := p.thawed, p.out, p.dead
	p.mu.Unlock()
	if thawed != nil {
		<-thawed
	}
	if dead {
		return false, false
	}
	if time.Until(out) > 0 {
		select {
		case <-time.After(time.Until(out)):
		case <-ctx.Done():
			return false, false
		}
	}
	time.Sleep(p.w.upTo(5 * time.Millisecond))
	if ctx.Err() != nil || p.isDead() {
		return false, false
	}
	if p.w.injectFault(12) {
		p.w.count(&p.w.counts.Faults)
		return p.w.chance(50), false
	}
	return true, true
}

// Apply implements lock.Store. It may lose the write, lose the reply or apply the write
// late.
func (p *proc) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	applied, replied := p.pass(ctx)
	if !applied {
		if p.w.injectFault(50) {
			late := append([]lock.Change(nil), batch...)
			p.w.all.Go(func() {
				time.Sleep(p.w.upTo(10 * time.Second))
				_, _ = p.store.Apply(context.Background(), late)
			})
		}
		return nil, gatetest.ErrConnLost
	}
	results, err := p.store.Apply(ctx, batch)
	for i, r := range results {
		if r.Applied(batch[i]) && r.Current.Flags.Has(lock.FlagLate) {
			p.w.count(&p.w.counts.Late)
		}
	}
	if !replied {
		return nil, gatetest.ErrConnLost
	}
	if p.w.injectFault(5) {
		for i := 0; i < len(results); i += 2 {
			results[i] = lock.Result{Err: gatetest.ErrConnLost}
		}
	}
	return results, err
}

func (p *proc) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	if _, replied := p.pass(ctx); !replied {
		return nil, gatetest.ErrConnLost
	}
	return p.store.Read(ctx, keys)
}

func (p *proc) Close() error { return nil }

// A sweptCatalog counts the sweeps that find an expired lease.
type sweptCatalog struct {
	lock.Catalog
	w *scenario
}

func (c sweptCatalog) List(ctx context.Context, f lock.Filter, after lock.Cursor, limit int) ([]lock.Record, error) {
	records, err := c.Catalog.List(ctx, f, after, limit)
	if f.LeaseExpired && len(records) > 0 {
		c.w.count(&c.w.counts.Swept)
	}
	return records, err
}
