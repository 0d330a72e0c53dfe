package lock

import (
	"sync"
	"time"
)

// countUnknown updates next.Unknowns for an attempt on c whose outcome is unknown.
//
// An error from the app itself always counts. A missing response counts only if the app has
// processed another event since this event's previous attempt. Otherwise an outage would
// leave the whole backlog held.
func (a *Attempt) countUnknown(next *Record, c *claim, e *Outcome) {
	switch {
	case a.req.Policy.Owned:
		// A job that reports a failure is limited by its own queue's retry settings.
		if !e.Responded {
			next.Unknowns++
		}
	case e.Responded:
		next.Unknowns++
	case a.g.successes.since(c.item.Key.Scope, c.previousWrite):
		if next.Unknowns == 0 && next.NoResponses > 1 {
			next.Unknowns++ // the previous failure could not be told from an outage until now
		}
		next.Unknowns++
	}
}

// successes records when the latest successful attempt of each scope was sent by this
// process. The zero value is ready for use.
type successes struct {
	mu   sync.Mutex // guards sent
	sent map[string]time.Time
}

func (s *successes) add(scope string, sent time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sent == nil {
		s.sent = map[string]time.Time{}
	}
	if sent.After(s.sent[scope]) {
		s.sent[scope] = sent
	}
}

// since reports whether an attempt that was sent after t has succeeded.
func (s *successes) since(scope string, t time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sent[scope].After(t)
}
