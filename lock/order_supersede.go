package lock

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"
)

// A series that never pauses is run at least this often, though each of its notifications has
// a later one behind it by the time a worker comes.
const maxSuperseded = 30 * time.Second

// Announce notes that a notification is about to be accepted as the event given, whose key
// no other has. Its error is the store's.
func (g *Gate) Announce(n *Notification, event Key) error {
	_, err := g.arrive(n.Series, n.Policy.Retention, event.Digest)
	return err
}

// Superseded reports whether the attempt's event, a notification in the inbox, need not be
// sent: a later one of its series is done, may have taken effect, or is stored and will be
// sent. One that was announced and never accepted does not count. It is called between Await
// and Start, and its error is the store's.
func (a *Attempt) Superseded(k Key) (superseded bool, err error) {
	ctx, cancel := a.seriesContext()
	defer cancel()
	event := a.req.Items[0].Key
	err = a.g.updateSeries(ctx, k, a.req.Policy.Retention, a.req.Due != nil, func(s *series) (bool, error) {
		number, later, err := a.g.after(ctx, s, event)
		// The success is of one whose sender waited, as while the inbox drains.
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

// after returns the claims of the notifications that came after an event, and a number that
// none before it exceeds.
func (g *Gate) after(ctx context.Context, s *series, event Key) (number int64, later []Record, err error) {
	if i := s.index(event.Digest); i >= 0 {
		later, err = g.claimsOf(ctx, event, s.Candidates[i+1:])
		return s.Candidates[i].Stamp.Whole, later, err
	}
	// It has made room for later ones, or was announced in another series, by other settings.
	claims, err := g.claimsOf(ctx, event, append([]candidate{{Digest: event.Digest}}, s.Candidates...))
	for i := 1; i < len(claims); i++ {
		if claims[i].Exists() && claims[i].FirstSeen <= claims[0].FirstSeen {
			return s.Candidates[i-1].Stamp.Whole, claims[i:], err
		}
	}
	return math.MaxInt64, nil, err
}

// wasSent reports whether a stored notification has taken effect, or may have and has not
// ended. An earlier one that followed it would overwrite its state.
func wasSent(r Record) bool {
	return tookEffect(&r) && r.Reason != ReasonMerged || r.Acknowledged() && (r.State == StateUnknown || mayBeRunning(&r))
}
