package lock

import (
	"bytes"
	"hash/maphash"
	"sync"
	"time"
)

// MemoryTTL is how long a done claim is believed after it was read: operators' verbs return
// only after that, so that no process replays what was reopened.
const MemoryTTL = 2 * time.Second

// memory remembers done claims for a moment, so that a storm of duplicates costs the store
// nothing. It is bounded in bytes, and forgets the older half of what it has at a time.
type memory struct {
	limit int64
	seed  maphash.Seed

	mu         sync.Mutex // guards what follows
	young, old generation
}

// A generation is what was put in during some time. Hardly any of that is asked for again, so
// it lies there encoded and without pointers: as records it was most of the collector's work.
type generation struct {
	since   time.Time
	entries map[uint64]memoryEntry // by the hash of the key
	encoded []byte
	decoded map[uint64]*Record // those that were asked for, as far as there is room
	bytes   int64
}

type memoryEntry struct {
	from, to                     int           // in encoded
	at                           time.Duration // after since
	firstSeen, lastSeen, written time.Duration // which are not encoded
}

func newMemory(limit int64) *memory { return &memory{limit: limit, seed: maphash.MakeSeed()} }

func weight(r *Record) int64 {
	return int64(256 + len(r.Text) + len(r.AnswerHeader) + len(r.AnswerBody))
}

// put remembers a done record. It is as old as the request that it answers: at
// is when that was sent. One that would outlive its retention here is left to the store.
func (m *memory) put(r *Record, at time.Time) {
	w := weight(r)
	if r.State != StateDone || w > m.limit/2 || time.Since(at) >= MemoryTTL || r.Expires() && r.Retain < MemoryTTL {
		return
	}
	kept, hash := *r, maphash.Comparable(m.seed, r.Key)
	kept.Request = nil
	m.mu.Lock()
	defer m.mu.Unlock()
	if g, e := m.find(hash); g != nil && !g.since.Add(e.at).Before(at) {
		return
	}
	g := &m.young
	if g.entries == nil || g.bytes+w > m.limit/2 || time.Since(g.since) >= MemoryTTL {
		m.old, *g = *g, g.successor()
	}
	from := len(g.encoded)
	g.encoded, g.bytes = kept.Encode(g.encoded), g.bytes+w
	g.entries[hash] = memoryEntry{from, len(g.encoded), at.Sub(g.since), r.FirstSeen, r.LastSeen, r.Written}
	delete(g.decoded, hash)
}

// successor returns an empty generation with room for as much as g has got. That room is not
// counted, and is half the limit at most.
func (g *generation) successor() generation {
	return generation{
		since: time.Now(), encoded: make([]byte, 0, len(g.encoded)),
		entries: make(map[uint64]memoryEntry, len(g.entries)), decoded: map[uint64]*Record{},
	}
}

// find returns the last entry under a hash, and where it is; nil: nowhere. It holds mu.
func (m *memory) find(hash uint64) (*generation, memoryEntry) {
	for _, g := range [...]*generation{&m.young, &m.old} {
		if e, ok := g.entries[hash]; ok {
			return g, e
		}
	}
	return nil, memoryEntry{}
}

// get returns a done record that is still believed. It is not to be changed.
func (m *memory) get(k Key) (*Record, bool) {
	hash := maphash.Comparable(m.seed, k)
	m.mu.Lock()
	defer m.mu.Unlock()
	g, e := m.find(hash)
	if g == nil || time.Since(g.since)-e.at >= MemoryTTL {
		return nil, false
	}
	r := g.decoded[hash]
	if r == nil {
		r = &Record{FirstSeen: e.firstSeen, LastSeen: e.lastSeen, Written: e.written}
		if r.Decode(bytes.Clone(g.encoded[e.from:e.to])) != nil {
			return nil, false // the store has it
		}
		if w := weight(r); g.bytes+w <= m.limit/2 {
			g.decoded[hash], g.bytes = r, g.bytes+w
		}
	}
	return r, r.Key == k
}

// remembered answers a delivery from memory, if all its events are there.
func (g *Gate) remembered(req *Request) (Decision, bool) {
	var first *Record
	differs := false
	for _, it := range req.Items {
		r, ok := g.memory.get(it.Key)
		if !ok {
			return Decision{}, false
		}
		if first == nil {
			first = r
		}
		differs = differs || req.itemDiffers(&it, r)
	}
	g.observe(Event{Kind: EventMemoryHit, Scope: first.Scope})
	d := replayOf(first)
	d.Differs = differs
	if req.mismatch(first) {
		d = Decision{Verdict: Mismatch, Record: *first, Differs: true}
	}
	return d, true
}
