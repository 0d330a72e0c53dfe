package continuity_test

import (
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/store/continuity"
)

// withMerge is like withCopy, but the source's inbox is empty.
func withMerge(t *testing.T, test func(*testing.T, *copyFixture)) {
	withCopy(t, func(t *testing.T, f *copyFixture) {
		for _, r := range f.source.list(lock.StateAccepted) {
			f.source.finish(r.Text)
		}
		test(t, f)
	})
}

func (f *copyFixture) merge() error {
	return continuity.Merge(f.t.Context(), f.source, f.fixture, f.options)
}

func TestMergeLeavesTheTargetOpen(t *testing.T) {
	withMerge(t, func(t *testing.T, f *copyFixture) {
		pause := f.source.put(shared("pause", "{}"))
		f.options.Commit = func() error { return accept(f.replica(t.TempDir(), "rule"), "during") }
		f.want(f.merge(), nil)
		if got := len(f.list(lock.StateDone)); got != copiedEvents {
			t.Errorf("the target has %d done events, want %d", got, copiedEvents)
		}
		if got := f.get(pause); got.Exists() {
			t.Error("the source's pause was copied")
		}
		f.wantSuccessor(true)
		f.want(f.merge(), continuity.ErrCopied)
	})
}

func TestMergeRefusesAnInbox(t *testing.T) {
	withCopy(t, func(t *testing.T, f *copyFixture) {
		f.want(f.merge(), continuity.ErrInbox)
		f.wantEvents(0)
	})
}

func TestMergeOfAnEventThatBothStoresHave(t *testing.T) {
	for _, c := range []struct {
		source, target, want lock.State
		err                  error
	}{
		{lock.StateDone, lock.StateDone, lock.StateDone, nil},
		{lock.StateDone, lock.StateReleased, lock.StateDone, nil},
		{lock.StateDone, lock.StateUnknown, lock.StateDone, nil},
		{lock.StateDone, lock.StateTombstone, lock.StateTombstone, nil},
		{lock.StateDone, lock.StateRunning, lock.StateRunning, continuity.ErrConflicts},
		{lock.StateUnknown, lock.StateDone, lock.StateDone, nil},
		{lock.StateUnknown, lock.StateReleased, lock.StateReleased, continuity.ErrConflicts},
		{lock.StateUnknown, lock.StateUnknown, lock.StateUnknown, continuity.ErrConflicts},
		{lock.StateReleased, lock.StateUnknown, lock.StateUnknown, nil},
	} {
		t.Run(c.source.String()+" into "+c.target.String(), func(t *testing.T) {
			withMerge(t, func(t *testing.T, f *copyFixture) {
				f.source.put(claim("both", c.source))
				key := f.put(claim("both", c.target))
				f.want(f.merge(), c.err)
				if got := f.get(key).State; got != c.want {
					t.Errorf("the event is %s, want %s", got, c.want)
				}
				f.wantSuccessor(c.err == nil)
			})
		})
	}
}

func TestMergeReplacesTheInboxsPlaceholder(t *testing.T) {
	withMerge(t, func(t *testing.T, f *copyFixture) {
		f.source.put(claim("both", lock.StateDone))
		placeholder := claim("both", lock.StateTombstone)
		placeholder.Cause = lock.CauseUndone
		key := f.put(placeholder)
		f.want(f.merge(), nil)
		if got := f.get(key).State; got != lock.StateDone {
			t.Errorf("the event is %s, want done", got)
		}
	})
}

// A clone's store has the timeline of the original, and its counter may be the same too.
func TestMergeOfAClonedServer(t *testing.T) {
	for name, addEvent := range map[string]func(*copyFixture){
		"same counter": func(f *copyFixture) { f.source.put(claim("own", lock.StateDone)) },
		"other counter": func(f *copyFixture) {
			f.source.serve(f.dir, "rule", "own")
			f.source.finish("own")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withMerge(t, func(t *testing.T, f *copyFixture) {
				f.want(f.copy(), nil)
				time.Sleep(time.Second)
				addEvent(f)
				f.want(f.merge(), nil)
				if got := f.get(lock.KeyOf("shop", "stripe", "own")).State; got != lock.StateDone {
					t.Errorf("the clone's event is %s, want done", got)
				}
			})
		})
	}
}
