package admin

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"time"
	"unicode/utf8"

	"oncegate/telemetry/fleet"
)

// A Token authenticates an operator.
type Token struct {
	// Name identifies the token in the audit log.
	Name     string
	Secret   string
	ReadOnly bool
}

// Who returns the name under which a person who uses this token appears in the audit log.
func (t Token) Who(person string) string {
	if person == "" || strings.EqualFold(person, t.Name) {
		return t.Name
	}
	return t.Name + " for " + person
}

// LookupToken returns the token with the given secret. To avoid timing leaks, it compares
// fixed-length digests of all tokens in constant time.
func LookupToken(tokens []Token, secret string) (who Token, ok bool) {
	given := sha256.Sum256([]byte(secret))
	for _, t := range tokens {
		own := sha256.Sum256([]byte(t.Secret))
		if subtle.ConstantTimeCompare(given[:], own[:]) == 1 && t.Secret != "" {
			who, ok = t, true
		}
	}
	return who, ok
}

// A Session is one login to the dashboard.
//
// It is kept in a cookie that is signed with the token's secret. Any replica that has the
// token can verify it without the store, and write access to the store is not enough to
// forge one. A session ends when it expires or the token changes. The store records only
// logouts and unused login links.
type Session struct {
	Token   Token     `json:"-"`
	ID      string    `json:"id"`
	Person  string    `json:"person,omitempty"` // a self-reported name
	Expires time.Time `json:"expires"`
	// FirstCSRF is the CSRF token of the browser's first session, if this one has replaced it.
	FirstCSRF string `json:"first_csrf,omitempty"`
}

// ErrSessionEnded means that a session is invalid, expired or logged out.
var ErrSessionEnded = errors.New("the session has ended")

const (
	// SessionLifetime is how long a login lasts.
	SessionLifetime     = 12 * time.Hour
	sessionStoreTimeout = 10 * time.Second
	// optionalWriteTimeout limits the writes that oncegate can do without, so that a stalled store
	// delays a logout or a new login link only briefly.
	optionalWriteTimeout = 3 * time.Second
	maxPerson            = 40
	maxSessionID         = 64
	maxSkew              = time.Hour // between replicas' clocks
)

// These prefixes keep a signature for one purpose from being valid for another.
const (
	asCookie = "oncegate cookie "
	asTicket = "oncegate link "
	asCSRF   = "oncegate form "
)

// NewSession creates a session that expires after the given duration.
func NewSession(t Token, person string, ttl time.Duration) *Session {
	runes := []rune(strings.TrimSpace(person))
	return &Session{Token: t, ID: rand.Text(), Person: string(runes[:min(len(runes), maxPerson)]), Expires: time.Now().Add(ttl)}
}

// Cookie returns the signed session, which SessionManager.Check verifies.
func (s *Session) Cookie() string { return s.signed(asCookie) }

// CSRF returns the CSRF token for the session's forms.
func (s *Session) CSRF() string { return mac(s.Token, asCSRF+s.ID) }

// LogoutCSRF returns the CSRF token for the logout form. It outlasts further logins in the same
// browser, so that a tab that was opened earlier can still log out.
func (s *Session) LogoutCSRF() string { return cmp.Or(s.FirstCSRF, s.CSRF()) }

func (s *Session) signed(as string) string {
	text, _ := json.Marshal(s) // cannot fail for these fields
	payload := base64.RawURLEncoding.EncodeToString(text)
	return payload + "." + mac(s.Token, as+payload)
}

func mac(t Token, text string) string {
	h := hmac.New(sha256.New, []byte(t.Secret))
	h.Write([]byte(text))
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil))
}

// SessionOptions configure a SessionManager.
type SessionOptions struct {
	// Tokens returns the currently valid tokens.
	Tokens func() []Token
	Shared fleet.Registry
	// StateDir is the directory in which logouts survive a restart. If it is empty, they do not.
	StateDir string
	Log      *slog.Logger
}

// A SessionManager issues login links, and checks and ends sessions. Its methods may be called
// concurrently.
type SessionManager struct {
	o       SessionOptions
	tickets ticketList
	logouts logoutList
}

// NewSessionManager returns a manager that knows the logouts in the state directory. Call
// [SessionManager.Run] to share them with the other replicas.
func NewSessionManager(o SessionOptions) *SessionManager {
	m := &SessionManager{o: o}
	if err := m.logouts.load(o.StateDir); err != nil {
		o.Log.Error("could not read the dashboard's logouts from the state directory", "error", err)
	}
	return m
}

func (m *SessionManager) open(as, signed string) (*Session, error) {
	payload, given, _ := strings.Cut(signed, ".")
	for _, t := range m.o.Tokens() {
		if t.Secret == "" || !hmac.Equal([]byte(given), []byte(mac(t, as+payload))) {
			continue
		}
		s := &Session{Token: t}
		text, err := base64.RawURLEncoding.DecodeString(payload)
		if err == nil && json.Unmarshal(text, s) == nil && m.valid(s) {
			return s, nil
		}
	}
	return nil, ErrSessionEnded
}

// valid reports whether a session is unexpired and within the limits on lifetime, ID length
// and name length. A correct signature does not ensure this, because anyone who has a token,
// even a read-only one, can sign a session. Logging out saves the session's ID until it
// expires, so oversized sessions could be used to fill the store.
func (m *SessionManager) valid(s *Session) bool {
	left := time.Until(s.Expires)
	return left > 0 && left <= SessionLifetime+maxSkew && len(s.ID) <= maxSessionID && utf8.RuneCountInString(s.Person) <= maxPerson
}

// Check returns a cookie's session, or ErrSessionEnded. If it cannot ask the store whether the
// session was logged out elsewhere, it returns both the session and the store's error.
func (m *SessionManager) Check(ctx context.Context, cookie string) (*Session, error) {
	s, err := m.CheckLocally(cookie)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, sessionStoreTimeout)
	defer cancel()
	revoked, err := m.o.Shared.Revoked(ctx, s.ID)
	if revoked {
		m.remember(s)
	}
	// The session may have been logged out here during the wait for the store.
	if revoked || m.logouts.contains(s.ID) {
		return nil, ErrSessionEnded
	}
	return s, err
}

// CheckLocally is like Check, but does not ask the store. It may therefore return a session that
// was logged out on another replica.
func (m *SessionManager) CheckLocally(cookie string) (*Session, error) {
	s, err := m.open(asCookie, cookie)
	if err != nil || m.logouts.contains(s.ID) {
		return nil, ErrSessionEnded
	}
	return s, nil
}
