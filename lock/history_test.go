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
	"oncegate/lock/batcher"
	"oncegate/lock/decision"
	"oncegate/lock/internal/gatetest"
	"oncegate/lock/janitor"
	"oncegate/lock/journal"
	"oncegate/lock/memlock"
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
				w := newScenario(t, seed)
				w.simulate()
				total.add(&w.counts)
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
	store *memlock.Store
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
	w := &scenario{t: t, store: memlock.New(), start: time.Now(), faulty: true, events: map[string]*ledger{}}
	w.random = rand.New(rand.NewPCG(seed, 1))
	w.policy = &lock.Policy{
		Lease:            w.upTo(3*time.Second) + time.Second,
		AppLimit:         w.upTo(5*time.Second) + 500*time.Millisecond,
		Retention:        time.Hour,
		OnUnknown:        lock.UnknownPolicy(w.pick(2)),
		Agent:            w.chance(33),
		Marker:           w,
		ResolvedResponse: &lock.Response{Status: 200, Body: []byte("marker")},
		KeepRequest:      w.chance(50),
	}
	w.wait = w.upTo(8 * time.Second)
	w.journals = w.chance(30)
	if w.chance(40) {
		w.off = w.upTo(5 * time.Second)
		w.policy.AppLimit += w.off
	}
	return w
}

func (w *scenario) pick(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.random.IntN(n)
}

func (w *scenario) upTo(d time.Duration) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Duration(w.random.Int64N(int64(d)))
}

func (w *scenario) chance(percent int) bool { return w.pick(100) < percent }

// injectFault reports, with the given probability, that a fault should happen now.
func (w *scenario) injectFault(percent int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.faulty && w.random.IntN(100) < percent
}

func (w *scenario) note(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.log = append(w.log, fmt.Sprintf("%8.3f ", time.Since(w.start).Seconds())+fmt.Sprintf(format, args...))
}

func (w *scenario) count(n *int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	*n++
}

// simulate runs senders while injecting faults. It then stops the faults, waits for all work
// to finish and checks the result.
func (w *scenario) simulate() {
	for range 3 {
		w.procs = append(w.procs, w.newProc(w.t.TempDir()))
	}
	ids := 1 + w.pick(3)
	var senders, disruptors sync.WaitGroup
	for i := range ids {
		id := fmt.Sprint("evt_", i)
		w.events[id] = &ledger{responses: map[string]bool{}}
		for range 1 + w.pick(3) {
			senders.Go(func() { w.sender(id) })
		}
	}
	for i := range w.procs {
		disruptors.Go(func() { w.disrupt(i) })
	}
	if w.off > 0 {
		disruptors.Go(w.clock)
	}
	disruptors.Wait()
	w.mu.Lock()
	w.faulty = false
	w.mu.Unlock()
	w.note("no more faults")
	senders.Wait()
	time.Sleep(30 * time.Second) // let pending writes finish
	w.all.Wait()
	w.check(ids)
	for _, p := range w.procs {
		p.end()
	}
	if w.t.Failed() {
		for _, l := range w.log {
			w.t.Log(l)
		}
	}
}

func (w *scenario) check(ids int) {
	for i := range ids {
		id := fmt.Sprint("evt_", i)
		l := w.events[id]
		records, err := w.store.Read(context.Background(), []lock.Key{item(id).Key})
		if err != nil {
			w.t.Fatal(err)
		}
		if r := records[0]; r.State != lock.StateDone && !l.lost {
			w.t.Errorf("%s has unexpected final state %s (%s)", id, r.State, r.Cause)
		}
		if l.effects == 0 {
			w.t.Errorf("%s was acknowledged and had no effect", id)
		}
	}
	for i, p := range w.procs {
		if n := p.gate.Pending(); n != 0 {
			w.t.Errorf("process %d still has %d pending writes", i, n)
		}
		if n := p.gate.InFlight(); n != 0 {
			w.t.Errorf("process %d has %d attempts in flight", i, n)
		}
	}
}

// sender delivers an event until it is acknowledged.
func (w *scenario) sender(id string) {
	time.Sleep(w.upTo(10 * time.Second))
	for range 2000 {
		if w.deliver(id) {
			return
		}
		time.Sleep(100*time.Millisecond + w.upTo(3*time.Second))
	}
	w.t.Errorf("%s is never acknowledged", id)
}

// deliver makes one delivery to some process, and reports whether it was
// acknowledged.
func (w *scenario) deliver(id string) bool {
	w.mu.Lock()
	p := w.procs[w.random.IntN(len(w.procs))]
	w.mu.Unlock()
	ctx := context.Background()
	if w.injectFault(10) {
		hurry, cancel := context.WithTimeout(ctx, w.upTo(2*time.Second))
		defer cancel()
		ctx = hurry
	}
	a := &lock.Request{Items: []lock.Item{item(id)}, Policy: w.policy, Wait: w.wait, Request: func() []byte { return []byte(id) }}
	d := p.gate.Begin(ctx, a)
	switch d.Verdict {
	case lock.Run:
		return w.run(p, id, d.Attempt)
	case lock.Replay:
		if p.isDead() {
			return false
		}
		w.replayed(id, string(d.Response.Body))
		return true
	case lock.Held:
		w.count(&w.counts.Held)
		if w.chance(30) {
			w.operator(id)
		}
	}
	return false
}

// replayed checks the response that a duplicate received.
func (w *scenario) replayed(id, body string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counts.Replays++
	l := w.events[id]
	if !l.responses[body] {
		w.t.Errorf("%s: replayed %q, which the app never returned", id, body)
	}
	if l.replay != "" && l.replay != body {
		w.t.Errorf("%s: the stored response changed from %q to %q", id, l.replay, body)
	}
	l.replay = body
}

// run forwards and settles an attempt as the proxy would. It reports whether the sender
// received a 2xx.
func (w *scenario) run(p *proc, id string, a *lock.Attempt) bool {
	if w.injectFault(15) {
		time.Sleep(w.upTo(4 * time.Second)) // paused before the first byte
	}
	if p.isDead() {
		a.Settle(lock.Outcome{State: lock.StateReleased, Cause: lock.CauseUnsent})
		return false
	}
	if err := a.Start(); err != nil || p.isDead() {
		w.note("%s start: %v", id, err)
		a.Settle(lock.Outcome{State: lock.StateReleased, Cause: lock.CauseUnsent})
		return false
	}
	body := fmt.Sprint(id, " attempt ", a.Number(), " of ", p.name)
	outcome, ok := w.app(id, body, a)
	if w.injectFault(20) {
		time.Sleep(w.upTo(6 * time.Second)) // paused before the settle
	}
	got := a.Settle(outcome)
	if got == lock.SettlePending {
		w.count(&w.counts.Pending)
	}
	w.note("%s settled %s: %d (dead %v)", body, outcome.State, got, p.isDead())
	if ok && got != lock.SettleSaved && !w.journals {
		w.mu.Lock()
		w.events[id].lost = true // if the process dies too early
		w.mu.Unlock()
	}
	return ok && !p.isDead()
}

// app simulates the app and returns the outcome that the proxy sees, and whether it is a
// 2xx. The app keeps working if the connection breaks.
func (w *scenario) app(id, body string, a *lock.Attempt) (lock.Outcome, bool) {
	latency := w.upTo(w.policy.AppLimit - w.off)
	kind := w.pick(10)
	effect := kind < 4 || w.chance(50)
	breaks := w.injectFault(30)
	// Do not call the attempt with w.mu held. It waits for a renewal, whose store call needs w.mu.
	secondRun := a.SecondRun()

	w.mu.Lock()
	l := w.events[id]
	now := time.Now()
	if l.until.After(now) && !w.jumped.After(l.held) {
		w.t.Errorf("%s overlaps the previous run by %v", body, l.until.Sub(now))
	}
	l.held = now.Add(-w.policy.Lease)
	hasMarker := w.policy.Agent && l.effects > 0
	if l.effects > l.reviewed && !hasMarker {
		if !secondRun {
			w.t.Errorf("%s follows an effect but is not reported as a second run", body)
		}
		if w.policy.OnUnknown != lock.RetryUnknown && effect {
			w.t.Errorf("%s: second effect under hold", body)
		}
	}
	if secondRun {
		w.counts.SecondRuns++
	}
	l.until = now.Add(latency)
	w.counts.Runs++
	if breaks {
		w.counts.Broken++
	}
	happens := effect && kind != 4 && kind != 5 && !hasMarker
	if happens {
		// Count the effect immediately, so that an overlapping run detects it.
		l.effects++
		w.counts.Effects++
		l.commits = append(l.commits, now.Add(time.Duration(w.random.Int64N(int64(latency)+1))))
	}
	if kind < 4 {
		l.responses[body] = true
	}
	w.mu.Unlock()
	w.note("%s runs for %v: kind %d, effect %v, breaks %v", body, latency, kind, happens, breaks)

	if breaks {
		time.Sleep(w.upTo(latency + 1))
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
func (w *scenario) Ask(_ context.Context, q lock.Question) (lock.Answer, error) {
	time.Sleep(w.upTo(50 * time.Millisecond))
	if w.injectFault(20) {
		return lock.Answer{Finding: lock.TookEffect}, gatetest.ErrConnLost
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counts.Consulted++
	l := w.events[q.Claim.Text]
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
func (w *scenario) operator(id string) {
	records, err := w.store.Read(context.Background(), []lock.Key{item(id).Key})
	if err != nil || records[0].State != lock.StateUnknown || records[0].RunsUntil > 0 {
		return
	}
	choice := decision.Decision{
		Verb: decision.Reopen, Key: item(id).Key, Version: records[0].Version,
		Who: "op", Why: "checked the ledger", Retention: time.Hour,
	}
	w.mu.Lock()
	l := w.events[id]
	l.reviewed = l.effects
	had := l.effects > 0
	w.mu.Unlock()
	if had && w.chance(80) {
		choice.Verb, choice.Response = decision.Done, &lock.Response{Status: 200, Body: []byte("operator")}
		w.mu.Lock()
		l.responses["operator"] = true
		w.mu.Unlock()
	}
	reported := decision.Decide(context.Background(), w.store.Sibling(), []decision.Decision{choice})[0]
	w.note("operator applied %s to %s: %v", choice.Verb, id, reported.Err)
}

// disrupt randomly freezes, kills or disconnects process i.
func (w *scenario) disrupt(i int) {
	for range 4 {
		time.Sleep(w.upTo(12 * time.Second))
		w.mu.Lock()
		p := w.procs[i]
		w.mu.Unlock()
		switch w.pick(3) {
		case 0:
			w.count(&w.counts.Freezes)
			p.freeze(w.upTo(8 * time.Second))
		case 1:
			w.count(&w.counts.Kills)
			w.note("%s is killed", p.name)
			p.kill()
			w.all.Go(p.end)
			next := w.newProc(p.dir)
			w.mu.Lock()
			w.procs[i] = next
			w.mu.Unlock()
		default:
			p.outage(w.upTo(8 * time.Second))
		}
	}
}

// clock simulates drift by moving the store's clock back and forth by up to w.off. Under
// RetryUnknown it may also make one forward jump that is longer than the lease and the app
// limit.
func (w *scenario) clock() {
	ahead := time.Duration(0)
	for range 6 {
		time.Sleep(w.upTo(6 * time.Second))
		next := w.upTo(w.off)
		w.store.Advance(next - ahead)
		ahead = next
		w.count(&w.counts.Moved)
		w.note("the store's clock is %v ahead", ahead)
		if w.policy.OnUnknown == lock.RetryUnknown && w.chance(8) {
			w.mu.Lock()
			w.jumped = time.Now()
			w.counts.Jumped++
			w.mu.Unlock()
			w.store.Advance(w.policy.Lease + w.policy.AppLimit + w.upTo(time.Minute))
			w.note("the store's clock jumps")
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
	store *memlock.Store

	journal *journal.Journal
	janitor *janitor.Janitor

	mu     sync.Mutex // guards the fields below
	dead   bool
	out    time.Time     // the store is unreachable until this time
	thawed chan struct{} // closed when the freeze ends
}

func (w *scenario) newProc(dir string) *proc {
	p := &proc{w: w, dir: dir, store: w.store.Sibling()}
	w.mu.Lock()
	p.name = fmt.Sprint("p", w.named)
	w.named++
	w.mu.Unlock()
	var kept lock.Journal
	if w.journals {
		opened, err := journal.Open(dir, 0)
		if err != nil {
			w.t.Error(err)
		}
		p.journal, kept = opened, opened
	}
	p.gate = lock.NewGate(batcher.New(p, 500*time.Millisecond), lock.Options{
		StoreTimeout: 500 * time.Millisecond, CacheSize: 1 << 20, Journal: kept,
		Observe: func(e lock.Event) {
			switch e.Kind {
			case lock.EventFenced:
				w.count(&w.counts.Fenced)
			case lock.EventLeaseExpired:
				w.count(&w.counts.Expired)
			}
		},
	})
	p.janitor = janitor.Start(p.gate, sweptCatalog{p.store, w}, janitor.Options{
		Namespace: "shop", Lease: 4 * time.Second, Policies: map[string]*lock.Policy{"stripe": w.policy},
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
		if r.Applied(batch[i]) && r.Current.Mark.Has(lock.MarkLate) {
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
