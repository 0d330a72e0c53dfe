package fleet

import (
	"context"
	"crypto/rand"
	"log/slog"
	mathrand "math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"oncegate/internal/sleep"
	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// MemberOptions configure a Member. No field may be nil.
type MemberOptions struct {
	Host, Version string
	Counter       *Counter
	Load          func() Load
	// Rejected returns samples of rejected deliveries, newest first.
	Rejected func() []deliverylog.RejectionSample
	Log      *slog.Logger
	// EndsAbruptly is true if the process normally ends without calling Leave. It then counts as
	// stopped, not as missing.
	EndsAbruptly bool
}

const (
	// Interval is how often a replica publishes its status.
	Interval   = 5 * time.Second
	enrolEvery = time.Minute
	// maxUnsent limits how many hours of counts are buffered during a store outage.
	maxUnsent = 72
)

// A Member publishes this replica's status. Call Run once, and Leave after Run returns. The
// other methods are safe for concurrent use.
type Member struct {
	registry Registry
	timed    Registry // registry, with a timeout for each round trip
	o        MemberOptions

	enrolled time.Time // used only by Run and Leave

	counting sync.Mutex // guards unsent, sent and added
	unsent   []Hour     // unsent[0] gets the sequence number added+1
	sent     bool       // unsent[0] may already be in the store, so it must not change
	added    uint64

	mu           sync.Mutex // guards self.Reloads and heartbeatErr
	self         Replica
	heartbeatErr error
}

// NewMember returns a member that has written nothing yet.
func NewMember(r Registry, o MemberOptions) *Member {
	return &Member{registry: r, timed: Registry{timedStore{r.Store}, r.Namespace}, o: o, self: Replica{
		ID: strings.ToLower(rand.Text()[:10]), Host: o.Host, Version: o.Version, State: ReplicaUp, Started: time.Now().UTC(),
	}}
}

// ID returns this replica's random ID.
func (m *Member) ID() string { return m.self.ID }

// Self returns this replica's current status, without using the store.
func (m *Member) Self() Replica {
	m.mu.Lock()
	self := m.self
	m.mu.Unlock()
	self.LastSeen = time.Now().UTC()
	self.Load = m.o.Load()
	self.Rejected = sample(m.o.Rejected())
	for i := range self.Rejected {
		self.Rejected[i].Server = self.Host
	}
	return self
}

// HeartbeatError returns why this replica's latest heartbeat could not be saved, or nil.
func (m *Member) HeartbeatError() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.heartbeatErr
}

// Reloaded records a configuration reload.
func (m *Member) Reloaded() {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.self.Reloads
	m.self.Reloads = append([]time.Time{time.Now().UTC()}, before[:min(len(before), maxReloads-1)]...)
}

// Run regularly publishes this replica's status until ctx is done.
func (m *Member) Run(ctx context.Context) {
	for {
		m.gather()
		err := m.share(ctx, ReplicaUp)
		if err != nil && ctx.Err() == nil { // store outages are reported elsewhere
			m.o.Log.Debug("cannot publish replica status; will retry", "error", err)
		}
		if !sleep.For(ctx, Interval-mathrand.N(Interval/5)) { // jitter reduces write conflicts
			return
		}
	}
}

// Leave publishes the final counts and marks this replica as stopped.
func (m *Member) Leave(ctx context.Context) error {
	m.gather()
	return m.share(ctx, ReplicaStopped)
}

// Unlist removes this replica from the list of replicas, unless it has failures that are still
// reported. Call it after Leave has succeeded. After an error, a running replica does it later.
func (m *Member) Unlist(ctx context.Context) error {
	self := m.Self()
	if self.hasRecentFailures() {
		return nil
	}
	return update(ctx, m.timed, rosterName, replicaRetention, func(ids *[]string) bool {
		*ids = slices.DeleteFunc(*ids, func(id string) bool { return id == self.ID })
		return true
	})
}

// gather resets the delivery Counter and queues its counts in m.unsent, to be written to the
// store. They count towards the current hour or, if the queue is full, towards the last
// queued hour.
func (m *Member) gather() {
	m.counting.Lock()
	defer m.counting.Unlock()
	routes := m.o.Counter.take()
	if len(routes) == 0 {
		return
	}
	start := time.Now().Truncate(time.Hour)
	// The first queued hour must not change once it has been sent, because it may be stored.
	open := m.unsent
	if m.sent && len(open) > 0 {
		open = open[1:]
	}
	if len(open) > 0 {
		last := &open[len(open)-1]
		if last.Start.Equal(start) || len(m.unsent) == maxUnsent {
			last.add(routes)
			return
		}
	}
	m.unsent = append(m.unsent, Hour{Start: start, Routes: routes})
}

// beat saves a heartbeat, and returns the status that it contains.
func (m *Member) beat(ctx context.Context, state string) (Replica, error) {
	self := m.Self()
	self.State = state
	return self, put(ctx, m.timed, replicaKind+self.ID, replicaRetention, heartbeat{self, self.Rejected, m.o.EndsAbruptly, self.Own})
}

func (m *Member) share(ctx context.Context, state string) error {
	self, err := m.beat(ctx, state)
	if err == nil && self.StoreUnusable && !m.o.Load().StoreUnusable {
		// The store has just recovered, so the heartbeat reports an outage that is over.
		self, err = m.beat(ctx, state)
	}
	m.mu.Lock()
	m.heartbeatErr = err
	m.mu.Unlock()
	if err != nil {
		return err
	}
	if time.Since(m.enrolled) > enrolEvery {
		if err := m.timed.enrol(ctx, self.ID); err != nil {
			return err
		}
		m.enrolled = time.Now()
	}
	m.counting.Lock()
	defer m.counting.Unlock()
	began := time.Now()
	for range len(m.unsent) {
		if state == ReplicaUp && time.Since(began) > Interval {
			break // do not let the backlog from a long outage delay the heartbeat
		}
		first, number := m.unsent[0], m.added+1
		m.sent = true
		m.counting.Unlock()
		err := m.timed.addHour(ctx, self.ID, number, &first)
		m.counting.Lock()
		if err != nil {
			return err
		}
		m.added = number
		m.unsent = m.unsent[1:]
		m.sent = false
	}
	return nil
}

// Hours is like Registry.Hours, but includes this replica's unpublished counts.
func (m *Member) Hours(ctx context.Context, from, to time.Time) ([]Hour, error) {
	m.gather()
	m.counting.Lock()
	added, own := m.added, make([]Hour, len(m.unsent))
	for i, h := range m.unsent {
		own[i].Start = h.Start
		own[i].add(h.Routes)
	}
	m.counting.Unlock()
	hours, err := m.registry.Hours(ctx, from, to)
	for i := range hours {
		for n, h := range own {
			if hours[i].Start.Equal(h.Start) && hours[i].Added[m.self.ID] <= added+uint64(n) {
				hours[i].add(h.Routes)
			}
		}
	}
	return hours, err
}

// A timedStore gives each store call its own timeout of Interval. Publishing a replica's
// status takes several calls. If they shared one timeout, the last call to a slow but
// working store would time out and count as a store failure.
type timedStore struct{ lock.Store }

func (s timedStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, Interval)
	defer cancel()
	return s.Store.Apply(ctx, batch)
}

func (s timedStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, Interval)
	defer cancel()
	return s.Store.Read(ctx, keys)
}
