package lock

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"
)

// maxSuperseded limits how long notifications are skipped in favour of later ones. Without
// it, the app would never hear about an object that changes constantly.
const maxSuperseded = 30 * time.Second

// Announce records a notification's place in the arrival order for its object. Call it
// before Accept stores the notification in the inbox under the unique key event. Any error
// comes from the store.
func (g *Gate) Announce(n *Notification, event Key) error {
	_, err := g.arrive(n.Series, n.Policy.Retention, event.Digest)
	return err
}

// Superseded reports whether the attempt's inbox notification can be skipped because a later
// one about the same object is done, may have taken effect or is scheduled. k is the key of
// the object's ordering record. Notifications that were passed to Announce but never stored
// do not count. Call it between Await and Start. Any error comes from the store.
func (a *Attempt) Superseded(k Key) (superseded bool, err error) {
	ctx, cancel := a.seriesContext()
	defer cancel()
	event := a.req.Items[0].Key
	err = a.g.updateSeries(ctx, k, a.req.Policy.Retention, a.req.Due != nil, func(s *series) (bool, error) {
		number, later, err := a.g.after(ctx, s, event)
		// A later notification may have bypassed the inbox, for example because the inbox
		// was turned off while it still contained events. That notification has no claim, so
		// check lastSuccess as well as the claims.
		superseded = s.lastSuccess() > number || slices.ContainsFunc(later, wasSent)
		if superseded || err != nil {
			return false, err
		}
		was, now := s.MergingSince, max(s.record.FirstSeen, 1)
		since := cmp.Or(was, now)
		superseded = now-since < maxSuperseded && slices.ContainsFunc(later, func(r Record) bool { return r.Scheduled() })
		s.MergingSince = 0
		if superseded {
			s.MergingSince = since
		}
		return s.MergingSince != was, nil
	})
	return superseded, err
}

// after returns the claims of the notifications that arrived after event, and the event's
// sequence number, or an upper bound for it.
func (g *Gate) after(ctx context.Context, s *series, event Key) (number int64, later []Record, err error) {
	if i := s.index(event.Digest); i >= 0 {
		later, err = g.claimsOf(ctx, event, s.Candidates[i+1:])
		return s.Candidates[i].Stamp.Whole, later, err
	}
	// The event has no sequence number here: it was pruned from the list, or was numbered
	// under another key before a configuration change. Compare arrival times instead.
	claims, err := g.claimsOf(ctx, event, append([]candidate{{Digest: event.Digest}}, s.Candidates...))
	for i := 1; i < len(claims); i++ {
		if claims[i].Exists() && claims[i].FirstSeen <= claims[0].FirstSeen {
			return s.Candidates[i-1].Stamp.Whole, claims[i:], err
		}
	}
	return math.MaxInt64, nil, err
}

// wasSent reports whether a stored notification has taken effect, or is unfinished and may
// have. Sending an earlier notification after it would overwrite newer data in the app.
func wasSent(r Record) bool {
	return tookEffect(&r) && r.Reason != ReasonMerged || r.Acknowledged() && (r.State == StateUnknown || mayBeRunning(&r))
}
