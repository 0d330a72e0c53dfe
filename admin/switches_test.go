package admin_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/lock"
	"oncegate/queue/dispatch"
)

// A switchboard is a service with the inbox "stripe".
type switchboard struct {
	*admin.Service
	t *testing.T
}

func newSwitchboard(t *testing.T) switchboard {
	svc, _, _ := newService(t)
	c := &config.Config{Routes: []*config.Route{{Name: "stripe", Scope: "stripe", Handling: config.HandleInbox}}}
	svc.Config = func() *config.Config { return c }
	return switchboard{svc, t}
}

func (s switchboard) inbox() *admin.Inbox {
	inboxes, err := s.Inboxes(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	return &inboxes[0]
}

func (s switchboard) control(who, action string, seen *admin.SwitchState) error {
	time.Sleep(time.Millisecond)
	_, err := s.Control(s.t.Context(), admin.Control{Name: "stripe", Action: action, Who: who, Reason: "deploy", Seen: seen})
	return err
}

func (s switchboard) do(actions ...string) {
	for _, action := range actions {
		if err := s.control("bob", action, nil); err != nil {
			s.t.Fatal(err)
		}
	}
}

func TestStaleControlIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		before, since []string // what bob does before and after alice loads the page
		action        string
		refused       bool
	}{
		"a current pause":              {nil, nil, "pause", false},
		"a current resume":             {[]string{"pause"}, nil, "resume", false},
		"a current drain of a pause":   {[]string{"pause"}, nil, "drain", false},
		"a pause after a return":       {nil, []string{"pause", "resume"}, "pause", false},
		"a second pause":               {nil, []string{"pause"}, "pause", true},
		"a drain that would end one":   {nil, []string{"pause"}, "drain", true},
		"a resume of an earlier pause": {[]string{"pause"}, []string{"resume", "pause"}, "resume", true},
		"a resume that ends a drain":   {[]string{"pause"}, []string{"drain"}, "resume", true},
		"a second resume":              {[]string{"pause"}, []string{"resume"}, "resume", true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSwitchboard(t)
				s.do(c.before...)
				seen := s.inbox().Switches
				s.do(c.since...)
				current := s.inbox().Switches
				err := s.control("alice", c.action, &seen)
				if _, refused := errors.AsType[*admin.SwitchedError](err); refused != c.refused || !refused && err != nil {
					t.Errorf("got %v, want a refusal: %t", err, c.refused)
				}
				if unchanged := s.inbox().Switches == current; unchanged != c.refused {
					t.Errorf("the state is unchanged: %t, want %t", unchanged, c.refused)
				}
			})
		})
	}
}

// An interruptedStore calls before ahead of its first write.
type interruptedStore struct {
	lock.Store
	before func()
}

func (s *interruptedStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if before := s.before; before != nil {
		s.before = nil
		before()
	}
	return s.Store.Apply(ctx, batch)
}

func TestSimultaneousPauseIsRefused(t *testing.T) {
	s := newSwitchboard(t)
	s.Store = &interruptedStore{s.Store, func() { s.do("pause") }}
	err := s.control("alice", "pause", &admin.SwitchState{})
	if switched, ok := errors.AsType[*admin.SwitchedError](err); !ok || switched.By.Who != "bob" || s.inbox().Paused.Who != "bob" {
		t.Errorf("got %v and %+v, want a refusal that names bob, and his pause", err, s.inbox().Paused)
	}
}

func TestInboxIsPausingUntilAllReplicasHaveStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSwitchboard(t)
		s.do("pause")
		for _, want := range []string{"pausing", "paused"} {
			in := s.inbox()
			promised := health.InboxProblems(in)[0].NextStep == "No events are delivered until you resume the inbox."
			if got := health.InboxState(in); got != want || promised != (want == "paused") {
				t.Errorf("the inbox is %s, and promises no deliveries: %t; want %s", got, promised, want)
			}
			time.Sleep(dispatch.SwitchDelay)
		}
	})
}
