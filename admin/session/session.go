// Package session says who an operator is: by a token, or by a login that a token began.
//
// A session is a signed text, and its key is the token's secret. So every replica that
// knows the token knows the session, with a store or without; it ends when its time is
// over or the token is changed; and whoever can write to the store can't make one. Only
// that a session was ended early is kept in the store.
package session

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"oncegate/telemetry/fleet"
)

// A Token lets its holder ask, and decide where it is not read-only.
type Token struct {
	// Name says who the holder is.
	Name     string
	Secret   string
	ReadOnly bool
}

// Who is what stands beside the decisions of a person who holds the token.
func (t Token) Who(person string) string {
	if person == "" || person == t.Name {
		return t.Name
	}
	return t.Name + " for " + person
}

// Whose returns the token with this secret. It compares with all of them, each
// in constant time, by digests of one length.
func Whose(tokens []Token, secret string) (who Token, ok bool) {
	given := sha256.Sum256([]byte(secret))
	for _, t := range tokens {
		own := sha256.Sum256([]byte(t.Secret))
		if subtle.ConstantTimeCompare(given[:], own[:]) == 1 && t.Secret != "" {
			who, ok = t, true
		}
	}
	return who, ok
}

// A Session is one login.
type Session struct {
	Token   Token     `json:"-"`
	ID      string    `json:"id"`
	Person  string    `json:"person,omitempty"` // as they call themselves
	Expires time.Time `json:"expires"`
}

// ErrEnded says that a text is no session, or no longer.
var ErrEnded = errors.New("the session has ended")

// ErrTooMany says that a token has ended more sessions than people do.
var ErrTooMany = errors.New("too many sessions of this token were ended; changing it ends all")

const (
	// TicketTime is how long a ticket may be redeemed.
	TicketTime = 2 * time.Minute
	storeTime  = 10 * time.Second
	maxPerson  = 40
	maxEnded   = 512 // of one token
	maxID      = 64
	maxSkew    = time.Hour // between replicas' clocks
)

// What a text is signed as; one never passes for another.
const (
	asCookie = "oncegate cookie "
	asTicket = "oncegate ticket "
	asCSRF   = "oncegate form "
)

// New begins a session.
func New(t Token, person string, lasts time.Duration) *Session {
	runes := []rune(strings.TrimSpace(person))
	return &Session{Token: t, ID: rand.Text(), Person: string(runes[:min(len(runes), maxPerson)]), Expires: time.Now().Add(lasts)}
}

// Ticket returns a text for a link, by which one login can be had, once.
func Ticket(t Token, person string) string { return New(t, person, TicketTime).signed(asTicket) }

// Cookie returns the text that Check takes.
func (s *Session) Cookie() string { return s.signed(asCookie) }

// CSRF returns what this session's forms carry.
func (s *Session) CSRF() string { return mac(s.Token, asCSRF+s.ID) }

func (s *Session) signed(as string) string {
	text, _ := json.Marshal(s) // strings and a time of our era always marshal
	payload := base64.RawURLEncoding.EncodeToString(text)
	return payload + "." + mac(s.Token, as+payload)
}

func mac(t Token, text string) string {
	h := hmac.New(sha256.New, []byte(t.Secret))
	h.Write([]byte(text))
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil))
}

// A Manager checks and ends sessions. Its methods may be called concurrently.
type Manager struct {
	// Tokens returns the tokens that stand now.
	Tokens func() []Token
	Shared fleet.Registry
	// Longest returns how long a session lasts.
	Longest func() time.Duration

	mu    sync.Mutex                      // guards ended
	ended map[string]map[string]time.Time // by token and ID, what this replica ended until it expires: the store may be away
}

func (m *Manager) open(as, signed string) (*Session, error) {
	payload, given, _ := strings.Cut(signed, ".")
	for _, t := range m.Tokens() {
		if t.Secret == "" || !hmac.Equal([]byte(given), []byte(mac(t, as+payload))) {
			continue
		}
		s := &Session{Token: t}
		text, err := base64.RawURLEncoding.DecodeString(payload)
		if err == nil && json.Unmarshal(text, s) == nil && m.valid(s) {
			return s, nil
		}
	}
	return nil, ErrEnded
}

// valid holds a session to what New makes: whoever has a token, a read-only one too, can
// sign any, and its end is written to the store.
func (m *Manager) valid(s *Session) bool {
	left := time.Until(s.Expires)
	return left > 0 && left <= m.Longest()+maxSkew && len(s.ID) <= maxID && utf8.RuneCountInString(s.Person) <= maxPerson
}

// Check returns a cookie's session, or ErrEnded. Where the store can't say whether another
// replica has ended it, Check returns both the session and the store's error.
func (m *Manager) Check(ctx context.Context, cookie string) (*Session, error) {
	s, err := m.open(asCookie, cookie)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, storeTime)
	defer cancel()
	revoked, err := m.Shared.Revoked(ctx, s.ID)
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, here := m.ended[s.Token.Name][s.ID]; here || revoked {
		return nil, ErrEnded
	}
	return s, err
}

// End ends a session on all replicas; with the store's error, on this one alone. ErrEnded
// says that it had ended before, ErrTooMany that it goes on.
func (m *Manager) End(ctx context.Context, s *Session) error {
	here, room := m.endHere(s)
	if !room {
		return ErrTooMany
	}
	ctx, cancel := context.WithTimeout(ctx, storeTime)
	defer cancel()
	before, err := m.Shared.Revoke(ctx, s.ID, time.Until(s.Expires)+maxSkew)
	if here || before {
		return ErrEnded
	}
	return err
}

func (m *Manager) endHere(s *Session) (before, room bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ended == nil {
		m.ended = map[string]map[string]time.Time{}
	}
	if m.ended[s.Token.Name] == nil {
		m.ended[s.Token.Name] = map[string]time.Time{}
	}
	ended, now := m.ended[s.Token.Name], time.Now()
	maps.DeleteFunc(ended, func(_ string, expires time.Time) bool { return now.After(expires) })
	_, before = ended[s.ID]
	room = before || len(ended) < maxEnded
	if room {
		ended[s.ID] = s.Expires
	}
	return before, room
}

// Redeem begins a session for a ticket, or returns ErrEnded. While the store is away, which
// is when the page is wanted, a ticket is good once on each replica.
func (m *Manager) Redeem(ctx context.Context, ticket string, lasts time.Duration) (*Session, error) {
	s, err := m.open(asTicket, ticket)
	if err == nil {
		err = m.End(ctx, s)
	}
	if errors.Is(err, ErrEnded) || errors.Is(err, ErrTooMany) {
		return nil, ErrEnded
	}
	return New(s.Token, s.Person, lasts), nil
}
