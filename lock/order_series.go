package lock

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// SeriesKey returns the key of what is remembered of a series: those deliveries about one
// object of which a later one takes the place of an earlier. Name is any text that tells it
// from the other series of its kind of object.
func SeriesKey(namespace, kind, name string) Key { return KeyOf(namespace, objectScope+kind, name) }

// A series is the record under such a key. It is apart from the object's turn, which only its
// holder may write: anybody changes this one, by compare-and-set.
type series struct {
	record Record // its token stays the same for as long as it exists

	// Took is the stamp of the newest event that is known to be done.
	Took *Stamp `json:"took,omitempty"`
	// Candidates are the events that may be newer, the oldest first. Whether one took effect
	// is for its claim to say: so a witness, an operator and a late 2xx count by themselves,
	// and no crash between two writes makes this lie.
	Candidates []candidate `json:"candidates,omitempty"`

	// Arrived counts notifications. Answered is the number of the last one that was run, and
	// the record has its answer; Succeeded that of the last success before it.
	Arrived   int64 `json:"arrived,omitempty"`
	Answered  int64 `json:"answered,omitempty"`
	Succeeded int64 `json:"succeeded,omitempty"`
	// MergingSince is the record's age when workers began to leave notifications to later ones
	// that have not run; zero: one has run since.
	MergingSince time.Duration `json:"merging_since,omitempty"`
}

// lastSuccess returns the number of the last notification whose waiting sender got a 2xx.
func (s *series) lastSuccess() int64 {
	if s.record.AnswerStatus/100 == 2 {
		return s.Answered
	}
	return s.Succeeded
}

type candidate struct {
	Stamp  Stamp  `json:"stamp"` // of a notification, its number
	Digest Digest `json:"digest"`
}

const maxCandidates = 16

func (s *series) index(event Digest) int {
	return slices.IndexFunc(s.Candidates, func(c candidate) bool { return c.Digest == event })
}

// seriesOf decodes what stands, which may be nothing. The fields are in Group, which is not
// encrypted: a lost key must not stop an object for good.
func seriesOf(k Key, r *Record) (*series, error) {
	if !r.Exists() {
		return &series{record: Record{Key: k, Role: RoleTurn, Token: NewToken()}}, nil
	}
	if r.Newer() {
		return nil, fmt.Errorf("the record of an object: %w", errHeld)
	}
	s := &series{record: *r}
	if err := json.Unmarshal([]byte(r.Group), s); err != nil {
		return nil, fmt.Errorf("the record of an object: %w", err)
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

// updateSeries calls change with what stands, until what that makes of it is written, or it
// reports that nothing is to be. After a lost reply it may find its own change made.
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
		s, err = seriesOf(k, &results[0].Standing)
	}
	return err
}

// seriesContext is the time that an attempt has for looking at its series.
func (a *Attempt) seriesContext() (context.Context, context.CancelFunc) {
	if a.req.Due != nil {
		return a.g.unhurried(a.g.shutdown)
	}
	return a.g.deadline(), func() {}
}

// claimsOf reads the claims of candidates, which have the scope of the event given.
func (g *Gate) claimsOf(ctx context.Context, event Key, candidates []candidate) ([]Record, error) {
	keys := make([]Key, len(candidates))
	for i, c := range candidates {
		keys[i] = Key{Namespace: event.Namespace, Scope: event.Scope, Digest: c.Digest}
	}
	return g.read(ctx, keys)
}
