package admin_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/lock"
	"oncegate/lock/store/memstore"
	"oncegate/telemetry/fleet"
)

var sessionToken = admin.Token{Name: "ops", Secret: "0123456789abcdef0123456789abcdef"}

// A sessionStore is a store that replicas share for their sessions, and that can fail.
type sessionStore struct {
	lock.Store
	down        atomic.Bool
	losesWrites atomic.Bool // writes take effect, but their replies are lost
}

func newSessionStore() *sessionStore { return &sessionStore{Store: memstore.New()} }

func (s *sessionStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	if s.down.Load() {
		return nil, lock.ErrUnavailable
	}
	return s.Store.Read(ctx, keys)
}

func (s *sessionStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if s.down.Load() {
		return nil, lock.ErrUnavailable
	}
	results, err := s.Store.Apply(ctx, batch)
	if s.losesWrites.Load() {
		return nil, lock.ErrUnavailable
	}
	return results, err
}

// replica returns the session manager of a new process.
func (s *sessionStore) replica(stateDir string) *admin.SessionManager {
	return admin.NewSessionManager(admin.SessionOptions{
		Tokens: func() []admin.Token { return []admin.Token{sessionToken} }, StateDir: stateDir,
		Shared: fleet.Registry{Store: s, Namespace: "shop"}, Log: slog.New(slog.DiscardHandler),
	})
}

func newTicket(t *testing.T, m *admin.SessionManager) string {
	t.Helper()
	ticket, err := m.NewTicket(t.Context(), sessionToken, "alice")
	if err != nil {
		t.Fatal(err)
	}
	return ticket
}

func wantRedeem(t *testing.T, m *admin.SessionManager, ticket string, want error) {
	t.Helper()
	if s, err := m.Redeem(t.Context(), ticket); !errors.Is(err, want) || (s == nil) != (want != nil) {
		t.Errorf("Redeem = %v, %v; want the error %v", s, err, want)
	}
}

func wantEnded(t *testing.T, m *admin.SessionManager, s *admin.Session) {
	t.Helper()
	if got, err := m.Check(t.Context(), s.Cookie()); got != nil || !errors.Is(err, admin.ErrSessionEnded) {
		t.Errorf("Check = %v, %v; want ErrSessionEnded", got, err)
	}
}

func TestTicketWorksOnceAmongReplicas(t *testing.T) {
	store := newSessionStore()
	ticket := newTicket(t, store.replica(""))
	var logins atomic.Int32
	var replicas sync.WaitGroup
	for range 16 {
		replicas.Go(func() {
			if _, err := store.replica("").Redeem(t.Context(), ticket); err == nil {
				logins.Add(1)
			}
		})
	}
	replicas.Wait()
	if got := logins.Load(); got != 1 {
		t.Errorf("got %d logins, want 1", got)
	}
}

func TestTicketThatCannotBeCheckedIsRefusedAndKept(t *testing.T) {
	store := newSessionStore()
	issuer := store.replica("")
	ticket := newTicket(t, issuer)
	store.down.Store(true)
	wantRedeem(t, issuer, ticket, lock.ErrUnavailable)
	store.down.Store(false)
	wantRedeem(t, issuer, ticket, nil)
}

func TestUsedTicketStaysUsedWhenTheStoreLosesItsData(t *testing.T) {
	store := newSessionStore()
	ticket := newTicket(t, store.replica(""))
	wantRedeem(t, store.replica(""), ticket, nil)
	wantRedeem(t, newSessionStore().replica(""), ticket, admin.ErrTicketUsed)
}

func TestTicketFromAnOutageWorksOnceInItsProcess(t *testing.T) {
	for name, fault := range map[string]func(*sessionStore) *atomic.Bool{
		"the store is down": func(s *sessionStore) *atomic.Bool { return &s.down },
		"the reply is lost": func(s *sessionStore) *atomic.Bool { return &s.losesWrites },
	} {
		t.Run(name, func(t *testing.T) {
			store, dir := newSessionStore(), t.TempDir()
			issuer := store.replica(dir)
			fault(store).Store(true)
			ticket := newTicket(t, issuer)
			wantRedeem(t, store.replica(dir), ticket, admin.ErrTicketElsewhere)
			wantRedeem(t, issuer, ticket, nil)
			fault(store).Store(false)
			wantRedeem(t, issuer, ticket, admin.ErrTicketUsed)
			wantRedeem(t, store.replica(dir), ticket, admin.ErrTicketElsewhere)
		})
	}
}

func TestTicketsAreLimitedUntilTheyExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSessionStore().replica("")
		first := newTicket(t, m)
		for range 511 {
			newTicket(t, m)
		}
		if _, err := m.NewTicket(t.Context(), sessionToken, ""); !errors.Is(err, admin.ErrQuery) {
			t.Errorf("the 513th ticket: got %v, want ErrQuery", err)
		}
		time.Sleep(admin.TicketLifetime + time.Second)
		wantRedeem(t, m, first, admin.ErrTicketUsed)
		wantRedeem(t, m, newTicket(t, m), nil)
	})
}

func TestLogoutDuringAnOutageLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, dir := newSessionStore(), t.TempDir()
		s := admin.NewSession(sessionToken, "", time.Hour)
		store.down.Store(true)
		own := store.replica(dir)
		if err := own.End(t.Context(), s); !errors.Is(err, lock.ErrUnavailable) {
			t.Errorf("End = %v, want the store's error", err)
		}
		wantEnded(t, own, s)

		restarted := store.replica(dir)
		go restarted.Run(t.Context())
		time.Sleep(time.Minute)
		wantEnded(t, restarted, s)

		store.down.Store(false)
		time.Sleep(2 * time.Second)
		wantEnded(t, store.replica(""), s)

		time.Sleep(time.Hour)
		if files, err := os.ReadDir(filepath.Join(dir, "logouts")); err != nil || len(files) != 0 {
			t.Errorf("after the session's expiry, the state directory has %v, %v; want no logouts", files, err)
		}
	})
}

func TestLogoutWorksWithoutAWritableStateDirectory(t *testing.T) {
	store, notADirectory := newSessionStore(), filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(notADirectory, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	own, s := store.replica(notADirectory), admin.NewSession(sessionToken, "", time.Hour)
	if err := own.End(t.Context(), s); err != nil {
		t.Fatal(err)
	}
	wantEnded(t, store.replica(""), s)
	store.down.Store(true)
	wantEnded(t, own, s)
}

func TestOutageDoesNotReviveASessionThatWasSeenEnded(t *testing.T) {
	store, s := newSessionStore(), admin.NewSession(sessionToken, "", time.Hour)
	if err := store.replica("").End(t.Context(), s); err != nil {
		t.Fatal(err)
	}
	other := store.replica("")
	wantEnded(t, other, s)
	store.down.Store(true)
	wantEnded(t, other, s)
}

func TestPersonWithTheTokensNameIsNamedOnce(t *testing.T) {
	if got := (admin.Token{Name: "bob"}).Who("Bob"); got != "bob" {
		t.Errorf("got %q, want bob", got)
	}
}
