package fleet

import (
	"context"
	"time"
)

// Retention is how long hourly counts are kept. They contain no personal data.
const Retention = 35 * 24 * time.Hour

// Counts are a route's delivery counts. As in the metrics, a batch counts as one delivery.
type Counts struct {
	Results     map[string]int64 `json:"results,omitempty"`
	WouldReject map[string]int64 `json:"would_reject,omitempty"`
	Duplicates  int64            `json:"duplicates,omitempty"`
	Late        int64            `json:"late,omitempty"`
	// Stored counts deliveries that added an event to the inbox. Attempts counts the inbox's
	// attempts by result, and Retries counts operators' retries.
	Stored   int64            `json:"stored,omitempty"`
	Attempts map[string]int64 `json:"attempts,omitempty"`
	Retries  map[string]int64 `json:"retries,omitempty"`
	// Transactions counts transactions by outcome.TransactionClass.
	Transactions map[string]int64 `json:"transactions,omitempty"`
	// Effects is indexed by Effect.
	Effects [effects]int64 `json:"effects"`
}

// An Effect classifies how a duplicate was handled. The numeric values are stored, so do not
// reorder them.
type Effect int

// The effects.
const (
	Stopped   Effect = iota // not forwarded, because the event was done or in the inbox
	Avoided                 // postponed, because an attempt was running or may have taken effect
	SecondRun               // forwarded after an attempt that may have taken effect
	WouldStop               // forwarded in observe mode, but enforce mode would have stopped it
	effects
)

// Add adds other counts.
func (c *Counts) Add(other *Counts) {
	addAll(&c.Results, other.Results)
	addAll(&c.WouldReject, other.WouldReject)
	addAll(&c.Attempts, other.Attempts)
	addAll(&c.Retries, other.Retries)
	addAll(&c.Transactions, other.Transactions)
	c.Stored += other.Stored
	c.Duplicates += other.Duplicates
	c.Late += other.Late
	for e := range effects {
		c.Effects[e] += other.Effects[e]
	}
}

func addAll(to *map[string]int64, counts map[string]int64) {
	for word, n := range counts {
		add(to, word, n)
	}
}

func add(to *map[string]int64, word string, n int64) {
	if *to == nil {
		*to = map[string]int64{}
	}
	(*to)[word] += n
}

// An Hour contains the counts of all replicas for one hour.
type Hour struct {
	Start  time.Time         `json:"-"`
	Routes map[string]Counts `json:"routes"`
	// Added is the sequence number of each replica's last addition. It prevents double
	// counting when a write is repeated after a lost reply.
	Added map[string]uint64 `json:"added"`
}

const hourKind = "hour/"

func hourName(at time.Time) string { return at.UTC().Format("2006-01-02T15") }

// Hours returns every hour that overlaps the given time range.
func (r Registry) Hours(ctx context.Context, from, to time.Time) ([]Hour, error) {
	from = from.UTC().Truncate(time.Hour)
	var names []string
	for at := from; !at.After(to); at = at.Add(time.Hour) {
		names = append(names, hourName(at))
	}
	documents, err := read[Hour](ctx, r, hourKind, names...)
	hours := make([]Hour, len(documents))
	for i, d := range documents {
		hours[i] = Hour{Start: from.Add(time.Duration(i) * time.Hour), Routes: d.Value.Routes, Added: d.Value.Added}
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

// addHour adds one replica's delivery counts to the shared totals for their hour. number
// increases with each of the replica's additions. If the totals already include that number,
// addHour does nothing, so a retry cannot count twice.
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
