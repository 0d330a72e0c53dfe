package lock

// AfterRestore returns the record that replaces r in a store that was restored from a
// backup, or false if r needs no change. An unfinished event may have run since the backup.
//
// An inbox event would be sent automatically, so it becomes unknown and is held under every
// policy until an operator or a witness decides. A failed or dead event runs only if its
// sender or an operator asks for that, so it is only marked as uncertain.
func (r *Record) AfterRestore() (next Record, changed bool) {
	next = *r
	next.Version = NewVersion()
	next.Mark |= MarkUncertain
	switch {
	case r.Role != RoleEvent, r.Newer():
		return next, false
	case r.State == StateReleased, r.State == StateDead:
		return next, next.Mark != r.Mark
	case !r.Acknowledged(), r.State == StateUnknown && r.Reason == ReasonRestored:
		return next, false
	}
	next.State, next.Reason, next.Token = StateUnknown, ReasonRestored, NewToken()
	next.Attempt++
	next.NoResponses++
	next.Lease, next.RunsUntil, next.Due = 0, max(0, r.RunsUntil), Never
	next.Mark &^= markQueued
	// A missing marker proves nothing after a restore, because an attempt made since the backup
	// may have run without a transaction.
	next.IgnoreMarker()
	next.Normalize()
	return next, true
}
