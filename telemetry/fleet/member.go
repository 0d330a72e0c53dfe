package fleet

import (
	"context"
	"crypto/rand"
	"log/slog"
	"maps"
	mathrand "math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
)

// MemberOptions say what a replica shares, and what it follows. All are required.
type MemberOptions struct {
	Host, Version string
	Counter       *Counter
	Load          func() Load
	// Refused returns samples, the newest first.
	Refused func() []deliverylog.RefusalSample
	// Routes returns the names of the routes there are.
	Routes func() []string
	// Switched is told which of them are off, whenever that changes; one call at a time.
	Switched func(off []string)
	Log      *slog.Logger
}

const (
	// Interval is how far what replicas share may be behind.
	Interval   = 5 * time.Second
	enrolEvery = time.Minute
	// maxUnsent bounds the hours that are held while the store is away.
	maxUnsent = 72
)

// A Member is this replica's part in the fleet. Run is called once, and Leave after it has
// returned; the other methods may be called at any time.
type Member struct {
	registry Registry
	timed    Registry // the same, with a timeout for each round trip
	o        MemberOptions

	enrolled time.Time // belongs to Run, and then to Leave

	counting sync.Mutex // guards what follows
	unsent   []Hour     // the first is added under the number added+1
	sent     bool       // it may have been, and must stay as it is
	added    uint64

	mu   sync.Mutex // guards self.Reloads
	self Replica

	following sync.Mutex // guards off; held while switches are read and Switched runs
	off       map[string]*Note
}

// NewMember returns a member that has written nothing yet.
func NewMember(r Registry, o MemberOptions) *Member {
	return &Member{registry: r, timed: Registry{timedStore{r.Store}, r.Namespace}, o: o, self: Replica{
		ID: strings.ToLower(rand.Text()[:10]), Host: o.Host, Version: o.Version, State: ReplicaUp, Started: time.Now().UTC(),
	}}
}

// Self describes this replica as it is now, store or no store.
func (m *Member) Self() Replica {
	m.mu.Lock()
	self := m.self
	m.mu.Unlock()
	self.LastSeen, self.Load, self.Refused = time.Now().UTC(), m.o.Load(), sample(m.o.Refused())
	return self
}

// Reloaded notes that a new configuration was taken over.
func (m *Member) Reloaded() {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.self.Reloads
	m.self.Reloads = append([]time.Time{time.Now().UTC()}, before[:min(len(before), maxReloads-1)]...)
}

// Run shares and follows until ctx is over.
func (m *Member) Run(ctx context.Context) {
	for {
		m.gather()
		err := m.Follow(ctx)
		if err == nil {
			err = m.share(ctx, ReplicaUp)
		}
		if err != nil && ctx.Err() == nil { // a store that is away has louder voices
			m.o.Log.Debug("this replica's counts and state are shared later", "error", err)
		}
		select {
		case <-time.After(Interval - mathrand.N(Interval/5)): // so that replicas don't meet each time
		case <-ctx.Done():
			return
		}
	}
}

// Leave shares the last counts, and says that this replica has stopped.
func (m *Member) Leave(ctx context.Context) error {
	m.gather()
	return m.share(ctx, ReplicaStopped)
}

// Follow reads which routes are switched off. While the store is away, those that are off
// come back at their time all the same.
func (m *Member) Follow(ctx context.Context) error {
	m.following.Lock()
	defer m.following.Unlock()
	before := slices.Sorted(maps.Keys(m.off))
	off, err := m.timed.Notes(ctx, Off, m.o.Routes())
	if err == nil {
		m.off = off
	}
	maps.DeleteFunc(m.off, func(_ string, n *Note) bool { return time.Until(n.Until) <= 0 })
	if now := slices.Sorted(maps.Keys(m.off)); !slices.Equal(now, before) {
		m.o.Switched(now)
	}
	return err
}

// gather takes the counter's counts for this hour's.
func (m *Member) gather() {
	m.counting.Lock()
	defer m.counting.Unlock()
	routes := m.o.Counter.take()
	if len(routes) == 0 {
		return
	}
	start, n := time.Now().Truncate(time.Hour), len(m.unsent)
	if (n > 1 || n == 1 && !m.sent) && (m.unsent[n-1].Start.Equal(start) || n == maxUnsent) {
		m.unsent[n-1].add(routes)
		return
	}
	m.unsent = append(m.unsent, Hour{Start: start, Routes: routes})
}

func (m *Member) share(ctx context.Context, state string) error {
	self := m.Self()
	self.State = state
	if err := put(ctx, m.timed, replicaKind+self.ID, replicaRetention, heartbeat{self, self.Refused}); err != nil {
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
			break // switches and heartbeat don't wait for the hours of a long outage
		}
		first, number := m.unsent[0], m.added+1
		m.sent = true
		m.counting.Unlock()
		err := m.timed.addHour(ctx, self.ID, number, &first)
		m.counting.Lock()
		if err != nil {
			return err
		}
		m.added, m.unsent, m.sent = number, m.unsent[1:], false
	}
	return nil
}

// Hours is Registry.Hours with what this replica has not shared yet.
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

// A timedStore gives each round trip an Interval. Under one timeout for all of a round's, the
// last would never be made in a store that is slow, and count as its failure.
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
