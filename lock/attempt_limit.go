package lock

import (
	"sync"
	"time"
)

// countUnknown decides whether the unknown outcome e counts towards the limit at which the
// event is held. If so, it increases next.Unknowns.
//
// For a request to the app, an error response always counts. A missing response counts only
// if the app has processed another event since this event's previous attempt. Otherwise an
// outage of the app would leave every waiting event held.
func (a *Attempt) countUnknown(next *Record, c *claim, e *Outcome) {
	switch {
	case a.req.Policy.Owned:
		// For a queued job, count only the attempts that never reported an outcome. If the
		// job reports a failure, the job queue's own retry limit applies.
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
