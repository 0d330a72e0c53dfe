package inbox

import "oncegate/lock"

// Foresee returns what [Inbox.Accept] would make of a delivery of the event r, if the delivery did
// not wait and had the same payload. r may be absent. The verdict is Run if the delivery is stored
// and makes a worker run the event, and Accepted if it is acknowledged but causes no run.
func Foresee(p *lock.Policy, r *lock.Record) lock.Verdict {
	req := &lock.Request{Policy: p, Items: []lock.Item{{Key: r.Key}}}
	a := &acceptance{req: req, events: []*event{{item: &req.Items[0], record: *r.AfterExpiry()}}}
	switch writes := a.changes(); {
	case len(writes) == 0:
		return a.conclude().Verdict
	case writes[0].change.Next.Scheduled():
		return lock.Run
	}
	return lock.Accepted
}
