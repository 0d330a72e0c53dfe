package fleet

import (
	"context"
	"time"

	"oncegate/telemetry/money"
)

// Retention is how long an hour's counts are kept. They hold nothing personal.
const Retention = 35 * 24 * time.Hour

// Counts are figures of a route's deliveries. A batch is one delivery, as in the metrics.
type Counts struct {
	Results     map[string]int64 `json:"results,omitempty"`
	WouldRefuse map[string]int64 `json:"would_refuse,omitempty"`
	Duplicates  int64            `json:"duplicates,omitempty"`
	Late        int64            `json:"late,omitempty"`
	// Stored are the deliveries that were new to the inbox, and Attempts its own, by result.
	Stored   int64            `json:"stored,omitempty"`
	Attempts map[string]int64 `json:"attempts,omitempty"`
	// Effects are by Effect, and so are the amounts of the same deliveries.
	Effects [effects]int64      `json:"effects"`
	Money   [effects]money.Sums `json:"money"`
}

// An Effect is what oncegate did about a second run of an event. The numbers are stored.
type Effect int

// The effects.
const (
	Stopped   Effect = iota // the event was done or in the inbox, and the delivery was answered without the app
	Avoided                 // an attempt was running or may have taken effect, and the delivery was put off
	SecondRun               // it ran after an attempt that may have taken effect
	WouldStop               // it was only observed, and enforcing would have stopped it
	effects
)

// Add adds other counts.
func (c *Counts) Add(other *Counts) {
	for word, n := range other.Results {
		add(&c.Results, word, n)
	}
	for word, n := range other.WouldRefuse {
		add(&c.WouldRefuse, word, n)
	}
	for word, n := range other.Attempts {
		add(&c.Attempts, word, n)
	}
	c.Stored += other.Stored
	c.Duplicates += other.Duplicates
	c.Late += other.Late
	for e := range effects {
		c.Effects[e] += other.Effects[e]
		c.Money[e].Merge(other.Money[e])
	}
}

func add(to *map[string]int64, word string, n int64) {
	if *to == nil {
		*to = map[string]int64{}
	}
	(*to)[word] += n
}

// An Hour is what all replicas counted in one hour.
type Hour struct {
	Start  time.Time         `json:"-"`
	Routes map[string]Counts `json:"routes"`
	// Added is, by replica, the number of its last addition: one whose reply was lost is
	// sent again, and counts once.
	Added map[string]uint64 `json:"added"`
}

const hourKind = "hour/"

func hourName(at time.Time) string { return at.UTC().Format("2006-01-02T15") }

// Hours returns each hour from the one that holds from to the one that holds to.
func (r Registry) Hours(ctx context.Context, from, to time.Time) ([]Hour, error) {
	from = from.UTC().Truncate(time.Hour)
	var names []string
	for at := from; !at.After(to); at = at.Add(time.Hour) {
		names = append(names, hourName(at))
	}
	documents, err := read[Hour](ctx, r, hourKind, names...)
	hours := make([]Hour, len(documents))
	for i, d := range documents {
		hours[i] = Hour{Start: from.Add(time.Duration(i) * time.Hour), Routes: d.value.Routes, Added: d.value.Added}
	}
	return hours, err
}

func (h *Hour) add(routes map[string]Counts) {
	if h.Routes == nil {
		h.Routes = map[string]Counts{}
	}
	for route, counts := range routes {
		sum := h.Routes[route]
		sum.Add(&counts)
		h.Routes[route] = sum
	}
}

// addHour adds a replica's counts, unless those of that number were added before.
func (r Registry) addHour(ctx context.Context, replica string, number uint64, counted *Hour) error {
	return update(ctx, r, hourKind+hourName(counted.Start), Retention+time.Hour, func(h *Hour) bool {
		if h.Added[replica] >= number {
			return false
		}
		if h.Added == nil {
			h.Added = map[string]uint64{}
		}
		h.Added[replica] = number
		h.add(counted.Routes)
		return true
	})
}
