package admin

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"oncegate/internal/sleep"
)

const (
	maxLogouts = 512 // per token
	// shareInterval is the time between attempts to write logouts to the store.
	shareInterval = time.Second
	// logoutFolder is the folder in the state directory that has an empty file for each logout.
	logoutFolder = "logouts"
)

// ErrTooManyLogouts means that a token has reached its limit of recorded logouts.
var ErrTooManyLogouts = errors.New("too many sessions of this token have logged out to record another")

// End ends a session on all replicas. If it returns a store error, the session has ended on this
// replica, and Run ends it on the others once the store can be written. If the token has reached
// its limit of recorded logouts, End returns ErrTooManyLogouts and the session stays valid.
func (m *SessionManager) End(ctx context.Context, s *Session) error {
	out := logout{id: s.ID, token: s.Token.Name, expires: s.Expires}
	if !m.record(out) {
		return ErrTooManyLogouts
	}
	return m.share(ctx, out)
}

// remember records a logout that the store has reported, so that it also lasts through an outage.
func (m *SessionManager) remember(s *Session) {
	m.record(logout{id: s.ID, token: s.Token.Name, expires: s.Expires, shared: true})
}

// record adds a logout to this replica's list, or returns false if its token has too many.
func (m *SessionManager) record(out logout) bool {
	if !m.logouts.add(out) {
		return false
	}
	if err := m.logouts.save(out); err != nil {
		m.o.Log.Warn("could not save a dashboard logout in the state directory", "error", err)
	}
	return true
}

// share writes a logout to the store.
func (m *SessionManager) share(ctx context.Context, out logout) error {
	ctx, cancel := context.WithTimeout(ctx, optionalWriteTimeout)
	defer cancel()
	if err := m.o.Shared.Revoke(ctx, out.id, time.Until(out.expires)+maxSkew); err != nil {
		return err
	}
	out.shared = true
	m.logouts.add(out)
	return nil
}

// Run writes to the store the logouts that it may lack, and forgets those of expired sessions. It
// returns when ctx is done.
func (m *SessionManager) Run(ctx context.Context) {
	for {
		m.logouts.prune()
		for _, out := range m.logouts.unshared() {
			if m.share(ctx, out) != nil {
				break
			}
		}
		if !sleep.For(ctx, shareInterval) {
			return
		}
	}
}

// A logout is a session that was ended before its expiry.
type logout struct {
	id      string
	token   string // the token's name; empty if the logout was read from a file
	expires time.Time
	shared  bool // the store is known to have the logout
}

// fileName returns a name that contains the logout's expiry and ID. The file needs no content, so
// it cannot be half written, and processes that share a state directory need no lock.
func (out logout) fileName() string {
	return fmt.Sprintf("%d-%x", out.expires.UnixNano(), out.id)
}

// parseLogout is the inverse of logout.fileName.
func parseLogout(name string) (out logout, ok bool) {
	expires, encodedID, ok := strings.Cut(name, "-")
	nanos, timeErr := strconv.ParseInt(expires, 10, 64)
	id, idErr := hex.DecodeString(encodedID)
	return logout{id: string(id), expires: time.Unix(0, nanos)}, ok && timeErr == nil && idErr == nil
}

// A logoutList contains the logouts that this replica knows without the store.
type logoutList struct {
	folder string // empty if logouts are kept only in memory

	mu   sync.Mutex // guards byID
	byID map[string]logout
}

// load initializes the list from a state directory. After an error, the list is empty but usable.
func (l *logoutList) load(stateDir string) error {
	l.byID = map[string]logout{}
	if stateDir == "" {
		return nil
	}
	l.folder = filepath.Join(stateDir, logoutFolder)
	files, err := os.ReadDir(l.folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, file := range files {
		if out, ok := parseLogout(file.Name()); ok {
			l.byID[out.id] = out
		}
	}
	return err
}

// add adds or replaces a logout in memory, or returns false if its token has too many.
func (l *logoutList) add(out logout) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	count := 0
	for _, other := range l.byID {
		if other.token == out.token {
			count++
		}
	}
	if _, known := l.byID[out.id]; !known && count >= maxLogouts {
		return false
	}
	l.byID[out.id] = out
	return true
}

// save creates a logout's file, and waits until it is on disk.
func (l *logoutList) save(out logout) error {
	if l.folder == "" {
		return nil
	}
	if err := os.MkdirAll(l.folder, 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(l.folder, out.fileName()), nil, 0o600); err != nil {
		return err
	}
	folder, err := os.Open(l.folder)
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}

func (l *logoutList) contains(id string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, found := l.byID[id]
	return found
}

func (l *logoutList) unshared() (all []logout) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, out := range l.byID {
		if !out.shared {
			all = append(all, out)
		}
	}
	return all
}

// prune removes the logouts of expired sessions, with their files.
func (l *logoutList) prune() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, out := range l.byID {
		if time.Now().Before(out.expires) {
			continue
		}
		delete(l.byID, id)
		if l.folder != "" {
			_ = os.Remove(filepath.Join(l.folder, out.fileName())) // the next start tries again
		}
	}
}
