package lock

import (
	"time"
)

// IsSettled reports whether the attempt has ended, so that test cleanup can settle it if
// not.
func (a *Attempt) IsSettled() bool {
	a.mu.lock()
	defer a.mu.unlock()
	return a.stopped
}

// Lines returns the number of open lines, so that tests can detect leaks.
func (g *Gate) Lines() int {
	g.lines.mu.Lock()
	defer g.lines.mu.Unlock()
	return len(g.lines.open)
}

// LimitPending overrides maxPending.
func (g *Gate) LimitPending(n int) { g.pending.limit = n }

func someWrites(n int) []*pendingWrite {
	writes := make([]*pendingWrite, n)
	for i := range writes {
		next := Record{
			Key: Key{Namespace: "shop", Scope: "stripe", Digest: Digest{byte(i)}}, Text: "evt", State: StateDone,
			Attempt: 1, Token: NewToken(), Version: NewVersion(), Retain: time.Hour, Tags: []string{"order=1"},
		}
		response := Response{Status: 200, Header: []HeaderField{{"Content-Type", "text/plain"}}, Body: make([]byte, 300)}
		next.Response = response.Encode()
		held := next
		held.State, held.Request = StateRunning, Seal([]byte("request"))
		writes[i] = &pendingWrite{key: next.Key, token: next.Token, change: Change{Expect: NewVersion(), Next: next}, running: &held, lease: time.Minute}
		if i%2 == 1 {
			begin, previous := writes[i].change, held
			previous.State, previous.Retain = StateReleased, time.Hour
			begin.Next.Request = held.Request
			writes[i] = undoOf(&begin, &previous, &Policy{Retention: time.Hour})
		}
	}
	return writes
}

// Texts returns sample journal entries.
func Texts() (texts [][]byte) {
	writes := someWrites(2)
	run := unclaimedRun{record: writes[0].change.Next, alias: &Record{Role: RoleAlias}, rejectMismatch: true}
	for _, d := range append(writes, run.write()) {
		p, err := d.encode(nil)
		if err != nil {
			panic(err)
		}
		texts = append(texts, p)
	}
	return texts
}

// Resave decodes a journal entry and encodes it again.
func Resave(text []byte) ([]byte, error) {
	d, err := decodeWrite(text)
	if err != nil {
		return nil, err
	}
	d.appUntil = time.Time{} // depends on the current time
	d.change.Next.MayRunFor = 0
	return d.encode(nil)
}

// StopRenewing lets the attempt's lease expire, as if its process were cut off from the store.
func (a *Attempt) StopRenewing() { a.renewal.Stop() }
