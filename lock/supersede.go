package lock

import (
	"cmp"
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
// sent: a later one of its series is done, or is stored and will be sent. One that was
// announced and never accepted does not count. It is called between Await and Start, and its
// error is the store's.
func (a *Attempt) Superseded(k Key) (superseded bool, err error) {
	ctx, cancel := a.seriesContext()
	defer cancel()
	event := a.req.Items[0].Key
	err = a.g.updateSeries(ctx, k, a.req.Policy.Retention, func(s *series) (bool, error) {
		i := s.index(event.Digest) // what is no longer listed came before all that is
		if len(s.Candidates) > 0 && s.lastSuccess() > s.Candidates[max(i, 0)].Stamp.Whole {
			superseded = true // by one whose sender waited, as while the inbox drains
			return false, nil
		}
		later, err := a.g.claimsOf(ctx, event, s.Candidates[i+1:])
		if superseded = slices.ContainsFunc(later, wasSent); superseded {
			return false, err
		}
		was, now := s.MergingSince, max(s.record.FirstSeen, 1)
		since := cmp.Or(was, now)
		superseded = now-since < maxSuperseded && slices.ContainsFunc(later, func(r Record) bool { return r.Scheduled() })
		if s.MergingSince = 0; superseded {
			s.MergingSince = since
		}
		return s.MergingSince != was, err
	})
	return superseded, err
}

// wasSent reports whether a stored notification has taken effect, or may have and is seen to
// further. An earlier one that followed it would overwrite its state.
func wasSent(r Record) bool {
	return tookEffect(&r) && r.Reason != ReasonMerged || r.Scheduled() && (r.State == StateUnknown || mayBeRunning(&r))
}
