package lock

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// SeriesKey returns the key of a series: the deliveries about one object in which a later
// delivery supersedes an earlier one. name must be unique among the series of that object
// kind.
func SeriesKey(namespace, kind, name string) Key { return KeyOf(namespace, objectScope+kind, name) }

// A series is an object's ordering record: it tracks which deliveries about the object are
// the newest. Any process may update it by compare-and-set. It is separate from the object's
// lock, which only the holder may write.
type series struct {
	record Record // its token changes only if the record is deleted and created again

	// NewestDone is the stamp of the newest event that is known to be done.
	NewestDone *Stamp `json:"took,omitempty"`
	// Candidates lists the events that may be newer, oldest first. Only their claims record
	// whether they took effect. Witnesses, operators and late responses therefore need not
	// update the series, and a crash cannot make the two disagree.
	Candidates []candidate `json:"candidates,omitempty"`

	// Arrived counts notifications. LastRun is the number of the last one that was sent,
	// whose response is in the record. Succeeded is the number of the last success before
	// it.
	Arrived   int64 `json:"arrived,omitempty"`
	LastRun   int64 `json:"answered,omitempty"`
	Succeeded int64 `json:"succeeded,omitempty"`
	// MergingSince is the record's age when workers started skipping notifications in favour
	// of later ones. It is reset to zero when a notification runs.
	MergingSince time.Duration `json:"merging_since,omitempty"`
}

// lastSuccess returns the sequence number of the last notification that RunLatest sent and
// that the app answered with a 2xx.
func (s *series) lastSuccess() int64 {
	if s.record.ResponseStatus/100 == 2 {
		return s.LastRun
	}
	return s.Succeeded
}

type candidate struct {
	Stamp  Stamp  `json:"stamp"` // for a notification, its number
	Digest Digest `json:"digest"`
}

const maxCandidates = 16

func (s *series) index(event Digest) int {
	return slices.IndexFunc(s.Candidates, func(c candidate) bool { return c.Digest == event })
}

// seriesOf decodes an object's ordering record from r, or returns a new one if r is absent.
// The fields are stored in r.Group, which is not encrypted, so that a lost encryption key
// cannot block an object forever.
func seriesOf(k Key, r *Record) (*series, error) {
	if !r.Exists() {
		return &series{record: Record{Key: k, Role: RoleObject, Token: NewToken()}}, nil
	}
	if r.Newer() {
		return nil, fmt.Errorf("read the object's ordering record: %w", errNewer)
	}
	s := &series{record: *r}
	if err := json.Unmarshal([]byte(r.Group), s); err != nil {
		return nil, fmt.Errorf("decode the object's ordering record: %w", err)
	}
	return s, nil
}

func (g *Gate) readSeries(ctx context.Context, k Key) (*series, error) {
	records, err := g.read(ctx, []Key{k})
	if err != nil {
		return nil, err
	}
	return seriesOf(k, &records[0])
}

// updateSeries reads an object's ordering record, calls change, and saves the result if
// change returns true. It repeats this after a conflict. If a reply from the store was lost,
// change may see its own earlier update.
func (g *Gate) updateSeries(ctx context.Context, k Key, retain time.Duration, drains bool, change func(*series) (bool, error)) error {
	s, err := g.readSeries(ctx, k)
	for err == nil {
		if write, err := change(s); err != nil || !write {
			return err
		}
		s.Candidates = s.Candidates[max(0, len(s.Candidates)-maxCandidates):]
		fields, _ := json.Marshal(s) // numbers and digests always marshal
		c := Change{Expect: s.record.Version, Next: s.record, Drains: drains}
		c.Next.Version, c.Next.Group, c.Next.Retain = NewVersion(), string(fields), max(retain, s.record.Retain)
		var results []Result
		if results, err = g.apply(ctx, []Change{c}); err != nil || results[0].Applied(c) {
			break
		}
		s, err = seriesOf(k, &results[0].Current)
	}
	return err
}

// seriesContext returns the context for updating an object's ordering record. Inbox workers
// get a longer deadline because no sender is waiting.
func (a *Attempt) seriesContext() (context.Context, context.CancelFunc) {
	if a.req.Due != nil {
		return a.g.backgroundContext(a.g.shutdown)
	}
	return a.g.deadline(), func() {}
}

// claimsOf reads the candidates' claims, which are in the same scope as event.
func (g *Gate) claimsOf(ctx context.Context, event Key, candidates []candidate) ([]Record, error) {
	keys := make([]Key, len(candidates))
	for i, c := range candidates {
		keys[i] = Key{Namespace: event.Namespace, Scope: event.Scope, Digest: c.Digest}
	}
	return g.read(ctx, keys)
}
