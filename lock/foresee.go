package lock

// Foresee returns the verdict that [Gate.Begin] would reach for a delivery of the event r, if
// the delivery did not wait and had the same payload. r may be absent.
func (p *Policy) Foresee(r *Record) Verdict {
	switch m, _ := decide(r.AfterExpiry(), p); m {
	case meansBegin:
		return Run
	case meansReplay:
		return Replay
	case meansWait:
		return Busy
	case meansSettling:
		return Settling
	case meansAccepted:
		return Accepted
	}
	return Held
}

// AfterExpiry returns the claim as it is once its expired lease has been recorded. It returns r
// itself if no lease has expired.
func (r *Record) AfterExpiry() *Record {
	if !r.LeaseExpired() {
		return r
	}
	return new(expiredRecord(r, GracePeriod(DefaultStoreTimeout)))
}
